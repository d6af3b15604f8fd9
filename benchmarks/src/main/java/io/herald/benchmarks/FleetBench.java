package io.herald.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/**
 * {@code herald bench --fleet}: runs fleets of workers through deploys and failures on two brokers,
 * and compares the first with the second. Jobs only wait, so the cases overlap, and each runs on
 * both brokers at the same time.
 */
final class FleetBench {
  /** The cases start at this pace, so that the CPU is not what they measure. */
  private static final int JOBS_PER_SECOND = 4000;

  /** nsqd notices the timeouts of a new channel only after this time. */
  private static final int CHANNEL_SCAN_MILLIS = 5000;

  private final List<FleetCase> cases;
  private final int rounds;

  private record Run(FleetCase spec, Target target, FutureTask<FleetOutcome> outcome) {}

  FleetBench(List<String> only, int rounds) {
    this.cases = FleetCase.selected(only);
    this.rounds = rounds;
  }

  /** Prints a line for each case, and then fails if a case has. */
  void run(List<Target> targets) throws Exception {
    if (targets.size() != 2
        || targets.get(0).equals(targets.get(1))
        || targets.stream().anyMatch(each -> each.httpPort().isEmpty())) {
      throw new IllegalArgumentException(
          "--fleet requires two brokers with their HTTP ports, first Herald and then nsqd");
    }
    ScheduledExecutorService timer = new ScheduledThreadPoolExecutor(1);
    try {
      report(start(targets, timer), targets.get(0), targets.get(1));
    } finally {
      timer.shutdownNow();
    }
  }

  private List<Run> start(List<Target> targets, ScheduledExecutorService timer) throws Exception {
    List<Run> runs = new ArrayList<>();
    for (FleetCase spec : cases) {
      for (int i = 0; i < 2 * rounds; i++) {
        Target target = targets.get(i % 2);
        runs.add(new Run(spec, target, new FutureTask<>(new Fleet(target, spec, timer)::run)));
      }
    }
    Thread.sleep(CHANNEL_SCAN_MILLIS);
    for (int i = 0; i < runs.size(); i += 2) {
      runs.subList(i, i + 2).forEach(run -> new Thread(run.outcome(), "fleet").start());
      Thread.sleep(1000L * runs.get(i).spec().jobs() / JOBS_PER_SECOND);
    }
    return runs;
  }

  private void report(List<Run> runs, Target first, Target second) throws InterruptedException {
    String line = "%-36s %6s %-4s  %-56s %s%n";
    System.out.printf(line, "case", "ratio", "", first.name(), second.name());
    int failed = 0;
    for (FleetCase spec : cases) {
      try {
        FleetOutcome ours = FleetOutcome.representative(outcomes(runs, spec, first), true);
        FleetOutcome theirs = FleetOutcome.representative(outcomes(runs, spec, second), false);
        String verdict = ours.fails(theirs) ? "FAIL" : "";
        System.out.printf(line, spec.name(), ours.ratio(theirs), verdict, ours, theirs);
        failed += ours.fails(theirs) ? 1 : 0;
      } catch (ExecutionException failure) {
        System.out.printf(line, spec.name(), "?", "FAIL", failure.getCause(), "");
        failed++;
      }
    }
    if (failed > 0) {
      throw new IllegalStateException(failed + " of " + cases.size() + " cases failed");
    }
  }

  private static List<FleetOutcome> outcomes(List<Run> runs, FleetCase spec, Target target)
      throws ExecutionException, InterruptedException {
    List<FleetOutcome> outcomes = new ArrayList<>();
    for (Run run : runs) {
      if (run.spec().equals(spec) && run.target().equals(target)) {
        outcomes.add(run.outcome().get());
      }
    }
    return outcomes;
  }
}
