package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEFERRED;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Messages whose due times are unrelated to their offsets share their reads from the store. */
class ScatteredDelaysTest {
  private static final String TOPIC = "scattered-delays";
  private static final int BATCHES = 40;
  private static final int BATCH = 500;
  private static final int COUNT = BATCHES * BATCH;

  /** Reading the log for each round of 256 messages would take about 80 passes. */
  private static final int PASSES_MAX = 20;

  private final AtomicInteger batchesRead = new AtomicInteger();
  private PartitionWorld world;
  private TestConsumer consumer;
  private long firstOffset;

  @BeforeEach
  void start(@TempDir Path directory) {
    world =
        PartitionWorld.embedded(directory, TOPIC, new Limits(1 << 26, 1, Duration.ofDays(1), 0));
    world.isLost = offset -> batchesRead.incrementAndGet() < 0;
    world.start(false, "c");
    consumer = world.subscribe("c", 600_000).ready(COUNT);
  }

  @AfterEach
  void allMemoryIsReleased() {
    world.close();
    assertThat(HeapBudget.PREFETCH.of(new TopicName(TOPIC)).ownBytes()).isZero();
  }

  @Test
  void deferredPublishes() {
    publish(true);
    consumeAll(1);
  }

  @Test
  void delayedRequeues() {
    publish(false);
    consumeAll(2);
  }

  private static long delayMillis(long number) {
    return 1500 + number * 7919 % 500;
  }

  private void publish(boolean isDeferred) {
    long[] indexes = LongStream.range(0, BATCH).toArray();
    for (int batch = 0; batch < BATCHES; batch++) {
      long base = (long) batch * BATCH;
      List<byte[]> bodies =
          LongStream.of(indexes).mapToObj(n -> ("m" + (base + n)).getBytes(US_ASCII)).toList();
      long[] delays = LongStream.of(indexes).map(n -> delayMillis(base + n)).toArray();
      FramedMessages messages = FramedMessages.of(bodies, 0, PublishMetadata.UNKNOWN);
      world.tell(
          new PartitionProtocol.Append(
              batch,
              messages.frames(),
              BATCH,
              messages.bodyBytes(),
              isDeferred ? new Deferrals(indexes, delays) : Deferrals.NONE,
              PublishMetadata.UNKNOWN,
              AppendTarget.DIRECT,
              Forwarder.NONE,
              world.publisher.ref()));
      firstOffset = MessageId.offset(world.expectAppended(batch).firstId()) - base;
    }
  }

  /** Requeues each message until it has this many attempts, and then finishes it. */
  private void consumeAll(int attempts) {
    BitSet received = new BitSet();
    for (int n = 0; n < attempts * COUNT; n++) {
      Received message = consumer.next();
      int number = Math.toIntExact(message.offset() - firstOffset);
      assertThat(message.body()).isEqualTo("m" + number);
      if (message.attempts() < attempts) {
        consumer.requeue(message, delayMillis(number));
      } else {
        received.set(number);
        consumer.finish(message);
      }
    }
    assertThat(received.cardinality()).isEqualTo(COUNT);
    assertThat(batchesRead).hasValueBetween(BATCHES / 2, PASSES_MAX * BATCHES);
    Await.until("none is left", () -> world.stats("c").value(DEFERRED) == 0);
    HeapBudget budget = HeapBudget.PREFETCH.of(new TopicName(TOPIC));
    Await.until("the copies are gone", budget::ownBytes, bytes -> bytes == 0);
  }
}
