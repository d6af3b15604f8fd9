package io.herald.broker.schedule;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.broker.api.FramedMessages;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.part.PartitionHost;
import io.herald.broker.part.PartitionPart;
import io.herald.broker.schedule.Timetable.Due;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.topic.Schedule;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Occurrence;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.PublishMetadata;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Publishes the occurrences of a partition's schedules.
 *
 * <p>An append is made only while the log is up and has no other append of occurrences. A failed
 * write rejects the queue, and the log is recovered before the next one, so the decision always
 * rests on what is stored.
 */
public final class PartitionSchedules implements PartitionPart {
  /** A passivated partition starts this early, because thousands may be due at the same minute. */
  private static final long LEAD_MILLIS = Duration.ofMinutes(1).toMillis();

  /** Timers use the monotonic clock, which drifts from the wall clock. */
  private static final long WAIT_MILLIS_MAX = Duration.ofMinutes(1).toMillis();

  private static final long RETRY_MILLIS = 1000;

  /** The size of an append, in which a message counts this much more than its body. */
  private static final int APPEND_BYTES = 256 << 10;

  private static final int MESSAGE_BYTES = 128;

  /** Expressions to evaluate before other work gets a turn; a few milliseconds' worth. */
  private static final int EVALUATIONS_MAX = 32;

  private static final LogLimit WARNINGS = new LogLimit(Duration.ofMinutes(1));

  private final PartitionHost.Log log;
  private final PartitionHost host;
  private final TopicHeap heap;
  private Timetable timetable; // null until the topic has a schedule
  private Map<String, Schedule> known = Map.of();
  private boolean isStopped;

  public PartitionSchedules(PartitionHost host, TopicHeap heap) {
    this.host = host;
    this.log = host.log();
    this.heap = heap;
  }

  @Override
  public void recovered() {
    topicChanged();
    proceedSoon();
  }

  @Override
  public void topicChanged() {
    Map<String, Schedule> ofTopic = host.topic().schedules();
    if (ofTopic.equals(known)) {
      return;
    }
    known = ofTopic;
    if (timetable == null) {
      timetable = new Timetable(log.id().index(), this::occurrence, this::warn);
    }
    timetable.update(ofTopic);
    heap.declarationsAre(log.id().topic(), ScheduleLimits.heapBytes(ofTopic));
    proceedSoon();
  }

  /** The latest stored occurrence with this schedule's name, or null. */
  private Occurrence occurrence(String schedule) {
    Occurrence recent = log.segmentState().marks().occurrences().get(schedule);
    return recent == null ? log.manifest().marks().occurrences().get(schedule) : recent;
  }

  @Override
  public void written(MessageBatch batch) {
    if (!batch.metadata().marks().occurrences().isEmpty()) {
      proceedSoon();
    }
  }

  @Override
  public void clockStepped() {
    if (timetable != null) {
      timetable.replanAll();
      proceedSoon();
    }
  }

  /** Catches up with a wall clock that has advanced faster than the timer. */
  @Override
  public void housekeep(long nowMillis) {
    if (timetable != null && timetable.nextWorkMillis() <= nowMillis) {
      proceedSoon();
    }
  }

  /** Looks for work after the commands in the mailbox. */
  private void proceedSoon() {
    if (timetable != null) {
      host.after(this, Duration.ZERO, this::proceed);
    }
  }

  private void proceed() {
    if (isStopped) {
      return;
    }
    long now = NodeClock.millis();
    long waitMillis = RETRY_MILLIS;
    if (!log.isDown()
        && !log.isFrozen()
        && host.unstored().allMatch(each -> each.metadata().marks().occurrences().isEmpty())) {
      List<Due> due = timetable.due(now, APPEND_BYTES, MESSAGE_BYTES);
      if (due.isEmpty()) {
        timetable.plan(now, EVALUATIONS_MAX);
        waitMillis = Math.min(WAIT_MILLIS_MAX, Math.max(0, timetable.nextWorkMillis() - now));
      } else {
        publish(due);
      }
    }
    if (timetable.nextWorkMillis() != Cron.NEVER) {
      host.after(this, Duration.ofMillis(waitMillis), this::proceed);
    }
  }

  private void publish(List<Due> due) {
    var headers = new Headers.Builder();
    for (int n = 0; n < due.size(); n++) {
      Occurrence each = due.get(n).occurrence();
      headers.add(ScheduledMessage.headers(each.schedule(), each.millis()), n);
    }
    PublishMetadata metadata =
        PublishMetadata.of(ScheduledMessage.PUBLISHER)
            .with(headers.build())
            .with(new Marks(List.of(), due.stream().map(Due::occurrence).toList()));
    List<byte[]> bodies = due.stream().map(it -> it.body().getBytes(UTF_8)).toList();
    String rejection = host.append(FramedMessages.of(bodies, 0, metadata));
    if (rejection != null) {
      String name = due.get(0).occurrence().schedule();
      warn("cannot publish schedule " + name + "; retrying every second: " + rejection);
    }
  }

  private void warn(String problem) {
    String ending = WARNINGS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      log.logger().warn("partition {}: {}{}", log.id(), problem, ending);
    }
  }

  List<ScheduleStatus> status(String name) {
    return timetable == null ? List.of() : timetable.status(name, NodeClock.millis());
  }

  @Override
  public long nextWorkMillis() {
    long next = timetable == null ? Cron.NEVER : timetable.nextWorkMillis();
    return next == Cron.NEVER ? Long.MAX_VALUE : Math.max(0, next - LEAD_MILLIS);
  }

  @Override
  public Activity activity() {
    return Activity.IDLE;
  }

  @Override
  public List<String> persistenceIds() {
    return List.of();
  }

  @Override
  public void stop() {
    isStopped = true;
  }

  @Override
  public void release() {} // the topic's schedules stay charged during a passivation
}
