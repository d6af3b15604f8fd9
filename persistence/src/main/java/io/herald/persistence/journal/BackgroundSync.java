package io.herald.persistence.journal;

import io.herald.config.DaemonThread;
import io.herald.config.Durability;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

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
  private final ScheduledExecutorService timer;

  BackgroundSync(StoreMonitor monitor, EmbeddedStoreSettings settings, Runnable writeBack) {
    this.monitor = monitor;
    this.writeBack = writeBack;
    this.fsync = new FsyncThreads(new DaemonThread("herald-store-sync"), settings.fsyncThreads());
    this.timer = Executors.newSingleThreadScheduledExecutor(new DaemonThread("herald-store-sync"));
    long nanos = settings.syncInterval().toNanos();
    var unused = timer.scheduleWithFixedDelay(this::syncAll, nanos, nanos, TimeUnit.NANOSECONDS);
  }

  /**
   * Called on the writing thread after each append; cheap if the file is already waiting for its
   * sync.
   */
  void written(EventLog log, LogFile file) {
    if (!written.containsKey(file)) {
      written.put(file, log);
    }
  }

  /** Fsyncs everything written so far. A failure makes the store unhealthy. */
  synchronized void syncAll() { // so that no other thread is still syncing on return
    writeBack.run();
    var files = new ArrayList<Runnable>();
    Map.copyOf(written).forEach((file, log) -> files.add(() -> sync(file, log)));
    fsync.runAll(files);
  }

  private void sync(LogFile file, EventLog log) {
    // Remove it first, so that later writes are covered by the next round.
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
    timer.shutdown();
    try {
      if (!timer.awaitTermination(1, TimeUnit.MINUTES)) {
        timer.shutdownNow();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    syncAll();
    fsync.close();
    return written.isEmpty();
  }
}
