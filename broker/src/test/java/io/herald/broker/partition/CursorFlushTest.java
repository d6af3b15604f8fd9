package io.herald.broker.partition;

import akka.actor.testkit.typed.javadsl.ManualTime;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Applied;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.StoredCursor;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests in simulated time that a crash can lose only the finishes of one flush interval. */
class CursorFlushTest {
  private static final long LONG = TimeUnit.HOURS.toMillis(1);

  @Test
  void eachFinishIsStoredAfterOneInterval(@TempDir Path data) {
    try (var world = PartitionWorld.embedded(data, "orders", Limits.WIDE, ManualTime.config())) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", LONG).ready(1);
      world.publish("one", "two", "three");
      TestConsumer.Received message = consumer.next();
      for (int round = 0; round < 2; round++) {
        consumer.finish(message);
        message = consumer.next();
        long floor = message.offset();
        var unused = storedFloor(world); // once the channel replies, it has set its timer

        ManualTime.get(world.kit.system()).timePasses(world.shared.store().cursorFlushInterval());

        Await.until("the finish is stored", () -> storedFloor(world), at -> at == floor);
      }
    }
  }

  private static long storedFloor(PartitionWorld world) {
    var stored = new CompletableFuture<StoredCursor>();
    world.apply(new ReadCursor(new ChannelName("c"), stored));
    return stored.join().cursor().orElseThrow().ackFloor();
  }

  private record ReadCursor(ChannelName channel, CompletableFuture<StoredCursor> stored)
      implements ChannelRequest {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      access.stored(
          cursor -> {
            stored.complete(cursor);
            replyTo.answer(Applied.INSTANCE);
          });
    }
  }
}
