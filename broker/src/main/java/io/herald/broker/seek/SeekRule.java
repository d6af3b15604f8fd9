package io.herald.broker.seek;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.SeekTarget.Kind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.stream.Collectors;

/**
 * Checks that a seek target is within the retained range. If a partition's oldest message is newer
 * than the requested time, the seek goes to the start of that partition. If this is true of every
 * partition, the seek is rejected.
 */
final class SeekRule {
  private SeekRule() {}

  /**
   * Returns the offset at which the channel continues in each partition.
   *
   * @throws BrokerException INVALID, stating the retained range, if the target is outside it
   */
  static List<Destination> check(SeekTarget target, SortedMap<Integer, Position> positions) {
    if (target.kind() == Kind.TIME && isBeforeHistory(target.nanos(), positions)) {
      throw BrokerException.beforeRetained(
          "time",
          "timestamp %s is before the retained range, which starts at %s"
              .formatted(Instant.ofEpochSecond(0, target.nanos()), starts(positions)));
    }
    List<Destination> offsets = new ArrayList<>();
    positions.forEach(
        (partition, position) -> {
          if (target.isOffsetIn(partition)) {
            check(partition, position, positions);
          }
          offsets.add(new Destination(partition, position.offset(), direction(target, position)));
        });
    return offsets;
  }

  /**
   * Decides whether the seek may move forward and skip messages. A seek to the start of the log may
   * only move backward, because compaction can keep unfinished messages from before that start.
   */
  private static Direction direction(SeekTarget target, Position position) {
    if (target.kind() == Kind.END) {
      return Direction.FORWARD;
    }
    return position.offset() <= position.first() ? Direction.BACKWARD : Direction.EITHER;
  }

  private static boolean isBeforeHistory(long nanos, SortedMap<Integer, Position> positions) {
    return positions.values().stream().allMatch(position -> position.offset() <= position.first())
        && positions.values().stream()
            .flatMap(position -> position.firstTime().stream())
            .min(Comparator.naturalOrder())
            .filter(start -> Instant.ofEpochSecond(0, nanos).isBefore(start))
            .isPresent();
  }

  private static void check(
      int partition, Position position, SortedMap<Integer, Position> positions) {
    if (position.offset() < position.first()) {
      throw BrokerException.beforeRetained(
          "offset",
          "offset %d is before the retained range, which starts at %s"
              .formatted(position.offset(), starts(positions)));
    } else if (position.offset() > position.end()) {
      throw new BrokerException(
          Reason.INVALID,
          "offset %d is beyond the end of partition %d, which is offset %d"
              .formatted(position.offset(), partition, position.end()));
    }
  }

  private static String starts(SortedMap<Integer, Position> positions) {
    return positions.entrySet().stream()
        .map(
            entry -> {
              Position position = entry.getValue();
              String since = position.firstTime().map(Instant::toString).orElse("empty");
              return "partition %d: offset %d (%s)"
                  .formatted(entry.getKey(), position.first(), since);
            })
        .collect(Collectors.joining(", "));
  }
}
