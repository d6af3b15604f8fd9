package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Durability;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;

/**
 * Fsyncs every written file within the sync interval and updates its sparse index. This limits both
 * the acknowledged but unsynced data ({@link Durability#PROCESS}) and the part of a file that
 * recovery must scan.
 */
final class BackgroundSync {
  private final StoreMonitor monitor;
  private final Runnable writeBack;
  private final Map<LogFile, EventLog> written = new ConcurrentHashMap<>();
  private final FsyncThreads fsync;
  private final long intervalNanos;
  private final ExecutorService thread = NodeRuntime.current().pool("herald-store-sync", 1);
  private volatile boolean isClosed;
  private volatile Future<?> timer;

  BackgroundSync(StoreMonitor monitor, EmbeddedStoreSettings settings, Runnable writeBack) {
    this.monitor = monitor;
    this.writeBack = writeBack;
    this.fsync = new FsyncThreads("herald-store-sync", settings.fsyncThreads());
    this.intervalNanos = settings.syncInterval().toNanos();
    scheduleRound();
  }

  private void scheduleRound() {
    timer =
        NodeRuntime.current()
            .schedule(
                intervalNanos,
                () -> {
                  var unused =
                      round()
                          .whenComplete(
                              (done, failure) -> {
                                if (!isClosed) {
                                  scheduleRound();
                                }
                              });
                });
  }

  /** Starts to fsync the written files. One thread runs all rounds, so they complete in order. */
  private CompletableFuture<Void> round() {
    try {
      return CompletableFuture.runAsync(this::syncWritten, thread);
    } catch (RejectedExecutionException closed) {
      return CompletableFuture.completedFuture(null);
    } catch (OutOfMemoryError noThread) {
      return CompletableFuture.failedFuture(noThread);
    }
  }

  /** Schedules a file for the next background fsync. Cheap enough to call after each append. */
  void written(EventLog log, LogFile file) {
    if (!written.containsKey(file)) {
      written.put(file, log);
    }
  }

  /** Fsyncs everything written so far. A failure makes the store unhealthy. */
  void syncAll() {
    NodeRuntime.current().await(round());
  }

  boolean hasUnsyncedFiles() {
    return !written.isEmpty();
  }

  private void syncWritten() {
    writeBack.run();
    var files = new ArrayList<Runnable>();
    new HashMap<>(written).forEach((file, log) -> files.add(() -> sync(file, log)));
    fsync.runAll(files);
  }

  private void sync(LogFile file, EventLog log) {
    // Remove the file from the map first, so that a write during the fsync adds it again.
    written.remove(file);
    try {
      log.sync(file);
    } catch (IOException | RuntimeException e) {
      written.putIfAbsent(file, log);
      log.noteDamage(e);
      monitor.failed("fsync of " + file.path(), e);
    } catch (Error e) { // for example an OutOfMemoryError, which would stop the timer
      written.putIfAbsent(file, log);
      monitor.failed("fsync of " + file.path(), e);
    }
  }

  /** Stops the timer and fsyncs the remaining files. Returns whether that succeeded. */
  boolean close() {
    isClosed = true;
    timer.cancel(false);
    syncAll();
    thread.shutdown();
    fsync.close();
    return written.isEmpty();
  }
}
