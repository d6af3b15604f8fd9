package io.herald.benchmarks;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code herald bench}: runs the same loads against one broker, or alternates between two, and
 * prints the median throughput, the ratio and the CPU time of the brokers. Messages are numbered,
 * and a run that loses or duplicates one fails. The options are documented in help.txt, which
 * {@code ./herald} can print without a build.
 */
@Command(name = "herald bench")
public final class Bench implements Callable<Integer> {
  private static final double ROW_SECONDS = 10;
  private static final double WARM_UP_SECONDS = 5;
  private static final double CLUSTER_WARM_UP_SECONDS = 90;
  private static final long MESSAGES_MIN = 200;

  private final ObjectMapper mapper = new ObjectMapper();

  @Parameters(arity = "0..*", paramLabel = "BROKER")
  private List<String> brokers = new ArrayList<>();

  @Option(names = "--rounds")
  private Optional<Integer> chosenRounds = Optional.empty();

  @Option(names = "--only", split = ",")
  private List<String> only = new ArrayList<>();

  @Option(names = "--scale", defaultValue = "1")
  private double scale;

  @Option(names = "--seconds")
  private double seconds;

  @Option(names = "--warm-up")
  private Optional<Double> warmUpSeconds = Optional.empty();

  @Option(names = "--report")
  private Path report;

  @Option(names = "--list")
  private boolean list;

  @Option(names = "--json")
  private Path json;

  @Option(names = "--at-leader")
  private boolean isAtLeader;

  @Option(names = "--cluster")
  private boolean isCluster;

  @Option(names = "--fail")
  private String victim;

  @Option(names = "--signal", defaultValue = "KILL")
  private Signal signal;

  @Option(names = "--backup", split = ",", arity = "0..1", fallbackValue = "age,peak,idle")
  private List<BackupBench.Part> backupParts;

  @Option(names = "--features")
  private boolean isFeatures;

  @Option(names = "--replicated")
  private boolean isReplicated;

  @Option(names = "--fleet")
  private boolean isFleet;

  @Option(names = "--soak")
  private boolean isSoak;

  private int rounds;

  private enum Signal {
    KILL,
    STOP,
    TERM
  }

  public static void main(String[] args) {
    CommandLine line =
        new CommandLine(new Bench())
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setParameterExceptionHandler(
                (wrong, given) -> {
                  System.err.println(
                      "herald bench: " + wrong.getMessage() + "; see herald bench --help");
                  return 2;
                })
            .setExecutionExceptionHandler(
                (failure, command, given) -> {
                  boolean explained =
                      failure instanceof IllegalStateException
                          || failure instanceof IllegalArgumentException;
                  System.err.println(
                      "herald bench: " + (explained ? failure.getMessage() : failure));
                  return 1;
                });
    System.exit(line.execute(args));
  }

  @Override
  public Integer call() throws Exception {
    if (list) {
      printList();
      return 0;
    }
    if (report != null) {
      new Report(report).write(Path.of(""));
      System.out.println("Updated " + Report.PAGE + " and " + Report.CHART);
      return 0;
    }
    rounds = chosenRounds.orElse(isFeatures || isFleet ? 1 : 3);
    if (rounds < 1) {
      throw new IllegalArgumentException("--rounds must be at least 1");
    }
    if (backupParts != null) {
      new BackupBench(rounds, scale).run(backupParts);
    } else if (isFeatures) {
      new FeatureBench(only, rounds, scale).run(isReplicated ? 3 : 1);
    } else if (isSoak) {
      new SoakBench(isReplicated ? 3 : 1, scale).run();
    } else if (isReplicated) {
      throw new IllegalArgumentException("--replicated requires --features or --soak");
    } else if (isFleet) {
      new FleetBench(only, rounds).run(brokers.stream().map(Target::parse).toList());
    } else {
      measureBrokers();
    }
    return 0;
  }

  private void printList() {
    if (isFleet) {
      FleetCase.selected(only).forEach(each -> System.out.println(each.name()));
    } else if (isFeatures) {
      FeatureBench.all().forEach(feature -> System.out.println(feature.name()));
    } else {
      for (Workload load : Workload.values()) {
        System.out.printf("%-12s %s%n", load.word(), load.description());
      }
    }
  }

  private void measureBrokers() throws Exception {
    if (brokers.isEmpty()) {
      throw new IllegalArgumentException(
          "no broker given; specify one as name=host:tcpPort/httpPort@pid");
    }
    List<Target> targets = brokers.stream().map(Target::parse).toList();
    var cluster = new Failover(targets, duration(seconds > 0 ? seconds : ROW_SECONDS * scale));
    if (victim != null) {
      cluster.around(signal.name(), victim);
    } else if (isCluster) {
      cluster.throughEachNode(duration(warmUpSeconds.orElse(CLUSTER_WARM_UP_SECONDS * scale)));
    } else {
      compare(targets);
    }
  }

  private static Duration duration(double seconds) {
    return Duration.ofMillis((long) (seconds * 1000));
  }

  private void compare(List<Target> given) throws IOException, InterruptedException {
    if (given.size() > 2) {
      throw new IllegalArgumentException("more than two brokers require --cluster or --fail");
    }
    ObjectNode root = mapper.createObjectNode().put("rounds", rounds);
    root.put(seconds > 0 ? "seconds" : "scale", seconds > 0 ? seconds : scale);
    ArrayNode results = root.putArray("loads");
    for (Workload workload : chosen()) {
      List<Target> targets = supporting(workload, given);
      if (targets.isEmpty()) {
        continue;
      }
      List<List<Measurement>> measured = race(workload, targets);
      print(workload, targets, measured.stream().map(Bench::median).toList());
      ObjectNode result = results.addObject();
      result.put("load", workload.word()).put("description", workload.description());
      ObjectNode ofBrokers = result.putObject("brokers");
      for (int i = 0; i < targets.size(); i++) {
        ofBrokers.set(targets.get(i).name(), mapper.valueToTree(measured.get(i)));
      }
    }
    if (json != null) {
      Files.writeString(
          json, mapper.writerWithDefaultPrettyPrinter().writeValueAsString(root) + "\n");
    }
  }

  /** Returns the brokers that can run the load, and prints why the others are skipped. */
  private static List<Target> supporting(Workload workload, List<Target> targets)
      throws IOException, InterruptedException {
    List<Target> able = new ArrayList<>();
    for (Target target : targets) {
      Optional<String> why = workload.skipReason(target);
      if (why.isPresent()) {
        System.out.printf("%-10s %-8s skipped: %s%n", workload.word(), target.name(), why.get());
      } else {
        able.add(target);
      }
    }
    return able;
  }

  /** Returns the loads selected by {@code --only}, or else all loads. */
  private List<Workload> chosen() {
    List<Workload> all = List.of(Workload.values());
    if (only.isEmpty()) {
      return all;
    }
    List<Workload> chosen = all.stream().filter(load -> only.contains(load.word())).toList();
    if (chosen.size() < only.size()) {
      throw new IllegalArgumentException(
          "unknown load in --only; valid loads are "
              + all.stream().map(Workload::word).collect(Collectors.joining(", ")));
    }
    return chosen;
  }

  /** Warms up, then returns the measured rounds of each broker. */
  private List<List<Measurement>> race(Workload workload, List<Target> targets) {
    List<List<Measurement>> measured = new ArrayList<>();
    List<Measurement> latest = new ArrayList<>();
    for (Target target : targets) {
      measured.add(new ArrayList<>());
      latest.add(warmUp(workload, target));
    }
    for (int round = 0; round < rounds; round++) {
      for (int i = 0; i < targets.size(); i++) {
        long count = seconds > 0 ? messagesIn(seconds, latest.get(i)) : workload.messages(scale);
        latest.set(i, workload.run(targets.get(i), count, isAtLeader));
        measured.get(i).add(latest.get(i));
      }
    }
    return measured;
  }

  /** Returns the last warm-up round, whose rate sizes the first round under {@code --seconds}. */
  private Measurement warmUp(Workload workload, Target target) {
    if (seconds <= 0) {
      return workload.run(target, workload.messages(scale), isAtLeader);
    }
    long start = System.nanoTime();
    Measurement latest = workload.run(target, MESSAGES_MIN, isAtLeader);
    while ((System.nanoTime() - start) / 1e9 < warmUpSeconds.orElse(WARM_UP_SECONDS)) {
      latest = workload.run(target, messagesIn(seconds / 2, latest), isAtLeader);
    }
    return latest;
  }

  private static long messagesIn(double duration, Measurement previous) {
    return Math.max(MESSAGES_MIN, (long) (duration * previous.perSecond()));
  }

  private static Measurement median(List<Measurement> measurements) {
    List<Measurement> sorted = new ArrayList<>(measurements);
    sorted.sort(
        Comparator.comparingDouble(
            one -> one.p99Micros() > 0 ? -one.p99Micros() : one.perSecond()));
    return sorted.get(sorted.size() / 2);
  }

  /** Prints the result of each broker, and a line that compares them. */
  private static void print(Workload workload, List<Target> targets, List<Measurement> medians) {
    for (int i = 0; i < medians.size(); i++) {
      System.out.printf("%-10s %-8s %s%n", workload.word(), targets.get(i).name(), medians.get(i));
      if (medians.get(i).backlog() != null) {
        System.out.printf("%-10s %-8s %s%n", "", "", medians.get(i).backlog());
      }
    }
    if (medians.size() == 2) {
      System.out.printf("%-10s ratio    %s%n", workload.word(), ratios(medians));
    }
  }

  /**
   * Compares the first measurement with the second. Includes CPU time only if it is known for both.
   */
  static String ratios(List<Measurement> medians) {
    boolean isLatency = medians.get(0).p99Micros() > 0;
    boolean hasCpu = medians.stream().allMatch(each -> each.cpuSeconds() > 0);
    String ratios =
        String.format(
            Locale.ROOT,
            (isLatency ? "%.3f times the p99 latency" : "%.2f times the speed")
                + (hasCpu ? ", %.2f times the CPU" : ""),
            ratio(medians, isLatency ? Measurement::p99Micros : Measurement::perSecond),
            ratio(medians, Measurement::cpuSecondsPerMillion));
    return medians.get(0).backlog() == null
        ? ratios
        : String.format(
            Locale.ROOT,
            "%s, %.2f times the drain rate",
            ratios,
            ratio(medians, each -> each.backlog().drainedPerSecond()));
  }

  private static double ratio(List<Measurement> medians, ToDoubleFunction<Measurement> metric) {
    return metric.applyAsDouble(medians.get(0)) / metric.applyAsDouble(medians.get(1));
  }
}
