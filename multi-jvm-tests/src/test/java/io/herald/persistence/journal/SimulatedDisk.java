package io.herald.persistence.journal;

import static io.herald.multijvm.simulation.FaultyFileSystem.real;

import io.herald.common.file.FileStatus;
import io.herald.multijvm.simulation.FaultyFileSystem;
import io.herald.multijvm.simulation.FaultyFileSystem.Call;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.journal.RepairReport.Kind;
import java.io.ByteArrayInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A node's disk in the simulation, which outlives its processes. The files are real, and {@link
 * PowerCutStorage} tracks what is durable. It fills up and stalls, any call can fail, and a process
 * can die in the middle of any write.
 */
public final class SimulatedDisk {
  /** Matches the message of every injected failure. */
  public static final Pattern ERRORS =
      Pattern.compile(
          "Input/output error|Too many open files|AccessDeniedException|permission denied");

  /** The errors that a call can fail with, as the JDK throws them. */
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

  private static final int BLOCK_BYTES = 256;

  private final Simulation simulation;
  private final Path parent;
  private final long totalBytes;
  private final Set<Storage.File> open = new LinkedHashSet<>();
  private final FaultyFileSystem files = new FaultyFileSystem(this::check);
  private int images;
  private Path root;
  private PowerCutStorage storage;
  private DataDirectory lock; // null unless it is mounted
  private long capacity;
  private long usedAtMost;
  private int failingPercent;
  private boolean mayDropCache;
  private Set<Call> failingCalls = Set.of();
  private Errno errno = Errno.EIO;
  private int callsToFailure; // for a single failure; 0 = none
  private int operationsToCrash; // 0 = never
  private Runnable crash;

  /** Is told of each call that fails. */
  public Consumer<Call> onFailure = call -> {};

  /** Creates an empty disk in a directory. */
  public SimulatedDisk(Simulation simulation, Path parent, long totalBytes) throws IOException {
    this.simulation = simulation;
    this.parent = parent;
    this.totalBytes = totalBytes;
    this.capacity = totalBytes;
    use(Files.createDirectories(nextImage()));
  }

  private Path nextImage() {
    return parent.resolve("%03d".formatted(images++));
  }

  private void use(Path image) throws IOException {
    root = image.toRealPath();
    DataDirectory.open(root).close(); // so that the format file is durable
    Files.writeString(root.resolve("archive-owner"), parent.getFileName() + "\n");
    Files.deleteIfExists(root.resolve("archive-claim")); // an image is the same disk, not a copy
    storage = new PowerCutStorage(root);
    measure();
  }

  /** The data directory, which changes with each power cut or restore. */
  public Path path() {
    return root;
  }

  /** Locks the directory for a process, which {@code kill} ends. */
  public EmbeddedStoreSetup mount(Host host, Optional<Replication> replication, Runnable kill) {
    lock = DataDirectory.open(files.view(root));
    crash = kill;
    operationsToCrash = 0;
    return new EmbeddedStoreSetup(lock, new Mounted(host), replication);
  }

  /** Closes the files of a process that has ended. */
  public void unmount() {
    try {
      for (Storage.File file : open) {
        file.close();
      }
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
    open.clear();
    if (lock != null) {
      lock.close();
      lock = null;
    }
  }

  /** Kills the process just before one of its next writes or fsyncs, counted from 1. */
  public void crashAt(int operation) {
    operationsToCrash = operation;
  }

  /** Loses what is not durable, except for some sectors. It must not be mounted. */
  public void cutPower() throws IOException {
    Path image = nextImage();
    storage.copyAfterCut(root, image, new Random(simulation.random().nextLong()));
    if (Files.exists(root.resolve(RestoreMark.FILE))) { // its content is its modification time
      Files.copy(
          root.resolve(RestoreMark.FILE),
          image.resolve(RestoreMark.FILE),
          StandardCopyOption.REPLACE_EXISTING,
          StandardCopyOption.COPY_ATTRIBUTES);
    }
    use(image);
  }

  /**
   * The damage that {@code herald verify --data-path} finds in segments, except what an interrupted
   * write or deletion leaves. It must not be mounted.
   */
  public List<RepairReport> damage() {
    List<RepairReport> found = new ArrayList<>();
    try {
      if (StoreCheck.run(root, found::add, new MissingSegments()).waitingBatches() > 0) {
        return List.of(); // the commit log may repair it
      }
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
    return found.stream()
        .filter(each -> each.persistenceId().startsWith("segment|"))
        .filter(each -> each.kind() != Kind.TORN_TAIL && each.kind() != Kind.MISSING_FILE)
        .toList();
  }

  /** Replaces all data with a backup. It must not be mounted. */
  public void restore(byte[] backup) throws IOException {
    Path image = nextImage();
    Restore.run(new ByteArrayInputStream(backup), image, (bytes, total) -> {});
    Files.setLastModifiedTime(
        image.resolve(RestoreMark.FILE), FileTime.fromMillis(simulation.millis()));
    use(image);
  }

  /** Those are in real time, and decide which segment is compressed first. */
  public void forgetModificationTimes() {
    for (java.io.File log : root.resolve("journal").toFile().listFiles()) {
      var unused = log.setLastModified(0);
    }
  }

  /** Fills the disk, except for this many bytes; all of them undoes that. */
  public void leaveFree(long bytes) {
    capacity = Math.min(totalBytes, measure() + bytes);
  }

  public long freeBytes() {
    return capacity - measure();
  }

  /**
   * Makes this percentage of these calls fail.
   *
   * @param dropsCache whether a failed fsync may also revert the file to its content on disk
   */
  public void fail(Set<Call> calls, Errno error, int percent, boolean dropsCache) {
    failingCalls = calls;
    errno = error;
    mayDropCache = dropsCache;
    failingPercent = percent;
    callsToFailure = 0;
  }

  /** Makes only one of the next failing calls fail, counted from 1. */
  public void failOnly(int call) {
    failingPercent = 0;
    callsToFailure = call;
  }

  /** Ends the failures. */
  public void repair() {
    fail(Set.of(), Errno.EIO, 0, false);
  }

  private boolean fails(Call call) {
    if (!failingCalls.contains(call)) {
      return false;
    }
    boolean fails =
        callsToFailure > 0
            ? --callsToFailure == 0
            : failingPercent > 0 && simulation.random().nextInt(100) < failingPercent;
    if (fails) {
      onFailure.accept(call);
    }
    return fails;
  }

  private void check(Call call, Path path) throws IOException {
    if (fails(call)) {
      throw errno.of(path);
    }
  }

  public boolean wasClosedCleanly() {
    return Files.exists(root.resolve("clean"));
  }

  /**
   * Moves the directory of a segment, or one of its files, out of the data directory. It must not
   * be mounted.
   *
   * @return puts it back, unless the segment has been deleted; empty if there is no segment
   */
  public Optional<Closeable> hideSegment(int number, boolean isOneFile) throws IOException {
    List<Path> segments =
        FileStatus.list(root.resolve("journal")).stream()
            .filter(each -> each.getFileName().toString().startsWith("segment|"))
            .toList();
    if (segments.isEmpty()) {
      return Optional.empty();
    }
    Path segment = segments.get(number % segments.size());
    List<Long> logFiles = LogFile.firstSequenceNrs(segment);
    Path hidden =
        isOneFile && logFiles.size() > 1
            ? segment.resolve(LogFile.name(logFiles.get(number % logFiles.size())))
            : segment;
    Path markers = root.resolve("snapshots").resolve(segment.getFileName());
    if (FileStatus.listIfExists(markers).stream()
            .filter(each -> each.toString().endsWith(".exists"))
            .count()
        < Math.max(1, logFiles.size())) {
      return Optional.empty(); // a power cut or an injected failure has cost a marker
    }
    Path away = Files.move(hidden, parent.resolve("hidden"));
    return Optional.of(
        () -> {
          if (Files.exists(markers)) {
            Files.move(away, hidden);
            storage.syncDirectory(segment);
            storage.syncDirectory(segment.getParent());
          } else {
            PrivateDirectory.delete(away);
          }
        });
  }

  private long measure() {
    usedAtMost =
        Stream.of("journal", "snapshots", "trash")
            .mapToLong(each -> bytes(root.resolve(each).toFile()))
            .sum();
    return usedAtMost;
  }

  private static long bytes(java.io.File file) {
    java.io.File[] children = file.listFiles();
    return children == null
        ? (file.length() + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES
        : Stream.of(children).mapToLong(SimulatedDisk::bytes).sum();
  }

  /** What the broker sees of this disk. */
  public DiskSpace space(EmbeddedStore store) {
    DiskSpace real = DiskSpace.of(store);
    return new DiskSpace() {
      @Override
      public long freeBytes() {
        return Math.max(
            0,
            capacity
                - (usedAtMost < capacity / 2 && capacity == totalBytes ? usedAtMost : measure()));
      }

      @Override
      public long totalBytes() {
        return totalBytes;
      }

      @Override
      public Compression compression() {
        return real.compression();
      }

      @Override
      public void abortBackups() {
        real.abortBackups();
      }
    };
  }

  private final class Mounted implements Storage {
    private final Host host;

    Mounted(Host host) {
      this.host = host;
    }

    private void mayCrash() {
      if (operationsToCrash > 0 && --operationsToCrash == 0) {
        crash.run();
      }
    }

    private void change(Call call, Path path) throws IOException {
      mayCrash();
      check(call, path);
    }

    @Override
    public File open(Path path) throws IOException {
      check(Call.OPEN, path);
      return new SimulatedFile(path, storage.open(real(path)));
    }

    @Override
    public File create(Path path) throws IOException {
      change(Call.CREATE, path);
      return new SimulatedFile(path, storage.create(real(path)));
    }

    @Override
    public File createMapped(Path path, long mappedBytes) throws IOException {
      return createNew(path);
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
      if (real(directory).startsWith(root)) {
        change(Call.WRITE, directory);
        storage.syncDirectory(real(directory));
      }
    }

    private final class SimulatedFile implements Storage.File {
      private final Path path;
      private final Storage.File file;
      private final boolean isCommitLog; // which is allocated in advance

      SimulatedFile(Path path, Storage.File file) {
        this.path = path;
        this.file = file;
        this.isCommitLog = path.toString().endsWith(CommitLog.SUFFIX);
        open.add(file);
      }

      @Override
      public int read(ByteBuffer target, long position) throws IOException {
        check(Call.READ, path);
        return file.read(target, position);
      }

      @Override
      public int write(ByteBuffer source, long position) throws IOException {
        change(Call.WRITE, path);
        long growth = isCommitLog ? 0 : Math.max(0, position + source.remaining() - file.bytes());
        if (growth > 0 && usedAtMost + growth > capacity && measure() + growth > capacity) {
          throw new IOException("No space left on device");
        }
        usedAtMost += growth;
        return file.write(source, position);
      }

      /** Only an fsync of the commit log takes time, because the others hold locks. */
      @Override
      public void force() throws IOException {
        if (isCommitLog) {
          host.pause(simulation.delay(2000) + host.diskStall());
        }
        mayCrash();
        storage.failForces(
            fails(Call.FSYNC) ? 1 : 0, mayDropCache && simulation.random().nextBoolean());
        file.force();
      }

      @Override
      public void truncate(long bytes) throws IOException {
        change(Call.WRITE, path);
        file.truncate(bytes);
      }

      @Override
      public long bytes() throws IOException {
        check(Call.STAT, path);
        return file.bytes();
      }

      @Override
      public void close() throws IOException {
        open.remove(file);
        file.close();
      }
    }
  }
}
