package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I11_REMEMBERED;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.history.History;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Sequentially changes the channels of a private topic while faults occur. The channels have no
 * consumers, so their final state is predictable: a request that returned 200 was applied, and any
 * other may or may not have been. A request with no response or an inconclusive one may even be
 * applied after later requests, until the node restarts.
 */
final class ChannelChanges implements AutoCloseable {
  /** A channel that is never changed and keeps all messages from being deleted. */
  private static final String ALL = "all";

  private static final Duration PAUSE = Duration.ofMillis(20);
  private static final Duration LIMIT = Duration.ofSeconds(10);

  /** With more inconclusive requests, the state could hardly be checked. */
  private static final int POSSIBLE_MAX = 20;

  private static final int OPEN_MAX = 8;

  private static final AtomicInteger TOPICS = new AtomicInteger();

  private record Channel(long depth, boolean isPaused) {}

  /**
   * A possible state of the channels, with one bit for each open request that has not been applied.
   */
  private record State(Map<String, Channel> channels, int undone) {
    State after(Consumer<Map<String, Channel>> effect, int stillUndone) {
      Map<String, Channel> changed = new TreeMap<>(channels);
      effect.accept(changed);
      return new State(changed, stillUndone);
    }
  }

  private final String topic = "changes" + TOPICS.incrementAndGet();
  private final ClusterNode node;
  private final History history;
  private final Random random;
  private final Thread thread = new Thread(this::run, topic);

  private final List<Consumer<Map<String, Channel>>> open = new ArrayList<>();
  private Set<State> states = Set.of(new State(Map.of(), 0));
  private int life; // the incarnation of the node with the open requests

  private volatile boolean isStopped;

  private ChannelChanges(Stage stage) {
    this.node = stage.cluster().nodes().get(0);
    this.history = stage.history();
    this.random = new Random(stage.random().nextLong());
  }

  /** Starts with three channels on a healthy node. */
  static ChannelChanges begin(Stage stage) throws Exception {
    ChannelChanges changes = new ChannelChanges(stage);
    changes.request("/topic/create", "", "", channels -> {});
    for (String channel : new String[] {ALL, "a", "b"}) {
      changes.request("/channel/create", channel, "", channels -> put(channels, channel, 0, false));
    }
    if (changes.possible().size() != 1) {
      throw new AssertionError(
          "cannot create " + changes.topic + ": see " + changes.history.path());
    }
    changes.thread.start();
    return changes;
  }

  private static void put(
      Map<String, Channel> channels, String channel, long depth, boolean isPaused) {
    channels.put(channel, new Channel(depth, isPaused));
  }

  private void run() {
    try {
      while (!isStopped && possible().size() < POSSIBLE_MAX && open.size() < OPEN_MAX) {
        changeAny();
        Await.pass(PAUSE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void changeAny() throws InterruptedException {
    String channel = random.nextBoolean() ? "a" : "b";
    boolean flag = random.nextBoolean();
    switch (random.nextInt(6)) {
      case 0, 1 -> publish();
      case 2 ->
          request(
              flag ? "/channel/pause" : "/channel/unpause",
              channel,
              "",
              channels -> put(channels, channel, channels.get(channel).depth(), flag));
      case 3 -> request("/channel/empty", channel, "", channels -> move(channels, channel, 0));
      case 4 ->
          request(
              "/channel/seek",
              channel,
              flag ? "&to=beginning" : "&to=end&confirm=true",
              channels -> move(channels, channel, flag ? channels.get(ALL).depth() : 0));
      default -> createOrDelete(flag);
    }
  }

  private static void move(Map<String, Channel> channels, String channel, long depth) {
    put(channels, channel, depth, channels.get(channel).isPaused());
  }

  private void publish() throws InterruptedException {
    request(
        "/pub",
        "",
        "",
        channels ->
            channels.replaceAll((name, old) -> new Channel(old.depth() + 1, old.isPaused())));
  }

  private void createOrDelete(boolean isCreated) throws InterruptedException {
    if (isCreated) {
      request("/channel/create", "c", "", all -> all.putIfAbsent("c", new Channel(0, false)));
    } else {
      request("/channel/delete", "c", "", channels -> channels.remove("c"));
    }
  }

  private void request(
      String path, String channel, String more, Consumer<Map<String, Channel>> effect)
      throws InterruptedException {
    String full = path + "?topic=" + topic + (channel.isEmpty() ? "" : "&channel=" + channel);
    if (life != node.starts()) {
      life = node.starts();
      open.clear();
      states =
          possible().stream().map(channels -> new State(channels, 0)).collect(Collectors.toSet());
    }
    String answer;
    int status = HttpURLConnection.HTTP_GATEWAY_TIMEOUT;
    try {
      var got = node.http().post(full + more, path.equals("/pub") ? "x" : "");
      answer = got.status() + " " + got.text();
      status = got.status();
    } catch (ConnectException isDown) {
      return;
    } catch (IOException e) {
      answer = e.toString();
    }
    history.note(full + more + ": " + answer);
    answered(status, effect);
  }

  private void answered(int status, Consumer<Map<String, Channel>> effect) {
    Set<State> after = new HashSet<>();
    for (State before : states) {
      add(before.after(effect, before.undone()), after);
    }
    if (status == HttpURLConnection.HTTP_GATEWAY_TIMEOUT) {
      int bit = 1 << open.size();
      open.add(effect);
      states.forEach(before -> add(new State(before.channels(), before.undone() | bit), after));
    } else if (status != HttpURLConnection.HTTP_OK) {
      after.addAll(states);
    }
    states = after;
  }

  /** Adds a state and all states reachable through its open requests. */
  private void add(State state, Set<State> all) {
    if (all.add(state)) {
      for (int i = 0; i < open.size(); i++) {
        if ((state.undone() & (1 << i)) != 0) {
          add(state.after(open.get(i), state.undone() ^ (1 << i)), all);
        }
      }
    }
  }

  private Set<Map<String, Channel>> possible() {
    return states.stream().map(State::channels).collect(Collectors.toSet());
  }

  /** Stops the changes and checks the node's state against the responses. */
  void check() throws Exception {
    close();
    thread.join();
    if (!Await.isMetWithin(LIMIT, () -> possible().contains(seen()))) {
      history.found(
          I11_REMEMBERED, topic + " has " + seen() + "; after the answers possible: " + possible());
    }
  }

  private Map<String, Channel> seen() throws IOException, InterruptedException {
    Map<String, Channel> seen = new TreeMap<>();
    for (JsonNode channel : node.http().topicStats(topic).path("channels")) {
      put(
          seen,
          channel.path("channel_name").asText(),
          channel.path("depth").asLong(),
          channel.path("paused").asBoolean());
    }
    return seen;
  }

  @Override
  public void close() {
    isStopped = true;
  }
}
