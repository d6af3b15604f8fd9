package io.herald.multijvm.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

/** Starts a JVM that can run simulations. */
public final class SimulatorJvm {
  /** Identity hash codes, and so those of enums, are all 1. */
  private static final List<String> OPTIONS =
      List.of(
          "-XX:+UnlockExperimentalVMOptions",
          "-XX:hashCode=2",
          "-XX:ActiveProcessorCount=2",
          "-Xmx1g",
          "--add-opens=java.base/java.lang=ALL-UNNAMED",
          "-ea",
          "-XX:+UseSerialGC",
          "-XX:ReservedCodeCacheSize=240m",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:-BytecodeVerificationRemote");

  private SimulatorJvm() {}

  /**
   * Runs a class whose {@code main} begins with {@link Determinism#install}. It inherits the system
   * properties {@code model.*}.
   *
   * @param isLong whether it runs long enough for the optimizing compiler to pay off
   */
  public static ChildProcess start(Class<?> main, boolean isLong, String... arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(OPTIONS);
    command.addAll(Determinism.INTERPRETED_ITERATORS);
    command.add("-javaagent:" + writeAgentJar());
    command.add("-XX:TieredStopAtLevel=" + (isLong ? 4 : 1));
    System.getProperties().stringPropertyNames().stream()
        .filter(name -> name.startsWith("model."))
        .forEach(name -> command.add("-D" + name + "=" + System.getProperty(name)));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    command.addAll(List.of(arguments));
    return ChildProcess.start(command, WorkDirectory.newLog("simulation"));
  }

  /** Checks the last line of a simulator's output. */
  public static void assertReached(String output, List<String> situations) {
    String reached = output.substring(output.lastIndexOf("situations: "));
    assertThat(situations)
        .as("the situations that never occurred")
        .filteredOn(each -> !reached.matches("(?s).*(\\[|, )" + each + " [1-9].*"))
        .isEmpty();
  }

  /** Waits for a simulator, and fails with its output unless it has passed. */
  public static String output(ChildProcess simulator) {
    int exitCode = simulator.awaitEnd(Duration.ofDays(1)); // it detects a hang by itself
    String output = simulator.output();
    assertThat(exitCode)
        .withFailMessage(output.replaceAll("(?m)^(steps:|situations:|\\S+ hash) .*\\n", ""))
        .isZero();
    return output;
  }

  public static List<String> hashes(ChildProcess simulator) {
    return output(simulator).lines().filter(line -> line.contains(" hash ")).toList();
  }

  /** The jar has only a manifest, because the agent is on the class path. */
  private static Path writeAgentJar() throws IOException {
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", LockAgent.class.getName());
    Path jar = Files.createTempFile(WorkDirectory.base(), "agent-", ".jar");
    new JarOutputStream(Files.newOutputStream(jar), manifest).close();
    return jar;
  }
}
