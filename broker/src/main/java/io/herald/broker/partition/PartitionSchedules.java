package io.herald.broker.partition;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Command;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.schedule.Cron;
import io.herald.broker.schedule.ScheduleLimits;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.broker.schedule.ScheduledMessage;
import io.herald.broker.schedule.Timetable;
import io.herald.broker.schedule.Timetable.Due;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.topic.Schedule;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.PublishMetadata;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Publishes the occurrences of a partition's schedules. Part of the actor {@link TopicPartition}.
 *
 * <p>An append is made only while the log is up and has no other append of occurrences. A failed
 * write rejects the queue, and the log is recovered before the next one, so the decision always
 * rests on what is stored.
 */
final class PartitionSchedules {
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

  interface Partition {
    /** Whether the partition has started, and is neither leaving nor being deleted. */
    boolean isActive();

    /** Whether an earlier append of occurrences is waiting or being written. */
    boolean hasOccurrences();

    /** Queues an append; returns why it was rejected, or null. */
    String store(Append append);
  }

  private final PartitionLog log;
  private final TimerScheduler<Command> timers;
  private final Partition partition;
  private final Command tick = new PartitionLog.Resumed(this::proceed);
  private Timetable timetable; // null until the topic has a schedule
  private Map<String, Schedule> known = Map.of();

  PartitionSchedules(PartitionLog log, TimerScheduler<Command> timers, Partition partition) {
    this.log = log;
    this.timers = timers;
    this.partition = partition;
  }

  /** Applies the topic's current schedules. */
  void update(Map<String, Schedule> ofTopic) {
    if (ofTopic.equals(known)) {
      return;
    }
    known = ofTopic;
    if (timetable == null) {
      timetable = new Timetable(log.id.index(), log.marks::occurrence, this::warn);
    }
    timetable.update(ofTopic);
    log.shared.heap().schedulesAre(log.id.topic(), ScheduleLimits.heapBytes(ofTopic));
    proceedSoon();
  }

  void clockStepped() {
    if (timetable != null) {
      timetable.replanAll();
      proceedSoon();
    }
  }

  /** Catches up with a wall clock that has advanced faster than the timer. */
  void housekeep(long nowMillis) {
    if (timetable != null && timetable.nextWorkMillis() <= nowMillis) {
      proceedSoon();
    }
  }

  /** Looks for work after the commands in the mailbox. */
  void proceedSoon() {
    if (timetable != null) {
      timers.startSingleTimer(this, tick, Duration.ZERO);
    }
  }

  private void proceed() {
    if (!partition.isActive()) {
      return;
    }
    long now = NodeClock.millis();
    long waitMillis = RETRY_MILLIS;
    if (!log.isDown() && !log.isFrozen() && !partition.hasOccurrences()) {
      List<Due> due = timetable.due(now, APPEND_BYTES, MESSAGE_BYTES);
      if (due.isEmpty()) {
        timetable.plan(now, EVALUATIONS_MAX);
        waitMillis = Math.min(WAIT_MILLIS_MAX, Math.max(0, timetable.nextWorkMillis() - now));
      } else {
        publish(due);
      }
    }
    if (timetable.nextWorkMillis() != Cron.NEVER) {
      timers.startSingleTimer(this, tick, Duration.ofMillis(waitMillis));
    }
  }

  private void publish(List<Due> due) {
    var headers = new Headers.Builder();
    for (int n = 0; n < due.size(); n++) {
      Marks.Occurrence each = due.get(n).occurrence();
      headers.add(ScheduledMessage.headers(each.schedule(), each.millis()), n);
    }
    PublishMetadata metadata =
        PublishMetadata.of(ScheduledMessage.PUBLISHER)
            .with(headers.build())
            .with(new Marks(List.of(), due.stream().map(Due::occurrence).toList()));
    FramedMessages messages =
        FramedMessages.of(due.stream().map(it -> it.body().getBytes(UTF_8)).toList(), 0, metadata);
    String rejection =
        partition.store(
            new Append(
                0,
                messages.frames(),
                messages.count(),
                messages.bodyBytes(),
                messages.deferrals(),
                metadata,
                AppendTarget.DIRECT,
                Forwarder.NONE,
                log.context.getSystem().ignoreRef()));
    if (rejection != null) {
      String name = due.get(0).occurrence().schedule();
      warn("cannot publish schedule " + name + "; retrying every second: " + rejection);
    }
  }

  private void warn(String problem) {
    String ending = WARNINGS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      log.context.getLog().warn("partition {}: {}{}", log.id, problem, ending);
    }
  }

  List<ScheduleStatus> status(String name) {
    return timetable == null ? List.of() : timetable.status(name, NodeClock.millis());
  }

  /** When the partition must be running, in epoch milliseconds; Long.MAX_VALUE for never. */
  long nextWorkMillis() {
    long next = timetable == null ? Cron.NEVER : timetable.nextWorkMillis();
    return next == Cron.NEVER ? Long.MAX_VALUE : Math.max(0, next - LEAD_MILLIS);
  }
}
