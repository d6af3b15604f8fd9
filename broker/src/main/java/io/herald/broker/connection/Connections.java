package io.herald.broker.connection;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.broker.api.ConnectionMessage;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeRuntime;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;

/** A node's open TCP connections, and the memory budget that they share with HTTP connections. */
public final class Connections {
  private static final Duration POLL = Duration.ofMillis(20);

  private final Map<Long, ActorRef<ConnectionMessage>> open = new ConcurrentHashMap<>();

  private final ClientMemory memory;

  /**
   * The last connection ID assigned. Channels use these IDs to identify connections from all nodes,
   * so each node picks the upper 32 bits at random when it starts.
   */
  private final AtomicLong lastId =
      new AtomicLong((long) ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE) << Integer.SIZE);

  public Connections(ClientMemory memory) {
    this.memory = memory;
  }

  ClientMemory memory() {
    return memory;
  }

  long nextId() {
    return lastId.incrementAndGet();
  }

  /** Like {@link #nextId}, but unguessable. */
  static long nextSecretId() {
    return NodeRuntime.current().secret() & Long.MAX_VALUE;
  }

  void add(long id, ActorRef<ConnectionMessage> connection) {
    open.put(id, connection);
  }

  void remove(long id) {
    open.remove(id);
  }

  /** Completes when all connections have closed, or when the timeout expires. */
  public CompletionStage<Done> whenEmpty(ActorSystem<?> system, Duration timeout) {
    return Source.tick(Duration.ZERO, POLL, Done.getInstance())
        .takeWhile(tick -> !open.isEmpty())
        .takeWithin(timeout)
        .runWith(Sink.ignore(), system);
  }

  public void tellAll(ConnectionMessage message) {
    open.values().forEach(connection -> connection.tell(message));
  }
}
