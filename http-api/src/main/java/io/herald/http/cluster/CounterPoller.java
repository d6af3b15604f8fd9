package io.herald.http.cluster;

import io.herald.broker.Broker;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.Caller;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Reads the nodes' counters at most once a second, however many pages are open, and retains older
 * readings to compute rates.
 */
public final class CounterPoller {
  private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * The minimum age of the reading that rates are computed from. Rates are averages over 5 to 10 s.
   */
  private static final long BASE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Heap for the counters of one topic or channel. */
  private static final int ROW_BYTES = 300;

  private static final int CONSUMER_ID_BYTES = 24;

  /** The maximum number of retained readings and failures; above it, all are dropped. */
  private static final int SEEN_MAX = 2_000;

  private final Nodes nodes;
  private final Optional<Broker> broker;
  private final Map<Key, Seen> seen = new HashMap<>();

  /**
   * The cache key of a reading. It includes the caller, because different callers may see different
   * topics.
   */
  private record Key(String node, Caller caller, String credentialsHash) {}

  /**
   * A node's counters at one moment of the monotonic clock.
   *
   * @param bytes the heap used by the counters; 0 for this node, whose topic count is already
   *     limited
   */
  private record Moment(NodeCounters nodeCounters, long nanos, long bytes) {}

  /** A node's latest reading and two older ones. */
  private static final class Seen {
    private CompletableFuture<Moment> newest;
    private long askedNanos;
    private Moment base;
    private Moment next;
    private long bytes; // charged to HeapBudget.CONSOLE

    /** Reserves memory to retain this reading and the older ones. */
    boolean tryKeep(Moment now) {
      long wanted =
          now.bytes
              + Math.max(now.bytes, next == null ? 0 : next.bytes)
              + Math.max(next == null ? 0 : next.bytes, base == null ? 0 : base.bytes);
      release();
      bytes = HeapBudget.CONSOLE.tryTake(wanted) ? wanted : 0;
      return bytes == wanted;
    }

    void release() {
      HeapBudget.CONSOLE.add(-bytes);
      bytes = 0;
    }

    /** Pairs this reading with an older one, at least {@link #BASE_NANOS} old if there is one. */
    Observation observe(Moment now) {
      if (next == null || now.nanos - next.nanos >= BASE_NANOS) {
        base = next;
        next = now;
      }
      Moment before = base == null ? next : base;
      double seconds = (now.nanos - before.nanos) / 1e9;
      return new Observation(now.nodeCounters, before.nodeCounters, seconds);
    }
  }

  /**
   * A node's counters now and a few seconds ago.
   *
   * @param seconds the time between the two readings; 0 if there is no older reading
   */
  public record Observation(NodeCounters now, NodeCounters before, double seconds) {}

  CounterPoller(Nodes nodes, Optional<Broker> broker) {
    this.nodes = nodes;
    this.broker = broker;
  }

  /** Reads the counters of all nodes; the stage never fails. */
  public CompletionStage<Gathered<Observation>> observe(Sender user) {
    long now = NodeClock.monotonicNanos();
    synchronized (seen) {
      boolean isFull = seen.size() > SEEN_MAX;
      Predicate<Seen> isOld = old -> isFull || now - old.askedNanos > FORGOTTEN_NANOS;
      seen.values().stream().filter(isOld).forEach(Seen::release);
      seen.values().removeIf(isOld);
    }
    return nodes.gather(user, nodes.all(), node -> observe(node, user));
  }

  /** Drops the latest readings, so that the next viewer sees recent changes. */
  public void expire() {
    synchronized (seen) {
      seen.values().forEach(known -> known.newest = null);
    }
  }

  private CompletionStage<Observation> observe(Node node, Sender user) {
    Key key =
        node.isSelf()
            ? new Key(node.name(), Caller.ANONYMOUS, "")
            : new Key(
                node.name(), user.caller(), BearerToken.hashText(nodes.credentials(node, user)));
    long now = NodeClock.monotonicNanos();
    CompletableFuture<Moment> answer;
    synchronized (seen) {
      Seen known = seen.computeIfAbsent(key, any -> new Seen());
      if (known.newest == null || now - known.askedNanos > FRESH_NANOS) {
        known.askedNanos = now;
        known.newest = ask(node, user.detached()).toCompletableFuture();
      }
      answer = known.newest;
    }
    return answer.thenApply(
        moment -> {
          synchronized (seen) {
            Seen known = seen.computeIfAbsent(key, any -> new Seen());
            if (!known.tryKeep(moment)) {
              seen.remove(key); // the page then shows this node's counters without rates
            }
            return known.observe(moment);
          }
        });
  }

  private CompletionStage<Moment> ask(Node node, Sender user) {
    if (node.isSelf()) {
      Broker own = broker.orElseThrow();
      return own.counted(Optional.empty()).thenApplyAsync(done -> own(own), nodes.account(user));
    }
    return nodes
        .ask(node, user, "GET", "/stats?format=json&include_clients=false", Nodes.SHORT_TIMEOUT)
        .thenApply(reply -> moment(node, reply.orThrow()));
  }

  private static Moment own(Broker broker) {
    return new Moment(NodeCounters.of(broker), NodeClock.monotonicNanos(), 0);
  }

  private static Moment moment(Node node, Nodes.Reply reply) {
    NodeCounters nodeCounters;
    try (ResponseMemory parsing = reply.memory().another()) {
      // Each element of a malicious response may become a row before it is found to be invalid.
      parsing.take(node.isHerald() ? 0 : ResponseMemory.elements(reply.body()) * ROW_BYTES);
      nodeCounters = read(reply.body());
    }
    long rows =
        nodeCounters.topics().stream().mapToLong(topic -> 1L + topic.channels().size()).sum();
    long consumerIds =
        nodeCounters.topics().stream()
            .flatMap(topic -> topic.channels().stream())
            .mapToLong(channel -> channel.consumerIds().size())
            .sum();
    long bytes =
        rows * ROW_BYTES
            + consumerIds * CONSUMER_ID_BYTES
            + nodeCounters.version().length()
            + nodeCounters.health().length()
            + nodeCounters.certificateWarnings().stream()
                .mapToLong(text -> ROW_BYTES + String.valueOf(text).length())
                .sum()
            + nodeCounters.unreadable().stream()
                .mapToLong(each -> ROW_BYTES + each.reason().length())
                .sum()
            + nodeCounters.incomplete().length();
    reply.memory().take(bytes);
    return new Moment(nodeCounters, NodeClock.monotonicNanos(), bytes);
  }

  private static NodeCounters read(byte[] json) {
    try {
      return HeraldJson.MAPPER.readValue(json, NodeCounters.class);
    } catch (IOException unknown) {
      // Omit the cause: the failure is retained, and the cause references the whole response.
      throw new HttpError(502, "NODE_ERROR", "it sent a response that the console cannot read");
    }
  }
}
