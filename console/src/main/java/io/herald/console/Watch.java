package io.herald.console;

import io.herald.broker.Broker;
import io.herald.config.HeapBudget;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.http.access.BearerToken;
import io.herald.http.access.Caller;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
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
final class Watch {
  private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Rates are averages over 5 to 10 s. */
  private static final long BASE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Heap for the counters of one topic or channel. */
  private static final int ROW_BYTES = 300;

  /** Readings and failures that are retained; above this number, all are dropped. */
  private static final int SEEN_MAX = 2_000;

  private final Nodes nodes;
  private final Optional<Broker> broker;
  private final Map<Key, Seen> seen = new HashMap<>();

  /** Nodes may show different callers different topics. */
  private record Key(String node, Caller caller, String credentialsHash) {}

  /**
   * A node's counters at one moment of the monotonic clock.
   *
   * @param bytes the heap that they take; 0 for this node, whose topics are limited
   */
  private record Moment(NodeFigures figures, long nanos, long bytes) {}

  /** What is known of a node: the newest answer, and two older ones. */
  private static final class Seen {
    private CompletableFuture<Moment> newest;
    private long askedNanos;
    private Moment base;
    private Moment next;
    private long bytes; // taken from HeapBudget.CONSOLE

    /** Reserves memory for keeping this moment and the older ones. */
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

    /** The older moment, at least {@link #BASE_NANOS} old if there is one. */
    Observation observe(Moment now) {
      if (next == null || now.nanos - next.nanos >= BASE_NANOS) {
        base = next;
        next = now;
      }
      Moment before = base == null ? next : base;
      double seconds = (now.nanos - before.nanos) / 1e9;
      return new Observation(now.figures, before.figures, seconds);
    }
  }

  /**
   * A node's counters now and a few seconds ago.
   *
   * @param seconds between the two; 0 if there is nothing older
   */
  record Observation(NodeFigures now, NodeFigures before, double seconds) {}

  Watch(Nodes nodes, Optional<Broker> broker) {
    this.nodes = nodes;
    this.broker = broker;
  }

  /** Observes all nodes; the stage does not fail. */
  CompletionStage<Gathered<Observation>> observe(Visitor visitor) {
    long now = System.nanoTime();
    synchronized (seen) {
      boolean isFull = seen.size() > SEEN_MAX;
      Predicate<Seen> isOld = old -> isFull || now - old.askedNanos > FORGOTTEN_NANOS;
      seen.values().stream().filter(isOld).forEach(Seen::release);
      seen.values().removeIf(isOld);
    }
    return nodes.gather(nodes.all(), node -> observe(node, visitor));
  }

  /** Drops the latest answers, so that the next viewer sees recent changes. */
  void expire() {
    synchronized (seen) {
      seen.values().forEach(known -> known.newest = null);
    }
  }

  private CompletionStage<Observation> observe(Node node, Visitor visitor) {
    Key key =
        node.isSelf()
            ? new Key(node.name(), Caller.ANYBODY, "")
            : new Key(
                node.name(),
                visitor.caller(),
                BearerToken.hashText(nodes.credentials(node, visitor)));
    long now = System.nanoTime();
    CompletableFuture<Moment> answer;
    synchronized (seen) {
      Seen known = seen.computeIfAbsent(key, any -> new Seen());
      if (known.newest == null || now - known.askedNanos > FRESH_NANOS) {
        known.askedNanos = now;
        known.newest = ask(node, visitor).toCompletableFuture();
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

  private CompletionStage<Moment> ask(Node node, Visitor visitor) {
    if (node.isSelf()) {
      Broker own = broker.orElseThrow();
      return own.counted().thenApplyAsync(done -> own(own), nodes.executor());
    }
    return nodes
        .ask(node, visitor, "GET", "/stats?format=json&include_clients=false", Nodes.SHORT_TIMEOUT)
        .thenApply(reply -> moment(node, reply.orRefusal()));
  }

  private static Moment own(Broker broker) {
    String health = broker.unhealthyBecause().map(reason -> "NOK - " + reason).orElse("OK");
    return new Moment(NodeFigures.of(broker.stats(), health), System.nanoTime(), 0);
  }

  private static Moment moment(Node node, Nodes.Reply reply) {
    NodeFigures figures;
    try (AnswerMemory parsing = reply.memory().another()) {
      // Each element of a hostile answer may become a row before it is found to be invalid.
      parsing.take(node.isHerald() ? 0 : AnswerMemory.elements(reply.body()) * ROW_BYTES);
      figures = read(reply.body());
    }
    long rows = figures.topics().stream().mapToLong(topic -> 1L + topic.channels().size()).sum();
    long bytes = rows * ROW_BYTES + figures.version().length() + figures.health().length();
    reply.memory().take(bytes);
    return new Moment(figures, System.nanoTime(), bytes);
  }

  private static NodeFigures read(byte[] json) {
    try {
      return HeraldJson.MAPPER.readValue(json, NodeFigures.class);
    } catch (IOException unknown) {
      // Without the cause: the failure is retained, and the cause refers to the whole answer.
      throw new HttpError(502, "NODE_REFUSES", "it sent an answer that the console cannot read");
    }
  }
}
