package io.herald.apps.backup;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.backup.RestoredArchive;
import io.herald.persistence.journal.DataDirectoryException;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import io.herald.tools.StopSignals;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Keeps a data directory at the newest point of a destination, and promotes it. */
final class Standby {
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration LOCK_POLL = Duration.ofMillis(200);

  private final Destination destination;
  private final Path directory;
  private final RestoredArchive archive; // null without --archive
  private final PrintStream err;
  private final BackupText.Log log;
  private final AtomicLong failures = new AtomicLong();
  private volatile long beganMillis; // of the last point that was applied; 0 if none was
  private long number;

  Standby(Destination destination, Path directory, RestoredArchive archive, PrintStream err) {
    this.destination = destination;
    this.directory = directory;
    this.archive = archive;
    this.err = err;
    this.log = new BackupText.Log(err);
  }

  void addMetrics(MetricsServer metrics) {
    metrics.gauge(
        "herald_standby_last_point_timestamp_seconds",
        "When the last point that the directory has reached began, since 1970; 0 = none yet.",
        () -> beganMillis / 1000.0);
    metrics.counter("herald_standby_failures", "Failed attempts to apply a point.", failures::get);
  }

  /**
   * Applies each new point until a signal arrives or the destination is promoted, and then
   * completes the directory.
   *
   * @throws IOException if it is stopped while the directory is not at a point
   */
  PointCheck.Result follow(StopSignals signals) throws IOException, InterruptedException {
    awaitFirstPoint(signals);
    try (Restore restore = open()) {
      boolean isPromoted = false;
      while (!isPromoted && !signals.isStopRequested()) {
        try {
          isPromoted = advance(restore, signals);
        } catch (IOException failure) {
          failures.incrementAndGet();
          log.failed(
              "cannot apply the newest point: " + FileErrors.describe(failure),
              failure instanceof LaterFormatException);
        }
        var unused = signals.await(isPromoted ? Duration.ZERO : POLL);
      }
      if (restore.point().isEmpty()) {
        throw new IOException("it was stopped before a point was complete");
      }
      return restore.complete();
    }
  }

  /** The directory belongs to one site, which is known only once the destination has a point. */
  private void awaitFirstPoint(StopSignals signals) throws IOException, InterruptedException {
    do {
      try {
        checkDestination();
        return;
      } catch (LaterFormatException later) {
        throw later;
      } catch (IOException failure) {
        failures.incrementAndGet();
        log.failed("waiting for a point: " + FileErrors.describe(failure));
      }
    } while (!signals.await(POLL));
    throw new IOException("it was stopped before the backup had a point");
  }

  /** Opening the directory makes it incomplete, so first see that there is a readable point. */
  private void checkDestination() throws IOException {
    PointKey newest = destination.select(Optional.empty());
    destination.checkFormat(newest);
    var unused = destination.promoted();
  }

  private Restore open() throws IOException {
    Restore restore = Restore.open(destination, directory, Set.of(), true);
    restore.evictTo(archive);
    return restore;
  }

  /** Returns whether the directory is at the point that a standby has been promoted with. */
  private boolean advance(Restore restore, StopSignals signals) throws IOException {
    Optional<PointKey> promoted = destination.promoted();
    Optional<PointKey> target = promoted;
    if (promoted.isEmpty() && (restore.point().isEmpty() || destination.hasMovedOn(number))) {
      target = Optional.of(destination.select(Optional.empty()));
    }
    if (target.isPresent()) {
      Progress shown = BackupText.progressIfLarge("restored", err);
      restore.moveTo(
          target.get(),
          (bytes, total) -> {
            if (signals.isStopRequested() && beganMillis == 0) { // the first point can take hours
              throw new IOException("stopped");
            }
            shown.advanced(bytes, total);
          });
      number = target.get().number();
      beganMillis = target.get().beganMillis();
      Point point = restore.point().orElseThrow();
      log.succeeded(
          directory + " is at " + BackupText.describe(point) + ", and follows later ones");
    }
    return promoted.isPresent();
  }

  /** Fences the original site, and completes the directory at the same point as all others. */
  PointCheck.Result promote() throws IOException {
    checkDestination();
    try (Restore restore = openToPromote()) {
      restore.moveTo(destination.promote(), BackupText.progress("restored", err));
      return restore.complete();
    }
  }

  /** Fences nothing if the directory is unusable. A running follower ends when it is promoted. */
  private Restore openToPromote() throws IOException {
    for (boolean isFirst = true; ; isFirst = false) {
      try {
        return open();
      } catch (DataDirectoryException failure) {
        if (!failure.isLocked()) {
          throw failure;
        } else if (isFirst) {
          var unused = destination.promote();
          err.println(failure.getMessage() + "; waiting for that restore to end");
        }
        LockSupport.parkNanos(LOCK_POLL.toNanos());
      }
    }
  }
}
