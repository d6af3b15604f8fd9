package io.herald.multijvm.integrations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** No message is lost when Kafka crashes, hangs or rejects writes. */
@Tag("long")
@Tag("kafka")
class PipeToKafkaTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  /** With its headers, this exceeds Kafka's size limit but not NSQ's. */
  private static final int TOO_LARGE = (1 << 20) - 10;

  @Test
  void everyMessageReachesKafkaDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(source.words());
    try (KafkaProcess kafka = KafkaProcess.start()) {
      words.addAll(List.of("to", "kafka", "--bootstrap-server=" + kafka.address(), "--key=n"));
      try (PipeProcess pipe = new PipeProcess(words)) {
        source.publish(0.2);
        source.awaitProgress();
        pipe.kill9();
        pipe.restart();
        source.publish(0.2);
        source.awaitProgress();
        kafka.kill9();
        source.publish(0.2);
        source.publish(new byte[TOO_LARGE]);
        kafka.restart();
        source.awaitProgress();
        kafka.pause();
        source.publish(0.2);
        Await.pass(Duration.ofSeconds(2));
        kafka.resume();
        source.publish(1);
        source.awaitEmpty(pipe);
        assertThat(pipe.stop()).isZero();
      }
      check(kafka.read(source.topic()));
    }
    assertThat(source.dead()).isEqualTo(1);
  }

  private static void check(List<ConsumerRecord<byte[], byte[]>> records) {
    Set<String> bodies = new HashSet<>();
    Set<String> ids = new HashSet<>();
    for (ConsumerRecord<byte[], byte[]> each : records) {
      String body = new String(each.value(), UTF_8);
      bodies.add(body);
      ids.add(new String(each.headers().lastHeader("nsq-id").value(), UTF_8));
      assertThat(body).isEqualTo("{\"n\":" + new String(each.key(), UTF_8) + "}");
    }
    System.out.println(
        "Kafka has " + bodies.size() + " messages, " + (records.size() - ids.size()) + " repeats");
    assertThat(bodies).hasSize(PipeSource.MESSAGES);
    assertThat(ids).hasSize(PipeSource.MESSAGES);
  }
}
