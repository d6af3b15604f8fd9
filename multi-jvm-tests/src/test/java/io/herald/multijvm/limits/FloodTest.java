package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Quiet publishers reach a slow consumer during a flood. Prints their latency. {@code
 * -Dherald.overflow.backlog=N} sets the backlog that the flood builds first.
 */
@Tag("long")
@Tag("campaign")
class FloodTest {
  private static final int BACKLOG = Integer.getInteger("herald.overflow.backlog", 100_000);
  private static final int QUIET_PUBLISHERS = 20;
  private static final int QUIET_MESSAGES = 5 * QUIET_PUBLISHERS;
  private static final int READY = 20;
  private static final Duration HANDLING = Duration.ofMillis(20);
  private static final int BATCH = 10_000;
  private static final String LINE = "f".repeat(100);

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private final String topic = BROKER.topic();
  private final HttpProbe http = BROKER.http();
  private final AtomicBoolean isOver = new AtomicBoolean();

  @Test
  void quietPublishersOvertakeAFlood() throws Exception {
    http.change("/topic/create?topic=" + topic);
    http.change("/channel/create?channel=c&topic=" + topic);
    http.change(
        "/topic/config?when-limited=overflow&publish-rate=10&publish-limit-by=publisher&topic="
            + topic);
    ExecutorService threads = Executors.newSingleThreadExecutor();
    try (NsqConnection flood = BROKER.connect()) {
      fillOverflow();
      Future<?> flooding =
          threads.submit(
              () -> {
                while (!isOver.get()) {
                  flood.mpub(topic, nCopies(5, LINE.getBytes(UTF_8)));
                }
                return null;
              });
      try {
        consumeSlowly();
      } finally {
        isOver.set(true);
      }
      flooding.get();
    } finally {
      threads.shutdownNow();
    }
  }

  /** The header keeps all of the backlog out of the normal partition, however long this takes. */
  private void fillOverflow() throws Exception {
    String path = "/mpub?header.priority=low&topic=" + topic;
    String lines = (LINE + "\n").repeat(BATCH);
    Await.until(
        "the overflow is used",
        () -> http.post("/pub?header.priority=low&topic=" + topic, LINE),
        FloodTest::isOverflow);
    for (int sent = 0; sent < BACKLOG; sent += BATCH) {
      assertThat(http.post(path, lines).text()).isEqualTo("OK");
    }
    Await.until(
        "the backlog is counted",
        () -> http.channelStats(topic, "c").path("overflow_depth").asInt(),
        depth -> depth >= BACKLOG);
  }

  private static boolean isOverflow(HttpProbe.Response published) {
    long id = Long.parseLong(published.header("Herald-Message-Id").orElseThrow(), 16);
    return MessageId.partition(id) == MessageId.OVERFLOW_PARTITION;
  }

  private void consumeSlowly() throws Exception {
    List<Long> millis = new ArrayList<>();
    int overtookMax = 0;
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(READY);
      for (int handled = 0; millis.size() < QUIET_MESSAGES; handled++) {
        if (handled % 4 == 0) {
          String name = "&header.herald-publisher=quiet" + handled / 4 % QUIET_PUBLISHERS;
          String body = handled + " " + System.nanoTime();
          assertThat(isOverflow(http.post("/pub?topic=" + topic + name, body))).isFalse();
        }
        ReceivedMessage message = consumer.delivery();
        String[] sent = new String(message.body(), UTF_8).split(" ", 2);
        if (sent.length == 2) {
          millis.add(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - Long.parseLong(sent[1])));
          overtookMax = Math.max(overtookMax, handled - Integer.parseInt(sent[0]));
        }
        assertThat(handled).as("messages handled").isLessThan(BACKLOG / 20);
        LockSupport.parkNanos(HANDLING.toNanos());
        consumer.fin(message.id());
      }
    }
    Collections.sort(millis);
    System.out.printf(
        "backlog %d: quiet messages took %d ms (median) and %d ms (max), behind at most %d others%n",
        BACKLOG, millis.get(millis.size() / 2), millis.get(millis.size() - 1), overtookMax);
  }
}
