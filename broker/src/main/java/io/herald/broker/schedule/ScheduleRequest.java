package io.herald.broker.schedule;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.Reconfiguration;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.Schedule;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/** A request about the schedules of a topic. */
public interface ScheduleRequest extends TopicRequest {

  /**
   * Creates or replaces schedules, and leaves the others unchanged.
   *
   * @param schedules valid ones by name
   * @param nowMillis a new expression or zone applies from this time on, in epoch milliseconds
   */
  record SetSchedules(Map<String, ScheduleSpec> schedules, long nowMillis)
      implements ScheduleRequest, Reconfiguration {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      Map<String, Schedule> changed = new TreeMap<>();
      schedules.forEach(
          (name, spec) -> {
            Schedule old = topic.schedules().get(name);
            if (old == null || !ScheduleSpec.of(old).equals(spec)) {
              changed.put(name, old == null ? created(topic, name, spec) : replaced(old, spec));
            }
          });
      if (changed.isEmpty()) {
        return List.of();
      }
      TopicEvent event = new TopicEvent.SchedulesSet(changed);
      ScheduleLimits.problem(topic.apply(event).schedules())
          .ifPresent(
              problem -> {
                throw new BrokerException(Reason.INVALID, problem);
              });
      return List.of(event);
    }

    @Override
    public Optional<String> heapRejection(
        TopicState topic, List<TopicEvent> events, LongPredicate fits) {
      long more =
          events.isEmpty() || !(events.get(0) instanceof TopicEvent.SchedulesSet set)
              ? 0
              : ScheduleLimits.addedHeapBytes(topic.schedules(), set.schedules());
      return more <= 0 || fits.test(more)
          ? Optional.empty()
          : Optional.of(
              "this node cannot store more schedules: they would exceed the memory budget of topics;"
                  + " delete some, or restart the node with a larger HERALD_HEAP");
    }

    private Schedule created(TopicState topic, String name, ScheduleSpec spec) {
      int partition = topic.spec().partitionOf(name);
      return new Schedule(
          spec.cron(), spec.zone(), spec.body(), partition, topic.revision() + 1, nowMillis);
    }

    private Schedule replaced(Schedule old, ScheduleSpec spec) {
      boolean hasSameTimes = old.cron().equals(spec.cron()) && old.zone().equals(spec.zone());
      long since = hasSameTimes ? old.sinceMillis() : nowMillis;
      return new Schedule(
          spec.cron(), spec.zone(), spec.body(), old.partition(), old.revision(), since);
    }
  }

  /** Deletes a schedule. The messages that it has published stay. */
  record DeleteSchedule(String name) implements ScheduleRequest, Reconfiguration {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      if (!topic.schedules().containsKey(name)) {
        throw BrokerException.noSchedule();
      }
      return List.of(new TopicEvent.ScheduleDeleted(name));
    }

    /** Not retryable, because a second attempt would not find the schedule. */
    @Override
    public boolean isRetryable() {
      return false;
    }
  }

  /**
   * Requests each partition's schedules. The reply is {@link SchedulesListed}.
   *
   * @param name empty = all
   */
  record ListSchedules(String name) implements ScheduleRequest, PartitionRequest, Retryable {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      replyTo.answer(new SchedulesListed(partition.part(PartitionSchedules.class).status(name)));
    }
  }

  record SchedulesListed(List<ScheduleStatus> schedules) implements PartitionResult {}
}
