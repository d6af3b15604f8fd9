package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.DataFormat;
import io.herald.persistence.backup.BackupException.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;

/**
 * The right of one follower process to write to a {@link Destination}. The lease is part of the
 * {@link Head}, so every change of that object is made here. Thread-safe and blocking.
 */
final class DestinationLease {
  private static final Duration KEEP_DEFAULT = Duration.ofDays(7);
  private static final Duration PERIOD_MAX = Duration.ofHours(1);
  private static final Duration LEASE_PERIOD_MAX = Duration.ofSeconds(5);
  private static final Duration RENEWAL_MARGIN = Duration.ofSeconds(2);
  private static final Duration TAKEOVER_POLL = Duration.ofMillis(500);

  private final Destination destination;
  private final Duration interval;
  private final Optional<Duration> keep;
  private final long id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
  private Optional<Head> vacant = Optional.empty(); // used only by the thread that claims
  private Head head; // null until this process has claimed the destination; guarded by this
  private long renewedNanos; // guarded by this
  private long lapses; // guarded by this

  DestinationLease(Destination destination, Duration interval, Optional<Duration> keep) {
    this.destination = destination;
    this.interval = interval;
    this.keep = keep;
  }

  long id() {
    return id;
  }

  /** What this process has last written; empty unless it has claimed the destination. */
  synchronized Optional<Head> head() {
    return Optional.ofNullable(head);
  }

  /**
   * A number that grows whenever this process has been silent for long enough to be replaced. A
   * write of the head that arrives late takes the lease back, so {@link #check} may not notice.
   */
  synchronized long lapses() {
    if (head != null && hasLapsed(head.lease(), renewedNanos)) {
      lapses++;
    }
    return lapses;
  }

  /** Returns once it is clear that no other follower is running. Call it before reading points. */
  void awaitVacancy() throws IOException {
    Optional<Head> seen = destination.head();
    long start = NodeClock.monotonicNanos();
    while (seen.isPresent()
        && isOthers(seen.get().lease())
        && !hasLapsed(seen.get().lease(), start)) {
      NodeRuntime.current().pause(TAKEOVER_POLL.toNanos());
      Optional<Head> now = destination.head();
      if (!now.equals(seen) && now.filter(its -> isOthers(its.lease())).isPresent()) {
        throw otherFollower();
      }
      seen = now;
    }
    vacant = seen;
  }

  private boolean isOthers(Head.Lease lease) {
    return lease.follower() != 0 && lease.follower() != id;
  }

  private static boolean hasLapsed(Head.Lease lease, long seenNanos) {
    Duration wait = Duration.ofMillis(2 * lease.periodMillis()).plus(RENEWAL_MARGIN);
    return NodeClock.monotonicNanos() - seenNanos >= wait.toNanos();
  }

  private BackupException otherFollower() {
    return new BackupException(
        Kind.OTHER_FOLLOWER,
        "another herald backup is writing to %s; a destination can have only one"
            .formatted(destination.location()));
  }

  /**
   * An hour, or half of the time for which points are kept if that is less. Once per period, the
   * follower starts a new chain of indexes, rewrites packed pieces and expires points.
   */
  synchronized long periodMillis() {
    return Math.min(PERIOD_MAX.toMillis(), head == null ? Long.MAX_VALUE : head.keepMillis() / 2);
  }

  /**
   * Takes the lease, unless this process has it.
   *
   * @param last the number of the newest point; 0 if there is none
   * @return false if another process has written since {@link #awaitVacancy}
   */
  synchronized boolean claim(String site, long last) throws IOException {
    Optional<Head> old = head == null ? destination.head() : Optional.of(head);
    if (head == null && !old.equals(vacant)) { // this one may have waited long for its node
      return false;
    } else if (old.isPresent() && last > 0 && !old.get().site().equals(site)) {
      throw new BackupException(
          Kind.OTHER_SITE,
          ("%s has the backup of site %s, but this node belongs to site %s. If it has been wiped or"
                  + " restored, back it up to a new destination")
              .formatted(destination.location(), old.get().site(), site));
    } else if (head == null || !head.site().equals(site)) {
      long keepMillis =
          keep.map(Duration::toMillis)
              .orElse(old.map(Head::keepMillis).orElse(KEEP_DEFAULT.toMillis()));
      var claimed =
          new Head(
              old.map(Head::format).orElse(DataFormat.OLDEST),
              site,
              new Head.Lease(id, Math.min(interval.toMillis(), LEASE_PERIOD_MAX.toMillis()), 0),
              keepMillis,
              old.map(Head::first).orElse(1L),
              last,
              old.map(Head::expiredMillis).orElse(0L));
      write(claimed);
    }
    return true;
  }

  /** Raises the format of the destination before it gets any data that needs it. */
  synchronized void allow(DataFormat format) throws IOException {
    if (!head.format().isAtLeast(format)) {
      update(before -> before.with(format));
    }
  }

  /** Returns the head, or fails if another follower has replaced this one while it was stalled. */
  synchronized Head check() throws IOException {
    if (destination
            .head()
            .orElseThrow(() -> destination.bucket().missing(Destination.HEAD))
            .lease()
            .follower()
        != id) {
      throw otherFollower();
    }
    return head;
  }

  /** Changes the head, which also renews the lease. */
  synchronized void update(UnaryOperator<Head> change) throws IOException {
    check();
    write(change.apply(head.with(head.lease().renewed())));
  }

  private void write(Head changed) throws IOException {
    destination.write(changed);
    var unused = lapses(); // counts a write that was itself too slow
    head = changed;
    renewedNanos = NodeClock.monotonicNanos();
  }

  /**
   * Shows other followers that this one is running, unless a point has just done so. Call it twice
   * a second, from any thread.
   */
  synchronized void renew() throws IOException {
    long silentMillis = Duration.ofNanos(NodeClock.monotonicNanos() - renewedNanos).toMillis();
    if (head != null && silentMillis > head.lease().periodMillis() * 3 / 2) {
      update(same -> same);
    }
  }

  /** Lets the next follower start without waiting. */
  synchronized void release() throws IOException {
    if (head != null) {
      update(current -> current.with(Head.Lease.NONE));
      head = null;
    }
  }
}
