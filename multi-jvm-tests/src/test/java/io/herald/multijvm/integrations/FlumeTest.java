package io.herald.multijvm.integrations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Consumer;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Year;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A real Apache Flume agent moves messages between topics and is killed midway. */
@Tag("long")
@Tag("flume")
class FlumeTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final int MESSAGES = 20_000;
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String REJECTED = "was permanently rejected; the sink is blocked";

  private final String from = BROKER.topic();
  private final String to = BROKER.topic();

  private ChildProcess startAgent(Path home, boolean dropsRejected) throws Exception {
    int port = BROKER.process().tcp().getPort();
    return startAgent(
        home,
        """
        a.sources = nsq
        a.channels = disk
        a.sinks = nsq
        a.sources.nsq.type = io.herald.flume.NsqSource
        a.sources.nsq.brokers = 127.0.0.1:%1$d
        a.sources.nsq.topic = %2$s
        a.sources.nsq.channels = disk
        a.channels.disk.type = file
        a.channels.disk.checkpointDir = %3$s/checkpoint
        a.channels.disk.dataDirs = %3$s/data
        a.sinks.nsq.type = io.herald.flume.NsqSink
        a.sinks.nsq.brokers = 127.0.0.1:%1$d
        a.sinks.nsq.topic = %%{to}
        a.sinks.nsq.dropRejected = %4$s
        a.sinks.nsq.channel = disk
        """
            .formatted(port, from, home, dropsRejected));
  }

  private static ChildProcess startAgent(Path home, String properties) throws Exception {
    Path file = home.resolve("agent.properties");
    Files.writeString(file, properties);
    Path plugin = Path.of("..", "client", "flume", "target", "nsq").toAbsolutePath();
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-Xmx256m", "-Dorg.apache.logging.log4j.level=INFO", "-cp"));
    command.add(
        String.join(":", LogServers.path("flume") + "/*", plugin + "/lib/*", plugin + "/libext/*"));
    command.addAll(List.of("org.apache.flume.node.Application", "-n", "a", "-f", file.toString()));
    return ChildProcess.start(command, WorkDirectory.newLog("flume"));
  }

  private void publish(Producer producer, int first, int end) {
    List<CompletableFuture<?>> answers = new ArrayList<>();
    for (int n = first; n < end; n++) {
      Publication message = Publication.of(from, PipeSource.body(n).getBytes(UTF_8));
      answers.add(producer.send(message.withHeader("to", to).withHeader("n", "" + n)));
    }
    answers.forEach(CompletableFuture::join);
  }

  private int moved() throws Exception {
    return count(to);
  }

  /** The bodies that the sink has published so far, read through a separate channel. */
  private List<String> storedBodies() throws Exception {
    List<String> bodies = new ArrayList<>();
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(to, "so-far");
      consumer.rdy(1_000);
      for (int left = moved(); left > 0; left--) {
        ReceivedMessage message = consumer.delivery();
        bodies.add(message.text());
        consumer.fin(message.id());
      }
    }
    return bodies;
  }

  @Test
  void everyMessageArrivesWithItsHeaders() throws Exception {
    Path home = WorkDirectory.create();
    BROKER.http().change("/topic/create?topic=" + to);
    for (String channel : List.of("so-far", "test")) {
      BROKER.http().change("/channel/create?topic=" + to + "&channel=" + channel);
    }
    ChildProcess agent = startAgent(home, false);
    Set<String> arrived = ConcurrentHashMap.newKeySet();
    try (Producer producer = Producer.to("127.0.0.1:" + BROKER.process().tcp().getPort())) {
      publish(producer, 0, MESSAGES / 2);
      Await.until("messages move", LIMIT, this::moved, count -> count > 0);
      producer.send(Publication.of(from, new byte[1]).withHeader("to", "no topic!")).join();
      publish(producer, MESSAGES / 2, MESSAGES / 2 + 10);

      awaitRejections(agent, 3);
      assertThat(storedBodies()).as("what is stored is not sent again").doesNotHaveDuplicates();

      agent.kill9();
      agent = startAgent(home, true);
      publish(producer, MESSAGES / 2 + 10, MESSAGES);
      try (Consumer consumer =
          Consumer.of(to, "test")
              .brokers("127.0.0.1:" + BROKER.process().tcp().getPort())
              .startBatches(
                  batch ->
                      batch.forEach(each -> arrived.add(each.headers().get("n") + each.text())))) {
        consumer.maxInFlight(1_000);
        ChildProcess restarted = agent;
        Await.until(
            () -> arrived.size() + " have arrived; " + restarted.logTail(),
            LIMIT,
            () -> arrived.size() >= MESSAGES);
      }
      Await.until( // including redeliveries caused by the kill
          "the source has finished everything",
          LIMIT,
          () -> BROKER.http().channelStats(from, "flume"),
          channel ->
              channel.path("depth").asInt(-1) == 0 && channel.path("in_flight_count").asInt() == 0);
      agent.signalTerminate();
      agent.awaitEnd(LIMIT);
    } finally {
      agent.kill9();
    }
    Set<String> expected = new HashSet<>();
    for (int n = 0; n < MESSAGES; n++) {
      expected.add(n + PipeSource.body(n));
    }
    assertThat(arrived).isEqualTo(expected);
    System.out.println("Flume has moved " + MESSAGES + ", " + (moved() - MESSAGES) + " repeats");
    WorkDirectory.delete(home);
  }

  /**
   * One hop derives its topic name from the previous hop, and another needs a date without a
   * timestamp header.
   */
  @Test
  void aSecondHopUsesItsOwnTopicAndAnEventNeedsNoTimestamp() throws Exception {
    Path home = WorkDirectory.create();
    int port = BROKER.process().tcp().getPort();
    ChildProcess agent =
        startAgent(
            home,
            """
            a.sources = one two numbers
            a.channels = one two numbers
            a.sinks = one two numbers
            a.sources.one.type = io.herald.flume.NsqSource
            a.sources.one.brokers = 127.0.0.1:%1$d
            a.sources.one.topic = %2$s
            a.sources.one.channels = one
            a.channels.one.type = memory
            a.sinks.one.type = io.herald.flume.NsqSink
            a.sinks.one.brokers = 127.0.0.1:%1$d
            a.sinks.one.topic = %3$s
            a.sinks.one.channel = one
            a.sources.two.type = io.herald.flume.NsqSource
            a.sources.two.brokers = 127.0.0.1:%1$d
            a.sources.two.topic = %3$s
            a.sources.two.channels = two
            a.channels.two.type = memory
            a.sinks.two.type = io.herald.flume.NsqSink
            a.sinks.two.brokers = 127.0.0.1:%1$d
            a.sinks.two.topic = end-%%{topic}-%%{id}
            a.sinks.two.channel = two
            a.sources.numbers.type = seq
            a.sources.numbers.totalEvents = 3
            a.sources.numbers.channels = numbers
            a.channels.numbers.type = memory
            a.sinks.numbers.type = io.herald.flume.NsqSink
            a.sinks.numbers.brokers = 127.0.0.1:%1$d
            a.sinks.numbers.topic = %3$s-%%Y
            a.sinks.numbers.channel = numbers
            """
                .formatted(port, from, to));
    try (Producer producer = Producer.to("127.0.0.1:" + port)) {
      producer.publish(
          Publication.of(from, "order".getBytes(UTF_8))
              .withHeader("id", "17")); // not the NSQ message ID
      Await.until(agent::logTail, LIMIT, () -> count("end-" + to + "-17") == 1);
      // The year may have changed since the events were sent, or between them.
      Await.until(
          agent::logTail,
          LIMIT,
          () -> {
            Year now = Year.now(ZoneId.systemDefault());
            return count(to + "-" + now.minusYears(1)) + count(to + "-" + now) == 3;
          });
      agent.signalTerminate();
      agent.awaitEnd(LIMIT);
    } finally {
      agent.kill9();
    }
    WorkDirectory.delete(home);
  }

  private static int count(String topic) throws Exception {
    return BROKER.http().topicStats(topic).path("message_count").asInt();
  }

  private static void awaitRejections(ChildProcess agent, int count) throws Exception {
    Await.until(agent::logTail, LIMIT, () -> agent.linesWith(REJECTED).size() >= count);
  }
}
