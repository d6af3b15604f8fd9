package io.herald.apps.backup;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Standby;
import io.herald.persistence.journal.DataDirectoryException;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/** The log and the metrics of {@code herald restore --follow} and {@code --promote}. */
final class StandbyOutput implements Standby.Listener {
  private final Path directory;
  private final PrintStream err;
  private final BackupText.Log log;
  private final AtomicLong failures = new AtomicLong();
  private volatile long beganMillis; // of the last point that was applied; 0 if none was

  StandbyOutput(Path directory, PrintStream err) {
    this.directory = directory;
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

  @Override
  public Progress attempting() {
    return BackupText.progressIfLarge("restored", err);
  }

  @Override
  public void reached(PointKey key, Point point) {
    beganMillis = point.beganMillis();
    log.succeeded(directory + " is at " + BackupText.describe(point) + ", and follows later ones");
  }

  @Override
  public void waiting(IOException failure) {
    failures.incrementAndGet();
    log.failed("waiting for a point: " + FileErrors.describe(failure));
  }

  @Override
  public void failed(IOException failure) {
    failures.incrementAndGet();
    log.failed(
        "cannot apply the newest point: " + FileErrors.describe(failure),
        failure instanceof LaterFormatException);
  }

  @Override
  public void locked(DataDirectoryException failure) {
    err.println(failure.getMessage() + "; waiting for that restore to hand it over");
  }
}
