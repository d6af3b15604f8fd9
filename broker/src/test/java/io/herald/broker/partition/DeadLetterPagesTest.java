package io.herald.broker.partition;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.redrive.ReadDeadLetters;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.request.PartitionReply;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How a page of dead letters is read from the store. */
class DeadLetterPagesTest {
  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    world = PartitionWorld.embedded(directory, "t", new Limits(1 << 26, 1, Duration.ofDays(1), 0));
    world.start(false, "c");
  }

  @AfterEach
  void close() {
    world.close();
  }

  @Test
  void smallBatchesShareAReadAndMissingOnesAreReported() {
    long first = append("first");
    List<String> expected = new ArrayList<>(List.of("first"));
    for (int n = 0; n < 100; n++) {
      append("a" + n, "b" + n);
      expected.addAll(n == 50 ? List.of() : List.of("a" + n, "b" + n));
    }
    world.isLost = offset -> offset == first + 101;
    world.storeReads.set(0);

    DeadLettersRead page = read(0);
    assertThat(bodies(page)).isEqualTo(expected);
    assertThat(page.lost()).containsExactly(first + 101, first + 102);
    assertThat(world.storeReads).hasValueBetween(1, 10);
  }

  @Test
  void aVeryLargeMessageGetsAPageByItself() {
    String large = "x".repeat(900_000);
    append("small");
    append(large);
    append("last");

    DeadLettersRead first = read(0);
    assertThat(bodies(first)).containsExactly("small");
    DeadLettersRead second = read(first.next());
    assertThat(bodies(second)).containsExactly(large);
    assertThat(bodies(read(second.next()))).containsExactly("last");
  }

  private long append(String... bodies) {
    return MessageId.offset(world.expectAppended(world.append(0, List.of(bodies))).firstId());
  }

  private DeadLettersRead read(long from) {
    PartitionReply reply =
        world.ask(new ReadDeadLetters(0, new ChannelName("c"), from, 1000, true));
    return (DeadLettersRead) ((PartitionReply.Answered) reply).answer();
  }

  private static List<String> bodies(DeadLettersRead page) {
    return page.messages().stream().map(each -> new String(each.body(), US_ASCII)).toList();
  }
}
