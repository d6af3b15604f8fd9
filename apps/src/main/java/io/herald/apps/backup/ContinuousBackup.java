package io.herald.apps.backup;

import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.Human;
import io.herald.cluster.runtime.DaemonThread;
import io.herald.common.format.LaterFormatException;
import io.herald.common.text.GoDuration;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Follower;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Position;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import io.herald.tools.StopSignals;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Stores points in a destination: one, or one after another until it is stopped or superseded. */
final class ContinuousBackup {
  private static final Logger LOG = LoggerFactory.getLogger(ContinuousBackup.class);
  private static final long RENEW_MILLIS = 500;
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final ScheduledExecutorService background =
      Executors.newScheduledThreadPool(2, new DaemonThread("herald-backup-upkeep"));
  private final NodeClient client;
  private final Destination destination;
  private final Duration interval;
  private final Follower follower;
  private final PrintStream err;
  private final BackupText.Log log;
  private final AtomicLong points = new AtomicLong();
  private final AtomicLong failures = new AtomicLong();
  private final AtomicLong addedBytes = new AtomicLong();
  private volatile int damagedLogs;
  private CompletableFuture<?> expiry = CompletableFuture.completedFuture(null);
  private long expiryNanos;
  private boolean hasFrozen;

  /** {@code interval} is zero for a single point. */
  ContinuousBackup(
      NodeClient client,
      Destination destination,
      Duration interval,
      Optional<Duration> keep,
      PrintStream err) {
    this.client = client;
    this.destination = destination;
    this.interval = interval;
    this.follower = new Follower(destination, interval, keep);
    this.err = err;
    this.log = new BackupText.Log(err);
  }

  /** Tells the site that a backup of all topics has been stored. A failure is only a warning. */
  static Optional<String> reportStored(NodeClient client, long beganMillis, Duration interval) {
    RequestTarget request = RequestTarget.of("/backup/stored").with("began", beganMillis);
    try {
      var unused =
          client.change(
              interval.isZero() ? request : request.with("interval", GoDuration.format(interval)));
      return Optional.empty();
    } catch (NodeException failure) {
      return Optional.of(
          "the node has not recorded the time of this backup: " + failure.getMessage());
    }
  }

  /** Stores one point, and returns what the node could not read. */
  List<String> storeOne() throws IOException {
    if (destination.promoted().isPresent()) {
      throw new IOException(
          destination.location() + " has been promoted to a standby; use a new destination");
    }
    startRenewing();
    try {
      Follower.Stored stored = follower.takePoint(this::open, BackupText.progress("saved", err));
      if (stored.damage().isEmpty()) {
        reportStored(client, stored.key().beganMillis(), interval).ifPresent(err::println);
      }
      follower.expire();
      return PointCheck.lines(stored.damage());
    } finally {
      release();
    }
  }

  private Optional<InputStream> open(OptionalLong previous, List<Position> positions)
      throws IOException {
    RequestTarget request = RequestTarget.of("/backup");
    if (previous.isPresent()) {
      request = request.with("after", HexFormat.of().toHexDigits(previous.getAsLong()));
    }
    try {
      return Optional.of(client.open(request, Position.encode(positions)));
    } catch (NodeException failure) {
      if (previous.isPresent() && failure.isUnknownPoint()) {
        return Optional.empty();
      }
      throw new IOException(failure.getMessage(), failure);
    }
  }

  void addMetrics(MetricsServer metrics) {
    metrics.gauge(
        "herald_backup_follower_last_point_timestamp_seconds",
        "When the newest point in the destination began, since 1970; 0 = there is none.",
        () -> follower.newest().map(PointKey::beganMillis).orElse(0L) / 1000.0);
    metrics.gauge(
        "herald_backup_follower_damaged_logs",
        "Logs in the newest point of which the node could not read all records.",
        () -> damagedLogs);
    metrics.counter("herald_backup_follower_points", "Points stored.", points::get);
    metrics.counter(
        "herald_backup_follower_failures",
        "Failed attempts at a point or at expiry.",
        failures::get);
    metrics.counter("herald_backup_follower_written_bytes", "Bytes written.", addedBytes::get);
  }

  /**
   * Stores points until a signal arrives, or until a superseded site has been frozen.
   *
   * @throws IOException if the first point fails for a reason that waiting cannot fix, or if
   *     another follower takes over
   */
  void follow(StopSignals signals) throws IOException, InterruptedException {
    startRenewing();
    try {
      while (!signals.isStopRequested()) {
        long start = System.nanoTime();
        Duration wait = interval;
        try {
          if (next(signals)) {
            return;
          }
        } catch (IOException failure) {
          failed(failure, signals);
          wait = interval.compareTo(RETRY) < 0 ? interval : RETRY;
          start = System.nanoTime();
        }
        var unused = signals.await(wait.minusNanos(System.nanoTime() - start));
      }
    } finally {
      release();
    }
  }

  /** Returns true once the last point of a superseded site has been stored. */
  private boolean next(StopSignals signals) throws IOException {
    Progress shown = BackupText.progressIfLarge("saved", err);
    Progress progress =
        (bytes, total) -> {
          if (signals.isStopRequested()) {
            throw new IOException("stopped");
          }
          shown.advanced(bytes, total);
        };
    Follower.Stored stored = follower.takePoint(this::open, progress);
    PointKey key = stored.key();
    points.incrementAndGet();
    addedBytes.addAndGet(stored.addedBytes());
    damagedLogs = stored.damage().size();
    log.damaged(PointCheck.lines(stored.damage()));
    Optional<String> unrecorded = reportStored(client, key.beganMillis(), interval);
    unrecorded.ifPresentOrElse(
        log::failed,
        () ->
            log.succeeded(
                "stored a point of %s in %s; the next follow every %s"
                    .formatted(
                        Human.size(key.bytes()),
                        destination.location(),
                        GoDuration.format(interval))));
    // Only a stored point proves that the node belongs to the superseded site.
    if (destination.promoted().isPresent()) {
      return fence(key);
    }
    startExpiry();
    return false;
  }

  private boolean fence(PointKey stored) throws IOException {
    if (!hasFrozen && !stored.isFinal()) {
      log.print("a standby has been promoted; freezing this site");
      hasFrozen = true;
    }
    try {
      var unused = client.change(RequestTarget.of("/cluster/freeze").with("superseded", true));
    } catch (NodeException failure) {
      if (!failure.isPending()) {
        throw new IOException("cannot freeze the site: " + failure.getMessage(), failure);
      }
      return false;
    }
    if (stored.isFinal()) {
      log.print(
          "a standby has been promoted, and this site is frozen. Its last point ended at "
              + BackupText.time(stored.endedMillis()));
    }
    return stored.isFinal();
  }

  /** Expiry can take minutes, so it must not delay the points. A failed run is retried later. */
  private void startExpiry() {
    boolean hasJustFailed =
        expiry.isCompletedExceptionally()
            && System.nanoTime() - expiryNanos < Duration.ofMinutes(1).toNanos();
    if (expiry.isDone() && !hasJustFailed && follower.isExpiryDue()) {
      var run = new CompletableFuture<Void>();
      expiry = run;
      expiryNanos = System.nanoTime();
      background.execute(() -> expire(run));
    }
  }

  private void expire(CompletableFuture<Void> run) {
    try {
      follower.expire();
      run.complete(null);
    } catch (IOException | RuntimeException failure) {
      failures.incrementAndGet();
      log.print("cannot expire old points: " + FileErrors.describe(failure));
      run.completeExceptionally(failure);
    }
  }

  private void failed(IOException failure, StopSignals signals) throws IOException {
    if (signals.isStopRequested()) {
      return;
    }
    Optional<BackupException.Kind> kind =
        failure instanceof BackupException known ? Optional.of(known.kind()) : Optional.empty();
    boolean isPermanent =
        kind.isPresent()
            || LaterFormatException.in(failure).isPresent()
            || (failure.getCause() instanceof NodeException rejected && rejected.isPermanent());
    if (kind.equals(Optional.of(BackupException.Kind.OTHER_SITE))) {
      // A wiped node has forgotten that backups are in use, so it would raise no alert.
      follower.newest().ifPresent(last -> reportStored(client, last.beganMillis(), interval));
    }
    if ((isPermanent && points.get() == 0)
        || kind.equals(Optional.of(BackupException.Kind.OTHER_FOLLOWER))) {
      throw failure;
    }
    failures.incrementAndGet();
    log.failed("cannot store a point: " + FileErrors.describe(failure), isPermanent);
    client.useNextNode();
  }

  private void startRenewing() {
    Runnable renew =
        () -> {
          try {
            follower.renew();
          } catch (IOException failure) {
            LOG.debug("Cannot renew the lease; the next point reports why", failure);
          }
        };
    var unused = background.scheduleWithFixedDelay(renew, 0, RENEW_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void release() {
    background.shutdown();
    try {
      follower.release();
    } catch (IOException harmless) {
      log.print("the next backup will start with a delay: " + FileErrors.describe(harmless));
    }
  }
}
