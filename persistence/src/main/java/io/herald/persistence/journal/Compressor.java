package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.LogLimit;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compresses sealed logs in the background, oldest first. It looks at every sealed log once after
 * startup, and afterward only at logs that change. Its state is derived from the local files, so it
 * works the same on a leader, on a follower and after a crash.
 *
 * <pre>
 * changed log ─► Policy ─► sealed logs ─► measured ─► queue ─► delay ─► {@link LogCompression}
 * </pre>
 *
 * <p>It yields to publishers: during a {@link WriteBurst}, a log waits for up to a minute, as long
 * as the waiting logs are smaller than a tenth of the free space. {@link #hurry} ends any wait.
 */
public final class Compressor implements Compression {
  private static final Logger LOG = LoggerFactory.getLogger(Compressor.class);

  /** After a failure, compression pauses for this multiple of the failed attempt's duration. */
  private static final int REST_FACTOR = 10;

  private static final long REST_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);
  private static final long REST_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

  private static final long YIELD_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);
  private static final long BACKLOG_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final int FREE_BYTES_PER_WAITING_BYTE = 10;

  /** How many logs are compressed in parallel; the same as the default number of event loops. */
  private static final int PARALLELISM =
      Math.max(1, Math.min(8, Runtime.getRuntime().availableProcessors() / 2));

  /** Decides which logs to compress. Its methods may block, and run on one thread unless noted. */
  public interface Policy {
    /** Whether the given log lists sealed logs. Called on any thread, for each write. */
    boolean reads(String persistenceId);

    /**
     * Returns the IDs of the sealed logs that the given log lists, plus its own ID if it is sealed.
     * If {@link #reads} is true for a log, this is called at startup and after each write. It is
     * also called when any log gets a new file, is purged, or is written to after it was sealed.
     */
    List<String> changed(String persistenceId) throws IOException;

    /** Whether to compress a sealed log. Calls may overlap each other, but not {@link #changed}. */
    boolean isEnabled(String persistenceId);
  }

  private record Job(String persistenceId, long bytes, long queuedNanos) {}

  private final EmbeddedStore store;
  private final LogCompression files;
  private final FsyncThreads workers = new FsyncThreads("herald-store-compress", PARALLELISM);
  private final Map<String, Optional<LogCompression.Size>> sealedSizes = new ConcurrentHashMap<>();
  private final LogLimit failureLog = new LogLimit(Duration.ofMinutes(1));
  private final WriteBurst burst = new WriteBurst(NodeClock::monotonicNanos);
  private volatile Policy policy; // null until started
  private volatile boolean isClosed;

  // The remaining fields are guarded by this object's monitor.
  private final Set<String> changed = new LinkedHashSet<>();
  private final Map<String, Job> queue = new LinkedHashMap<>();
  private ExecutorService thread; // null until started
  private boolean isScheduled; // a task is queued or running
  private Future<?> timer = CompletableFuture.completedFuture(null);
  private long delayNanos;
  private long hurriedNanos = NodeClock.monotonicNanos();
  private long restEndNanos = hurriedNanos;
  private boolean needsScan;
  private boolean isWorking;
  private boolean isFailing;
  private long pendingBytes;
  private long failures;

  Compressor(EmbeddedStore store, Storage storage) {
    this.store = store;
    this.files = new LogCompression(store, storage, () -> isClosed);
  }

  /**
   * Starts the compression thread. In a replicated store, call this after {@link
   * EmbeddedStore#expect}.
   *
   * @param delay how long a sealed log stays uncompressed, because it may be about to be deleted
   */
  public synchronized void start(Policy chosen, Duration delay) {
    if (thread == null && !isClosed) {
      policy = chosen;
      delayNanos = delay.toNanos();
      needsScan = true;
      thread = NodeRuntime.current().pool("herald-store-compress", 1);
      wake();
    }
  }

  /** Called after each write has become visible. */
  void written(String persistenceId, long bytes, boolean isNewFile) {
    burst.written(bytes);
    Policy current = policy;
    if (current != null
        && (isNewFile || current.reads(persistenceId) || sealedSizes.containsKey(persistenceId))) {
      changed(persistenceId);
    }
  }

  /** Queues a log to be examined again by the compression thread. */
  synchronized void changed(String persistenceId) {
    if (thread != null && changed.add(persistenceId)) {
      wake();
    }
  }

  @Override
  public OptionalLong diskBytes(String persistenceId) {
    return size(persistenceId).stream().mapToLong(LogCompression.Size::bytes).findAny();
  }

  @Override
  public long openDiskBytes(String persistenceId, long messageBytes) {
    return Math.min(messageBytes, store.singleFileBytes(persistenceId).orElse(messageBytes));
  }

  /** Empty unless the log is sealed and has been measured. */
  private Optional<LogCompression.Size> size(String persistenceId) {
    return sealedSizes.getOrDefault(persistenceId, Optional.empty());
  }

  /** The size of any log; empty if it has been deleted or cannot be read. May block. */
  Optional<LogCompression.Size> currentSize(String persistenceId) {
    Optional<LogCompression.Size> known = size(persistenceId);
    try {
      return known.isPresent() ? known : Optional.of(files.measure(persistenceId));
    } catch (IOException unreadable) {
      return Optional.empty();
    }
  }

  /** Marks the data directory as containing compressed files. Call it before adding such a file. */
  void raiseFormat() throws IOException {
    files.raiseFormat();
  }

  @Override
  public synchronized boolean isPending() {
    return !isFailing
        && !isClosed
        && (needsScan || isWorking || !changed.isEmpty() || !queue.isEmpty());
  }

  @Override
  public boolean isPending(String persistenceId) {
    return size(persistenceId).map(size -> size.candidateBytes() > 0).orElse(true) && isPending();
  }

  @Override
  public synchronized void hurry() {
    store.endScanDelay();
    // Logs queued before hurriedNanos skip the compression delay. Set it in the future, to include
    // logs that are already sealed but not yet queued.
    hurriedNanos = NodeClock.monotonicNanos() + delayNanos;
    wake();
  }

  @Override
  public synchronized Counters counters() {
    return files.counters(failures, pendingBytes);
  }

  /**
   * Blocks a bulk writer while more than {@code bytesMax} are waiting to be compressed. Returns
   * early if compression is failing or the store is closing.
   */
  public void awaitBacklog(long bytesMax, Duration timeout) throws InterruptedIOException {
    long deadline = NodeClock.monotonicNanos() + timeout.toNanos();
    while (hasBacklog(bytesMax) && deadline - NodeClock.monotonicNanos() > 0) {
      NodeRuntime.current().pause(BACKLOG_POLL_NANOS);
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("interrupted while waiting for compression");
      }
    }
  }

  private synchronized boolean hasBacklog(long bytesMax) {
    return pendingBytes > bytesMax && isPending();
  }

  private synchronized void wake() {
    if (thread != null && !isScheduled && !isClosed) {
      isScheduled = true;
      thread.execute(() -> run(() -> {}));
    }
  }

  private void run(Runnable task) {
    task.run();
    long burstNanos = burstNanos();
    long freeBytes = burstNanos > 0 ? DiskSpace.of(store).freeBytes() : 0; // may block
    synchronized (this) {
      Runnable next = next(burstNanos, freeBytes);
      isScheduled = next != null;
      if (isScheduled) {
        thread.execute(() -> run(next));
      }
    }
  }

  long burstNanos() {
    return burst.remainingNanos();
  }

  private void findAll() throws IOException {
    Map<String, Long> modified = new HashMap<>();
    for (String id : store.ids()) {
      if (policy.reads(id) && !isClosed) {
        check(
            id,
            () -> policy.changed(id).forEach(log -> modified.put(log, files.modifiedMillis(log))));
      }
    }
    enqueueAll(modified.keySet().stream().sorted(Comparator.comparing(modified::get)).toList());
  }

  /** The next task; null if none is due, in which case a timer is set for the next one. */
  private synchronized Runnable next(long burstNanos, long freeBytes) {
    isWorking = false;
    timer.cancel(false);
    long untilScan = needsScan ? store.scanDelayNanos() : Long.MAX_VALUE;
    if (isClosed) {
      return null;
    } else if (untilScan <= 0) {
      needsScan = false;
      isWorking = true;
      return () -> check("the store", this::findAll);
    } else if (!changed.isEmpty()) {
      String id = changed.iterator().next();
      changed.remove(id);
      isWorking = true;
      return () -> check(id, () -> examine(id));
    }
    isFailing &= !queue.isEmpty();
    ToLongFunction<Job> nanosUntil = job -> nanosUntil(job, burstNanos, freeBytes);
    long nanos =
        queue.values().stream().limit(1).mapToLong(nanosUntil).reduce(untilScan, Math::min);
    if (nanos == Long.MAX_VALUE) {
      return null;
    } else if (nanos > 0) {
      timer = NodeRuntime.current().schedule(nanos, this::wake);
      return null;
    }
    List<Job> due =
        queue.values().stream()
            .limit(PARALLELISM)
            .filter(job -> nanosUntil.applyAsLong(job) <= 0)
            .toList();
    return () -> compressAll(due);
  }

  /** Compresses the logs in parallel. If disk space is low, compresses only the first log. */
  private void compressAll(List<Job> jobs) {
    boolean fit = DiskSpace.of(store).freeBytes() > 2 * jobs.stream().mapToLong(Job::bytes).sum();
    workers.runAll(
        jobs.stream()
            .limit(fit ? jobs.size() : 1)
            .<Runnable>map(job -> () -> attempt(job))
            .toList());
  }

  private long nanosUntil(Job job, long burstNanos, long freeBytes) {
    long now = NodeClock.monotonicNanos();
    long waited = now - job.queuedNanos();
    long delay =
        Math.max(delayNanos - waited, yieldNanos(waited, burstNanos, pendingBytes, freeBytes));
    return Math.max(job.queuedNanos() - hurriedNanos <= 0 ? 0 : delay, restEndNanos - now);
  }

  /** How long to postpone a log's compression during a burst of publishes; 0 to start now. */
  static long yieldNanos(long waitedNanos, long burstNanos, long pendingBytes, long freeBytes) {
    boolean hasRoom = pendingBytes < freeBytes / FREE_BYTES_PER_WAITING_BYTE;
    return hasRoom ? Math.max(0, Math.min(burstNanos, YIELD_NANOS_MAX - waitedNanos)) : 0;
  }

  private void examine(String changedId) throws IOException {
    List<String> sealed = policy.changed(changedId);
    if (!sealed.contains(changedId)) {
      sealedSizes.remove(changedId);
      enqueue(changedId, 0);
    }
    enqueueAll(sealed);
  }

  private void enqueueAll(List<String> sealed) {
    for (String id : sealed) {
      if (!isClosed) {
        check(id, () -> enqueue(id, measure(id)));
      }
    }
  }

  /** Records the size of a sealed log and returns the number of bytes to compress. */
  private long measure(String id) throws IOException {
    sealedSizes.putIfAbsent(id, Optional.empty()); // written() now reports this log's writes
    try {
      LogCompression.Size size = files.measure(id);
      sealedSizes.put(id, Optional.of(size));
      boolean isWanted = size.candidateBytes() > 0 && policy.isEnabled(id) && files.isPossible();
      return isWanted ? size.candidateBytes() : 0;
    } catch (NoSuchFileException purged) {
      sealedSizes.remove(id);
      return 0;
    }
  }

  /** Moves a log to the end of the queue, or removes it if there is nothing to compress. */
  private synchronized void enqueue(String id, long bytes) {
    Job old = queue.remove(id);
    pendingBytes += bytes - (old == null ? 0 : old.bytes());
    if (bytes > 0) {
      queue.put(id, new Job(id, bytes, NodeClock.monotonicNanos()));
    }
  }

  private void compress(Job job) throws IOException {
    String id = job.persistenceId();
    if (policy.isEnabled(id)) {
      files.compress(id);
    }
    var unused = measure(id); // records the size after compression
    synchronized (this) {
      enqueue(id, 0);
      isFailing = false;
    }
  }

  /** Runs a job. A failed job moves to the end of the queue and is retried. */
  private void attempt(Job job) {
    long begun = NodeClock.monotonicNanos();
    try {
      compress(job);
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      if (!isClosed) {
        failed(job, e, NodeClock.monotonicNanos() - begun);
      }
    }
  }

  /** Runs a task that reads logs. Tries twice, because a file may be deleted during the read. */
  private void check(String subject, FileTask task) {
    Throwable cause = null;
    for (int n = 0; n < 2 && !isClosed; n++) {
      try {
        task.run();
        return;
      } catch (IOException | RuntimeException | OutOfMemoryError e) {
        cause = e;
      }
    }
    synchronized (this) {
      failures++;
    }
    String suffix = isClosed ? null : failureLog.suffix(NodeClock.monotonicNanos());
    if (suffix != null) {
      LOG.warn(
          "Cannot read {} to find segments to compress: {}; they stay uncompressed until that"
              + " log is written again or the node restarts{}",
          subject,
          FileErrors.describe(cause),
          suffix);
    }
  }

  private void failed(Job job, Throwable cause, long nanos) {
    long rest = Math.max(REST_NANOS_MIN, Math.min(REST_NANOS_MAX, REST_FACTOR * nanos));
    synchronized (this) {
      failures++;
      isFailing = true;
      restEndNanos = NodeClock.monotonicNanos() + rest;
      enqueue(job.persistenceId(), job.bytes());
    }
    String suffix = failureLog.suffix(NodeClock.monotonicNanos());
    if (suffix != null) {
      LOG.warn(
          "Cannot compress {}: {}; its messages are intact, and compression will be retried{}",
          job.persistenceId(),
          FileErrors.describe(cause),
          suffix);
    }
  }

  /**
   * Cancels the compression in progress and waits for the thread to stop. Does not interrupt the
   * thread, because that would close file channels that other threads use.
   */
  void close() {
    ExecutorService running;
    synchronized (this) {
      isClosed = true;
      running = thread;
      timer.cancel(false);
    }
    if (running != null) {
      CommitStage.stop(running);
    }
    workers.close();
  }

  /** Opens a log for the compressor's thread. Fails if it is damaged or the store is closing. */
  EventLog open(String persistenceId) throws IOException {
    return files.open(persistenceId);
  }
}
