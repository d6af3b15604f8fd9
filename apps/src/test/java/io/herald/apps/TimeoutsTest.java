package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Settings;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** States each required order of the {@link Timeouts}, with its reason. */
class TimeoutsTest {
  private static final Config REFERENCE = ConfigFactory.defaultReference();
  private static final Settings DEFAULTS = Settings.defaults();

  private static void assertAscending(Duration... timeouts) {
    assertThat(timeouts).isSorted().doesNotHaveDuplicates();
  }

  @Test
  void aCallerGetsTheSpecificErrorBeforeItsOwnTimeout() {
    assertThat(REFERENCE.getDuration("herald.http.server.request-timeout"))
        .isEqualTo(Timeouts.HTTP_REQUEST);
    assertAscending(Timeouts.HTTP_REQUEST, Timeouts.CLIENT_REQUEST);
    assertAscending(Timeouts.DISK_CHANGE, Timeouts.BROKER_CHANGE, Timeouts.HTTP_REQUEST);
    assertAscending(Timeouts.TOPIC_REQUEST, Timeouts.BROKER_REQUEST, Timeouts.BROKER_CHANGE);
    assertAscending(Timeouts.LEADER_WAIT, Timeouts.TOPIC_REQUEST);
  }

  @Test
  void aRequestStopsWaitingWhileItCanStillRespond() {
    assertAscending(Timeouts.LONG_POLL, Timeouts.HTTP_REQUEST);
    assertAscending(Timeouts.HTTP_STEP, Timeouts.HTTP_REQUEST);
    assertAscending(Timeouts.ARCHIVE_WAIT, Timeouts.TOPIC_REQUEST);
    assertAscending(Timeouts.ARCHIVE_AUDIT, Timeouts.TOPIC_REQUEST);
    assertAscending(Timeouts.STORE_AUDIT, Timeouts.TOPIC_REQUEST);
  }

  @Test
  void aRequestOutlastsAFailoverWithTheDefaultSettings() {
    assertAscending(DEFAULTS.cluster().clusterFailureAfter(), Timeouts.FAILOVER);
    assertAscending(DEFAULTS.cassandra().leaseDuration(), Timeouts.FAILOVER);
    assertAscending(Timeouts.FAILOVER, Timeouts.LEADER_WAIT);
  }

  @Test
  void aDelayedPublishIsStoredOrRejectedBeforeItsOutcomeBecomesUnknown() {
    assertAscending(Timeouts.APPEND_CHECK, Timeouts.APPEND_WAIT, Timeouts.APPEND);
    assertAscending(Timeouts.SPACE_WAIT, Timeouts.APPEND);
    assertAscending(Timeouts.SEND_PERIOD, Timeouts.APPEND);
  }

  @Test
  void memoryStaysWantedBetweenTheRetriesOfAChannel() {
    assertAscending(Timeouts.DELIVERY_RETRY, Timeouts.MEMORY_WANTED);
  }

  @Test
  void aWriteWaitsForASlowFollower() {
    assertAscending(Timeouts.RAFT_CALL, Timeouts.RAFT_SLOW_CALL, Timeouts.RAFT_COMMIT);
  }

  @Test
  void aPausedCatchUpDoesNotCountAsFinished() {
    assertAscending(Timeouts.CATCH_UP_PAUSE, Timeouts.CATCH_UP_IDLE);
  }

  @Test
  void oneLateHeartbeatChangesNothing() {
    assertAscending(Timeouts.HEARTBEAT, Timeouts.HEARTBEAT_NEWS);
    assertAscending(Timeouts.HEARTBEAT.multipliedBy(2), Timeouts.USAGE_VALID);
    assertAscending(Timeouts.HEARTBEAT.multipliedBy(2), DEFAULTS.cluster().clusterFailureAfter());
  }

  @Test
  void aStoppingNodeHasTimeToHandOverItsShards() {
    Duration transfer = Timeouts.RAFT_FLUSH.plus(Timeouts.RAFT_TRANSFER);
    assertAscending(Timeouts.TRANSFER_PREPARATION.plus(transfer), Timeouts.LEAVING);
    assertAscending(Timeouts.LEASE_FLUSH.plus(Timeouts.LEASE_RELEASE), Timeouts.LEAVING);
  }

  @Test
  void aNodeStopsWithinTheGracePeriodOfTheComposeFileAndTheChart() {
    assertThat(DEFAULTS.broker().drainTimeout().plus(Timeouts.LEAVING))
        .isLessThanOrEqualTo(Duration.ofSeconds(20));
  }
}
