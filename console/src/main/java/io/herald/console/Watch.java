package io.herald.console;

import io.herald.broker.Broker;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.http.answer.HeraldJson;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * Reads the nodes' counters at most once a second, however many pages are open, and retains older
 * readings to compute rates.
 */
final class Watch {
  private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Rates are averages over 5 to 10 s. */
  private static final long BASE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Nodes nodes;
  private final Optional<Broker> broker;
  private final Map<Key, Seen> seen = new HashMap<>();

  /** Nodes may show different callers different topics. */
  private record Key(String node, String credentials) {}

  /** A node's counters at one moment of the monotonic clock. */
  private record Moment(NodeFigures figures, long nanos) {}

  /** What is known of a node: the newest answer, and two older ones. */
  private static final class Seen {
    private CompletableFuture<Moment> newest;
    private long askedNanos;
    private Moment base;
    private Moment next;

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
    return nodes.gather(nodes.all(), node -> observe(node, visitor));
  }

  /** Drops the latest answers, so that the next viewer sees recent changes. */
  void expire() {
    synchronized (seen) {
      seen.values().forEach(known -> known.newest = null);
    }
  }

  private CompletionStage<Observation> observe(Node node, Visitor visitor) {
    Key key = new Key(node.name(), node.isSelf() ? "" : visitor.credentials());
    long now = System.nanoTime();
    CompletableFuture<Moment> answer;
    synchronized (seen) {
      seen.values().removeIf(old -> now - old.askedNanos > FORGOTTEN_NANOS);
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
            return seen.computeIfAbsent(key, any -> new Seen()).observe(moment);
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
        .thenApply(reply -> moment(read(reply.orRefusal().body())));
  }

  private static Moment own(Broker broker) {
    String health = broker.unhealthyBecause().map(reason -> "NOK - " + reason).orElse("OK");
    return moment(NodeFigures.of(broker.stats(), health));
  }

  private static Moment moment(NodeFigures figures) {
    return new Moment(figures, System.nanoTime());
  }

  private static NodeFigures read(byte[] json) {
    try {
      return HeraldJson.MAPPER.readValue(json, NodeFigures.class);
    } catch (IOException unknown) {
      throw new UncheckedIOException("it sent an answer that the console cannot read", unknown);
    }
  }
}
