package io.herald.multijvm.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The source topic of a pipe. Its messages are {@code {"n":0}}, {@code {"n":1}} and so on,
 * published in batches so that a test can inject faults in between.
 */
final class PipeSource {
  /** How many messages a test moves. */
  static final int MESSAGES =
      Integer.getInteger("herald.pipe.messages", Volume.of(20_000, 100_000));

  private static final String CHANNEL = "pipe";
  private static final int PORTION = 500;
  private static final Duration LIMIT = Duration.ofMinutes(5);

  /** The poll interval, which leaves the CPU to the pipe. */
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final HttpProbe http;
  private final InetSocketAddress broker;
  private final String topic;
  private int published;

  PipeSource(SharedBroker broker) throws Exception {
    this.http = broker.http();
    this.broker = broker.process().tcp();
    this.topic = broker.topic();
    http.post("/topic/create?topic=" + topic);
    http.post("/channel/create?topic=" + topic + "&channel=" + CHANNEL);
  }

  String topic() {
    return topic;
  }

  /** The dead-letter topic. */
  String deadTopic() {
    return topic + "." + CHANNEL + ".dead";
  }

  /** The leading arguments of a pipe command. */
  List<String> words() {
    return List.of(
        "from",
        "topic",
        topic,
        "--channel=" + CHANNEL,
        "--nsqd-tcp-address=" + broker.getHostString() + ":" + broker.getPort());
  }

  /** Publishes this fraction of all messages. */
  void publish(double share) throws Exception {
    int end = (int) Math.min(MESSAGES, published + share * MESSAGES);
    while (published < end) {
      StringBuilder lines = new StringBuilder();
      for (int i = 0; i < PORTION && published < end; i++) {
        lines.append(body(published++)).append('\n');
      }
      assertThat(http.post("/mpub?topic=" + topic, lines.toString()).status()).isEqualTo(200);
    }
  }

  /** Publishes an arbitrary body. */
  void publish(byte[] body) throws Exception {
    assertThat(http.post("/pub?topic=" + topic, body).status()).isEqualTo(200);
  }

  /** Waits until the pipe has moved some of the backlog. */
  void awaitProgress() throws Exception {
    int before = waiting();
    Await.until("the pipe moves something", LIMIT, this::waiting, now -> now < before || now == 0);
  }

  /** Waits until every message is finished. */
  void awaitEmpty(PipeProcess pipe) throws Exception {
    Await.until(() -> "the topic is not empty: " + pipe.logTail(), LIMIT, () -> waiting() == 0);
  }

  private int waiting() throws Exception {
    Await.pass(PAUSE);
    JsonNode stats = http.channelStats(topic, CHANNEL);
    return stats.path("depth").asInt(-1)
        + stats.path("in_flight_count").asInt()
        + stats.path("deferred_count").asInt();
  }

  /** The text of message {@code n}. */
  static String body(int n) {
    return "{\"n\":" + n + "}";
  }

  /**
   * Fails unless exactly the published messages have arrived; prints the number of duplicates.
   *
   * @param received in any order
   */
  static void check(String where, Collection<String> received) {
    Set<String> bodies = new HashSet<>(received);
    System.out.println(
        where
            + " has "
            + bodies.size()
            + " messages, "
            + (received.size() - bodies.size())
            + " repeats");
    Set<String> expected = new HashSet<>();
    for (int n = 0; n < MESSAGES; n++) {
      expected.add(body(n));
    }
    assertThat(bodies).isEqualTo(expected);
  }

  /** The number of dead-lettered messages. */
  int dead() throws Exception {
    return http.topicStats(deadTopic()).path("message_count").asInt();
  }
}
