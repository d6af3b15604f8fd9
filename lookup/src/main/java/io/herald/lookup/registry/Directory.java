package io.herald.lookup.registry;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The known nsqds and their topics. */
public interface Directory {
  /** The producers that have a topic. */
  Optional<TopicResponse> lookup(String topic);

  /** The names of all topics, sorted. */
  List<String> topics();

  /** The names of a topic's channels, sorted; empty for an unknown topic. */
  List<String> channels(String topic);

  /** All producers with their topics. */
  List<NodeResponse> nodes();

  /** All producers without their topics, which is faster if there are many. */
  List<ProducerInfo> producers();

  /** The response to {@code GET /lookup?topic=}; producers are active and not tombstoned. */
  record TopicResponse(List<String> channels, List<ProducerInfo> producers) {}

  /** One producer in {@code GET /nodes}, with its topics and a tombstone flag for each. */
  record NodeResponse(ProducerInfo producer, List<String> topics, List<Boolean> tombstones) {}

  /**
   * One producer in one row of {@code GET /debug}. The ID is the producer's remote address.
   *
   * @param producer the nsqd
   * @param lastUpdate time of the last PING; approximate for producers connected to another node
   * @param tombstonedAt when it was tombstoned in this row, even if the tombstone has expired
   */
  record DebugResponse(ProducerInfo producer, Instant lastUpdate, Optional<Instant> tombstonedAt) {
    /** Go's zero time in nanoseconds, which nsqlookupd prints for a time that was never set. */
    private static final long GO_ZERO_TIME_NANOS = -6795364578871345152L;

    /** The value of {@code last_update}: nanoseconds since the epoch. */
    public long lastUpdateNanos() {
      return nanos(lastUpdate);
    }

    /**
     * The value of {@code tombstoned_at}: nanoseconds since the epoch, or Go's zero time if never
     * set.
     */
    public long tombstonedAtNanos() {
      return tombstonedAt.map(DebugResponse::nanos).orElse(GO_ZERO_TIME_NANOS);
    }

    private static long nanos(Instant instant) {
      return instant.getEpochSecond() * 1_000_000_000L + instant.getNano();
    }
  }
}
