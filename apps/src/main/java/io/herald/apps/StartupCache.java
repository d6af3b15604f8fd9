package io.herald.apps;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Creates the files from which the JVM starts quickly: {@code nodes.jsa} and {@code commands.jsa}.
 * They are AOT caches from Java 25 on, and class data sharing archives before. There are two,
 * because the JVM loads all classes of an AOT cache at startup.
 *
 * <p>Pass either kind to {@code -XX:SharedArchiveFile}. With {@code -XX:AOTCache}, Java 25 would
 * also run the cache's machine code, which crashes on a processor that lacks an instruction, and
 * would delay the optimization of every method that the training has compiled.
 *
 * <p>The arguments are an empty directory for the files, and optionally the settings of an
 * additional node for the {@link TrainingRun}. The files are complete only if the exit code is 0.
 * All JVMs that this one starts get its options and class path.
 */
public final class StartupCache {
  private static final int FIRST_WITH_AOT = 25;
  private static final int LIMIT_MINUTES = Integer.getInteger("herald.training-minutes", 3);

  private StartupCache() {}

  public static void main(String[] arguments) throws IOException, InterruptedException {
    CompletableFuture.delayedExecutor(LIMIT_MINUTES, TimeUnit.MINUTES)
        .execute(StartupCache::giveUp);
    create(Path.of(arguments[0]), TrainingRun.NODES, List.of(arguments));
  }

  private static void giveUp() {
    System.err.println("the training takes longer than " + LIMIT_MINUTES + " minutes");
    ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    Runtime.getRuntime().halt(1);
  }

  /** Runs one kind of {@link TrainingRun} in another JVM, and creates the cache of that name. */
  static void create(Path directory, String kind, List<String> arguments)
      throws IOException, InterruptedException {
    List<String> training = new ArrayList<>(List.of(TrainingRun.class.getName(), kind));
    training.addAll(arguments);
    Path cache = directory.resolve(kind + ".jsa");
    if (Runtime.version().feature() < FIRST_WITH_AOT) {
      java(List.of("-XX:ArchiveClassesAtExit=" + cache), training);
      return;
    }
    // In one step, the JVM would keep the memory of the training while it assembles the cache.
    String record = "-XX:AOTConfiguration=" + directory.resolve(kind + ".aotconf");
    // A JVM that replays the training would never optimize a method that was left in tier 1.
    java(List.of("-XX:AOTMode=record", record, "-XX:TieredStopAtLevel=2"), training);
    java(List.of("-XX:AOTMode=create", record, "-XX:AOTCache=" + cache), List.of());
  }

  private static void java(List<String> options, List<String> program)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
        .filter(option -> !option.matches("-XX:(AOT|ArchiveClassesAtExit).*"))
        .forEach(command::add);
    command.addAll(options);
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.addAll(program);
    Process java = new ProcessBuilder(command).inheritIO().redirectInput(Redirect.PIPE).start();
    java.getOutputStream().close(); // the training runs a pipe that reads its input to the end
    int code = java.waitFor();
    if (code != 0) {
      throw new IOException("java " + String.join(" ", options) + " exited with " + code);
    }
  }
}
