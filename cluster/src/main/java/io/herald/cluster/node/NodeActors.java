package io.herald.cluster.node;

import akka.actor.ActorIdentity;
import akka.actor.Address;
import akka.actor.Identify;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.BehaviorInterceptor;
import akka.actor.typed.Extension;
import akka.actor.typed.ExtensionId;
import akka.actor.typed.Props;
import akka.actor.typed.TypedActorContext;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.Patterns;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The actors that must run for a node's entire lifetime. If one fails to handle a message, it keeps
 * its state and continues with the next message.
 */
public final class NodeActors implements Extension {
  /** The dispatcher for actors that a busy event loop must not delay. */
  public static final String DISPATCHER = "herald.cluster-dispatcher";

  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** How long the result of a health check is cached. */
  private static final Duration FRESH = Duration.ofMillis(100);

  private static final ExtensionId<NodeActors> ID =
      new ExtensionId<>() {
        @Override
        public NodeActors createExtension(ActorSystem<?> system) {
          return new NodeActors();
        }
      };

  private final List<ActorRef<?>> actors = new CopyOnWriteArrayList<>();
  private CompletableFuture<Optional<String>> newest =
      CompletableFuture.completedFuture(Optional.empty());
  private long askedAt = NodeClock.monotonicNanos() - FRESH.toNanos();
  private volatile Optional<String> last = Optional.empty();

  private NodeActors() {}

  public static NodeActors of(ActorSystem<?> system) {
    return system.registerExtension(ID);
  }

  /** Starts an actor that must not stop before its ActorSystem does. */
  public static <M> ActorRef<M> start(
      ActorSystem<?> system, Behavior<M> behavior, String name, Props props) {
    return monitored(system, system.systemActorOf(supervised(behavior), name, props));
  }

  /** Looks up the actor with this name on the node whose cluster address is {@code node}. */
  public static <M> ActorRef<M> on(ActorSystem<?> system, String node, String name) {
    return ActorRefResolver.get(system).resolveActorRef(node + "/system/" + name);
  }

  /** Converts a cluster address to an Akka address. {@code self} is this node's Akka address. */
  public static Address address(Address self, Endpoint node) {
    String host = node.host().indexOf(':') < 0 ? node.host() : "[" + node.host() + "]";
    return new Address(self.protocol(), self.system(), host, node.port());
  }

  /** A node's {@code host:port}, as in {@code --cluster-address}; empty if it has none. */
  public static String endpoint(Address node) {
    return node.hasGlobalScope() ? node.getHost().get() + ":" + node.getPort().get() : "";
  }

  /** Adds an actor to the {@link #checkHealth} check. */
  public static <M> ActorRef<M> monitored(ActorSystem<?> system, ActorRef<M> actor) {
    of(system).actors.add(actor);
    return actor;
  }

  /** Wraps a behavior so that it survives failures in message handling. */
  public static <M> Behavior<M> supervised(Behavior<M> behavior) {
    return Behaviors.intercept(Survival::new, behavior);
  }

  /** Pings the monitored actors. Returns an error message if one does not respond in time. */
  public synchronized CompletionStage<Optional<String>> checkHealth() {
    long now = NodeClock.monotonicNanos();
    if (newest.isDone() && now - askedAt >= FRESH.toNanos()) {
      askedAt = now;
      newest = CompletableFuture.completedFuture(Optional.empty());
      for (ActorRef<?> actor : actors) {
        newest = newest.thenCombine(ask(actor), (some, next) -> some.or(() -> next));
      }
      newest = newest.whenComplete((found, never) -> last = found);
    }
    return newest;
  }

  /** The last result of {@link #checkHealth}. Also starts a new check for the next caller. */
  public Optional<String> lastProblem() {
    var unused = checkHealth();
    return last;
  }

  private static CompletableFuture<Optional<String>> ask(ActorRef<?> actor) {
    return Patterns.ask(Adapter.toClassic(actor), new Identify(""), TIMEOUT)
        .handleAsync(
            (answer, silence) ->
                answer instanceof ActorIdentity identity && identity.getActorRef().isPresent()
                    ? Optional.<String>empty()
                    : Optional.of(actor.path().name() + " is not responding; see the log"),
            Runnable::run) // run inline, not in the common pool
        .toCompletableFuture();
  }

  private static final class Survival<M> extends BehaviorInterceptor<M, M> {
    @SuppressWarnings("unchecked") // accepts all messages
    Survival() {
      super((Class<M>) Object.class);
    }

    @Override
    public Behavior<M> aroundReceive(
        TypedActorContext<M> context, M message, ReceiveTarget<M> target) {
      try {
        return target.apply(context, message);
      } catch (RuntimeException | AssertionError | StackOverflowError failure) {
        context
            .asJava()
            .getLog()
            .error(
                "{}: failed to handle a message ({}); dropping it and continuing",
                context.asJava().getSelf().path().name(),
                message.getClass().getSimpleName(),
                failure);
        return Behaviors.same();
      }
    }
  }
}
