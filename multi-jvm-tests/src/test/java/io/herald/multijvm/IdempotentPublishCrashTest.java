package io.herald.multijvm;

import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Kills a node while messages are published with deduplication keys, then republishes all of them
 * to a new node on the same data. The seed is printed; {@code -Dseed=N} reproduces a run.
 */
@HeraldOnly("has no deduplication keys")
@Timeout(900)
@Tag("long")
class IdempotentPublishCrashTest {
  private static final int MESSAGES = 20_000;
  private static final int KILLS = Volume.of(2, 3);
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @ParameterizedTest
  @ValueSource(strings = {"power", "process"})
  void messagesRepublishedAfterKill9AreStoredOnce(String durability) throws Exception {
    long seed = Long.getLong("seed", System.nanoTime());
    System.out.println("IdempotentPublishCrashTest: durability " + durability + ", -Dseed=" + seed);
    Random random = new Random(seed);
    Path dataPath = WorkDirectory.create();
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(dataPath)
            .withHerald("--durability", durability)
            .withHerald("--segment-bytes", "1MiB");
    IdempotentPublisher publisher = new IdempotentPublisher("orders", MESSAGES);
    for (int kill = 0; kill < KILLS; kill++) {
      try (BrokerProcess node = BrokerProcess.start(options)) {
        int last = (kill + 1) * MESSAGES / (KILLS + 1) - random.nextInt(1000);
        CompletableFuture<Void> pass = passInBackground(publisher, node.tcp());
        Await.until(
            "message " + last + " is acknowledged",
            LIMIT,
            publisher::acknowledged,
            count -> count >= last);
        node.kill9();
        pass.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
      }
    }
    try (BrokerProcess node = BrokerProcess.start(options)) {
      publisher.pass(node.tcp());
      publisher.assertEachOnce(node.tcp());
    }
    WorkDirectory.delete(dataPath);
  }

  private static CompletableFuture<Void> passInBackground(
      IdempotentPublisher publisher, InetSocketAddress node) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            publisher.pass(node);
          } catch (IOException killed) {
            // Expected.
          }
        });
  }
}
