package io.herald.broker.part;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.part.PartitionPart.Activity;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.PublishMetadata;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What every {@link PartitionPart} must do. The test of a part extends this class. */
public abstract class PartitionPartContract<P extends PartitionPart> {
  private static final int STEPS = 10;

  protected final FakeHost host = new FakeHost();
  protected P part;

  /** Creates the part as a starting partition does, without anything in memory. */
  protected abstract P create();

  /** Gives the part so much work that it writes, without taking a step of the host. */
  protected abstract void giveWork();

  /** The memory that the part has charged to the node's budgets. */
  protected abstract long chargedBytes();

  @BeforeEach
  protected final void start() {
    part = create();
    host.start(part);
  }

  @AfterEach
  protected final void release() {
    part.release();
  }

  /** Crashes, and starts to recover. */
  protected final void restart() {
    release();
    start();
  }

  @Test
  final void isWritingExactlyWhileTheStoreHasWorkOfIt() {
    assertThat(part.activity()).isEqualTo(Activity.IDLE);
    giveWork();
    for (int step = 0; step < 3 * STEPS; step++) {
      if (step == 2 * STEPS) {
        restart();
      }
      assertThat(part.activity() == Activity.WRITING).isEqualTo(host.isPending());
      host.failsStore = step % 2 == 0;
      host.step();
    }
    assertThat(host.writes).isPositive();
  }

  @Test
  final void startsNoWriteWhileFrozen() {
    host.isFrozen = true;
    work();
    assertThat(host.writes).isZero();

    host.isFrozen = false;
    work();
    assertThat(host.writes).isPositive();
  }

  private void work() {
    giveWork();
    part.housekeep(NodeClock.millis());
    host.settle();
  }

  @ParameterizedTest
  @CsvSource({"0,false", "0,true", "1,false", "1,true", "2,false", "2,true"})
  final void startsNoWriteAfterStop(int stepsBefore, boolean failsStore) {
    giveWork();
    for (int step = 0; step < stepsBefore; step++) {
      host.step();
    }
    part.stop();
    int before = host.writes;
    host.failsStore = failsStore;
    host.settle();
    work();

    assertThat(host.writes).isEqualTo(before);
    assertThat(part.activity()).isNotEqualTo(Activity.WRITING);
  }

  @Test
  final void listsEveryLogThatItHasWritten() {
    giveWork();
    for (int step = 0; step < STEPS; step++) {
      host.step();
      assertThat(part.persistenceIds()).containsAll(host.blocks.keySet());
      assertThat(part.persistenceIds()).allMatch(host.id::owns);
    }
  }

  @Test
  final void returnsAllMemoryOnRelease() {
    work();
    part.release();
    assertThat(chargedBytes()).isZero();
  }

  @Test
  final void respondsBeforeItsLogIsLoaded() {
    host.unload();
    P early = create();
    early.topicChanged();
    assertThat(early.rejection(PublishMetadata.of("client").once(DedupKey.of("a")).replacing("b")))
        .isNull();
    early.stop();
    assertThat(early.activity()).isNotEqualTo(Activity.WRITING);
    early.release();
  }
}
