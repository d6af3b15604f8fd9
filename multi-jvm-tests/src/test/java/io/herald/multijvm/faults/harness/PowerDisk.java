package io.herald.multijvm.faults.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * An in-memory disk that hangs, fails or loses power on command; see {@code powerdisk.cc}, which is
 * compiled on first use.
 */
public final class PowerDisk implements AutoCloseable {
  private static final Path DEVICE = Path.of("/dev/fuse");
  private static final Duration LIMIT = Duration.ofSeconds(20);

  /** Small enough that the node's commit log is 2 MiB and is emptied frequently. */
  static final long SMALL_BYTES = 64L << 20;

  /** Enough for the logs of the replicated store. */
  static final long LARGE_BYTES = 2L << 30;

  /** More commands for each disk, such as {@code perdir 0}. */
  private static final String COMMANDS = System.getProperty("power.disk", "");

  private final Path path;
  private final ChildProcess process;
  private final long bytes;

  private PowerDisk(Path path, ChildProcess process, long bytes) {
    this.path = path;
    this.process = process;
    this.bytes = bytes;
  }

  /** Why this is unavailable on this machine; empty if it is available. */
  public static Optional<String> obstacle() {
    if (!Files.isWritable(DEVICE)) {
      return Optional.of("this machine has no " + DEVICE + " for this user");
    }
    return CppProgram.succeeds("g++", "--version")
            && CppProgram.succeeds("pkg-config", "--exists", "fuse3")
        ? Optional.empty()
        : Optional.of("not installed: g++ pkg-config libfuse3-dev fuse3");
  }

  /** Mounts an empty disk of this size. */
  static PowerDisk mount(long bytes) throws Exception {
    Path path = Files.createTempDirectory("herald-power-disk"); // where no build deletes it
    Path program = CppProgram.of("powerdisk", "$(pkg-config fuse3 --cflags --libs)");
    List<String> command = List.of(program.toString(), "-f", "-o", "auto_unmount", path.toString());
    PowerDisk disk =
        new PowerDisk(path, ChildProcess.start(command, WorkDirectory.newLog("powerdisk")), bytes);
    Await.until(disk.process::logTail, LIMIT, () -> Files.exists(disk.control()));
    disk.order("size " + bytes, COMMANDS);
    return disk;
  }

  /** Its root. */
  public Path path() {
    return path;
  }

  private Path control() {
    return path.resolve(".ctl");
  }

  /** Sends commands to the disk. */
  public void order(String... commands) throws IOException {
    Files.writeString(control(), String.join("\n", commands));
  }

  /** Restores power and clears all faults. */
  public void heal() throws IOException {
    List<String> commands =
        new ArrayList<>(List.of("on", "resume", "readonly 0", "failed lost", "error eio"));
    for (String fault : List.of("eiofsync", "eiowrite", "fsyncms", "writems")) {
      commands.add(fault + " 0");
    }
    commands.add("room " + bytes);
    order(commands.toArray(String[]::new));
  }

  /** Whether it has power. */
  public boolean isOn() throws IOException {
    return report().startsWith("power on");
  }

  /** How many operations have had to wait because of {@code hang} or {@code stutter}. */
  public long stalledCount() throws IOException {
    return count("stalled ");
  }

  /** How many operations have failed because of {@code eiofsync} or {@code eiowrite}. */
  public long failedCount() throws IOException {
    return count("failed ");
  }

  private long count(String prefix) throws IOException {
    return report()
        .lines()
        .filter(line -> line.startsWith(prefix))
        .mapToLong(line -> Long.parseLong(line.substring(prefix.length())))
        .sum();
  }

  /** A report of what has happened to the disk so far. */
  public String report() throws IOException {
    return Files.readString(control(), UTF_8);
  }

  @Override
  public void close() throws IOException {
    process.signalTerminate(); // which unmounts it
    process.awaitEnd(LIMIT);
    Files.delete(path);
  }
}
