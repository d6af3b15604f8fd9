package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.DataDirectoryException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/** Keeps a data directory at the newest point of a destination, and promotes it. Blocking. */
public final class Standby {
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration LOCK_POLL = Duration.ofMillis(200);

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
   * @throws IOException if it is stopped while the directory is not at a point
   */
  public PointCheck.Result follow(StopRequest stop) throws IOException {
    awaitFirstPoint(stop);
    try (Restore restore = open()) {
      boolean isPromoted = false;
      while (!isPromoted && !stop.isRequested()) {
        try {
          isPromoted = advance(restore, stop);
        } catch (IOException failure) {
          listener.failed(failure);
        }
        var unused = stop.await(isPromoted ? Duration.ZERO : POLL);
      }
      if (restore.point().isEmpty()) {
        throw new IOException("it was stopped before a point was complete");
      }
      return restore.complete();
    }
  }

  /** The directory belongs to one site, which is known only once the destination has a point. */
  private void awaitFirstPoint(StopRequest stop) throws IOException {
    do {
      try {
        checkDestination();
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

  /** Fences the original site, and completes the directory at the same point as all others. */
  public PointCheck.Result promote(Progress progress) throws IOException {
    checkDestination();
    try (Restore restore = openToPromote()) {
      restore.moveTo(destination.promote(), progress);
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
          listener.locked(failure);
        }
        NodeRuntime.current().pause(LOCK_POLL.toNanos());
      }
    }
  }
}
