package io.herald.lookup.announce;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import com.sun.net.httpserver.HttpServer;
import io.herald.cluster.node.Rejections;
import io.herald.common.retry.Backoff;
import io.herald.config.Endpoint;
import io.herald.lookup.LookupNode;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.lookup.tcp.LookupListener;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node registers with another node's port 4160 over real sockets. */
@Order(1)
class NsqlookupdsTest {
  private static final TopicName TOPIC = new TopicName("topic");
  private static final Listing ARCHIVE = Listing.of(List.of(new ChannelName("archive")));
  private static final ProducerInfo SELF =
      new ProducerInfo("node.example:4150", "box", "node.example", 4150, 4151, "1.3.0", "", "");
  private static final Nsqlookupds.Timing TIMING =
      new Nsqlookupds.Timing(
          Duration.ofMillis(50),
          Duration.ofSeconds(20),
          new Backoff(Duration.ofMillis(10), Duration.ofMillis(100)),
          Duration.ofSeconds(20));

  private final LookupNode lookupd = LookupNode.alone();
  private final LookupRegistry lookup = lookupd.lookup();
  private String broadcastAddress = "127.0.0.1";
  private HttpServer http;
  private int port;
  private LookupListener.Bound listener;
  private Nsqlookupds lookupds;

  @BeforeEach
  void start() throws Exception {
    http = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    http.createContext(
        "/channels",
        exchange -> {
          byte[] answer =
              "{\"channels\":[\"archive\",\"tail#ephemeral\"]}".getBytes(StandardCharsets.UTF_8);
          exchange.sendResponseHeaders(200, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    http.start();
    port = FreePort.onLoopback().getPort();
    listener = listen();
    lookupds = new Nsqlookupds(lookupd.system(), List.of(new Endpoint("127.0.0.1", port)), TIMING);
  }

  @AfterEach
  void stop() {
    lookupds.close();
    http.stop(0);
    lookupd.close();
  }

  private LookupListener.Bound listen() {
    LookupListener.Identity identity =
        new LookupListener.Identity(broadcastAddress, "box", http.getAddress().getPort(), "1.3.0");
    return outcome(
        LookupListener.bind(
            lookupd.system(),
            "127.0.0.1",
            port,
            lookup,
            identity,
            LookupListener.Limits.DEFAULT,
            new Rejections()));
  }

  @Test
  void existingTopicsAreListedAndDeletedOnesAreNot() {
    lookupds.register(Registration.of(TOPIC));
    lookupds.register(Registration.of(TOPIC, new ChannelName("early")));
    lookupds.announce(SELF);
    lookupds.register(Registration.of(new TopicName("late")));
    awaitProducers("topic", 1);
    awaitProducers("late", 1);
    ProducerInfo producer = lookup.lookup("topic").orElseThrow().producers().get(0);
    assertThat(producer.broadcastAddress()).isEqualTo("node.example");
    assertThat(producer.hostname()).isEqualTo("box");
    assertThat(producer.tcpPort()).isEqualTo(4150);
    assertThat(producer.httpPort()).isEqualTo(4151);
    assertThat(lookup.channels("topic")).containsExactly("early");

    lookupds.unregister(Registration.of(TOPIC));
    awaitProducers("topic", 0);
    awaitProducers("late", 1);
  }

  @Test
  @Tag("long")
  void aMisspelledHostIsReportedAsUnknown() {
    LoggingTestKit.warn("nsqlookupd no-such-host.invalid:4160: unknown host. Retrying")
        .expect(
            lookupd.system(),
            () -> {
              Endpoint misspelt = new Endpoint("no-such-host.invalid", 4160);
              Nsqlookupds other = new Nsqlookupds(lookupd.system(), List.of(misspelt), TIMING);
              other.announce(SELF);
              return other;
            })
        .close();
  }

  @Test
  void aNodeThatRegistersWithItselfIsListedOnce() {
    lookup.announce(SELF);
    lookup.registerOwn(Registration.of(TOPIC));
    lookupds.register(Registration.of(TOPIC));
    lookupds.announce(SELF);
    Await.until(
        "it is registered twice",
        () -> lookup.debug().getOrDefault("topic:topic:", List.of()),
        ids -> ids.size() == 2);
    awaitProducers("topic", 1);
    assertThat(lookup.nodes()).hasSize(1);
  }

  @Test
  @Tag("long")
  void thousandsOfTopicsAreRegistered() {
    for (int topic = 0; topic < 3000; topic++) {
      lookupds.register(Registration.of(new TopicName("t" + topic), new ChannelName("c")));
    }
    lookupds.announce(SELF);
    Await.until(
        "all topics are listed",
        () -> lookup.nodes().stream().mapToInt(node -> node.topics().size()).sum(),
        count -> count == 3000);
  }

  @Test
  void everythingIsReregisteredWhenAnNsqlookupdReturns() {
    lookupds.register(Registration.of(TOPIC));
    lookupds.announce(SELF);
    awaitProducers("topic", 1);
    outcome(listener.close());
    awaitProducers("topic", 0);
    lookupds.register(Registration.of(new TopicName("meanwhile")));
    listener = listen();
    awaitProducers("topic", 1);
    awaitProducers("meanwhile", 1);
  }

  @Test
  void theAddressesCanBeReplaced() {
    lookupds.register(Registration.of(TOPIC));
    lookupds.announce(SELF);
    awaitProducers("topic", 1);
    lookupds.moveTo(List.of());
    awaitProducers("topic", 0);
    lookupds.moveTo(List.of(new Endpoint("127.0.0.1", port)));
    awaitProducers("topic", 1);
    lookupds.close();
    awaitProducers("topic", 0);
  }

  @Test
  @Tag("long")
  void changesAreRejectedWhileTooManyConnectionsAreClosing() {
    List<Endpoint> one = List.of(new Endpoint("127.0.0.1", port));
    lookupds.register(Registration.of(TOPIC));
    lookupds.announce(SELF);
    Object lock = lookupds;
    synchronized (lock) { // keeps the connections from reporting that they have closed
      for (int i = 0; i <= Nsqlookupds.CLOSING_MAX; i++) {
        assertThat(lookupds.moveTo(one)).isTrue();
        assertThat(lookupds.moveTo(List.of())).isTrue();
      }
      assertThat(lookupds.moveTo(one)).isFalse();
      assertThat(lookupds.addresses()).isEmpty();
    }
    Await.until("a change is accepted again", () -> lookupds.moveTo(one));
    awaitProducers("topic", 1);
  }

  @Test
  void aNewTopicStartsWithTheDurableChannelsThatAreListed() {
    assertThat(outcome(lookupds.listing(TOPIC)).isComplete()).as("not announced").isFalse();
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC))).isEqualTo(ARCHIVE);
  }

  @Test
  void aLookupThatNeedsATokenIsNotRetried() {
    http.createContext(
        "/lookup",
        exchange -> {
          exchange.sendResponseHeaders(401, -1);
          exchange.close();
        });
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC))).isEqualTo(ARCHIVE);
  }

  /**
   * Like {@code my_nsqlookupd_1}, this name is rejected by the JDK, but it resolves on every
   * machine.
   */
  @Test
  void anNsqlookupdMayAdvertiseAHostnameThatTheJdkRejects() {
    broadcastAddress = "127.1";
    outcome(listener.close());
    listener = listen();
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC))).isEqualTo(ARCHIVE);
  }

  @Test
  void aNewTopicDoesNotWaitForAnUnavailableNsqlookupd() {
    outcome(listener.close());
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC)))
        .isEqualTo(Listing.incomplete("nsqlookupd 127.0.0.1:" + port + ": not connected"));
  }

  @Test
  void theListingIsIncompleteWhileOneOfSeveralIsDown() {
    Endpoint down = Endpoint.parse(FreePort.address());
    lookupds.moveTo(List.of(new Endpoint("127.0.0.1", port), down));
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC)))
        .isEqualTo(ARCHIVE.and(Listing.incomplete("nsqlookupd " + down + ": not connected")));
  }

  @Test
  @Tag("long")
  void theListingOfAnNsqlookupdThatHasJustReturnedIsNotFinal() {
    Duration hour = Duration.ofHours(1);
    var timing =
        new Nsqlookupds.Timing(
            hour, TIMING.responseTimeout(), TIMING.reconnect(), TIMING.queryMax());
    lookupds = new Nsqlookupds(lookupd.system(), lookupds.addresses(), timing);
    outcome(listener.close());
    lookupds.announce(SELF);
    assertThat(outcome(lookupds.listing(TOPIC)).channels()).isEmpty();
    listener = listen();
    Listing listing =
        Await.until(
            "it responds", () -> outcome(lookupds.listing(TOPIC)), it -> !it.channels().isEmpty());
    assertThat(listing.problems()).singleElement().asString().endsWith("registered again yet");
  }

  private void awaitProducers(String topic, int count) {
    Await.until(
        topic + " has producers: " + count,
        () -> lookup.lookup(topic).map(answer -> answer.producers().size()).orElse(0),
        found -> found == count);
  }
}
