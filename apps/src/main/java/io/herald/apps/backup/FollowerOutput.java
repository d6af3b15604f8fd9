package io.herald.apps.backup;

import io.herald.apps.text.Human;
import io.herald.common.text.GoDuration;
import io.herald.persistence.backup.BackupWriter.Stored;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** The log and the metrics of {@code herald backup --follow}. */
final class FollowerOutput implements ContinuousBackup.Listener {
  private final String location;
  private final Duration interval;
  private final Consumer<IOException> beforeRetry;
  private final PrintStream err;
  private final BackupText.Log log;
  private final AtomicLong points = new AtomicLong();
  private final AtomicLong failures = new AtomicLong();
  private final AtomicLong repairs = new AtomicLong();
  private final BackupText.Log fenceLog;
  private final AtomicLong addedBytes = new AtomicLong();
  private volatile int damagedLogs;

  FollowerOutput(
      String location, Duration interval, Consumer<IOException> beforeRetry, PrintStream err) {
    this.location = location;
    this.interval = interval;
    this.beforeRetry = beforeRetry;
    this.err = err;
    this.fenceLog = new BackupText.Log(err);
    this.log = new BackupText.Log(err);
  }

  void addMetrics(MetricsServer metrics, ContinuousBackup backup) {
    metrics.gauge(
        "herald_backup_follower_last_point_timestamp_seconds",
        "When the newest point in the destination began, since 1970; 0 = there is none.",
        () -> backup.newest().map(PointKey::beganMillis).orElse(0L) / 1000.0);
    metrics.gauge(
        "herald_backup_follower_damaged_logs",
        "Logs in the newest point of which the node could not read all records.",
        () -> damagedLogs);
    metrics.counter("herald_backup_follower_points", "Points stored.", points::get);
    metrics.counter(
        "herald_backup_follower_failures",
        "Failed attempts at a point, an expiry or a freeze.",
        failures::get);
    metrics.counter(
        "herald_backup_follower_repairs",
        "Points that have replaced objects that had vanished from the destination.",
        repairs::get);
    metrics.counter("herald_backup_follower_written_bytes", "Bytes written.", addedBytes::get);
  }

  @Override
  public Progress attempting() {
    return BackupText.progressIfLarge("saved", err);
  }

  @Override
  public void stored(Stored point) {
    points.incrementAndGet();
    addedBytes.addAndGet(point.addedBytes());
    damagedLogs = point.damage().size();
    point.repair().ifPresent(log::print);
    point.repair().ifPresent(any -> repairs.incrementAndGet());
    log.damaged(PointCheck.lines(point.damage()));
  }

  @Override
  public void reported(PointKey point, Optional<String> warning) {
    String success =
        "stored a point of %s in %s; the next follow every %s"
            .formatted(Human.size(point.bytes()), location, GoDuration.format(interval));
    warning.ifPresentOrElse(log::failed, () -> log.succeeded(success));
  }

  @Override
  public void failed(IOException failure, boolean isPermanent) {
    failures.incrementAndGet();
    log.failed("cannot store a point: " + FileErrors.describe(failure), isPermanent);
    beforeRetry.accept(failure);
  }

  @Override
  public void expiryFailed(Exception failure) {
    failures.incrementAndGet();
    log.print("cannot expire old points: " + FileErrors.describe(failure));
  }

  @Override
  public void releaseFailed(IOException failure) {
    log.print("the next backup will start with a delay: " + FileErrors.describe(failure));
  }

  @Override
  public void freezing() {
    log.print("a standby has been promoted; freezing this site");
  }

  @Override
  public void freezeFailed(IOException failure) {
    failures.incrementAndGet();
    fenceLog.failed(
        "a standby has been promoted, but its site cannot be frozen: "
            + FileErrors.describe(failure));
  }

  @Override
  public void frozen(PointKey last) {
    log.print(
        "a standby has been promoted, and this site is frozen. Its last point ended at "
            + BackupText.time(last.endedMillis()));
  }
}
