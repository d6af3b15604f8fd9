package io.herald.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** A fleet of equal workers, its jobs, which are numbered from 0, and what happens to it. */
record FleetCase(Event event, int workers, int handlers, int ready) {
  private static final int READY_LARGE = 1000;
  private static final int JOBS_PER_SLOW_JOB = 200;

  /** The longest come first. Six in a row exceed the five attempts of a client. */
  enum Event {
    /** One job in 200 outlasts the message timeout whenever it runs. */
    SLOW_ALWAYS(0),
    /** One job in 200 outlasts the message timeout the first time that it runs. */
    SLOW_ONCE(0),
    /** One job ends its worker whenever it runs. */
    CRASH(0),
    /** An additional worker keeps its connection and finishes nothing. */
    HUNG(0),
    /** Each worker in turn is killed and replaced. */
    DEPLOY_KILL_X6(6),
    DEPLOY_KILL_X1(1),
    /** All workers are killed at the same time. */
    KILL_ALL_X6(6),
    KILL_ALL_X1(1),
    /** Each worker in turn is replaced, and finishes what it has received. */
    DEPLOY_GRACEFUL_X6(6),
    DEPLOY_GRACEFUL_X1(1);

    final int repeats;

    Event(int repeats) {
      this.repeats = repeats;
    }
  }

  /** The cases whose names contain a match of one of the regexes; all if there is none. */
  static List<FleetCase> selected(List<String> patterns) {
    List<FleetCase> all = new ArrayList<>();
    for (Event event : Event.values()) {
      for (int workers : List.of(1, 2, 8)) {
        // 20 handlers with a ready count of 1 would behave as one handler.
        all.add(new FleetCase(event, workers, 1, 1));
        all.add(new FleetCase(event, workers, 1, 10));
        all.add(new FleetCase(event, workers, 20, 40));
        all.add(new FleetCase(event, workers, 1, READY_LARGE));
        all.add(new FleetCase(event, workers, 20, READY_LARGE));
      }
    }
    Pattern wanted = Pattern.compile(String.join("|", patterns));
    all.removeIf(each -> !wanted.matcher(each.name()).find());
    if (all.isEmpty()) {
      throw new IllegalArgumentException("no case matches --only; see herald bench --fleet --list");
    }
    return all;
  }

  String name() {
    String word = event.name().toLowerCase(Locale.ROOT).replace('_', '-');
    return word + "-w" + workers + "-h" + handlers + "-r" + ready;
  }

  /** An undisturbed worker finishes all that its ready count allows well within this time. */
  int timeoutMillis() {
    return ready == READY_LARGE ? 8000 : 3000;
  }

  int jobMillis() {
    return ready == READY_LARGE ? 5 * handlers : handlers == 1 ? 100 : 500;
  }

  /** Enough for 20 s, or for 10 s at a large ready count, but at most one slow job per handler. */
  int jobs() {
    int each = (ready == READY_LARGE ? 10_000 : 20_000) * handlers / jobMillis();
    return workers * (hasSlowJobs() ? Math.min(each, JOBS_PER_SLOW_JOB * handlers) : each);
  }

  /** The position varies, or a round robin would give all slow jobs to one worker. */
  boolean isSlow(int job) {
    int position = (50 + 37 * (job / JOBS_PER_SLOW_JOB)) % JOBS_PER_SLOW_JOB;
    return hasSlowJobs() && job % JOBS_PER_SLOW_JOB == position;
  }

  boolean crashes(int job) {
    return event == Event.CRASH && job == jobs() / 10;
  }

  /** Whether a worker can finish the job in time, so that it must not become a dead letter. */
  boolean isHealthy(int job) {
    return !crashes(job) && !(event == Event.SLOW_ALWAYS && isSlow(job));
  }

  private boolean hasSlowJobs() {
    return event == Event.SLOW_ALWAYS || event == Event.SLOW_ONCE;
  }
}
