package io.herald.broker.seek;

import io.herald.broker.request.PartitionResult;
import io.herald.common.text.GoDuration;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Whether unfinished messages can be replayed after an administrator has discarded them.
 *
 * @param ageMillis how long discarded messages are retained
 * @param ttlMillis the topic's TTL; 0 = none
 * @param from the publish time of the oldest unfinished message; empty if there is none, and the
 *     epoch if the time cannot be read
 */
public record Undo(
    Obstacle obstacle,
    long ageMillis,
    long ttlMillis,
    boolean hasSizeLimit,
    boolean hasChannels,
    Optional<Instant> from)
    implements PartitionResult {
  /** The text for a caller that could not find out. */
  public static final String UNKNOWN = "whether this can be undone is unknown";

  /** What prevents a complete replay, from the least to the most severe. */
  public enum Obstacle {
    NONE,
    /** The messages alone reach a size limit, at which finished messages are deleted. */
    SIZE_LIMIT,
    EPHEMERAL_CHANNEL,
    NO_RETENTION,
    EPHEMERAL_TOPIC
  }

  /** How the messages are discarded, which determines how to get them back. */
  public enum Action {
    /** A channel is emptied, or skips forward. */
    SKIP,
    /** A channel gets {@code skip=true}. */
    START_SKIPPING,
    DELETE_CHANNEL,
    EMPTY_TOPIC
  }

  /** Combines two partitions of a topic. */
  Undo plus(Undo other) {
    return new Undo(
        Collections.max(List.of(obstacle, other.obstacle)),
        Math.min(ageMillis, other.ageMillis),
        ttlMillis,
        hasSizeLimit || other.hasSizeLimit,
        hasChannels,
        Stream.concat(from.stream(), other.from.stream()).min(Comparator.naturalOrder()));
  }

  /** Says whether, for how long and how the action can be undone, in lowercase without a period. */
  public String text(Action action) {
    return switch (obstacle) {
      case EPHEMERAL_TOPIC -> "this cannot be undone, because the topic is ephemeral";
      case EPHEMERAL_CHANNEL -> "this cannot be undone reliably, because the channel is ephemeral";
      case NO_RETENTION -> "this cannot be undone, because retention-age is 0";
      case SIZE_LIMIT ->
          "this cannot be undone completely, because the backlog reaches a size limit of the"
              + " topic, so its oldest messages may be deleted at once";
      case NONE -> "this can be undone " + replay(action);
    };
  }

  /** The position that brings all discarded messages back; empty if there is none. */
  public Optional<String> position() {
    return from.filter(time -> obstacle == Obstacle.NONE)
        .map(time -> time.isAfter(Instant.EPOCH) ? time.toString() : "beginning");
  }

  private String replay(Action action) {
    String start =
        from.filter(time -> time.isAfter(Instant.EPOCH))
            .map(Instant::toString)
            .orElse("the beginning");
    String how =
        switch (action) {
          case SKIP -> "seeking the channel back to ";
          case START_SKIPPING -> "resetting skip and seeking the channel back to ";
          case DELETE_CHANNEL -> "creating and configuring the channel again, starting from ";
          case EMPTY_TOPIC ->
              hasChannels ? "seeking each channel back to " : "creating a channel from ";
        };
    String expiry =
        "; messages older than the ttl of %s expire on replay unless you raise it first";
    return "for %s by %s%s, unless %s%s"
        .formatted(
            duration(ageMillis),
            how,
            start,
            hasSizeLimit
                ? "the topic reaches its size limit or the disk fills up"
                : "the disk fills up",
            ttlMillis == 0 ? "" : expiry.formatted(duration(ttlMillis)));
  }

  private static String duration(long millis) {
    return GoDuration.format(Duration.ofMillis(millis));
  }
}
