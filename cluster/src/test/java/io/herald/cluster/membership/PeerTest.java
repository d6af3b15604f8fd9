package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** When a node counts as reachable, with a timeout of three seconds. */
class PeerTest {
  private static final NodeId SELF = new NodeId("akka://herald@self:1", 1);
  private static final NodeId OTHER = new NodeId("akka://herald@other:1", 2);
  private static final long GOSSIP_UID = 5;

  private final Peer peer = new Peer(null, false, null, Duration.ofSeconds(3), 0);

  @Test
  void aPunctualPeerGetsTheConfiguredTimeout() {
    greetAt(0, 1, 2);
    assertThat(peer.isHeard(seconds(5))).isTrue();
    assertThat(peer.isHeard(seconds(6))).isFalse();
  }

  @Test
  void aSlowPeerGetsMoreTimeForAWhile() {
    greetAt(0, 5, 6);
    assertThat(peer.isHeard(seconds(16))).isTrue();
    assertThat(peer.isHeard(seconds(17))).isFalse();
    for (int second = 7; second <= 40; second++) {
      greetAt(second);
    }
    assertThat(peer.isHeard(seconds(44))).isFalse();
  }

  @Test
  void aStartupExtendsTheTimeoutUntilTheNextGreeting() {
    greetAt(0);
    peer.allowForStartup();
    assertThat(peer.isHeard(seconds(12))).isTrue();
    assertThat(peer.isHeard(seconds(13))).isFalse();

    greetAt(1);
    assertThat(peer.isHeard(seconds(5))).isFalse();
  }

  @Test
  void aConnectionForDataMayBeBusyButNotStuck() {
    for (int second = 0; second <= 70; second++) {
      greetAt(second);
      assertThat(peer.isHeard(seconds(second))).isEqualTo(second <= 63);
    }
    peer.probed(seconds(70));
    assertThat(peer.isHeard(seconds(70))).isTrue();

    greetAt(500);
    assertThat(peer.isHeard(seconds(500))).as("after an outage").isTrue();
  }

  @Test
  void anOutageDoesNotDelayTheNextDetection() {
    greetAt(0, 20);
    assertThat(peer.isHeard(seconds(24))).isFalse();
  }

  @Test
  void contactIsTwoWayOnlyIfThePeerHearsThisIncarnation() {
    greet(List.of(), SELF.incarnation(), 0);
    assertThat(peer.hears(SELF)).isFalse();
    greet(List.of(SELF.address()), SELF.incarnation() + 1, 0);
    assertThat(peer.hears(SELF)).isFalse();
    greetAt(0);
    assertThat(peer.hears(SELF)).isTrue();
  }

  @Test
  void theRegistryHasArrivedWhenEachRangeHasMatchedOnce() {
    peer.greeted(greeting(List.of(), 0, List.of(1L, 2L)), 0);
    assertThat(peer.compareRegistry(0, List.of(1L, 2L))).as("before joining").isFalse();
    assertThat(peer.compareRegistry(GOSSIP_UID, List.of(1L, 0L))).isFalse();
    assertThat(peer.compareRegistry(GOSSIP_UID, List.of(3L, 2L))).isTrue();
  }

  private void greetAt(int... times) {
    for (int second : times) {
      greet(List.of(SELF.address()), SELF.incarnation(), second);
    }
  }

  private void greet(List<String> hears, long seenRun, int second) {
    peer.greeted(greeting(hears, seenRun, List.of()), seconds(second));
  }

  private static Peers.Greeting greeting(List<String> hears, long seenRun, List<Long> checksums) {
    var profile = ClusterView.NodeProfile.UNKNOWN;
    var gossip = new GossipRules.Status(6, "other:1", Map.of(6L, 1L, GOSSIP_UID, 1L));
    return new Peers.Greeting(
        OTHER,
        "1.0.0",
        Map.of(),
        profile,
        hears,
        seenRun,
        gossip,
        0,
        false,
        checksums,
        List.of(),
        false,
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  private static long seconds(int count) {
    return Duration.ofSeconds(count).toNanos();
  }
}
