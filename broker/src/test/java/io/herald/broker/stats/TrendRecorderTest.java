package io.herald.broker.stats;

import static io.herald.broker.stats.Count.DEFERRED;
import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.MESSAGES;
import static io.herald.broker.stats.Count.REQUEUED;
import static io.herald.broker.stats.Count.TIMED_OUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Backlog.Trend;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TrendRecorderTest {
  private final ChannelStats channel = new ChannelStats(new ChannelName("c"), 0);
  private final Counts counts = channel.partition(0);
  private final TrendRecorder recorder = new TrendRecorder();
  private long nanos;

  TrendRecorderTest() {
    recorder.sample(channel, nanos);
  }

  /** Lets intervals pass, in each of which the counters change by these amounts. */
  private Trend after(int intervals, Map<Count, Integer> changes) {
    for (int n = 0; n < intervals; n++) {
      changes.forEach(counts::add);
      nanos += MetricsSampler.INTERVAL.toNanos();
      recorder.sample(channel, nanos);
    }
    return recorder.trend().orElse(null);
  }

  @Test
  void aBacklogIsGrowingAfterThreeIntervals() {
    Map<Count, Integer> slow = Map.of(MESSAGES, 100, FINISHED, 40, DEPTH, 60);
    assertThat(after(2, slow)).isEqualTo(new Trend(10, 4, 0, 6, false, true, false));
    assertThat(after(1, slow)).isEqualTo(new Trend(10, 4, 0, 6, true, false, false));
    assertThat(after(1, Map.of()).isGrowing()).isFalse();
  }

  @Test
  void deferredMessagesCountOnlyWhileConsumersRequeue() {
    assertThat(after(3, Map.of(MESSAGES, 9, DEFERRED, 9)).isGrowing()).isFalse();
    assertThat(after(3, Map.of(MESSAGES, 9, DEFERRED, 9, REQUEUED, 9)).isGrowing()).isTrue();
  }

  @Test
  void timeoutsAreRememberedUntilMessagesAreFinished() {
    after(1, Map.of(DEPTH, 500, TIMED_OUT, 1));
    assertThat(after(5, Map.of()).isTimingOut()).isTrue();
    assertThat(after(2, Map.of(FINISHED, 200, TIMED_OUT, 1)).isTimingOut()).isFalse();
  }

  @Test
  void aPartitionThatArrivesIsNoBurst() {
    after(3, Map.of(MESSAGES, 10, DEPTH, 10));
    channel.partition(1).add(DEPTH, 1_000_000);
    assertThat(after(1, Map.of())).isNull();
    assertThat(after(1, Map.of()).growthRate()).isZero();
  }
}
