package io.herald.multijvm.simulation;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.multijvm.simulation.Simulation.Host;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * A node's disk in the simulation, which outlives its processes. It is an in-memory file system, so
 * code that is given its {@link #path} needs no other seam.
 *
 * <p>A file's content is durable after its fsync, and a creation, rename or deletion after the
 * directory's fsync. A power cut keeps a random part of the rest: sectors of writes, and whole
 * renames. A failed fsync loses the dirty data, and the next one succeeds.
 *
 * <p>It fills up and stalls, any call can fail, and a process can die before any change. All that
 * applies only to the host that has mounted it. Other calls take no time and have no faults.
 */
public final class SimulatedDisk {
  /** Matches the message of every injected failure. */
  public static final Pattern ERRORS =
      Pattern.compile(
          "Input/output error|Too many open files|AccessDeniedException|permission denied");

  /** The kinds of call. */
  public enum Call {
    STAT,
    LIST,
    OPEN,
    CREATE,
    RENAME,
    DELETE,
    READ,
    WRITE,
    FSYNC
  }

  /** The errors that a call can fail with, as the JDK throws them. An fsync always has EIO. */
  public enum Errno {
    EIO,
    EACCES,
    EMFILE;

    IOException of(Path path) {
      return switch (this) {
        case EIO -> new FileSystemException(path.toString(), null, "Input/output error");
        case EACCES -> new AccessDeniedException(path.toString());
        case EMFILE -> new FileSystemException(path.toString(), null, "Too many open files");
      };
    }
  }

  private static final Set<Call> CHANGES =
      EnumSet.of(Call.CREATE, Call.RENAME, Call.DELETE, Call.WRITE, Call.FSYNC);

  /** Is told of each call that fails. */
  public Consumer<Call> onFailure = call -> {};

  final String name;
  final long totalBytes;
  final List<DiskChannel> channels = new ArrayList<>();
  FileTree tree;

  private final Simulation simulation;
  private final DiskFileSystem files = new DiskFileSystem(this);
  private final Path path;
  private Host process; // null unless it is mounted
  private Runnable crash;
  private int changesToCrash; // 0 = never
  private long capacity;
  private Set<Call> failingCalls = Set.of();
  private String failingDirectory = "";
  private Errno errno = Errno.EIO;
  private int failingPercent;
  private int callsToFailure; // for a single failure; 0 = none
  private boolean mayDropCache;
  private long stalledUntil;
  private CompletableFuture<Void> stallChanged = new CompletableFuture<>();
  private long slowNanos;

  /** Creates a disk with only the directory {@code /NAME}. */
  public SimulatedDisk(Simulation simulation, String name, long totalBytes) {
    this(simulation, name, totalBytes, new FileTree());
    try {
      Files.createDirectory(path);
    } catch (IOException badName) {
      throw new UncheckedIOException(badName);
    }
    syncAll();
  }

  private SimulatedDisk(Simulation simulation, String name, long totalBytes, FileTree tree) {
    this.simulation = simulation;
    this.name = name;
    this.totalBytes = totalBytes;
    this.capacity = totalBytes;
    this.tree = tree;
    this.path = files.getPath("/" + name);
  }

  /** The data directory. */
  public Path path() {
    return path;
  }

  /** Gives the disk to a process, which {@code kill} ends without returning. */
  public void mount(Host host, Runnable kill) {
    unmount();
    process = host;
    crash = kill;
  }

  /** Closes the files and releases the locks of a process that has ended. */
  public void unmount() {
    close(channel -> channel.isOfProcess);
    process = null;
    changesToCrash = 0;
  }

  private void close(Predicate<DiskChannel> isWanted) {
    try {
      for (DiskChannel channel : channels.stream().filter(isWanted).toList()) {
        channel.close();
      }
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  /** Kills the process just before one of its next changes or fsyncs, counted from 1. */
  public void crashAt(int operation) {
    changesToCrash = operation;
  }

  /** Loses a random part of what is not durable. It must not be mounted. */
  public void cutPower() {
    if (process != null) {
      throw new IllegalStateException(name + " is still mounted");
    }
    close(any -> true);
    int keptPercent = simulation.oneOf(0, 50, 50, 90);
    tree = tree.cutPower(() -> simulation.random().nextInt(100) < keptPercent);
  }

  /** An unmounted copy without faults. What is not durable here is not durable there. */
  public SimulatedDisk copy() {
    return new SimulatedDisk(simulation, name, totalBytes, new FileTree(tree, false));
  }

  /** An unmounted copy of only what is durable. It shares the data until either disk changes. */
  public SimulatedDisk afterPowerCut() {
    return new SimulatedDisk(simulation, name, totalBytes, new FileTree(tree, true));
  }

  /** Makes everything durable, except what a failed fsync has lost. */
  public void syncAll() {
    tree.syncAll();
  }

  /** Makes a file's content durable, and then durably flips all bits of one of its bytes. */
  public void corrupt(Path file, long offset) throws IOException {
    if (!(files.existing(file) instanceof FileTree.File found) || offset >= found.length()) {
      throw new IllegalArgumentException(file + " has no byte " + offset);
    }
    found.corrupt((int) offset);
  }

  /** Fills the disk, except for this many bytes; all of them undoes that. */
  public void leaveFree(long bytes) {
    capacity = Math.min(totalBytes, tree.usedBytes() + Math.min(totalBytes, bytes));
  }

  public long freeBytes() {
    return Math.max(0, capacity - tree.usedBytes());
  }

  /**
   * Makes this percentage of these calls fail.
   *
   * @param dropsCache whether a failed fsync may also revert the file to its content on disk
   */
  public void fail(Set<Call> calls, Errno error, int percent, boolean dropsCache) {
    failingCalls = calls;
    failingDirectory = "";
    errno = error;
    mayDropCache = dropsCache;
    failingPercent = percent;
    callsToFailure = 0;
  }

  /** Limits the failures to a subdirectory of {@link #path}. */
  public void failOnlyIn(String directory) {
    failingDirectory = path.resolve(directory).toString();
  }

  /** Makes only one of the next failing calls fail, counted from 1. */
  public void failOnly(int call) {
    failingPercent = 0;
    callsToFailure = call;
  }

  /** Ends the failures, but neither a {@link #stall} nor {@link #slow}. */
  public void repair() {
    fail(Set.of(), Errno.EIO, 0, false);
  }

  /** Blocks all calls for this long, also those of a later process; 0 ends that at once. */
  public void stall(long nanos) {
    stalledUntil = simulation.nanos() + Math.min(nanos, Long.MAX_VALUE / 4);
    CompletableFuture<Void> waiting = stallChanged;
    stallChanged = new CompletableFuture<>();
    waiting.complete(null);
  }

  /** Adds this much to each later fsync, which usually takes up to 2 ms; 0 ends that. */
  public void slow(long nanos) {
    slowNanos = nanos;
  }

  long millis() {
    return simulation.millis();
  }

  boolean isCalledByProcess() {
    return NodeRuntime.current() == process;
  }

  /** Runs before each call. It may block or never return, and throws to make the call fail. */
  void before(Call call, Path file) throws IOException {
    if (NodeRuntime.current() instanceof Host host && !host.isAlive()) {
      throw Errno.EIO.of(file); // a thread of a killed process unwinds
    } else if (!isCalledByProcess()) {
      return;
    }
    Host host = process;
    if (call == Call.FSYNC) {
      host.pause(simulation.delay(2000) + slowNanos);
    }
    while (simulation.nanos() < stalledUntil) {
      var unused = host.await(stallChanged, Duration.ofNanos(stalledUntil - simulation.nanos()));
    }
    if (changesToCrash > 0 && CHANGES.contains(call) && --changesToCrash == 0) {
      crash.run();
    }
    if (failingCalls.contains(call) && file.toString().startsWith(failingDirectory) && failsNow()) {
      onFailure.accept(call);
      throw (call == Call.FSYNC ? Errno.EIO : errno).of(file);
    }
  }

  private boolean failsNow() {
    return callsToFailure > 0
        ? --callsToFailure == 0
        : failingPercent > 0 && simulation.random().nextInt(100) < failingPercent;
  }

  boolean dropsCacheNow() {
    return mayDropCache && simulation.random().nextBoolean();
  }

  void checkSpace(long bytes) throws IOException {
    if (bytes > freeBytes() && isCalledByProcess()) {
      throw new IOException("No space left on device");
    }
  }
}
