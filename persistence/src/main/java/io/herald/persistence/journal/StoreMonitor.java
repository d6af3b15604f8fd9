package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.journal.DiskTimer.Operation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the {@link StoreHealth}. The store is unhealthy from a failed write or fsync until the
 * next successful one, and while the disk is stalled. All file operations go through {@link
 * #storage}, which registers them with the {@link DiskTimer}. Writes to mapped memory are exempt,
 * because an fsync follows soon.
 */
final class StoreMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StoreMonitor.class);

  /** A disk operation that takes this long counts as a stall; a busy disk responds sooner. */
  private static final Duration STALL_THRESHOLD = Duration.ofSeconds(5);

  private static final Duration STALL_LOG_INTERVAL = Duration.ofMinutes(1);

  /** Limits how often failed writes are logged; thousands fail per second on a full disk. */
  private static final Duration FAILURE_LOG_INTERVAL = Duration.ofSeconds(10);

  private final Storage storage;
  private final Path directory; // for log messages
  private final DiskTimer timer = new DiskTimer();
  private volatile boolean isClosed;
  private volatile Operation
      stalled; // the oldest stalled operation; null if the disk is responding
  private final LogLimit stallLog = new LogLimit(STALL_LOG_INTERVAL);
  private volatile StoreHealth lastWrite = new StoreHealth(true, "OK", NodeClock.instant());
  private boolean isFailing; // the state that was last logged
  private long failedNanos;
  private Set<Operation> seen = Set.of(); // the operations that were running at the last check
  private final LogLimit failureLog = new LogLimit(FAILURE_LOG_INTERVAL);

  StoreMonitor(Storage storage, Path directory) {
    this.storage = storage;
    this.directory = directory;
  }

  /** Starts checking once a second. */
  StoreMonitor start() {
    var unused =
        NodeRuntime.current()
            .schedule(
                TimeUnit.SECONDS.toNanos(1),
                () -> {
                  if (!isClosed) {
                    start().check(NodeClock.monotonicNanos());
                  }
                });
    return this;
  }

  /** The storage that the store must use, so that stalls are detected. */
  Storage storage() {
    return new WatchedStorage();
  }

  DiskTimer timer() {
    return timer;
  }

  StoreHealth health() {
    StoreHealth last = lastWrite;
    return stall().map(stall -> new StoreHealth(false, stall, last.since())).orElse(last);
  }

  void succeeded() {
    if (!lastWrite.isHealthy()) {
      lastWrite = new StoreHealth(true, "OK", NodeClock.instant());
    }
  }

  synchronized void failed(String operation, Throwable cause) {
    failedNanos = NodeClock.monotonicNanos();
    StoreHealth before = lastWrite;
    if (failureLog.allows(failedNanos)) {
      isFailing = true;
      log.error(
          "The store cannot write: {} failed: {}; rejecting publishes until a write succeeds",
          operation,
          FileErrors.describe(cause));
      log.debug("Stack trace of the failed write", cause);
    }
    Instant since = before.isHealthy() ? NodeClock.instant() : before.since();
    lastWrite = new StoreHealth(false, operation + ": " + FileErrors.describe(cause), since);
  }

  Optional<String> stall() {
    return Optional.ofNullable(stalled)
        .map(operation -> describe(operation, NodeClock.monotonicNanos()));
  }

  /** Detects a stalled disk, and logs when it recovers. {@code now} is in monotonic nanoseconds. */
  synchronized void check(long now) {
    if (isFailing && lastWrite.isHealthy() && now - failedNanos >= FAILURE_LOG_INTERVAL.toNanos()) {
      isFailing = false;
      failureLog.reset();
      log.info("The store in {} can write again", directory);
    }
    Operation before = stalled;
    List<Operation> running = timer.running();
    Operation oldest =
        running.stream()
            .filter(seen::contains) // must span two checks, to rule out a GC pause
            .filter(operation -> operation.ageNanos(now) >= STALL_THRESHOLD.toNanos())
            .max(Comparator.comparingLong(operation -> operation.ageNanos(now)))
            .orElse(null);
    stalled = oldest;
    seen = Set.copyOf(running);
    if (before == null) {
      stallLog.reset();
    }
    if (oldest != null && stallLog.allows(now)) {
      log.warn(
          "{}; writes to it wait until it recovers. Check the disk that contains {}",
          describe(oldest, now),
          directory);
    } else if (oldest == null && before != null) {
      log.info("The disk is responding again after {} s", seconds(before, now));
    }
  }

  private static String describe(Operation operation, long now) {
    return "The disk has not responded for %d s (%s)".formatted(seconds(operation, now), operation);
  }

  private static long seconds(Operation operation, long now) {
    return TimeUnit.NANOSECONDS.toSeconds(operation.ageNanos(now));
  }

  @Override
  public void close() {
    isClosed = true;
  }

  private final class WatchedStorage implements Storage {
    @Override
    public File open(Path path) throws IOException {
      return new WatchedFile(timer.call("opening", path, () -> storage.open(path)), path, true);
    }

    @Override
    public File create(Path path) throws IOException {
      return new WatchedFile(timer.call("creating", path, () -> storage.create(path)), path, true);
    }

    @Override
    public File createNew(Path path) throws IOException {
      return new WatchedFile(
          timer.call("creating", path, () -> storage.createNew(path)), path, true);
    }

    @Override
    public File createMapped(Path path, long mappedBytes) throws IOException {
      File file = timer.call("creating", path, () -> storage.createMapped(path, mappedBytes));
      return file == null ? null : new WatchedFile(file, path, false);
    }

    @Override
    public void syncDirectory(Path path) throws IOException {
      timer.run("fsync of", path, () -> storage.syncDirectory(path));
    }

    @Override
    public void createDirectory(Path path) throws IOException {
      timer.run("creating", path, () -> storage.createDirectory(path));
    }

    @Override
    public void move(Path from, Path to) throws IOException {
      timer.run("renaming", from, () -> storage.move(from, to));
    }

    @Override
    public void delete(Path path) throws IOException {
      timer.run("deleting", path, () -> storage.delete(path));
    }
  }

  private final class WatchedFile implements Storage.File {
    private final Storage.File file;
    private final Path path;
    private final boolean areWritesWatched;

    WatchedFile(Storage.File file, Path path, boolean areWritesWatched) {
      this.file = file;
      this.path = path;
      this.areWritesWatched = areWritesWatched;
    }

    @Override
    public String toString() {
      return path.toString();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      return timer.call(DiskTimer.READING, path, () -> file.read(target, position));
    }

    @Override
    public int write(ByteBuffer source, long position) throws IOException {
      return areWritesWatched
          ? timer.call("writing", path, () -> file.write(source, position))
          : file.write(source, position);
    }

    @Override
    public void force() throws IOException {
      timer.run("fsync of", path, file::force);
    }

    @Override
    public void truncate(long bytes) throws IOException {
      timer.run("truncating", path, () -> file.truncate(bytes));
    }

    @Override
    public long bytes() throws IOException {
      return file.bytes();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
