package io.herald.multijvm.replication;

import io.herald.multijvm.harness.WorkDirectory;
import io.herald.multijvm.simulation.Determinism;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.SimulatorJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Runs a {@link StoreCluster} for each seed, in a {@link SimulatorJvm}. Each argument is a {@link
 * Job} of the kind {@value #KIND}. It prints the trace hash of each seed, and in the end the
 * situations that have occurred. It exits with 1 after a failure.
 */
final class ReplicationSimulator {
  static final String KIND = "replicas";
  private static final int TAIL_LINES = 40;

  private final Map<String, Integer> situations = new TreeMap<>();
  private StoreCluster cluster; // null between seeds

  public static void main(String[] jobs) throws Exception {
    Determinism.install();
    var simulator = new ReplicationSimulator();
    Job.captureLog(
        event -> {
          if (simulator.cluster != null) {
            simulator.cluster.onLog(event);
          }
        });
    boolean hasPassed = true;
    for (int n = 0; n < jobs.length && (hasPassed || Job.CONTINUES); n++) {
      hasPassed &= Job.parse(jobs[n]).run(simulator::passes);
    }
    System.out.println(
        "situations: "
            + simulator.situations.entrySet().stream()
                .map(each -> each.getKey() + " " + each.getValue())
                .toList());
    System.exit(hasPassed ? 0 : 1);
  }

  private boolean passes(long seed) throws Exception {
    var simulation = new Simulation(seed);
    String job = KIND + ":" + seed;
    boolean hasPassed =
        simulation.run(
            () -> {
              cluster = new StoreCluster(simulation, situations);
              try {
                cluster.run(seed);
                if (System.getProperty("model.log") != null) {
                  System.out.println("log: " + writeLog(job, simulation));
                }
                return true;
              } catch (Exception | AssertionError failure) {
                report(job, simulation, failure);
                return false;
              } finally {
                cluster = null;
              }
            });
    Job.printHash(job, simulation);
    return hasPassed;
  }

  private void report(String job, Simulation simulation, Throwable failure) throws IOException {
    List<String> log = cluster.log;

    log.subList(Math.max(0, log.size() - TAIL_LINES), log.size()).forEach(System.out::println);
    simulation.failures().forEach(thrown -> thrown.printStackTrace(System.out));
    if (!(failure instanceof AssertionError)) {
      failure.printStackTrace(System.out);
    }
    System.out.printf(
        "FAILED %s: %s%nlog and blocked tasks: %s%nreplay: make simulate JOBS=%s%n",
        job, failure.getMessage(), writeLog(job, simulation), job);
  }

  private Path writeLog(String job, Simulation simulation) throws IOException {
    String text = String.join("\n", cluster.log) + "\n" + simulation.blockedTasks();
    return Files.writeString(WorkDirectory.newLog(job.replace(':', '-')), text);
  }
}
