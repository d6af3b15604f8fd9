package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A replicated node opens its ports before it has a quorum, and tells clients why it waits. */
@Tag("long")
@HeraldOnly("has no quorum")
@StartsCluster
class StartWithoutQuorumTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Pattern READY = Pattern.compile("^READY$", Pattern.MULTILINE);

  private final Path files = WorkDirectory.create();
  private final List<Node> nodes = List.of(new Node(), new Node(), new Node());

  StartWithoutQuorumTest() throws IOException {}

  @AfterEach
  void stopAll() throws IOException {
    nodes.forEach(Node::kill9);
    WorkDirectory.delete(files);
  }

  @Test
  void aNodeRefusesWithTheReasonUntilItsQuorumArrives() throws Exception {
    Node first = nodes.get(0);
    first.start();
    first.expectRefusals("a new cluster needs a response from every seed");
    first.process.signalTerminate();
    assertThat(first.process.awaitEnd(LIMIT)).isZero();

    for (Node node : nodes) {
      node.start();
    }
    first.process.awaitLine(READY, LIMIT);
    first.awaitOk("/pub?topic=t", "stored");
    nodes.forEach(Node::kill9);

    first.start();
    first.expectRefusals("a leader needs the votes of 2 of the 3 replicas");
    for (Node node : nodes.subList(1, nodes.size())) {
      node.start();
    }
    first.process.awaitLine(READY, LIMIT);
    Await.until(first.process::logTail, LIMIT, () -> first.http.get("/ready").status() == 200);
    first.awaitOk("/channel/create?topic=t&channel=c", "");
    try (NsqConnection consumer = NsqConnection.open(first.tcp).readTimeout(LIMIT)) {
      consumer.sub("t", "c");
      consumer.rdy(1);
      assertThat(consumer.delivery().text()).isEqualTo("stored");
    }
  }

  @Test
  void aWaitingNodeCanBeDrainedButIsNeitherEmptyNorConsistent() throws Exception {
    Node first = nodes.get(0);
    first.start();
    first.awaitReason("a new cluster");
    for (String check : List.of("/verify", "/verify/replicas?start=true")) {
      HttpProbe.Response refusal = first.http.get(check);
      assertThat(refusal.text()).contains("a new cluster");
      assertThat(refusal.status()).isEqualTo(503);
    }
    assertThat(new HttpProbe(first.lookup).post("/cluster/drain?until=empty").status())
        .isEqualTo(200);
    first.process.awaitLine(Pattern.compile("stops when consumers have finished all"), LIMIT);
    try (NsqConnection raw = NsqConnection.openWithoutMagic(first.lookup)) {
      // The node may exit before it responds.
      raw.send("POST /cluster/drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
      assertThat(first.process.awaitEnd(LIMIT)).as(first.process.logTail()).isZero();
    }
  }

  private static String text(InetSocketAddress address) {
    return "127.0.0.1:" + address.getPort();
  }

  private final class Node {
    final InetSocketAddress cluster = FreePort.pairOnLoopback();
    final InetSocketAddress tcp = FreePort.onLoopback();
    final InetSocketAddress api = FreePort.onLoopback();
    final InetSocketAddress lookup = FreePort.onLoopback();
    final InetSocketAddress console = FreePort.onLoopback();
    final HttpProbe http = new HttpProbe(api);
    ChildProcess process; // null until it is started

    void start() throws Exception {
      LaunchOptions options =
          LaunchOptions.defaults()
              .withMaxHeapMebibytes(256)
              .withDataPath(files.resolve("node" + nodes.indexOf(this)))
              .with("--tcp-address", text(tcp))
              .with("--http-address", text(api))
              .with("--lookup-http-address", text(lookup))
              .with("--console-address", text(console))
              .withHerald("--min-free-space", "0")
              .withHerald("--store", "replicated")
              .withHerald("--cluster-address", text(cluster));
      for (Node seed : nodes) {
        options = options.withHerald("--cluster-seed", text(seed.cluster));
      }
      process = BrokerProcess.spawn(options);
    }

    void kill9() {
      if (process != null) {
        process.kill9();
      }
    }

    void awaitOk(String target, String body) throws Exception {
      Await.until(process::logTail, LIMIT, () -> http.post(target, body).status() == 200);
    }

    /** The console is the last HTTP port to open. */
    void awaitReason(String reason) throws Exception {
      Await.until(
          process::logTail,
          LIMIT,
          () -> {
            try {
              return new HttpProbe(console).get("/").status() == 200
                  && http.get("/ping").text().contains(reason);
            } catch (IOException closed) {
              return false;
            }
          });
    }

    void expectRefusals(String reason) throws Exception {
      awaitReason(reason);
      HttpProbe.Response ready = http.get("/ready");
      assertThat(ready.text()).contains("this node is starting", reason);
      assertThat(ready.status()).isEqualTo(503);
      // After an election timeout, a node that knows a topic's group explains that group's outage.
      String either = "this node is starting.*" + reason + "|Raft group \\d has no quorum";
      for (HttpProbe.Response refusal :
          List.of(
              http.post("/pub?topic=t", "refused"),
              http.post("/topic/create?topic=t"),
              http.post("/channel/empty?topic=t&channel=c"))) {
        assertThat(refusal.text()).containsPattern(either);
        assertThat(refusal.status()).isEqualTo(503);
      }
      assertThat(http.get("/backup").text()).contains("NO_BACKUP", reason);
      assertThat(new HttpProbe(lookup).post("/cluster/remove?node=" + text(cluster)).text())
          .contains("CANNOT_LEAVE", reason);
      assertThat(reply(CommandBytes.pub("t", "refused".getBytes(UTF_8))))
          .contains("E_PUB_FAILED")
          .containsPattern(either);
      assertThat(reply("SUB t c\n".getBytes(UTF_8)))
          .contains("E_SUB_FAILED")
          .containsPattern(either);
      for (HttpProbe.Response served :
          List.of(
              http.get("/alive"),
              http.get("/stats"),
              http.get("/metrics"),
              new HttpProbe(lookup).get("/cluster"))) {
        assertThat(served.status()).as(served.text()).isEqualTo(200);
      }
      Await.until(
          "the console shows the reason",
          LIMIT,
          () -> new HttpProbe(console).get("/view/overview").text(),
          overview -> overview.contains(reason));
      assertThat(Files.readString(process.log())).doesNotContain("READY", "ERROR");
    }

    private String reply(byte[] command) throws IOException {
      try (NsqConnection connection = NsqConnection.open(tcp).readTimeout(LIMIT)) {
        connection.send(command);
        return connection.reply().text();
      }
    }
  }
}
