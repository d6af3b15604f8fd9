package io.herald.broker.stats;

import static io.herald.broker.stats.Discards.Reason.EXPIRED;
import static io.herald.broker.stats.Discards.Reason.LOST;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Discards.Source;
import io.herald.cluster.runtime.Incident;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** {@link Discards} and {@link Stuck}. */
class UnconsumedTest {
  private long nanos = Duration.ofDays(1).toNanos();
  private final Discards discards = new Discards(() -> nanos);
  private final TopicStats topic = new TopicStats(new TopicName("t"), 0);

  @Test
  void aChannelIsForgottenAfterItsLastDiscardButTheTotalRemains() {
    discards.add(EXPIRED, "t", "again", 1);
    discards.add(EXPIRED, "t", "once", 2);
    nanos += Incident.RECENT.toNanos() - 1;
    discards.add(EXPIRED, "t", "again", 4);
    discards.add(EXPIRED, "t", "rewound", -3);
    nanos++;
    assertThat(discards.recent(EXPIRED)).isEqualTo(Map.of(new Source("t", "again"), 5L));
    assertThat(discards.total(EXPIRED)).isEqualTo(7);
  }

  @Test
  void manyChannelsAreSummedAndDoNotHideAnotherReason() {
    for (int n = 0; n < Source.NAMED_MAX + 5; n++) {
      discards.add(EXPIRED, "t", "c" + n, 1);
      backlog("c" + n, 301);
    }
    discards.add(LOST, "t", "z", 1);
    backlog("z", 301).set(Count.BLOCKED_KEYS, 1);
    var stuck = Stuck.find(List.of(topic), nanos);
    assertThat(discards.recent(EXPIRED))
        .hasSize(Source.NAMED_MAX + 1)
        .containsEntry(Source.OTHERS, 5L);
    assertThat(stuck.get(Stuck.LAG)).hasSize(Source.NAMED_MAX + 1).containsEntry(Source.OTHERS, 5L);
    assertThat(discards.recent(LOST)).containsOnlyKeys(new Source("t", "z"));
    assertThat(stuck.get(Stuck.BLOCKED_KEYS)).containsOnlyKeys(new Source("t", "z"));
  }

  @Test
  void theBacklogOfAnIdleTopicBecomesStuckWithoutAnUpdate() {
    backlog("c", 300).set(Count.DEFERRED, 1);
    topic.partition(0).idle(true);
    assertThat(Stuck.find(List.of(topic), nanos)).isEmpty();
    assertThat(Stuck.find(List.of(topic), nanos + 1)).containsOnlyKeys(Stuck.LAG);
  }

  private Counts backlog(String channel, int ageSeconds) {
    Counts counts = topic.channel(new ChannelName(channel)).partition(0);
    counts.set(Count.DEPTH, 1);
    counts.set(Count.OLDEST, nanos - Duration.ofSeconds(ageSeconds).toNanos());
    return counts;
  }
}
