package io.herald.lookup.tcp;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.Rejections;
import io.herald.lookup.LookupNode;
import io.herald.lookup.registry.Directory.DebugResponse;
import io.herald.lookup.registry.Directory.NodeResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.testkit.Await;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Protocol V1 over real sockets, byte by byte. */
class LookupListenerTest {
  private static final String NO_ADDRESS =
      "|E_BAD_BODY IDENTIFY broadcast_address, tcp_port or http_port is not valid";

  private static final LookupListener.Identity IDENTITY =
      new LookupListener.Identity("lookup.example", "box", 4161, "1.3.0");

  private static LookupNode node;
  private static LookupRegistry lookup;
  private static LookupListener.Bound listener;

  @BeforeAll
  static void start() {
    node = LookupNode.alone();
    lookup = node.lookup();
    listener = bind(LookupListener.Limits.DEFAULT);
  }

  @AfterAll
  static void stop() {
    outcome(listener.close());
    node.close();
  }

  @Test
  void anNsqdIsListedUntilItsConnectionCloses() throws IOException {
    try (LookupPeer peer = new LookupPeer(listener.address())) {
      peer.send(LookupPeer.MAGIC);
      peer.identify(
          "{\"broadcast_address\":\"b\",\"hostname\":\"h\",\"tcp_port\":1,\"http_port\":2,"
              + "\"version\":\"1.3.0\",\"topology_zone\":\"z\",\"topology_region\":\"r\"}");
      assertThat(peer.reply())
          .isEqualTo(
              "{\"broadcast_address\":\"lookup.example\",\"hostname\":\"box\",\"http_port\":4161,"
                  + "\"tcp_port\":"
                  + listener.address().getPort()
                  + ",\"version\":\"1.3.0\"}");
      assertThat(peer.ask("REGISTER topic channel")).isEqualTo("OK");
      assertThat(peer.ask("REGISTER bare")).isEqualTo("OK");
      assertThat(peer.ask("PING")).isEqualTo("OK");

      ProducerInfo producer =
          new ProducerInfo(peer.localAddress(), "h", "b", 1, 2, "1.3.0", "z", "r");
      assertThat(lookup.lookup("topic"))
          .contains(new TopicResponse(List.of("channel"), List.of(producer)));
      assertThat(peer.ask("UNREGISTER topic channel")).isEqualTo("OK");
      assertThat(lookup.debug()).doesNotContainKey("channel:topic:channel");
      assertThat(peer.ask("UNREGISTER topic")).isEqualTo("OK");
      assertThat(lookup.lookup("topic")).contains(new TopicResponse(List.of("channel"), List.of()));
    }
    Await.until(
        "the topic has no producers",
        () -> lookup.lookup("bare").orElseThrow().producers(),
        List::isEmpty);
    assertThat(lookup.topics()).contains("topic", "bare");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "NOPE|E_INVALID invalid command NOPE",
        "ping|E_INVALID invalid command ping",
        "REGISTER|E_INVALID REGISTER insufficient number of params",
        "UNREGISTER|E_INVALID UNREGISTER insufficient number of params",
        "REGISTER a$b|E_BAD_TOPIC REGISTER topic name 'a$b' is not valid",
        "REGISTER  t|E_BAD_TOPIC REGISTER topic name '' is not valid",
        "UNREGISTER t c$|E_BAD_CHANNEL UNREGISTER channel name 'c$' is not valid",
        "IDENTIFY|E_INVALID cannot IDENTIFY again",
      })
  void aProtocolViolationReturnsItsErrorAndClosesTheConnection(String line, String error)
      throws IOException {
    try (LookupPeer peer = LookupPeer.identified(listener.address(), "breach")) {
      peer.send("PING\n" + line + "\nPING\n");
      assertThat(peer.reply()).isEqualTo("OK");
      assertThat(peer.reply()).isEqualTo(error);
      assertThat(peer.rest()).isEmpty();
    }
    Await.until(
        "the node is forgotten",
        lookup::nodes,
        nodes -> nodes.stream().noneMatch(LookupListenerTest::isBreach));
  }

  private static boolean isBreach(NodeResponse answer) {
    return answer.producer().broadcastAddress().equals("breach");
  }

  @Test
  void onlyPingWorksBeforeIdentify() throws IOException {
    try (LookupPeer peer = new LookupPeer(listener.address())) {
      peer.send(LookupPeer.MAGIC);
      assertThat(peer.ask("PING")).isEqualTo("OK");
      assertThat(peer.ask("REGISTER")).isEqualTo("E_INVALID client must IDENTIFY");
      assertThat(peer.rest()).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({"hostname", "version", "topology_zone", "topology_region"})
  void aLongIdentifyFieldIsRejected(String field) throws IOException {
    aBadIdentifyBodyIsRejected(
        "{\"broadcast_address\":\"b\",\"tcp_port\":1,\"http_port\":1,\"version\":\"1\",\"%s\":\"%s\"}"
            .formatted(field, "x".repeat(256)),
        "E_BAD_BODY IDENTIFY hostname, version, topology_zone or topology_region is too long");
  }

  @Test
  void aWrongMagicReturnsAnErrorAndClosesTheConnection() throws IOException {
    try (LookupPeer peer = new LookupPeer(listener.address())) {
      peer.send("  V2PING\n");
      assertThat(peer.reply()).isEqualTo("E_BAD_PROTOCOL");
      assertThat(peer.rest()).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "{|E_BAD_BODY IDENTIFY failed to decode JSON body",
        "[]|E_BAD_BODY IDENTIFY failed to decode JSON body",
        "{} x|E_BAD_BODY IDENTIFY failed to decode JSON body",
        "{\"tcp_port\":\"4150\"}|E_BAD_BODY IDENTIFY failed to decode JSON body",
        "{\"tcp_port\":4150.5}|E_BAD_BODY IDENTIFY failed to decode JSON body",
        "null|E_BAD_BODY IDENTIFY missing fields",
        "{}|E_BAD_BODY IDENTIFY missing fields",
        "{\"broadcast_address\":\"b\",\"tcp_port\":1,\"http_port\":0,\"version\":\"1\"}"
            + "|E_BAD_BODY IDENTIFY missing fields",
        "{\"broadcast_address\":\"10.0.0.9/admin?x=\",\"tcp_port\":1,\"http_port\":1,\"version\":\"1\"}"
            + NO_ADDRESS,
        "{\"broadcast_address\":\"b c\",\"tcp_port\":1,\"http_port\":1,\"version\":\"1\"}"
            + NO_ADDRESS,
        "{\"broadcast_address\":\"b\",\"tcp_port\":65536,\"http_port\":1,\"version\":\"1\"}"
            + NO_ADDRESS,
        "{\"broadcast_address\":\"b\",\"tcp_port\":1,\"http_port\":-2,\"version\":\"1\"}"
            + NO_ADDRESS,
      })
  void aBadIdentifyBodyIsRejected(String json, String error) throws IOException {
    try (LookupPeer peer = new LookupPeer(listener.address())) {
      peer.send(LookupPeer.MAGIC);
      peer.identify(json);
      assertThat(peer.reply()).isEqualTo(error);
      assertThat(peer.rest()).isEmpty();
    }
  }

  @Test
  void aTruncatedIdentifyReturnsAnError() throws IOException {
    try (LookupPeer peer = new LookupPeer(listener.address())) {
      peer.send(LookupPeer.MAGIC + "PING\nIDENTIFY\n");
      peer.endOutput();
      assertThat(peer.reply()).isEqualTo("OK");
      assertThat(peer.reply()).isEqualTo("E_BAD_BODY IDENTIFY failed to read body size");
      assertThat(peer.rest()).isEmpty();
    }
  }

  @Test
  void manyCommandsInOneChunkGetRepliesInOrder() throws IOException {
    try (LookupPeer peer = LookupPeer.identified(listener.address(), "pipelined")) {
      StringBuilder commands = new StringBuilder();
      for (int i = 0; i < 2_000; i++) {
        commands.append("REGISTER piped").append(i).append(" ch\n");
      }
      peer.send(commands.append("REGISTER $\n").toString());
      for (int i = 0; i < 2_000; i++) {
        assertThat(peer.reply()).isEqualTo("OK");
      }
      assertThat(peer.reply()).startsWith("E_BAD_TOPIC");
      assertThat(lookup.channels("piped1999")).containsExactly("ch");
    }
  }

  @Test
  void pingRenewsTheLastUpdate() throws IOException {
    try (LookupPeer peer = LookupPeer.identified(listener.address(), "pinging")) {
      Instant connected = lastUpdate("pinging");
      Await.until(
          "a PING renews the registration",
          () -> {
            assertThat(peer.ask("PING")).isEqualTo("OK");
            return lastUpdate("pinging");
          },
          update -> update.isAfter(connected));
    }
  }

  private static Instant lastUpdate(String host) {
    return lookup.debug().get("client::").stream()
        .filter(answer -> answer.producer().broadcastAddress().equals(host))
        .map(DebugResponse::lastUpdate)
        .findAny()
        .orElseThrow();
  }

  @Test
  @Tag("long")
  void anIdleConnectionIsClosed() throws IOException {
    LookupListener.Bound strict = bind(new LookupListener.Limits(1, Await.shortTimeout()));
    Await.until(
        "a peer is closed after its IDENTIFY",
        () -> {
          try (LookupPeer silent = LookupPeer.identified(strict.address(), "silent")) {
            assertThat(silent.rest()).isEmpty();
            return true;
          } catch (EOFException | SocketException closedBeforeIdentify) {
            return false;
          }
        });
    outcome(strict.close());
  }

  @Test
  void connectionsWithoutIdentifyAreEvicted() throws IOException {
    LookupListener.Bound small = bind(new LookupListener.Limits(2, Duration.ofMinutes(1)));
    try (LookupPeer nothing = new LookupPeer(small.address());
        LookupPeer ping = new LookupPeer(small.address())) {
      ping.send(LookupPeer.MAGIC);
      assertThat(ping.ask("PING")).isEqualTo("OK");
      try (LookupPeer first = LookupPeer.identified(small.address(), "first");
          LookupPeer second = LookupPeer.identified(small.address(), "second");
          LookupPeer third = new LookupPeer(small.address())) {
        assertThat(nothing.rest()).isEmpty();
        assertThat(ping.rest()).isEmpty();
        assertThat(third.rest()).as("no room is left").isEmpty();
        assertThat(first.ask("PING")).isEqualTo("OK");
        assertThat(second.ask("PING")).isEqualTo("OK");
      }
    }
    outcome(small.close());
  }

  @Test
  void closingTheListenerClosesItsConnections() throws IOException {
    LookupListener.Bound other = bind(LookupListener.Limits.DEFAULT);
    List<LookupPeer> peers = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      peers.add(LookupPeer.identified(other.address(), "closing" + i));
    }
    outcome(other.close());
    for (LookupPeer peer : peers) {
      assertThat(new String(peer.rest(), StandardCharsets.US_ASCII)).isEmpty();
      peer.close();
    }
  }

  private static LookupListener.Bound bind(LookupListener.Limits limits) {
    return outcome(
        LookupListener.bind(
            node.system(), "127.0.0.1", 0, lookup, IDENTITY, limits, new Rejections()));
  }
}
