package io.herald.cluster.membership;

import io.herald.cluster.membership.Peers.Greeting;
import io.herald.cluster.membership.Peers.Heartbeat;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/**
 * The heartbeats between this node and one peer, and the versions of their greetings. Any heartbeat
 * may be lost. Reads no clock: callers pass monotonic nanoseconds. Not thread-safe.
 */
final class Heartbeats {
  private static final Duration INTERVAL_MAX = Duration.ofSeconds(1);

  /** The number of missed heartbeats after which a node is considered unreachable, at least. */
  private static final int HEARTBEATS_PER_FAILURE = 3;

  /** If a link loses large packets, TCP holds back all heartbeats after a padded one. */
  private static final Duration PADDING_INTERVAL = Duration.ofSeconds(10);

  /** As long as an Ethernet packet. Random letters, because large messages are compressed. */
  private static final String PADDING =
      new Random(0)
          .ints(1500, 'a', 'z')
          .mapToObj(Character::toString)
          .collect(Collectors.joining());

  private final long intervalNanos;

  private Greeting own; // null until the first heartbeat

  /** Starts at random, so that a confirmation for an earlier instance does not match. */
  private long version = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

  private long confirmed;
  private long sentAt;
  private long paddedAt;

  private Optional<Greeting> received = Optional.empty();
  private long seen;
  private List<Long> counters = List.of();

  /** Creates an instance; {@code timeout} is {@code --cluster-failure-after}. */
  Heartbeats(Duration timeout, long now) {
    // Timers are inexact, and a heartbeat that is slightly early must not wait for the next tick.
    this.intervalNanos = interval(timeout).toNanos() * 5 / 8;
    this.paddedAt = now;
  }

  /** The time between two heartbeats while nothing changes. */
  static Duration interval(Duration timeout) {
    return Collections.min(List.of(timeout.dividedBy(HEARTBEATS_PER_FAILURE), INTERVAL_MAX));
  }

  /**
   * The heartbeat to send now, if any.
   *
   * @param isReachable if not, the heartbeat is padded, so that small ones cannot restore contact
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

  /** Returns the greeting that a heartbeat stands for; empty if this node lacks that version. */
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

  /** The gossip counters of the last heartbeat that counted. */
  List<Long> counters() {
    return counters;
  }
}
