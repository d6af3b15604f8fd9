package io.herald.persistence.journal;

import akka.Done;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Durability;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Writes batches, makes them as durable as its {@link Durability} requires, makes them visible to
 * readers and completes their futures.
 */
interface CommitStage extends AutoCloseable {
  void submit(Commit commit);

  /** Commits everything submitted so far, then stops. */
  @Override
  void close();

  static void stop(ExecutorService thread) {
    var finished = new CompletableFuture<Void>();
    thread.execute(
        () -> {
          thread.shutdown();
          finished.complete(null);
        });
    NodeRuntime.current().await(finished);
  }

  /** A batch to commit. {@code confirmed} completes once it is durable and visible to readers. */
  record Commit(EventLog log, LogRecord.Batch batch, CompletableFuture<Done> confirmed) {
    Commit(EventLog log, LogRecord.Batch batch) {
      this(log, batch, new CompletableFuture<>());
    }

    void fail(Throwable cause) {
      confirmed.completeExceptionally(cause);
    }
  }

  /**
   * Implements {@link Durability#PROCESS}: writes to the page cache and acknowledges immediately.
   * {@link BackgroundSync} fsyncs later.
   *
   * @param commitLog null to write every batch directly to its log file
   * @param thread null to write on the calling thread. A page cache write normally takes
   *     microseconds, but blocks while the disk is stalled. Event loops therefore hand off their
   *     cursor writes to this thread and keep serving clients
   */
  record CachedCommit(StoreMonitor monitor, CommitLog commitLog, ExecutorService thread)
      implements CommitStage {
    @Override
    public void submit(Commit commit) {
      if (thread == null) {
        write(commit);
        return;
      }
      try {
        thread.execute(() -> writeUnlessClosed(commit));
      } catch (RejectedExecutionException e) {
        commit.fail(new IOException("the store is closed", e));
      }
    }

    private void writeUnlessClosed(Commit commit) {
      if (thread.isShutdown()) {
        commit.fail(new IOException("the store is closed"));
      } else {
        write(commit);
      }
    }

    private void write(Commit commit) {
      EventLog log = commit.log();
      try {
        if (log.wouldHideLoss(commit.batch())) {
          commit.fail(new IOException("this node's replica is missing earlier events"));
          return;
        }
        EventLog.Mark mark = commitLog == null ? null : commitLog.offer(log, commit.batch());
        log.publish(mark == null ? log.append(commit.batch()) : mark);
        commit.confirmed().complete(Done.getInstance());
      } catch (IOException e) {
        monitor.failed("write to " + log.directory(), e);
        log.noteDamage(e); // now, so that the next batch finds the log marked as damaged
        commit.fail(e);
      } catch (Throwable e) { // including OutOfMemoryError, because a caller is waiting
        commit.fail(e);
      }
    }

    @Override
    public void close() {
      if (thread != null) {
        stop(thread);
      }
    }
  }

  /**
   * Implements {@link Durability#POWER} with group commit. One thread drains the queued batches of
   * all persistence IDs, writes them as a group, fsyncs and acknowledges them. The next group
   * accumulates in the meantime, so the thread never delays a batch to build a larger group.
   *
   * <p>A group is written to the {@link CommitLog}, which needs a single fsync. Two kinds of write
   * go directly to the log file instead: a large group for a single log, and batches that {@link
   * EventLog#canReserve} excludes, such as the first batch in a file.
   */
  final class GroupCommit implements CommitStage {

    private final StoreMonitor monitor;
    private final CommitLog commitLog;
    private final long directBytes;
    private final FsyncThreads fsync;
    private final Queue<Commit> queue = new ConcurrentLinkedQueue<>();
    private final ExecutorService thread;
    private final AtomicBoolean isScheduled = new AtomicBoolean();
    private final BusyTime busy;
    private volatile boolean open = true;

    GroupCommit(
        StoreMonitor monitor, CommitLog commitLog, EmbeddedStoreSettings settings, BusyTime busy) {
      this.busy = busy;
      this.monitor = monitor;
      this.commitLog = commitLog;
      this.thread = commitLog.committer();
      this.directBytes = settings.directCommitBytes();
      this.fsync = new FsyncThreads("herald-store-commit", settings.fsyncThreads());
    }

    @Override
    public void submit(Commit commit) {
      queue.add(commit);
      if (!open && queue.remove(commit)) {
        commit.fail(new IOException("the store is closed"));
      } else if (isScheduled.compareAndSet(false, true)) {
        try {
          thread.execute(this::commitQueued);
        } catch (RejectedExecutionException | OutOfMemoryError noThread) {
          isScheduled.set(false);
          if (queue.remove(commit)) {
            commit.fail(new IOException("the store cannot start its commit thread", noThread));
          }
        }
      }
    }

    private void commitQueued() {
      isScheduled.set(false);
      busy.busy(true);
      var group = new ArrayList<Commit>();
      for (Commit next = queue.poll(); next != null; next = queue.poll()) {
        group.add(next);
      }
      try {
        if (!group.isEmpty()) {
          commit(group);
        }
      } catch (Throwable e) {
        // For example an OutOfMemoryError: fail these batches and continue with the next group.
        monitor.failed("group commit", e);
        group.forEach(commit -> commit.log().rollBack(e));
        group.forEach(commit -> commit.fail(e));
      } finally {
        busy.busy(false);
      }
    }

    private void commit(List<Commit> group) throws IOException {
      commitLog.repair();
      Map<EventLog, List<Commit>> byLog = new LinkedHashMap<>();
      for (Commit commit : group) {
        byLog.computeIfAbsent(commit.log(), log -> new ArrayList<>(1)).add(commit);
      }
      var shared = new Part();
      var placements = new ArrayList<CommitLog.PlacedBatch>();
      var tasks = new ArrayList<Runnable>();
      byLog.forEach(
          (log, commits) -> {
            long bytes = commits.stream().mapToLong(commit -> commit.batch().recordBytes()).sum();
            boolean isDirect = byLog.size() == 1 && bytes >= directBytes;
            if (isDirect || !log.canReserve(bytes, Durability.POWER)) {
              write(log, commits, tasks);
              return;
            }
            for (Commit commit : commits) {
              try {
                CommitLog.PlacedBatch placed = log.reserve(commit.batch());
                placements.add(placed);
                shared.add(commit, placed.mark());
              } catch (RuntimeException e) {
                commit.fail(e);
              }
            }
          });
      if (!placements.isEmpty()
          && shared.succeeds("write to the commit log", () -> commitLog.append(placements))) {
        tasks.add(() -> shared.confirm("fsync of the commit log", commitLog::force));
      }
      if (tasks.size() == 1) { // the usual case, which needs no other thread
        tasks.get(0).run();
      } else {
        fsync.runAll(tasks);
      }
    }

    /** Writes batches to their log file and adds a task that fsyncs and acknowledges them. */
    private void write(EventLog log, List<Commit> commits, List<Runnable> tasks) {
      var part = new Part();
      int failedBefore = log.failedFsyncs();
      for (Commit commit : commits) {
        try {
          part.add(commit, log.append(commit.batch()));
        } catch (IOException e) {
          monitor.failed("write to " + log.directory(), e);
          commit.fail(e);
        } catch (RuntimeException e) {
          commit.fail(e);
        }
      }
      if (!part.commits.isEmpty()) {
        FileTask force =
            () -> {
              for (LogFile file :
                  part.marks.stream().map(EventLog.Mark::file).distinct().toList()) {
                log.force(file);
              }
              // Fail these batches if another thread's fsync of the same log failed meanwhile.
              // That failure may have discarded them, and the commit log has no copy.
              if (log.failedFsyncs() != failedBefore) {
                throw new IOException("another fsync of the same log has just failed");
              }
            };
        tasks.add(() -> part.confirm("fsync in " + log.directory(), force));
      }
    }

    @Override
    public void close() {
      open = false;
      thread.execute(this::commitQueued);
      stop(thread);
      fsync.close();
    }

    /** The batches that one fsync makes durable, either of one log file or of the commit log. */
    private final class Part {
      private final List<Commit> commits = new ArrayList<>();
      private final List<EventLog.Mark> marks = new ArrayList<>(); // log end after each commit

      void add(Commit commit, EventLog.Mark mark) {
        commits.add(commit);
        marks.add(mark);
      }

      /** Runs a step and returns whether it succeeded. On failure, the batches are rolled back. */
      boolean succeeds(String what, FileTask step) {
        try {
          step.run();
          return true;
        } catch (IOException | RuntimeException e) {
          monitor.failed(what, e);
          commits.forEach(commit -> commit.log().rollBack(e));
          commits.forEach(commit -> commit.fail(e));
          return false;
        }
      }

      void confirm(String what, FileTask force) {
        if (succeeds(what, force)) {
          for (int i = 0; i < commits.size(); i++) {
            commits.get(i).log().publish(marks.get(i));
          }
          commits.forEach(commit -> commit.confirmed().complete(Done.getInstance()));
        }
      }
    }
  }
}
