package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.config.Settings;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Restore;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** After several incremental points, a standby delivers exactly what its source would have. */
class ExactRestoreTest {
  private static final Duration DELAY = Duration.ofMinutes(30);
  private static final int ROUNDS = 3;

  /** The messages have only two partition keys, so some of these stay empty. */
  private static final int PARTITIONS = 4;

  private static final int READY = 100;

  private enum Outcome {
    FINISHED,
    FINISHED_AFTER_THE_POINT,
    REQUEUED_WITH_DELAY,
    DEAD,
    FAILED_ONCE,
    HELD
  }

  private static final int MESSAGES = 2 * Outcome.values().length * ROUNDS;

  @TempDir private Path data;
  @TempDir private Path destination;
  @TempDir private Path standby;
  private NodeUnderTest node;

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  @Test
  void progressDelaysDeadLettersKeysAndEmptyPartitionsSurvive() throws Exception {
    node = new NodeUnderTest(data);
    node.post("/topic/create?topic=t&partition_num=" + PARTITIONS);
    node.post("/topic/create?topic=empty&partition_num=" + PARTITIONS);
    for (String channel : List.of("t&channel=work", "t&channel=unread", "empty&channel=idle")) {
      node.post("/channel/create?topic=" + channel);
    }
    node.post("/channel/config?topic=t&channel=work&max-attempts=4");
    try (Destination source =
            Destination.open(Settings.ofFlags("--archive=" + destination.toString()).archive());
        Restore restore = openStandby(source)) {
      consume(source, restore);
    }
    node.herald("cluster", "freeze"); // stores all cursors
    node.herald("backup", destination.toString());
    assertThat(
            BackupCommandTest.run(
                "restore", "" + destination, "--data-path=" + standby, "--promote"))
        .isEmpty();
    node.herald("cluster", "unfreeze");
    List<String> expected = drain();
    node.stop();

    node = new NodeUnderTest(standby);

    assertThat(node.running().repairs()).isEmpty();
    assertThat(drain()).containsExactlyInAnyOrderElementsOf(expected);
    expectEmptyPartitionsInUse();
  }

  private Restore openStandby(Destination source) throws Exception {
    node.herald("backup", destination.toString());
    return Restore.open(source, standby, Set.of(), true);
  }

  /** Each round leaves gaps for both keys, and closes some of the previous round. */
  private void consume(Destination source, Restore restore) throws Exception {
    try (NsqConnection consumer = node.consumer("t", "work", READY)) {
      Queue<String> later = new ArrayDeque<>();
      for (int round = 0; round < ROUNDS; round++) {
        restore.moveTo(source.newest().orElseThrow(), (bytes, total) -> {});
        while (!later.isEmpty()) {
          consumer.fin(later.remove());
        }
        node.publish("t&key=0&defer=" + DELAY.toMillis(), "deferred " + round);
        for (int n = 0; n < MESSAGES / ROUNDS; n++) {
          publish(round * MESSAGES / ROUNDS + n);
          handle(consumer, Outcome.values()[n / 2], later);
        }
        Await.until("the progress is stored", () -> !node.text("/verify").contains("\"behind\""));
        node.herald("backup", destination.toString());
      }
      while (!later.isEmpty()) {
        consumer.fin(later.remove());
      }
      Await.until(
          "the last finish has arrived", () -> peek("work", "inflight").size() == MESSAGES / 3);
    }
  }

  private void publish(int number) throws Exception {
    node.publish("t&key=" + number % 2 + "&once=key" + number, "m" + number);
  }

  private static void handle(NsqConnection consumer, Outcome outcome, Queue<String> later)
      throws Exception {
    String id = next(consumer).id();
    switch (outcome) {
      case FINISHED -> consumer.fin(id);
      case FINISHED_AFTER_THE_POINT -> later.add(id);
      case REQUEUED_WITH_DELAY -> consumer.req(id, DELAY);
      case DEAD -> {
        for (int attempt = 1; attempt < 4; attempt++) {
          failAndReceive(consumer, id);
        }
        consumer.req(id, Duration.ZERO);
      }
      case FAILED_ONCE -> failAndReceive(consumer, id);
      case HELD -> {}
    }
  }

  private static void failAndReceive(NsqConnection consumer, String id) throws Exception {
    consumer.req(id, Duration.ZERO);
    assertThat(next(consumer).id()).isEqualTo(id);
  }

  /** Retries every publish, consumes what is due, and describes all unfinished messages. */
  private List<String> drain() throws Exception {
    for (int n = 0; n < MESSAGES; n++) {
      publish(n);
    }
    List<String> all = new ArrayList<>();
    all.addAll(drain("work", MESSAGES / 3, MESSAGES / 6 + ROUNDS));
    all.addAll(drain("unread", MESSAGES, ROUNDS));
    List<JsonNode> dead = peek("work", "dead");
    assertThat(dead).hasSize(MESSAGES / 6);
    dead.forEach(each -> all.add(each.toString()));
    return all;
  }

  private List<String> drain(String channel, int due, int deferred) throws Exception {
    List<String> all = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("t", channel, READY)) {
      while (all.size() < due) {
        ReceivedMessage it = next(consumer);
        all.add(List.of(channel, it.id(), it.timestamp(), it.attempt(), it.text()).toString());
        consumer.fin(it.id());
      }
      Await.until(
          "only deferred messages are left in " + channel,
          () ->
              List.of(
                  peek(channel, "ready").size(),
                  peek(channel, "inflight").size(),
                  peek(channel, "deferred").size()),
          List.of(0, 0, deferred)::equals);
    }
    peek(channel, "deferred").forEach(each -> all.add(channel + each));
    return all;
  }

  private void expectEmptyPartitionsInUse() throws Exception {
    for (int partition = 0; partition < PARTITIONS; partition++) {
      node.publish("t&partition=" + partition, "new");
      node.publish("empty&partition=" + partition, "new");
    }
    assertThat(node.get("/topic/describe?topic=empty").path("channels").findValuesAsText("channel"))
        .containsExactly("idle");
    for (List<String> channel :
        List.of(List.of("t", "work"), List.of("t", "unread"), List.of("empty", "idle"))) {
      try (NsqConnection consumer = node.consumer(channel.get(0), channel.get(1), READY)) {
        for (int n = 0; n < PARTITIONS; n++) {
          assertThat(next(consumer).text()).isEqualTo("new");
        }
      }
    }
  }

  private List<JsonNode> peek(String channel, String state) throws Exception {
    String target = "/channel/peek?limit=100&topic=t&channel=%s&state=%s".formatted(channel, state);
    return node.get(target).path("messages").valueStream().toList();
  }
}
