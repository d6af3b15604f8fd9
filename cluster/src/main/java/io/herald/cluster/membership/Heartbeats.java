package io.herald.cluster.membership;

import io.herald.cluster.membership.Peers.Greeting;
import io.herald.cluster.membership.Peers.Heartbeat;
import io.herald.cluster.runtime.Timeouts;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/**
 * Tracks the heartbeats between this node and one peer. Each side announces its state in a
 * versioned greeting, and confirms the version that it has received. Any heartbeat may be lost.
 * Callers pass the time in monotonic nanoseconds. Not thread-safe.
 */
final class Heartbeats {
  /** The minimum number of heartbeats that a node must miss to be considered unreachable. */
  private static final int HEARTBEATS_PER_FAILURE = 3;

  /**
   * How often a heartbeat is padded to detect a link that drops large packets. On such a link, TCP
   * blocks all later heartbeats behind the padded one.
   */
  private static final Duration PADDING_INTERVAL = Duration.ofSeconds(10);

  /** Fills an Ethernet packet. The letters are random so that compression cannot remove them. */
  private static final String PADDING =
      new Random(0)
          .ints(1500, 'a', 'z')
          .mapToObj(Character::toString)
          .collect(Collectors.joining());

  private final long intervalNanos;

  private Greeting own; // null until the first heartbeat

  /**
   * The version of the state that this node announces. It starts at a random value, so that the
   * peer's confirmation of a version from before a restart does not match.
   */
  private long version = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

  private long confirmed;
  private long sentAt;
  private long paddedAt;

  private Optional<Greeting> received = Optional.empty();
  private long seen;
  private List<Long> counters = List.of();

  Heartbeats(Duration timeout, long now) {
    // Use less than the full interval, so that a timer that fires early still sends a heartbeat.
    this.intervalNanos = interval(timeout).toNanos() * 5 / 8;
    this.paddedAt = now;
  }

  /** The time between two heartbeats while nothing changes. */
  static Duration interval(Duration timeout) {
    return Collections.min(List.of(timeout.dividedBy(HEARTBEATS_PER_FAILURE), Timeouts.HEARTBEAT));
  }

  /**
   * The heartbeat to send now, if any.
   *
   * @param isReachable whether the peer is reachable. If not, every heartbeat is padded, so that a
   *     link that carries only small packets does not appear to have recovered.
   */
  Optional<Heartbeat> next(
      Greeting current, List<Long> ownCounters, boolean isReachable, long now) {
    if (!current.equals(own)) {
      own = current;
      version++;
    }
    boolean isConfirmed = confirmed == version;
    if (isConfirmed && isReachable && now - sentAt < intervalNanos) {
      return Optional.empty();
    }
    sentAt = now;
    boolean isPadded = !isReachable || now - paddedAt >= PADDING_INTERVAL.toNanos();
    if (isPadded) {
      paddedAt = now;
    }
    return Optional.of(
        new Heartbeat(
            own.from().address(),
            version,
            seen,
            ownCounters,
            isConfirmed ? Optional.empty() : Optional.of(own),
            isPadded ? Optional.of(PADDING) : Optional.empty()));
  }

  /** Records a heartbeat, and returns the state that its sender has announced, if known. */
  Optional<Greeting> receive(Heartbeat heartbeat) {
    confirmed = heartbeat.seen();
    if (heartbeat.greeting().isPresent()) {
      received = heartbeat.greeting();
      seen = heartbeat.version();
    }
    if (seen != heartbeat.version()) {
      return Optional.empty();
    }
    counters = heartbeat.counters();
    return received;
  }

  /** The members' heartbeat counters, as last reported by the peer. */
  List<Long> counters() {
    return counters;
  }
}
