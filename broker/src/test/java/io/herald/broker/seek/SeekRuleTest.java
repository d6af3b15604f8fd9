package io.herald.broker.seek;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.seek.FindPosition.Position;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class SeekRuleTest {
  private static final long SECOND = 1_000_000_000L;

  private static SortedMap<Integer, Position> positions(Position... all) {
    SortedMap<Integer, Position> positions = new TreeMap<>();
    for (Position position : all) {
      positions.put(positions.size(), position);
    }
    return positions;
  }

  /** Retained messages start at offset 100 (second 10) and offset 500 (second 20). */
  private static SortedMap<Integer, Position> at(long offset, long other) {
    return positions(
        new Position(offset, Optional.empty(), 100, second(10), 200, 0),
        new Position(other, Optional.empty(), 500, second(20), 600, 0));
  }

  private static Optional<Instant> second(long second) {
    return Optional.of(Instant.ofEpochSecond(second));
  }

  private static void expectInvalid(
      SeekTarget target, SortedMap<Integer, Position> positions, String message) {
    assertThatThrownBy(() -> SeekRule.check(target, positions))
        .isInstanceOfSatisfying(
            BrokerException.class,
            rejection -> assertThat(rejection.reason()).isEqualTo(BrokerException.Reason.INVALID))
        .hasMessage(message);
  }

  @Test
  void everyPartitionSeeksToItsResolvedOffset() {
    assertThat(SeekRule.check(SeekTarget.BEGINNING, at(100, 500)))
        .isEqualTo(
            List.of(
                new Destination(0, 100, Direction.BACKWARD),
                new Destination(1, 500, Direction.BACKWARD)));
  }

  @Test
  void aTimeBeforeThePartitionsRetainedRangeIsARewindThere() {
    SeekTarget time = SeekTarget.time(Instant.ofEpochSecond(15));
    assertThat(SeekRule.check(time, at(150, 500)))
        .extracting(Destination::direction)
        .containsExactly(Direction.EITHER, Direction.BACKWARD);
    assertThat(SeekRule.check(SeekTarget.END, at(200, 500)))
        .extracting(Destination::direction)
        .containsOnly(Direction.FORWARD);
  }

  @Test
  void anOffsetMustBeInTheRetainedRangeOfEachPartitionOrAtItsEnd() {
    assertThat(SeekRule.check(SeekTarget.offset(100), at(100, 600))).hasSize(2);
    expectInvalid(
        SeekTarget.offset(99),
        at(99, 500),
        "offset 99 is before the retained range, which starts at partition 0: offset 100"
            + " (1970-01-01T00:00:10Z), partition 1: offset 500 (1970-01-01T00:00:20Z)");
    expectInvalid(
        SeekTarget.offset(601),
        at(100, 601),
        "offset 601 is beyond the end of partition 1, which is offset 600");
    expectInvalid(
        SeekTarget.count(101),
        at(201, 601),
        "offset 201 is beyond the end of partition 0, which is offset 200");
  }

  @Test
  void aTimeIsOutOfRangeOnlyIfItIsForAllPartitions() {
    SeekTarget later = SeekTarget.time(Instant.ofEpochSecond(15));
    assertThat(SeekRule.check(later, at(150, 500))).hasSize(2);
    expectInvalid(
        SeekTarget.time(Instant.ofEpochSecond(9)),
        at(100, 500),
        "timestamp 1970-01-01T00:00:09Z is before the retained range, which starts at partition 0: offset 100"
            + " (1970-01-01T00:00:10Z), partition 1: offset 500 (1970-01-01T00:00:20Z)");
  }

  @Test
  void noTimeIsOutOfRangeForATopicWithoutMessages() {
    SortedMap<Integer, Position> empty =
        positions(new Position(100, Optional.empty(), 100, Optional.empty(), 100, 0));
    assertThat(SeekRule.check(SeekTarget.time(Instant.EPOCH), empty))
        .isEqualTo(List.of(new Destination(0, 100, Direction.BACKWARD)));
  }

  @Test
  void aMessageMustExistInItsPartitionAndTheOthersSeekToItsTime() {
    assertThat(SeekRule.check(SeekTarget.message(0, 150, 5 * SECOND), at(150, 500))).hasSize(2);
    expectInvalid(
        SeekTarget.message(1, 700, 5 * SECOND),
        at(150, 700),
        "offset 700 is beyond the end of partition 1, which is offset 600");
  }
}
