package io.herald.benchmarks;

import io.herald.testkit.LiveFiles;
import io.herald.testkit.ProcessUsage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * {@code herald bench --soak}: lets a month pass on a site under {@link SoakLoad}, and fails if
 * anything grows with the number of past events. The first node is the one that is sampled.
 */
final class SoakBench {
  private static final Duration STEP = Duration.ofHours(2);
  private static final int STEPS_PER_DAY = 12;
  private static final int STEPS = 30 * STEPS_PER_DAY;
  private static final int RESTARTS = 9;
  private static final int HEAP_MIB = 256;
  private static final double MIB = 1 << 20;

  /**
   * The checks for retention run in real time, so they must be more frequent than the steps. Busy
   * polling would hide the CPU time of the messages.
   */
  private static final String[] OPTIONS = {
    "--retention-age=24h",
    "--retention-check-interval=500ms",
    "--segment-bytes=1MiB",
    "--busy-poll=false"
  };

  private final int nodes;
  private final double scale;
  private final SoakSamples samples = new SoakSamples(STEPS);

  SoakBench(int nodes, double scale) {
    this.nodes = nodes;
    this.scale = scale;
  }

  void run() throws Exception {
    LocalSite.inNewDirectory(
        "soak",
        directory -> {
          var clock = new SoakClock(directory.resolve("clock"));
          try (var site = new LocalSite(directory)) {
            passTime(site, clock);
          }
          System.out.print(samples.table());
          if (!samples.growing().isEmpty()) {
            throw new IllegalStateException(samples.growing() + " grew; see " + directory);
          }
        });
  }

  private void passTime(LocalSite site, SoakClock clock) throws Exception {
    // The whole heap is resident from the start, so that the remainder is native memory.
    String heap = "-Xms%1$dm -Xmx%1$dm -XX:+AlwaysPreTouch ".formatted(HEAP_MIB);
    site.environment.put("HERALD_JAVA_OPTS", heap + clock.javaOption());
    site.startNodes(nodes, OPTIONS);
    String server = "--server=" + LocalSite.address(site.nodes.get(0));
    String backup = site.directory.resolve("backup").toString();
    Process follower =
        site.start(
            "follower",
            List.of("backup", backup, "--follow", "--keep=24h", "--interval=1s", server));
    try (var load = new SoakLoad(site, clock, scale)) {
      for (int step = 0; step < STEPS; step++) {
        var meter = new CpuMeter(List.of(site.nodes.get(0).pid().orElseThrow()));
        int messages = load.run(step, STEP);
        samples.add(step, "CPU time per message, µs", meter.nanos() / 1e3 / messages);
        if ((step + 1) % STEPS_PER_DAY == 0) {
          sampleProcess(site, step, "node", site.nodes.get(0).pid().orElseThrow());
          sampleProcess(site, step, "follower", follower.pid());
          System.out.println(
              "day " + (step + 1) / STEPS_PER_DAY + ", finished: " + load.finished());
        }
        sampleFiles(step, "node", site.directory.resolve("n0"));
        sampleFiles(step, "backup", Path.of(backup));
        if ((step + 1) % (STEPS / RESTARTS) == 0) {
          samples.add(step, "CPU time of a restart, s", restart(site, step).toMillis() / 1e3);
        }
        clock.advance(STEP);
      }
    }
  }

  /** Leaves each day's heap histogram in the site's directory, to show which classes grow. */
  private void sampleProcess(LocalSite site, int step, String name, long pid) throws Exception {
    Path histogram = site.directory.resolve(name + "-heap-" + (step + 1) / STEPS_PER_DAY + ".txt");
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    var command = new ProcessBuilder(jcmd, Long.toString(pid), "GC.class_histogram");
    if (command.redirectOutput(histogram.toFile()).start().waitFor() != 0) {
      throw new IllegalStateException("jcmd has failed; see " + histogram);
    }
    String text = Files.readString(histogram).strip(); // ends with the total bytes
    long live = Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
    var usage = new ProcessUsage(pid);
    samples.add(step, name + ": live heap, MiB", live / MIB);
    samples.add(step, name + ": native memory, MiB", usage.residentBytes() / MIB - HEAP_MIB);
    samples.add(step, name + ": threads", (double) usage.threads());
    samples.add(step, name + ": open files", (double) usage.openFiles());
  }

  private void sampleFiles(int step, String name, Path directory) {
    var sizes = LiveFiles.below(directory).mapToLong(LiveFiles::bytes).summaryStatistics();
    samples.add(step, name + ": files on disk", (double) sizes.getCount());
    samples.add(step, name + ": disk space, MiB", sizes.getSum() / MIB);
  }

  /**
   * Kills and restarts the last node, and returns its CPU time until it is ready. A restart would
   * hide the leaks of a single node, so after the first third, a copy of that node starts instead.
   */
  private Duration restart(LocalSite site, int step) throws Exception {
    if (nodes > 1 || step < STEPS / 3) {
      return new ProcessUsage(site.restartLastNode()).cpu();
    }
    try (var copy = new LocalSite(site.directory.resolve("copy-" + step))) {
      long pid = site.nodes.get(0).pid().orElseThrow();
      LocalSite.signal("STOP", pid);
      LocalSite.run("cp", "-a", site.directory.resolve("n0").toString(), copy.directory.toString());
      LocalSite.signal("CONT", pid);
      copy.environment.putAll(site.environment);
      copy.startNodes(1, OPTIONS);
      return new ProcessUsage(copy.nodes.get(0).pid().orElseThrow()).cpu();
    }
  }
}
