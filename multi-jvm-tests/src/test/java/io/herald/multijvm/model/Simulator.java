package io.herald.multijvm.model;

import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.model.Driver.Failure;
import io.herald.multijvm.simulation.Determinism;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.SimulatorJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Runs the model's scripts in the simulation, in a {@link SimulatorJvm}. The seed decides the
 * script, the nodes' limits and every delay. Each argument is a {@link Job} whose kind is the
 * number of nodes, 1 or 3. {@code NODES:SEED=FILE} runs the scripts in a file, which empty lines
 * separate.
 *
 * <p>It prints one line with the trace hash for each script, and in the end the situations that
 * have occurred. It shrinks the first failure and exits with 1.
 */
final class Simulator {
  private static final long SHRINK_NANOS =
      TimeUnit.SECONDS.toNanos(Long.getLong("model.shrink-seconds", 60));

  private final Tally tally = new Tally();
  private final Tally situations = new Tally();
  private SimulatedDeployment deployment; // null between scripts
  private String blockedTasks; // at the end of the latest script

  private record Result(Optional<Failure> failure, Simulation simulation) {}

  private Simulator() {}

  public static void main(String[] jobs) throws Exception {
    Determinism.install();
    Simulator simulator = new Simulator();
    Job.captureLog(simulator::log);
    boolean hasPassed = true;
    for (int n = 0; n < jobs.length && (hasPassed || Job.CONTINUES); n++) {
      hasPassed &= simulator.runJob(jobs[n]);
    }
    System.out.println("steps: " + simulator.tally + "\nsituations: " + simulator.situations);
    System.exit(hasPassed ? 0 : 1);
  }

  private void log(ILoggingEvent event) {
    if (deployment != null) {
      deployment.log(event);
    }
  }

  private boolean runJob(String job) throws Exception {
    String[] words = job.split("[:+=]", 3);
    Store store = words[0].equals("1") ? Store.SIMULATED : Store.SIMULATED_CLUSTER;
    long first = Long.parseLong(words[1]);
    if (job.contains("=")) {
      for (String script : Files.readString(Path.of(words[2])).split("\n\n", -1)) {
        if (!check(store, first, Script.parse(script), job)) {
          return false;
        }
      }
      return true;
    }
    String only = System.getProperty("model.features");
    Set<String> features = only == null ? Set.of() : Set.of(only.split(",", -1));
    return Job.parse(job)
        .run(
            seed ->
                check(store, seed, Generator.script(seed, store, features), words[0] + ":" + seed));
  }

  private boolean check(Store store, long seed, Script script, String job) throws Exception {
    Result result = run(store, seed, script);
    Job.printHash(job, result.simulation());
    if (result.failure().isPresent()) {
      report(store, seed, script, job, result.failure().get());
    }
    return result.failure().isEmpty();
  }

  private void report(Store store, long seed, Script script, String job, Failure failure)
      throws IOException {
    System.out.printf("FAILED %s: %s%nreplay: make simulate JOBS=%s%n", job, failure, job);
    Stream.of(failure.finding().getSuppressed())
        .forEach(cause -> cause.printStackTrace(System.out));
    if (failure.finding().invariant == Invariant.I9_RECOVERED) {
      System.out.print(blockedTasks);
    }
    long end = System.nanoTime() + SHRINK_NANOS;
    Failure[] last = {failure};
    Script shrunk =
        script.shrink(
            shorter -> {
              Optional<Failure> again =
                  System.nanoTime() - end > 0
                      ? Optional.empty()
                      : run(store, seed, shorter)
                          .failure()
                          .filter(each -> each.finding().invariant == failure.finding().invariant);
              last[0] = again.orElse(last[0]);
              return again.isPresent();
            });
    Path file = Files.writeString(Path.of(last[0].trace() + ".script"), shrunk + "\n");
    System.out.printf(
        "shrunk to:%n%s%n%s%nreplay: make simulate JOBS=%d:%d=%s%n",
        shrunk, last[0], store.nodes, seed, file);
  }

  private Result run(Store store, long seed, Script script) {
    Simulation simulation = new Simulation(seed);
    try {
      Optional<Failure> failure =
          simulation.run(
              () -> {
                deployment = new SimulatedDeployment(store, script, situations);
                try {
                  return new Driver(() -> deployment, tally).run(script);
                } finally {
                  blockedTasks = deployment.blockedTasks;
                  deployment = null;
                }
              });
      failure.ifPresent(each -> simulation.failures().forEach(each.finding()::addSuppressed));
      return new Result(failure, simulation);
    } catch (Exception broken) {
      throw new IllegalStateException("seed " + seed + " with\n" + script, broken);
    }
  }
}
