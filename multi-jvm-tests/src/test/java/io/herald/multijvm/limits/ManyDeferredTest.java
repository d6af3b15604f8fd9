package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.Volume;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * Tests a million deferred messages. Prints rates and lateness for
 * docs/reference/deferred-messages.md, but asserts only what holds on any machine.
 */
@HeraldOnly("keeps deferred messages in memory, in a separate queue for each channel")
@Timeout(900)
@Tag("long")
@Tag("campaign")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ManyDeferredTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final int MILLION = 1_000_000;
  private static final int PIPELINED = 1000;
  private static final int LIVE_MESSAGES =
      Volume.of(20_000, 200_000); // only used for a measurement
  private static final int BATCH = 100;
  private static final byte[] BODY = new byte[100];

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private Path dataPath;
  private BrokerProcess node;
  private HttpProbe http;

  @BeforeAll
  void start() throws Exception {
    dataPath = WorkDirectory.create();
    Arrays.fill(BODY, (byte) 'x');
    LaunchOptions options =
        LaunchOptions.defaults().withDataPath(dataPath).withHerald("--durability", "process");
    node = BrokerProcess.start(options);
    http = new HttpProbe(node.http());
  }

  @AfterAll
  void stop() throws Exception {
    threads.shutdownNow();
    node.close();
    WorkDirectory.delete(dataPath);
  }

  @Test
  void aMillionDeferredMessagesWaitWhileOthersAreDelivered() throws Exception {
    rate("live"); // warm-up
    double before = rate("live");
    long residentBefore = new ProcessUsage(node.pid()).residentBytes();
    long begun = System.nanoTime();
    try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.sub("later", "c");
      consumer.rdy(1);
      defer(MILLION);
      Await.until("a million are deferred", LIMIT, this::deferred, deferred -> deferred == MILLION);
    }
    double seconds = (System.nanoTime() - begun) / 1e9;
    double beside = rate("live");
    double within = rate("later");
    long resident = new ProcessUsage(node.pid()).residentBytes();
    System.out.printf(
        "%d deferred in %.1f s; live topic %.0f/s before, %.0f/s beside them, ratio %.2f; the"
            + " channel itself %.0f/s; resident %d MiB before, %d MiB then%n",
        MILLION,
        seconds,
        before,
        beside,
        beside / before,
        within,
        residentBefore >> 20,
        resident >> 20);
    assertThat(deferred()).isEqualTo(MILLION);
  }

  private int deferred() throws Exception {
    JsonNode channel = http.topicStats("later").path("channels").path(0);
    return channel.path("deferred_count").asInt();
  }

  private void defer(int count) throws Exception {
    long month = Duration.ofDays(30).toMillis();
    byte[] command = CommandBytes.dpub("later", month, BODY);
    ByteArrayOutputStream commands = new ByteArrayOutputStream();
    for (int n = 0; n < PIPELINED; n++) {
      commands.write(command);
    }
    try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
      publisher.readTimeout(LIMIT);
      for (int sent = 0; sent < count; sent += PIPELINED) {
        publisher.send(commands.toByteArray());
        for (int n = 0; n < PIPELINED; n++) {
          assertThat(publisher.reply().text()).isEqualTo("OK");
        }
      }
    }
  }

  /** The throughput of a topic, in messages published and finished per second. */
  private double rate(String topic) throws Exception {
    List<byte[]> batch = Collections.nCopies(BATCH, BODY);
    try (NsqConnection consumer = NsqConnection.open(node.tcp());
        NsqConnection publisher = NsqConnection.open(node.tcp())) {
      consumer.readTimeout(LIMIT);
      consumer.sub(topic, "c");
      consumer.rdy(2000);
      long begun = System.nanoTime();
      Future<Void> publishing =
          threads.submit(
              (Callable<Void>)
                  () -> {
                    for (int sent = 0; sent < LIVE_MESSAGES; sent += BATCH) {
                      publisher.mpub(topic, batch);
                    }
                    return null;
                  });
      for (int got = 0; got < LIVE_MESSAGES; got++) {
        consumer.fin(consumer.delivery().id());
      }
      publishing.get();
      double rate = LIVE_MESSAGES / ((System.nanoTime() - begun) / 1e9);
      consumer.rdy(0);
      return rate;
    }
  }

  @Test
  void noMessageIsEarly() throws Exception {
    int count = 200;
    long[] late = new long[count];
    try (NsqConnection consumer = NsqConnection.open(node.tcp());
        NsqConnection publisher = NsqConnection.open(node.tcp())) {
      consumer.readTimeout(LIMIT);
      consumer.sub("timed", "c");
      consumer.rdy(count);
      long[] dueFrom = new long[count];
      for (int n = 0; n < count; n++) {
        long delay = 3000 + 37L * n % 3000; // all are published before the first is due
        dueFrom[n] = System.currentTimeMillis() + delay;
        byte[] body = Integer.toString(n).getBytes(UTF_8);
        publisher.send(CommandBytes.dpub("timed", delay, body));
        assertThat(publisher.reply().text()).isEqualTo("OK");
      }
      for (int n = 0; n < count; n++) {
        ReceivedMessage delivery = consumer.delivery();
        int which = Integer.parseInt(delivery.text());
        late[which] = System.currentTimeMillis() - dueFrom[which];
        consumer.fin(delivery.id());
      }
    }
    long[] sorted = late.clone();
    Arrays.sort(sorted);
    System.out.printf(
        "%d deferred messages: %d ms late at least, median %d ms, 99%% %d ms, at most %d ms%n",
        count, sorted[0], sorted[count / 2], sorted[count * 99 / 100], sorted[count - 1]);
    assertThat(sorted[0]).as("early").isNotNegative();
  }
}
