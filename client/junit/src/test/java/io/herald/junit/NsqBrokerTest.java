package io.herald.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Consumer;
import io.herald.client.Producer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;

/** Uses the extension as an application's test would. */
@NsqBroker
@Timeout(60)
@Tag("long")
class NsqBrokerTest {
  /**
   * The first run never finishes its message, which would otherwise be delivered first in the
   * second run.
   */
  @RepeatedTest(2)
  void eachTestStartsWithoutMessages(TestBroker broker) throws Exception {
    String body = Long.toString(System.nanoTime());
    try (Producer producer = Producer.to(broker.tcp())) {
      producer.publish("orders", body.getBytes(UTF_8));
    }
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    try (Consumer consumer =
        Consumer.of("orders", "billing")
            .lookup(System.getProperty("nsq.lookup"))
            .start(
                message -> {
                  received.add(message.text());
                  message.requeue(java.time.Duration.ZERO);
                })) {
      assertThat(received.take()).isEqualTo(body);
      assertThat(consumer.stats().connections()).isEqualTo(1);
    }
  }
}
