package io.herald.broker.schedule;

import io.herald.persistence.topic.Schedule;
import io.herald.protocol.message.Marks.Occurrence;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Decides which schedules of a partition are due. Times are epoch milliseconds. Not thread-safe.
 *
 * <p>An occurrence stays due until the log has it, so a failed write needs no handling here.
 * Evaluating an expression is slow, so that is done in small steps, and ahead of time.
 */
public final class Timetable {
  /** An occurrence to publish. */
  public record Due(Occurrence occurrence, String body) {}

  /**
   * The occurrence that a schedule publishes next.
   *
   * @param afterMillis the time after which it was sought
   * @param validToMillis from then on, a later occurrence may be due instead
   */
  private record Plan(String name, long millis, long afterMillis, long validToMillis) {}

  /** Schedules with the same timing are evaluated once. */
  private record Timing(String cron, String zone, long afterMillis) {}

  private static final long CLOCK_ERROR_MILLIS = Duration.ofHours(1).toMillis();

  private final int partition;
  private final Function<String, Occurrence> stored;
  private final Consumer<String> warnings;
  private final Map<String, Schedule> schedules = new TreeMap<>();
  private final Map<String, Plan> plans = new HashMap<>();
  private final NavigableSet<Plan> byTime =
      new TreeSet<>(Comparator.comparingLong(Plan::millis).thenComparing(Plan::name));
  private final Set<String> unplanned = new LinkedHashSet<>();

  /**
   * Creates an empty timetable.
   *
   * @param stored the latest occurrence in the log with a schedule's name, or null
   */
  public Timetable(int partition, Function<String, Occurrence> stored, Consumer<String> warnings) {
    this.partition = partition;
    this.stored = stored;
    this.warnings = warnings;
  }

  /** Takes this partition's share of the topic's schedules. */
  public void update(Map<String, Schedule> ofTopic) {
    for (Iterator<String> names = schedules.keySet().iterator(); names.hasNext(); ) {
      String name = names.next();
      Schedule now = ofTopic.get(name);
      if (now == null || now.partition() != partition) {
        names.remove();
        dropPlan(name);
        unplanned.remove(name);
      }
    }
    ofTopic.forEach(
        (name, schedule) -> {
          if (schedule.partition() == partition
              && !schedule.equals(schedules.put(name, schedule))) {
            replan(name);
          }
        });
  }

  /** Forgets all plans, because the clock has jumped. */
  public void replanAll() {
    schedules.keySet().forEach(this::replan);
  }

  private void replan(String name) {
    dropPlan(name);
    unplanned.add(name);
  }

  private void dropPlan(String name) {
    Plan plan = plans.remove(name);
    if (plan != null) {
      byTime.remove(plan);
    }
  }

  /** When {@link #due} or {@link #plan} next has work; 0 for now, or {@link Cron#NEVER}. */
  public long nextWorkMillis() {
    if (!unplanned.isEmpty()) {
      return 0;
    }
    return byTime.isEmpty() ? Cron.NEVER : byTime.first().millis();
  }

  /** Finds the next occurrences of schedules that have changed or fired, with limited work. */
  public void plan(long nowMillis, int evaluationsMax) {
    Map<Timing, Long> evaluated = new HashMap<>();
    Iterator<String> names = unplanned.iterator();
    while (names.hasNext() && evaluated.size() < evaluationsMax) {
      String name = names.next();
      names.remove();
      Timing timing = timing(name);
      long millis = evaluated.computeIfAbsent(timing, any -> evaluate(name, timing, nowMillis));
      long minute = Math.max(millis, nowMillis - nowMillis % Cron.MINUTE_MILLIS);
      long validTo = millis == Cron.NEVER ? Cron.NEVER : minute + Cron.MINUTE_MILLIS;
      var plan = new Plan(name, millis, timing.afterMillis(), validTo);
      plans.put(name, plan);
      byTime.add(plan);
    }
  }

  private Timing timing(String name) {
    Schedule schedule = schedules.get(name);
    long after = Math.max(schedule.sinceMillis(), lastMillis(name));
    return new Timing(schedule.cron(), schedule.zone(), after - after % Cron.MINUTE_MILLIS);
  }

  private long lastMillis(String name) {
    Occurrence last = stored.apply(name);
    return last != null && last.revision() == schedules.get(name).revision() ? last.millis() : 0;
  }

  private long evaluate(String name, Timing timing, long nowMillis) {
    if (timing.afterMillis() - nowMillis > CLOCK_ERROR_MILLIS) {
      warnings.accept(
          ("schedule %s was set or has fired at %s, so a clock is or was wrong. It waits for that"
                  + " time; if this node's clock is right, delete it and set it again")
              .formatted(name, Instant.ofEpochMilli(timing.afterMillis())));
    }
    try {
      return Cron.of(timing.cron(), timing.zone()).due(timing.afterMillis(), nowMillis);
    } catch (IllegalArgumentException invalid) { // this node's Java may not know the zone
      warnings.accept("schedule " + name + " cannot run on this node: " + invalid.getMessage());
      return Cron.NEVER;
    }
  }

  /** The planned occurrences that are due and not in the log, with bodies of about this size. */
  public List<Due> due(long nowMillis, int bytesMax, int bytesPerMessage) {
    List<Due> due = new ArrayList<>();
    List<String> outdated = new ArrayList<>();
    long bytes = 0;
    for (Plan plan : byTime) {
      if (plan.millis() > nowMillis || bytes >= bytesMax) {
        break;
      }
      String name = plan.name();
      if (nowMillis >= plan.validToMillis() || timing(name).afterMillis() != plan.afterMillis()) {
        outdated.add(name);
      } else {
        Schedule schedule = schedules.get(name);
        due.add(new Due(new Occurrence(name, schedule.revision(), plan.millis()), schedule.body()));
        bytes += bytesPerMessage + schedule.body().length();
      }
    }
    outdated.forEach(this::replan);
    return due;
  }

  /** The schedule with this name or, if the name is empty, all schedules in the order of names. */
  public List<ScheduleStatus> status(String name, long nowMillis) {
    Map<Timing, Long> evaluated = new HashMap<>();
    List<ScheduleStatus> found = new ArrayList<>();
    for (String each : name.isEmpty() ? schedules.keySet() : Set.of(name)) {
      if (schedules.containsKey(each)) {
        Timing timing = timing(each);
        Plan plan = plans.get(each);
        long next =
            plan != null && plan.afterMillis() == timing.afterMillis()
                ? plan.millis()
                : evaluated.computeIfAbsent(timing, any -> evaluate(each, timing, nowMillis));
        ScheduleSpec spec = ScheduleSpec.of(schedules.get(each));
        found.add(
            new ScheduleStatus(
                each, spec, partition, lastMillis(each), next == Cron.NEVER ? 0 : next));
      }
    }
    return found;
  }
}
