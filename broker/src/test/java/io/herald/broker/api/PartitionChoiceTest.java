package io.herald.broker.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.message.DedupKey;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A topic of 3 partitions. The hash of "a" is 97, so 1 modulo 3; "b" is 2, "c" is 0. */
class PartitionChoiceTest {
  private static final TopicSpec PLAIN = new TopicSpec(3, false);
  private static final TopicSpec ORDERED = new TopicSpec(3, true);

  private static PublishOptions options(String partitionKey, String dedupKey) {
    Optional<DedupKey> once = Optional.ofNullable(dedupKey).map(DedupKey::of);
    return new PublishOptions(partitionKey == null ? "" : partitionKey, once);
  }

  @ParameterizedTest
  @CsvSource({
    // key=, once=, client_id, connection, of a plain topic, of an ordered topic
    "  ,  ,  , 4, -1, 1",
    "  ,  ,  , 5, -1, 2",
    "  ,  , b, 4, -1, 2",
    "  ,  , c, 4, -1, 0",
    " a,  ,  , 5,  1, 1",
    " a,  , b, 5,  1, 1",
    " a, x, b, 5,  1, 1",
    "  , x,  , 5,  x, 0",
    "  , x, b, 5,  x, 2",
    "  , y, b, 5,  y, 2",
  })
  void overAConnection(
      String partitionKey,
      String dedupKey,
      String clientId,
      long connection,
      String plain,
      int ordered) {
    PublishOptions options = options(partitionKey, dedupKey);
    String client = clientId == null ? "" : clientId;
    assertThat(PartitionChoice.forConnection(PLAIN, options, client, connection))
        .isEqualTo(index(plain));
    assertThat(PartitionChoice.forConnection(ORDERED, options, client, connection))
        .isEqualTo(ordered);
  }

  @ParameterizedTest
  @CsvSource({"a, , 4", "f, , 4", ", f, 4", ", , 4", ", , 5"})
  void keysAndPublishersStayOnTheirPartitions(String key, String clientId, long connection) {
    PublishOptions options = options(key, null);
    String client = clientId == null ? "" : clientId;
    TopicSpec larger = ORDERED.expanded(5, true).expanded(7, true);
    assertThat(PartitionChoice.forConnection(larger, options, client, connection))
        .isEqualTo(PartitionChoice.forConnection(ORDERED, options, client, connection));
  }

  @ParameterizedTest
  @CsvSource({
    // partition, key=, once=, of a plain topic, of an ordered topic
    " -1,  ,  , -1, 0",
    " -1, a,  ,  1, 1",
    " -1, a, x,  1, 1",
    " -1,  , x,  x, 0",
    "  2,  ,  ,  2, 2",
    "  2, a, x,  2, 2",
    "  3,  ,  , -1, 0",
    "  3, a,  ,  1, 1",
  })
  void overHttp(int wanted, String partitionKey, String dedupKey, String plain, int ordered) {
    PublishOptions options = options(partitionKey, dedupKey);
    assertThat(PartitionChoice.forRequest(PLAIN, options, wanted)).isEqualTo(index(plain));
    assertThat(PartitionChoice.forRequest(ORDERED, options, wanted)).isEqualTo(ordered);
  }

  /** A letter stands for the partition of that deduplication key. */
  private static int index(String expected) {
    return Character.isLetter(expected.charAt(0))
        ? (int) Math.floorMod(DedupKey.of(expected).low(), 3L)
        : Integer.parseInt(expected);
  }
}
