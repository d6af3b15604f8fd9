package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.IoCallable;
import io.herald.common.format.LaterFormatException;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.backup.BackupException.Kind;
import io.herald.persistence.backup.BackupWriter.Stored;
import io.herald.persistence.backup.PointSink.Progress;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A follower. It stores points in a destination: one, or one after another until it is stopped or
 * superseded. Blocking; each instance runs once.
 */
public final class ContinuousBackup {
  private static final Logger LOG = LoggerFactory.getLogger(ContinuousBackup.class);
  private static final Duration RENEWAL = Duration.ofMillis(500);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final Duration EXPIRY_RETRY = Duration.ofMinutes(1);

  /** The first failure frees the reserve, and the second all that may expire. */
  private static final int WRITE_ATTEMPTS = 3;

  private final ExecutorService background = NodeRuntime.current().pool("herald-backup-upkeep", 3);
  private final StopRequest endOfRenewals = new StopRequest();
  private final StopRequest endOfFence = new StopRequest();
  private final Site site;
  private final Destination destination;
  private final Duration interval;
  private final Listener listener;
  private final DestinationLease lease;
  private final BackupWriter writer;
  private final PointExpiry expiry;
  private CompletableFuture<?> expiryRun = CompletableFuture.completedFuture(null);
  private long expiryNanos;
  private boolean isPrepared;
  private boolean hasStored;
  private int failedWrites; // attempts in a row
  private final LogLimit reclaims = new LogLimit(EXPIRY_RETRY);

  /** The site that is backed up. Each call blocks. */
  public interface Site extends BackupWriter.Source {
    /** Checks that it may be backed up to the destination, before that is first used. */
    default void prepare() throws IOException {}

    /** Says that a backup of all topics has been stored. Returns a warning if that fails. */
    Optional<String> reportStored(long beganMillis, Duration interval);

    /**
     * Freezes the site as a superseded one, from another thread than the other calls. Consecutive
     * calls should reach different nodes, which may be cut off from each other.
     *
     * @param siteId a node of any other site must not be frozen
     * @param promotion positive, and the same for all calls about one promotion
     */
    FreezeState freeze(String siteId, long promotion) throws IOException;
  }

  /** How far a superseded site has frozen. */
  public enum FreezeState {
    /** Some nodes have yet to confirm. */
    PENDING,
    FROZEN,
    /** An operator has unfrozen it despite this promotion. */
    OVERRULED
  }

  /** The site has rejected a call for a reason that waiting cannot fix. */
  public static final class Rejected extends IOException {
    private static final long serialVersionUID = 1L;

    public Rejected(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /**
   * Is told what a follower does. Failures of an expiry and the steps of a freeze arrive on other
   * threads.
   */
  public interface Listener {
    /** An attempt at a point begins. */
    Progress attempting();

    void stored(Stored point);

    /** Follows {@link #stored}, with the result of {@link Site#reportStored}. */
    void reported(PointKey point, Optional<String> warning);

    /** An attempt has failed, and will be repeated. */
    void failed(IOException failure, boolean isPermanent);

    void expiryFailed(Exception failure);

    void releaseFailed(IOException failure);

    /** A standby has been promoted, and the site has begun to freeze. */
    void freezing();

    void freezeFailed(IOException failure);

    /** The superseded site is frozen, and its final point has been stored. */
    void frozen(PointKey last);
  }

  /**
   * Creates a follower without contacting the site or the destination.
   *
   * @param interval the time between two points; zero for a single point
   * @param keep how long points are kept; if empty, as long as before
   */
  public ContinuousBackup(
      Site site,
      Destination destination,
      Duration interval,
      Optional<Duration> keep,
      Listener listener) {
    this.site = site;
    this.destination = destination;
    this.interval = interval;
    this.listener = listener;
    this.lease = new DestinationLease(destination, interval, keep);
    this.writer = new BackupWriter(destination, lease);
    this.expiry = new PointExpiry(destination, lease);
  }

  /** The newest point in the destination; empty if there is none or it has not been read yet. */
  public Optional<PointKey> newest() {
    return writer.newest();
  }

  /** Stores one point, and returns what the node could not read. */
  public List<String> storeOne(Progress progress, Consumer<String> warnings) throws IOException {
    site.prepare();
    if (destination.promotion().isPresent()) {
      throw new IOException(
          destination.location() + " has been promoted to a standby; use a new destination");
    }
    background.execute(this::renew);
    try {
      Stored stored = takeOne(progress);
      stored.repair().ifPresent(warnings);
      if (stored.damage().isEmpty()) {
        site.reportStored(stored.key().beganMillis(), interval).ifPresent(warnings);
      }
      expiry.expire(stored.key());
      return PointCheck.lines(stored.damage());
    } finally {
      release();
    }
  }

  private Stored takeOne(Progress progress) throws IOException {
    while (true) {
      try {
        return writer.takePoint(site, progress);
      } catch (Bucket.WriteException failure) {
        if (failedWrites + 1 == WRITE_ATTEMPTS) {
          throw failure;
        }
        makeRoom();
      }
    }
  }

  /** Called after a failed write, which may mean that the destination is full. */
  private void makeRoom() {
    destination.releaseReserve();
    boolean mayExpire = lease.head().isPresent() && newest().isPresent() && expiryRun.isDone();
    if (++failedWrites >= WRITE_ATTEMPTS - 1
        && mayExpire
        && reclaims.allows(NodeClock.monotonicNanos())) {
      try {
        expiry.reclaim(newest().orElseThrow());
      } catch (IOException failure) {
        reclaims.reset();
        listener.expiryFailed(failure);
      }
    }
  }

  /**
   * Stores points until it is stopped, or until a superseded site has been frozen.
   *
   * @throws IOException if the first point fails for a reason that waiting cannot fix, if another
   *     follower takes over, or if an operator unfreezes the superseded site
   */
  public void follow(StopRequest stop) throws IOException {
    var fence = new Fence(destination, site, interval, listener);
    background.execute(this::renew);
    background.execute(() -> fence.watch(endOfFence));
    try {
      while (!stop.isRequested()) {
        if (fence.is(FreezeState.OVERRULED)) {
          throw new BackupException(
              Kind.OVERRULED,
              "this site has been unfrozen since %s was promoted; back it up to a new destination"
                  .formatted(destination.location()));
        }
        long start = NodeClock.monotonicNanos();
        Duration wait = interval;
        try {
          if (next(stop, fence)) {
            return;
          }
        } catch (IOException failure) {
          if (!stop.isRequested()) {
            failed(failure);
          }
          wait = interval.compareTo(RETRY) < 0 ? interval : RETRY;
          start = NodeClock.monotonicNanos();
        }
        var unused = stop.await(wait.minusNanos(NodeClock.monotonicNanos() - start));
      }
    } finally {
      release();
    }
  }

  /** Returns true once the last point of a superseded site has been stored. */
  private boolean next(StopRequest stop, Fence fence) throws IOException {
    if (!isPrepared) {
      site.prepare();
      isPrepared = true;
    }
    Stored stored = writer.takePoint(site, stop.aborting(listener.attempting()));
    PointKey key = stored.key();
    hasStored = true;
    failedWrites = 0;
    reclaims.reset();
    listener.stored(stored);
    listener.reported(key, site.reportStored(key.beganMillis(), interval));
    if (key.isFinal() && fence.is(FreezeState.FROZEN)) {
      listener.frozen(key);
      return true;
    }
    startExpiry(key, fence);
    return false;
  }

  /** Expiry can take minutes, so it must not delay the points. A failed run is retried later. */
  private void startExpiry(PointKey newest, Fence fence) {
    boolean hasJustFailed =
        expiryRun.isCompletedExceptionally()
            && NodeClock.monotonicNanos() - expiryNanos < EXPIRY_RETRY.toNanos();
    if (expiryRun.isDone() && !hasJustFailed && expiry.isDue(newest) && !fence.hasSeenPromotion()) {
      var run = new CompletableFuture<Void>();
      expiryRun = run;
      expiryNanos = NodeClock.monotonicNanos();
      IoCallable<LostObjects> search = writer.lossSearch();
      background.execute(() -> expire(newest, search, run));
    }
  }

  private void expire(
      PointKey newest, IoCallable<LostObjects> search, CompletableFuture<Void> run) {
    try {
      var unused = search.run(); // first, because a lost index can make the expiry fail
      expiry.expire(newest);
      run.complete(null);
    } catch (IOException | RuntimeException failure) {
      listener.expiryFailed(failure);
      run.completeExceptionally(failure);
    }
  }

  private void failed(IOException failure) throws IOException {
    Kind kind = failure instanceof BackupException known ? known.kind() : null;
    boolean isPermanent =
        kind != null || failure instanceof Rejected || LaterFormatException.in(failure).isPresent();
    if (kind == Kind.OTHER_SITE) {
      // A wiped node has forgotten that backups are in use, so it would raise no alert.
      newest().ifPresent(last -> site.reportStored(last.beganMillis(), interval));
    }
    if ((isPermanent && !hasStored) || kind == Kind.OTHER_FOLLOWER) {
      throw failure;
    }
    listener.failed(failure, isPermanent);
    if (failure instanceof Bucket.WriteException) {
      makeRoom();
    }
  }

  private void renew() {
    while (!endOfRenewals.await(RENEWAL)) {
      try {
        lease.renew();
      } catch (IOException failure) {
        LOG.debug("Cannot renew the lease; the next point reports why", failure);
      }
    }
  }

  private void release() {
    endOfRenewals.request();
    endOfFence.request();
    background.shutdown();
    try {
      lease.release();
    } catch (IOException harmless) {
      listener.releaseFailed(harmless);
    }
  }
}
