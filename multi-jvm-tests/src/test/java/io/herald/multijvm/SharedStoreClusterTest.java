package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.access.BearerToken;
import io.herald.http.access.CallerFile;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests three nodes that share one Cassandra and use TLS between them: inter-node traffic, the
 * rejection of an untrusted peer, and the console's view of shared topics.
 */
@Tag("long")
@HeraldOnly("knows no other nsqd")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@StartsCluster
class SharedStoreClusterTest {
  private static final Duration LIMIT = Duration.ofSeconds(90);
  private static final int NODES = 3;
  private static final int MESSAGES = 50;

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private final TestCertificates ca = TestCertificates.create("cluster CA");
  private final String admin = BearerToken.random();
  private final String clerk = BearerToken.random();
  private final List<BrokerProcess> nodes = new ArrayList<>();
  private Path files;
  private LaunchOptions options;

  @BeforeAll
  void start() throws Exception {
    files = WorkDirectory.create();
    Path callers = files.resolve("callers");
    Files.write(
        callers,
        List.of(
            CallerFile.line("admin", BearerToken.hashText(admin), "admin", List.of()),
            CallerFile.line("clerk", BearerToken.hashText(clerk), "read", List.of("orders"))));
    options =
        CASSANDRA
            .node()
            .withMaxHeapMebibytes(256)
            .withHerald("--rebalance-interval", "1h") // moving a partition may cause redeliveries
            .withHerald("--http-auth", "token")
            .withHerald("--http-auth-file", callers.toString());
    for (int node = 0; node < NODES; node++) {
      nodes.add(BrokerProcess.start(joining(withCertificate(options, "node" + node))));
    }
    expectMembers();
    for (BrokerProcess node : nodes) {
      assertThat(node.logged(" ERROR: ")).as("of a normal start").isEmpty();
    }
  }

  @AfterAll
  void stop() throws IOException {
    for (BrokerProcess node : nodes) {
      node.close();
    }
    WorkDirectory.delete(files);
  }

  private LaunchOptions joining(LaunchOptions options) throws Exception {
    return nodes.isEmpty() ? options : options.withHerald("--cluster-seed", seed());
  }

  private LaunchOptions withCertificate(LaunchOptions options, String name) throws IOException {
    Path directory = Files.createDirectories(files.resolve(name));
    ca.writeCa(directory.resolve("ca.pem"));
    ca.issue(name, KeyKind.EC_P256).writeTo(directory);
    return options.withHerald("--cluster-tls-path", directory.toString());
  }

  // ---- the cluster

  @Test
  void nodesWithCertificatesFormAClusterAndRejectAnUntrustedPeer() throws Exception {
    passMessagesFromEachToTheNext();

    FailedStart.expect(
        joining(options).withHerald("--cluster-join-timeout", "12s"),
        "could not join the cluster within 12s: no response from "
            + seed()
            + ". Check that it is running, that it has no --cluster-secret either, and that"
            + " the address exactly matches its --cluster-address");
    assertThat(nodes.get(0).logged("Refused a connection to the cluster port")).isNotEmpty();

    expectMembers();
    passMessagesFromEachToTheNext();
    assertThat(nodes.get(0).logged(" has joined")).hasSize(NODES - 1);
    for (BrokerProcess node : nodes) {
      assertThat(new HttpProbe(node.http(), admin).get("/verify").json().findValuesAsText("topic"))
          .as("topics that one node can verify")
          .contains("crossing");
      assertThat(node.traced()).isEmpty();
    }
  }

  private void expectMembers() throws Exception {
    for (BrokerProcess node : nodes) {
      Await.until(node::logTail, LIMIT, () -> membersUp(node) == NODES);
      assertThat(cluster(node).get("members")).hasSize(NODES);
    }
  }

  private int membersUp(BrokerProcess node) throws Exception {
    int up = 0;
    for (JsonNode member : cluster(node).get("members")) {
      boolean isUp = member.get("status").asText().equals("up");
      up += isUp && member.get("reachable").asBoolean() ? 1 : 0;
    }
    return up;
  }

  private String seed() throws Exception {
    return cluster(nodes.get(0)).get("self").asText();
  }

  private JsonNode cluster(BrokerProcess node) throws Exception {
    return new HttpProbe(node.lookupHttp(), admin).get("/cluster").json();
  }

  /** Only one of the three nodes owns the partition, so most messages are forwarded. */
  private void passMessagesFromEachToTheNext() throws Exception {
    for (int from = 0; from < NODES; from++) {
      try (NsqConnection producer = NsqConnection.open(nodes.get(from).tcp());
          NsqConnection consumer = NsqConnection.open(nodes.get((from + 1) % NODES).tcp())) {
        consumer.sub("crossing", "channel");
        consumer.rdy(MESSAGES);
        List<String> sent = new ArrayList<>();
        List<String> received = new ArrayList<>();
        for (int i = 0; i < MESSAGES; i++) {
          sent.add("message " + i + " from node " + from);
          producer.pub("crossing", sent.get(i));
        }
        for (int i = 0; i < MESSAGES; i++) {
          ReceivedMessage delivery = consumer.delivery();
          received.add(delivery.text());
          consumer.fin(delivery.id());
        }
        assertThat(received).containsExactlyElementsOf(sent);
        Expect.open(consumer); // its FINs have been processed
      }
    }
  }

  // ---- the console

  /** Also for a caller with access to nothing else: each node is queried on the caller's behalf. */
  @Test
  void partitionsOnSeveralNodesAreOneTopicInTheConsole() throws Exception {
    HttpProbe http = new HttpProbe(nodes.get(0).http(), admin);
    for (String topic : List.of("orders", "secrets")) {
      http.change("/topic/create?topic=" + topic + "&partition_num=6");
      http.change("/channel/create?topic=" + topic + "&channel=ch");
    }
    Await.until(
        "all nodes have partitions",
        LIMIT,
        () -> view(nodes.get(0), "topics"),
        topics -> topics.at("/rows/0/nodes").size() == NODES);
    for (int i = 0; i < MESSAGES; i++) {
      assertThat(http.post("/pub?topic=orders", "order " + i).status()).isEqualTo(200);
    }
    for (BrokerProcess node : nodes) {
      JsonNode topics =
          Await.until(
              "all nodes answer, and all messages are shown",
              LIMIT,
              () -> view(node, "topics"),
              found ->
                  found.at("/rows/0/waiting").asInt() == MESSAGES
                      && found.path("problems").isEmpty());
      assertThat(topics.path("total").asInt()).as("topics that the clerk may see").isOne();
      Await.until(
          "the graph is that of all nodes",
          LIMIT,
          () -> view(node, "topic?topic=orders"),
          topic -> last(topic.at("/history/series/0/unfinished")) == MESSAGES);
    }
  }

  private static int last(JsonNode values) {
    return StreamSupport.stream(values.spliterator(), false)
        .mapToInt(JsonNode::asInt)
        .reduce(0, (before, value) -> value);
  }

  private JsonNode view(BrokerProcess node, String name) {
    try {
      return new HttpProbe(node.console(), clerk).get("/view/" + name).json();
    } catch (IOException | InterruptedException failure) {
      throw new AssertionError(name, failure);
    }
  }
}
