package io.herald.persistence.journal;

import akka.Done;
import io.herald.config.Durability;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * Writes batches, makes them as durable as its {@link Durability} requires, makes them visible to
 * readers and completes their futures.
 */
interface CommitStage extends AutoCloseable {
  /** Takes a batch; its future completes when it is confirmed or has failed. */
  void submit(Commit commit);

  /** Confirms everything submitted so far and stops. */
  @Override
  void close();

  /**
   * A batch that waits for confirmation.
   *
   * @param confirmed completes when it is durable enough and visible, or fails
   */
  record Commit(EventLog log, LogRecord.Batch batch, CompletableFuture<Done> confirmed) {
    Commit(EventLog log, LogRecord.Batch batch) {
      this(log, batch, new CompletableFuture<>());
    }

    void fail(Throwable cause) {
      confirmed.completeExceptionally(cause);
    }
  }

  /**
   * {@link Durability#PROCESS}: writes into the page cache and confirms at once; {@link
   * BackgroundSync} forces later.
   *
   * @param commitLog null: every batch goes into its log file at once
   * @param thread null: the calling thread, without a hand-off. A write to the page cache normally
   *     takes microseconds, but blocks while the disk does not respond. So event loops, which write
   *     cursors, hand them over and keep serving clients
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
        thread.execute(() -> write(commit));
      } catch (RejectedExecutionException e) {
        commit.fail(new IOException("the store is closed", e));
      }
    }

    private void write(Commit commit) {
      EventLog log = commit.log();
      try {
        if (log.wouldHideLoss(commit.batch())) {
          commit.fail(new IOException("this node's copy lacks the events before these"));
          return;
        }
        EventLog.Mark mark = commitLog == null ? null : commitLog.offer(log, commit.batch());
        log.publish(mark == null ? log.append(commit.batch()) : mark);
        commit.confirmed().complete(Done.getInstance());
      } catch (IOException e) {
        monitor.failed("write to " + log.directory(), e);
        log.noteDamage(e); // before the next batch comes
        commit.fail(e);
      } catch (Throwable e) { // also an OutOfMemoryError, because a caller waits
        commit.fail(e);
      }
    }

    @Override
    public void close() {
      if (thread != null) {
        thread.shutdown();
        try {
          var unused = thread.awaitTermination(Long.MAX_VALUE, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
    }
  }

  /**
   * Stores batches with {@link Durability#POWER}. One thread takes all waiting batches of all
   * persistence ids as a group, writes them, makes them durable with an fsync and confirms them.
   * Meanwhile the next group collects in the queue, so the thread never delays a batch to make a
   * group larger.
   *
   * <p>A group is written to the {@link CommitLog}, which needs only one fsync for it. Two kinds of
   * batches are written directly to their log file instead: a large group that belongs to one log,
   * and batches that {@link EventLog#canReserve} excludes, such as the first one of a file.
   */
  final class GroupCommit implements CommitStage {
    private static final Commit STOP = new Commit(null, null);

    private final StoreMonitor monitor;
    private final CommitLog commitLog;
    private final long directBytes;
    private final FsyncThreads fsync;
    private final BlockingQueue<Commit> queue = new LinkedBlockingQueue<>();
    private final Thread thread = new Thread(this::run, "herald-store-commit");
    private volatile boolean open = true;

    GroupCommit(StoreMonitor monitor, CommitLog commitLog, EmbeddedStoreSettings settings) {
      this.monitor = monitor;
      this.commitLog = commitLog;
      this.directBytes = settings.directCommitBytes();
      this.fsync =
          new FsyncThreads(new DaemonThread("herald-store-commit"), settings.fsyncThreads());
      thread.setDaemon(true);
      thread.start();
    }

    @Override
    public void submit(Commit commit) {
      queue.add(commit);
      if (!open && queue.remove(commit)) {
        commit.fail(new IOException("the store is closed"));
      }
    }

    private void run() {
      var group = new ArrayList<Commit>();
      boolean last = false;
      while (!last) {
        try {
          group.add(queue.take());
        } catch (InterruptedException e) {
          // The store never interrupts this thread, because that would close the files it is
          // writing.
          continue;
        }
        queue.drainTo(group);
        last = group.remove(STOP);
        try {
          commit(group);
        } catch (Throwable e) {
          // For example an OutOfMemoryError: fail these batches and continue with the next group.
          monitor.failed("group commit", e);
          group.forEach(commit -> commit.log().rollBack(e));
          group.forEach(commit -> commit.fail(e));
        }
        group.clear();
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

    /** Writes batches into their log file, and adds a task that makes them durable and confirms. */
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
        EventLog.FileTask force =
            () -> {
              for (LogFile file :
                  part.marks.stream().map(EventLog.Mark::file).distinct().toList()) {
                log.force(file);
              }
              // That may have destroyed these batches, and the commit log cannot restore them.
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
      queue.add(STOP);
      try {
        thread.join();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      fsync.close();
    }

    /** Batches of a group that become durable together. */
    private final class Part {
      private final List<Commit> commits = new ArrayList<>();
      private final List<EventLog.Mark> marks = new ArrayList<>(); // the end of each commit

      void add(Commit commit, EventLog.Mark mark) {
        commits.add(commit);
        marks.add(mark);
      }

      /** Returns whether a step has worked. If not, the batches have been rolled back. */
      boolean succeeds(String what, EventLog.FileTask step) {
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

      void confirm(String what, EventLog.FileTask force) {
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
