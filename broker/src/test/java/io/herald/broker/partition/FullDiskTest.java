package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.Count;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real partition and {@link DiskKeeper} on a simulated disk. */
class FullDiskTest {
  private static final PublishMetadata CLIENT = PublishMetadata.of("10.0.0.7:53124");
  private static final PublishMetadata DEAD_LETTER = PublishMetadata.UNKNOWN;
  private static final PublishMetadata REDRIVEN = DEAD_LETTER.to(new ChannelName("c"));

  private final SimulatedDisk disk = new SimulatedDisk();
  @TempDir private Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(directory, "t", new Limits(4_000, 1, Duration.ofDays(1), 0));
    world.storeOn(disk);
    world.start(false, "c");
  }

  @AfterEach
  void close() {
    world.close();
  }

  private boolean isStored(PublishMetadata from) {
    world.append(0, List.of("m"), from);
    return world.publisher.receiveMessage(TIMEOUT) instanceof AppendReply.Appended;
  }

  private void fillDisk() {
    disk.free(5);
    Await.until("publishes are rejected", () -> !world.shared.reserve().rejections().isEmpty());
  }

  private void configure(Map<String, String> values) {
    world.configure(new TopicConfig(SettingValues.of(values), Map.of()));
  }

  @Test
  void aFullTopicAcceptsRedrivesSoThatItsDeadLetterTopicCanDrain() {
    configure(Map.of("limit-bytes", "2000"));
    world.publish("x".repeat(3_000));
    assertThat(isStored(CLIENT)).isFalse();
    assertThat(isStored(REDRIVEN)).isTrue();
  }

  @Test
  void deadLettersAndRedrivesUseTheReserveExceptTheSpaceForCursors() {
    fillDisk();
    assertThat(isStored(CLIENT)).isFalse();
    assertThat(isStored(DEAD_LETTER)).isTrue();
    assertThat(isStored(REDRIVEN)).isTrue();

    disk.free(2);
    assertThat(isStored(DEAD_LETTER)).isFalse();
    assertThat(isStored(REDRIVEN)).as("it frees the space of dead letters").isTrue();

    disk.free(0);
    assertThat(isStored(REDRIVEN)).isFalse();
  }

  /** At two seconds per segment, expired messages would fill the disk. */
  @Test
  void expiryWithoutAConsumerDoesNotPauseBetweenSegments() {
    int segments = 40;
    for (int n = 0; n < segments; n++) {
      world.publish("x".repeat(4_000));
    }
    configure(Map.of("ttl", "1s"));
    Await.until(
        "all have expired",
        Duration.ofSeconds(30),
        () -> world.stats("c").value(Count.EXPIRED),
        count -> count == segments);
  }

  /** The first segment cannot shrink, so the later ones are removed out of order. */
  @Test
  void finishedSegmentsBehindUnfinishedOnesAreFreedAndHistoryStartsAfterThem() {
    String body = "x".repeat(4_000); // one segment
    TestConsumer consumer = world.subscribe("c", 600_000).ready(10);
    world.publish(body);
    long first = consumer.next().offset();
    world.publish(body, body);
    consumer.consume(2);
    world.publish("last");
    disk.free(0); // too little for a copy of the first segment

    Await.until("they are freed", () -> world.shared.stats().disk().earlyDeletedBytes() > 8_000);
    world.stop();
    world.start(false, "c");
    var found = (PartitionReply.Answered) world.ask(new FindPosition(SeekTarget.BEGINNING, 0));
    assertThat(((FindPosition.Position) found.answer()).offset()).isEqualTo(first + 3);
    assertThat(world.subscribe("c", 600_000).ready(10).consume(2)).containsExactly(body, "last");
  }
}
