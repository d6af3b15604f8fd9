package io.herald.broker.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.cluster.Cluster;
import akka.cluster.MemberStatus;
import com.typesafe.config.ConfigFactory;
import io.herald.testkit.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cluster of three ActorSystems in this JVM. */
@Order(1)
class NodeNotesTest {
  private static final String CONFIG =
      """
      akka {
        loglevel = WARNING
        log-dead-letters = off
        log-dead-letters-during-shutdown = off
        actor.provider = cluster
        remote.artery { transport = tcp, canonical { hostname = "127.0.0.1", port = 0 } }
        cluster.jmx.enabled = off
        cluster.distributed-data { gossip-interval = 200ms, notify-subscribers-interval = 100ms }
        coordinated-shutdown { exit-jvm = off, run-by-actor-system-terminate = off }
      }
      """;

  @TempDir private Path directory;
  private final List<ActorTestKit> nodes = new ArrayList<>();

  @AfterEach
  void stop() {
    nodes.forEach(ActorTestKit::shutdownTestKit);
  }

  @Test
  void aDeadNodesNoteStaysUntilForgottenButALeavingNodesNoteIsRemoved() throws Exception {
    NodeNotes seen = join("first");
    join("dying");
    join("leaving");
    Cluster first = Cluster.get(nodes.get(0).system());
    Cluster dying = Cluster.get(nodes.get(1).system());
    Cluster leaving = Cluster.get(nodes.get(2).system());
    Await.until("all have spoken", () -> seen.all().size() == 3);

    String address = dying.selfAddress().toString();
    first.leave(leaving.selfAddress());
    awaitMembers(first, 2);
    assertThat(seen.lost()).as("leaving is not failing").isEmpty();
    nodes.get(1).shutdownTestKit();
    first.down(dying.selfAddress());
    awaitMembers(first, 1);

    assertThat(seen.lost()).isEqualTo(Map.of(address, "dying"));
    Await.until("who has left is dropped", () -> seen.all().size() == 2);
    assertThat(seen.lost()).as("later").isEqualTo(Map.of(address, "dying"));

    Path file = directory.resolve("first");
    Await.until("it is written", () -> Files.readString(file).contains(address));
    stop();
    nodes.clear();
    NodeNotes again = join("first");
    Await.until("it is still missed", again::lost, lost -> lost.equals(Map.of(address, "dying")));
    again.forget(address);
    Await.until("it is forgotten", () -> again.all().size() == 1);
    assertThat(again.lost()).isEmpty();
  }

  private static void awaitMembers(Cluster cluster, int count) {
    Await.until(count + " members", () -> cluster.state().members().size() == count);
  }

  private NodeNotes join(String note) {
    ActorTestKit node =
        ActorTestKit.create(
            "herald",
            ConfigFactory.parseString(CONFIG).withFallback(ConfigFactory.load()).resolve());
    nodes.add(node);
    Cluster cluster = Cluster.get(node.system());
    cluster.join(Cluster.get(nodes.get(0).system()).selfAddress());
    Await.until("it is up", () -> cluster.selfMember().status().equals(MemberStatus.up()));
    return new NodeNotes(node.system(), "notes", () -> note, Optional.of(directory.resolve(note)));
  }
}
