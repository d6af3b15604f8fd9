package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.LaterFormatException;
import io.herald.common.retry.Backoff;
import io.herald.persistence.backup.BackupException.Kind;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.DataDirectoryException;
import io.herald.persistence.journal.RestoredStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps a data directory at the newest point of a destination, and promotes it. Blocking. */
public final class Standby {
  private static final Logger LOG = LoggerFactory.getLogger(Standby.class);

  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration LOCK_POLL = Duration.ofMillis(200);

  /** An attempt that fails, as on a full disk, may have downloaded a lot. */
  private static final Backoff RETRY = new Backoff(POLL, Duration.ofSeconds(15));

  /** How often a promotion moves to the newest point. The first move can take hours. */
  private static final int CATCH_UPS_MAX = 3;

  private final Destination destination;
  private final Path directory;
  private final RestoredArchive archive; // null without --archive
  private final Listener listener;
  private long number; // of the last point that was applied; 0 if none was

  /** Is told what a standby does, on the caller's thread. */
  public interface Listener {
    /** An attempt to apply a point begins. */
    Progress attempting();

    /** The directory is at this point until the call returns. */
    void reached(PointKey key, Point point);

    /** The destination has no readable point yet. */
    void waiting(IOException failure);

    /** An attempt has failed, and will be repeated. */
    void failed(IOException failure);

    /** A promotion waits for the process that is using the directory. */
    void locked(DataDirectoryException failure);
  }

  public Standby(
      Destination destination, Path directory, RestoredArchive archive, Listener listener) {
    this.destination = destination;
    this.directory = directory;
    this.archive = archive;
    this.listener = listener;
  }

  /**
   * Applies each new point until it is stopped or the destination is promoted, and then completes
   * the directory.
   *
   * @return empty if a promotion of this directory has completed it instead
   * @throws IOException if it is stopped while the directory is not at a point
   */
  public Optional<PointCheck.Result> follow(StopRequest stop) throws IOException {
    awaitFirstPoint(stop);
    var promotion = new PromotionRequest(directory);
    while (true) {
      try (Restore restore = open()) {
        if (!followUntil(promotion, restore, stop)) {
          return Optional.of(complete(restore));
        }
        prepareHandOver(restore);
      }
      while (promotion.isPending() && !stop.await(LOCK_POLL)) {
        // The promotion has the directory.
      }
      if (stop.isRequested() && RestoredStore.isIncomplete(directory)) {
        throw new IOException("it was stopped before a promotion was complete");
      } else if (stop.isRequested() || isPromotedAndComplete()) {
        return Optional.empty();
      }
    }
  }

  /** Returns true if a promotion wants the directory, and false if it is time to complete it. */
  private boolean followUntil(PromotionRequest promotion, Restore restore, StopRequest stop)
      throws IOException {
    long dueNanos = NodeClock.monotonicNanos();
    for (int failures = 0; !stop.isRequested(); ) {
      if (promotion.isPending()) {
        return true;
      }
      try {
        if (NodeClock.monotonicNanos() - dueNanos >= 0) {
          if (advance(restore, stop)) {
            return false;
          }
          failures = 0;
        }
      } catch (IOException failure) {
        listener.failed(failure);
        dueNanos = NodeClock.monotonicNanos() + RETRY.exactDelay(failures++).toNanos();
      }
      var unused = stop.await(POLL);
    }
    return false;
  }

  private static PointCheck.Result complete(Restore restore) throws IOException {
    if (restore.point().isEmpty()) {
      throw new IOException("it was stopped before a point was complete");
    }
    return restore.complete();
  }

  /** The promotion would have to read all of an incomplete directory. */
  private void prepareHandOver(Restore restore) {
    try {
      var unused = complete(restore);
    } catch (IOException failure) {
      LOG.debug("The promotion gets an incomplete directory", failure);
    }
  }

  /** If that is unknown, opening the directory again decides: it rejects one that a node uses. */
  private boolean isPromotedAndComplete() {
    try {
      return destination.promotion().isPresent() && !RestoredStore.isIncomplete(directory);
    } catch (IOException failure) {
      listener.failed(failure);
      return false;
    }
  }

  /** The directory belongs to one site, which is known only once the destination has a point. */
  private void awaitFirstPoint(StopRequest stop) throws IOException {
    do {
      try {
        checkDestination(Optional.empty());
        return;
      } catch (LaterFormatException later) {
        throw later;
      } catch (IOException failure) {
        listener.waiting(failure);
      }
    } while (!stop.await(POLL));
    throw new IOException("it was stopped before the backup had a point");
  }

  /** Opening the directory makes it incomplete, so first see that there is a readable point. */
  private void checkDestination(Optional<Instant> at) throws IOException {
    Optional<PointKey> promoted = destination.promoted();
    if (promoted.isPresent()) {
      requireSelected(promoted.get(), at);
    }
    destination.checkFormat(destination.select(at));
  }

  private Restore open() throws IOException {
    Restore restore = Restore.open(destination, directory, Set.of(), true);
    restore.evictTo(archive);
    return restore;
  }

  /** Returns whether the directory is at the point that a standby has been promoted with. */
  private boolean advance(Restore restore, StopRequest stop) throws IOException {
    Optional<PointKey> promoted = destination.promoted();
    Optional<PointKey> target = promoted;
    if (promoted.isEmpty() && (restore.point().isEmpty() || destination.hasMovedOn(number))) {
      target = Optional.of(destination.select(Optional.empty()));
    }
    if (target.isPresent()) {
      Progress shown = listener.attempting();
      // Only the first point is aborted, because it can take hours.
      restore.moveTo(target.get(), number == 0 ? stop.aborting(shown) : shown);
      number = target.get().number();
      listener.reached(target.get(), restore.point().orElseThrow());
    }
    return promoted.isPresent();
  }

  /**
   * Completes the directory at the same point as all others, and fences the original site. It
   * fences only once the directory is at a point, or a full disk would leave no site that serves.
   *
   * @param at selects the newest point that ended by this time; empty for the newest of all
   */
  public PointCheck.Result promote(Optional<Instant> at, Progress progress) throws IOException {
    checkDestination(at);
    try (var request = new PromotionRequest(directory);
        Restore restore = openToPromote(request)) {
      PointKey ready = null;
      for (int n = 0; n < CATCH_UPS_MAX && destination.promotion().isEmpty(); n++) {
        PointKey wanted = destination.select(at);
        if (wanted.equals(ready)) {
          break;
        }
        moveBeforePromotion(restore, wanted, progress);
        ready = wanted;
      }
      PointKey agreed =
          ready == null ? destination.promoted().orElseThrow() : destination.promote(ready);
      requireSelected(agreed, at);
      restore.moveTo(agreed, progress);
      return restore.complete();
    }
  }

  private static void moveBeforePromotion(Restore restore, PointKey point, Progress progress)
      throws IOException {
    try {
      restore.moveTo(point, progress);
    } catch (BackupException failure) {
      throw failure.kind() == Kind.DAMAGED
          ? new BackupException(
              Kind.DAMAGED, failure.getMessage() + ". Choose an earlier point with --at")
          : failure;
    }
  }

  /** An operator who has chosen a time must not get another promotion's point instead. */
  private void requireSelected(PointKey agreed, Optional<Instant> at) throws IOException {
    if (at.isPresent() && destination.select(at).id() != agreed.id()) {
      throw new IOException(
          "%s has been promoted with the point that ended at %s; omit --at to use that point"
              .formatted(destination.location(), Instant.ofEpochMilli(agreed.endedMillis())));
    }
  }

  private Restore openToPromote(PromotionRequest request) throws IOException {
    for (boolean isFirst = true; ; isFirst = false) {
      try {
        return open();
      } catch (DataDirectoryException failure) {
        if (!failure.isLocked()) {
          throw failure;
        } else if (isFirst) {
          listener.locked(failure);
        }
        request.make();
        NodeRuntime.current().pause(LOCK_POLL.toNanos());
      }
    }
  }
}
