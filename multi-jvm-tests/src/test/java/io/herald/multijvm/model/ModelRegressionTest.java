package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.LaunchOptions;
import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Scripts that once failed, on the embedded store. */
@HeraldOnly("loses messages in a crash")
@Tag("long")
class ModelRegressionTest {
  private static final Driver DRIVER =
      new Driver(
          () -> new ProcessDeployment(Store.EMBEDDED, LaunchOptions.defaults()), new Tally());

  @AfterAll
  static void stopNodes() throws IOException {
    DRIVER.close();
  }

  private static void assertPasses(String script) throws Exception {
    assertThat(DRIVER.run(Script.parse(script))).isEmpty();
  }

  @Test
  void aRewindAfterCompactionFinishesNothing() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /topic/config a retention-age=0s
        DPUB a defer=6000
        MPUB a batches=5 count=8 size=65000
        SUB a/c
        wait millis=1500
        /channel/seek a/c to=beginning
        """);
  }

  @Test
  void aDamagedObjectIsUploadedAgainBeforeTheEviction() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        MPUB a batches=5 count=8 size=65000
        wait millis=600
        damage-object a how=flip
        /topic/config a local-retention-age=0s
        wait millis=600
        crash
        """);
  }

  @Test
  void nothingIsEvictedToAnArchiveThatCannotBeRead() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /topic/config a local-retention-age=0s
        archive faults=GET
        MPUB a batches=5 count=8 size=65000
        wait millis=2500
        crash
        probe a/c
        """);
  }

  @Test
  void anOrderedChannelDeadLettersOnAFullDisk() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /channel/config a/c order-by=key max-attempts=2
        /topic/config a archive=false
        small-disk free=20
        MPUB a batches=60 count=8 size=65000 key=k1 poison=true
        """);
  }

  @Test
  void aBacklogThatFailsCompletelyOnAFullDiskCanStillDrain() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /channel/config a/c order-by=key
        /topic/config a archive=false
        archive faults=down
        small-disk free=20
        MPUB a batches=60 count=8 size=65000 key=k1
        SUB a/c others=dead stay=true
        wait millis=3000
        """);
  }

  @Test
  void localMessagesAreRetriedWhileAnEvictedOneIsUnreadable() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /topic/config a local-retention-age=0s
        MPUB a batches=12 count=8 size=65000 poison=true
        SUB a/c poison=hold stay=true
        wait millis=2500
        archive faults=down
        probe a/c
        """);
  }

  @Test
  void deadLettersFromBeforeAndAfterARestoreAreRedriven() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        PUB a poison=true
        SUB a/c poison=dead
        wait millis=500
        backup
        restore
        PUB a poison=true
        SUB a/c poison=dead
        """);
  }

  @Test
  void twoRedrivesAtOnceDeliverEachDeadLetterOnce() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        MPUB a count=40
        SUB a/c others=dead
        wait millis=500
        /channel/redrive a/c & /channel/redrive a/c
        """);
  }

  @Test
  void aRequeueDoesNotRestartTheTtl() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /topic/config a ttl=1s
        PUB a poison=true
        """);
  }

  @Test
  void aPauseCoversAddedPartitions() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /channel/pause a/c
        /topic/partition/expand a partition_num=2
        /mpub a partition=1
        SUB a/c
        """);
  }
}
