package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Consumer;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A copy to another broker is complete despite crashes, and has no duplicates with {@code
 * --idempotent}.
 */
@Tag("long")
class PipeToTopicTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String COPY = "copy";
  private static final int LARGEST = 1_000;

  @Test
  void everyMessageIsCopiedOnceDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    Path data = WorkDirectory.create();
    String address = FreePort.address();
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(data)
            .with("--tcp-address", address)
            .with("--max-msg-size", Integer.toString(LARGEST));
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "topic", COPY, "--idempotent", "--nsqd-tcp-address=" + address));
    BrokerProcess copy = BrokerProcess.start(options);
    try (PipeProcess pipe = new PipeProcess(words)) {
      source.publish(0.2);
      source.awaitProgress();
      pipe.kill9();
      pipe.restart();
      source.publish(0.2);
      source.awaitProgress();
      copy.kill9();
      source.publish(0.2);
      source.publish(new byte[LARGEST + 1]);
      copy = BrokerProcess.start(options);
      source.awaitProgress();
      copy.pause();
      source.publish(0.2);
      Await.pass(Duration.ofSeconds(2));
      pipe.kill9();
      copy.resume();
      pipe.restart();
      source.publish(1);
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
      check(copy, address);
    } finally {
      copy.close();
      WorkDirectory.delete(data);
    }
    assertThat(source.dead()).isEqualTo(1);
  }

  private static void check(BrokerProcess copy, String address) throws Exception {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    HttpProbe http = new HttpProbe(copy.http());
    try (Consumer consumer =
        Consumer.of(COPY, "readers")
            .brokers(address)
            .start(message -> received.add(message.text()))) {
      Await.until(
          () -> received.size() + " have come; " + consumer.stats(),
          LIMIT,
          () ->
              received.size() >= PipeSource.MESSAGES
                  && http.channelStats(COPY, "readers").path("depth").asInt() == 0);
    }
    PipeSource.check("the copy", received);
    if (!BrokerProcess.isNsqd()) {
      assertThat(received).hasSize(PipeSource.MESSAGES);
    }
  }
}
