package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I1_KEPT;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

/**
 * Damage to the end of a Raft log, together with a crash.
 *
 * <p>One node is down while the other two acknowledge a marker message in each data group. Both
 * crash, and the markers are damaged in the logs of one of them. That node starts together with the
 * outdated one. They are a majority, but must wait for the only intact replica.
 */
final class RaftLogFaults {
  /** Consecutive hash codes map to consecutive groups. */
  private static final List<String> TOPICS = List.of("marked-0", "marked-1", "marked-2");

  private static final String CHANNEL = "unread";
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration ATTEMPT_LIMIT = Duration.ofSeconds(2);

  /** Long enough for two nodes that have opened their ports to elect leaders and serve. */
  private static final Duration ELECTION_TIME = Duration.ofSeconds(10);

  private static final int READY_COUNT = 100;

  private enum Damage {
    FLIPPED_BIT,
    TRUNCATION,
    ZEROS
  }

  /** Leaves these nodes dead, and their disks accessible. */
  private interface Crash {
    void strike(List<ClusterNode> nodes) throws IOException;
  }

  private record Marker(String topic, String body) {}

  private RaftLogFaults() {}

  static void damageAfterKill(Stage stage) throws Exception {
    Damage damage = stage.variant(Damage.values());
    strike(stage, "kill -9", damage, nodes -> nodes.forEach(ClusterNode::kill9));
  }

  /** Only flips a bit, because after a power cut, a missing tail looks like a torn write. */
  static void damageAfterPowerCut(Stage stage) throws Exception {
    strike(
        stage,
        "a power cut",
        Damage.FLIPPED_BIT,
        nodes -> {
          for (ClusterNode node : nodes) {
            PowerFaults.order(
                stage, node, "cut " + stage.variant("drop", "prefix", "random") + " 1");
          }
          for (ClusterNode node : nodes) {
            node.killAfterDiskFault();
            node.disk().heal();
          }
        });
  }

  private static void strike(Stage stage, String name, Damage damage, Crash crash)
      throws Exception {
    ClusterNode outdated = stage.cluster().any(stage.random());
    List<ClusterNode> current = stage.cluster().others(outdated);
    ClusterNode damaged = stage.any(current);
    ClusterNode intact = current.get(1 - current.indexOf(damaged));
    for (String topic : TOPICS) {
      intact.http().change("/topic/create?topic=" + topic);
      intact.http().change("/channel/create?topic=" + topic + "&channel=" + CHANNEL);
    }
    stage.during(
        damage + " in the Raft logs of " + damaged + " after " + name + ", without " + outdated,
        () -> {
          outdated.kill9();
          new Availability(stage).expectThrough(current, "after kill -9 of " + outdated);
          List<Marker> markers = mark(intact);
          crash.strike(current);
          for (Marker marker : markers) {
            damage(stage, damaged, marker, damage);
          }
          startLast(stage, intact);
          expectDelivery(stage, outdated, markers);
        });
  }

  /** Each attempt has a new body, so that only the acknowledged entry contains it. */
  private static List<Marker> mark(ClusterNode node) {
    List<Marker> markers = new ArrayList<>();
    for (String topic : TOPICS) {
      Await.until(
          () -> topic + " accepts a publish",
          LIMIT,
          () -> {
            Marker marker = new Marker(topic, UUID.randomUUID().toString());
            return isAcknowledged(node, marker) && markers.add(marker);
          });
    }
    return markers;
  }

  private static void damage(Stage stage, ClusterNode node, Marker marker, Damage damage)
      throws IOException {
    for (Path segment : segments(node)) {
      byte[] content = Files.readAllBytes(segment);
      int at = new String(content, ISO_8859_1).indexOf(marker.body());
      if (at >= 0) {
        stage.history().note(damage + " at byte " + at + " of " + segment);
        try (FileChannel file = FileChannel.open(segment, WRITE)) {
          switch (damage) {
            case FLIPPED_BIT ->
                file.write(ByteBuffer.wrap(new byte[] {(byte) (content[at] ^ 1)}), at);
            case TRUNCATION -> file.truncate(at);
            case ZEROS -> file.write(ByteBuffer.allocate(content.length - at), at);
          }
          file.force(true);
        }
        return;
      }
    }
    throw new AssertionError(marker + " was acknowledged, but is in no Raft log of " + node);
  }

  private static List<Path> segments(ClusterNode node) throws IOException {
    try (Stream<Path> files = Files.walk(node.dataPath().resolve("raft"))) {
      return files.filter(file -> file.getFileName().toString().startsWith("log_")).toList();
    }
  }

  /** Starts the other nodes, which may not become ready until the intact one follows them. */
  private static void startLast(Stage stage, ClusterNode intact) throws Exception {
    List<ClusterNode> others = stage.cluster().others(intact);
    FutureTask<Void> starting =
        new FutureTask<>(
            () -> {
              stage.cluster().startMissing(others);
              return null;
            });
    new Thread(starting, "start of " + others).start();
    for (ClusterNode node : others) {
      Await.until(() -> node + " responds", LIMIT, () -> starting.isDone() || responds(node));
    }
    if (Await.isMetWithin(ELECTION_TIME, () -> isAnyAcknowledged(others))) {
      stage.history().found(I1_KEPT, others + " elected a leader that lacks acknowledged entries");
    }
    intact.start();
    starting.get();
    stage.cluster().recover();
  }

  private static boolean responds(ClusterNode node) throws InterruptedException {
    try {
      return node.lookup().get("/alive").status() == 200;
    } catch (IOException notYet) {
      return false;
    }
  }

  private static boolean isAnyAcknowledged(List<ClusterNode> nodes) {
    return TOPICS.stream()
        .map(topic -> new Marker(topic, "unsafe"))
        .anyMatch(marker -> nodes.stream().anyMatch(node -> isAcknowledged(node, marker)));
  }

  private static boolean isAcknowledged(ClusterNode node, Marker marker) {
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(ATTEMPT_LIMIT)) {
      connection.pub(marker.topic(), marker.body());
      return true;
    } catch (IOException rejectedOrUnanswered) {
      return false;
    }
  }

  private static void expectDelivery(Stage stage, ClusterNode node, List<Marker> markers) {
    List<Marker> missing = new ArrayList<>(markers);
    Await.Probe<Boolean, RuntimeException> areAllDelivered =
        () -> {
          missing.removeIf(marker -> isDelivered(node, marker));
          return missing.isEmpty();
        };
    if (!Await.isMetWithin(LIMIT, areAllDelivered)) {
      stage.history().found(I1_KEPT, "acknowledged, but not delivered: " + missing);
    }
  }

  private static boolean isDelivered(ClusterNode node, Marker marker) {
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(ATTEMPT_LIMIT)) {
      connection.sub(marker.topic(), CHANNEL);
      connection.rdy(READY_COUNT);
      ReceivedMessage message;
      do {
        message = connection.delivery();
        connection.fin(message.id());
      } while (!message.text().equals(marker.body()));
      return true;
    } catch (IOException notNow) {
      return false;
    }
  }
}
