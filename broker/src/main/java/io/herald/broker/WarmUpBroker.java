package io.herald.broker;

import akka.Done;
import akka.actor.Cancellable;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.Adapter;
import akka.pattern.Patterns;
import io.herald.broker.connection.ConnectionContext;
import io.herald.broker.connection.Connections;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.topic.KnownChannels;
import io.herald.broker.topic.TopicContext;
import io.herald.broker.topic.TopicDirectory;
import io.herald.broker.topic.TopicHeap;
import io.herald.broker.topic.TopicListener;
import io.herald.broker.topic.Topics;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.persistence.PersistencePlugins;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Separate topics and a separate port for warm-up. A client exercises every feature here, so that
 * the JVM has loaded the classes before the first real client connects. Warm-up traffic stays in
 * memory and does not appear in statistics, the registry or the log.
 */
public final class WarmUpBroker implements AutoCloseable {
  private static final long CACHE_BYTES = 1 << 20;
  private static final String JOURNAL = "akka.persistence.journal.inmem";
  private static final String NO_SNAPSHOTS = "akka.persistence.no-snapshot-store";
  private static final Duration END_WITHIN = Duration.ofSeconds(2);

  private final ActorRef<Topics.Command> topics;
  private final TcpListener listener;
  private final Cancellable atShutdown;

  private WarmUpBroker(
      ActorSystem<?> system, ActorRef<Topics.Command> topics, TcpListener listener) {
    this.topics = topics;
    this.listener = listener;
    this.atShutdown =
        CoordinatedShutdown.get(system)
            .addCancellableTask(
                CoordinatedShutdown.PhaseBeforeServiceUnbind(), "herald-warm-up", this::end);
  }

  /** Listens on a free port on 127.0.0.1. */
  static CompletionStage<WarmUpBroker> start(
      ActorSystem<?> system, EventLoops loops, TopicContext node, Optional<ServerTls> tls) {
    BrokerStats stats = new BrokerStats(Instant.now());
    TopicContext own =
        new TopicContext(
            node.broker(),
            node.store(),
            new PersistencePlugins(JOURNAL, NO_SNAPSHOTS, node.plugins().query()),
            Optional.empty(),
            node.purge(),
            new TopicDirectory(),
            stats,
            new TopicHeap(stats, new HeapBudget("warm-up", Long.MAX_VALUE), false),
            new HeapBudget("warm-up", CACHE_BYTES),
            node.reserve(),
            node.history(),
            TopicListener.NO_OP,
            KnownChannels.NONE,
            node.loops(),
            0);
    Connections connections = new Connections(ClientMemory.ofThisProcess());
    ActorRef<Topics.Command> topics =
        system.systemActorOf(
            Topics.create(own, Optional.empty(), 1, connections::tellAll),
            "herald-warm-up",
            DispatcherSelector.fromConfig(EventLoops.dispatcher(0)));
    ConnectionContext context =
        new ConnectionContext(
            node.broker(),
            "",
            own.directory(),
            topics,
            own.stats(),
            connections,
            false,
            tls,
            Optional.empty());
    return TcpListener.bind(
            system, loops, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), context)
        .thenApply(listener -> new WarmUpBroker(system, topics, listener));
  }

  public int port() {
    return listener.port();
  }

  @Override
  public void close() {
    atShutdown.cancel();
    end();
  }

  /**
   * Completes once no topic is in the process of opening, because opening would fail during
   * shutdown.
   */
  private CompletionStage<Done> end() {
    return listener
        .unbind()
        .thenCompose(unbound -> Patterns.gracefulStop(Adapter.toClassic(topics), END_WITHIN))
        .handle((ended, late) -> Done.getInstance());
  }
}
