package io.herald.broker.seek;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionOffset;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.SeekTarget.Kind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.stream.Collectors;

/**
 * Checks that a target is in history. A partition whose history begins after the wanted time starts
 * at its beginning; if that holds for all partitions, the time is before history.
 */
final class SeekRule {
  private SeekRule() {}

  /**
   * The offset at which each partition continues.
   *
   * @throws BrokerException INVALID if the target is not in history; the message says where that is
   */
  static List<PartitionOffset> check(SeekTarget target, SortedMap<Integer, Position> positions) {
    if (target.kind() == Kind.TIME && isBeforeHistory(target.nanos(), positions)) {
      throw invalid(
          "timestamp %s is before history, which starts at %s"
              .formatted(Instant.ofEpochSecond(0, target.nanos()), starts(positions)));
    }
    List<PartitionOffset> offsets = new ArrayList<>();
    positions.forEach(
        (partition, position) -> {
          if (target.isOffsetIn(partition)) {
            check(partition, position, positions);
          }
          offsets.add(new PartitionOffset(partition, position.offset()));
        });
    return offsets;
  }

  private static boolean isBeforeHistory(long nanos, SortedMap<Integer, Position> positions) {
    return positions.values().stream()
        .flatMap(position -> position.firstTime().stream())
        .min(Comparator.naturalOrder())
        .filter(start -> Instant.ofEpochSecond(0, nanos).isBefore(start))
        .isPresent();
  }

  private static void check(
      int partition, Position position, SortedMap<Integer, Position> positions) {
    if (position.offset() < position.first()) {
      throw invalid(
          "offset %d is before history, which starts at %s"
              .formatted(position.offset(), starts(positions)));
    } else if (position.offset() > position.end()) {
      throw invalid(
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

  private static BrokerException invalid(String message) {
    return new BrokerException(Reason.INVALID, message);
  }
}
