package io.herald.broker.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.part.PartitionPartContract;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.topic.Schedule;
import io.herald.persistence.topic.TopicEvent;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PartitionSchedulesTest extends PartitionPartContract<PartitionSchedules> {
  private final HeapBudget budget = new HeapBudget("topics", 1 << 30);
  private final TopicHeap heap = new TopicHeap(new BrokerStats(Instant.EPOCH, 10), budget, false);

  @Override
  protected PartitionSchedules create() {
    return new PartitionSchedules(host, heap);
  }

  /** Adds a schedule that has missed an occurrence, and whose next is about six months away. */
  @Override
  protected void giveWork() {
    ZonedDateTime last =
        Instant.ofEpochMilli(NodeClock.millis()).atZone(ZoneOffset.UTC).minusMonths(6);
    long since = last.minusMonths(2).toInstant().toEpochMilli();
    var yearly = new Schedule("0 0 1 " + last.getMonthValue() + " *", "UTC", "run", 0, 1, since);
    String name = "s" + host.topic.schedules().size();
    host.topic = host.topic.apply(new TopicEvent.SchedulesSet(Map.of(name, yearly)));
    part.topicChanged();
  }

  /** The schedules are charged to their topic, which keeps them when the partition stops. */
  @Override
  protected long chargedBytes() {
    return budget.bytes() - ScheduleLimits.heapBytes(host.topic.schedules());
  }

  @Test
  void anOccurrenceIsAppendedOnceAlsoWhileItWaitsAndAfterARestart() {
    giveWork();
    for (int n = 0; n < 10; n++) {
      host.fireTimers();
    }
    assertThat(host.appended).hasSize(1);

    host.settle();
    restart();
    host.settle();
    assertThat(host.appended).hasSize(1);
    assertThat(part.nextWorkMillis()).isBetween(NodeClock.millis(), Long.MAX_VALUE - 1);
  }

  @Test
  void aRejectedOccurrenceIsRetried() {
    host.failsStore = true;
    giveWork();
    host.settle();
    assertThat(host.appended).isEmpty();

    host.failsStore = false;
    host.settle();
    assertThat(host.appended).hasSize(1);
  }
}
