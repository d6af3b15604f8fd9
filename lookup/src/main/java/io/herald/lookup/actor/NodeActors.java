package io.herald.lookup.actor;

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
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The actors that a node needs as long as it runs. A message that such an actor fails to handle
 * does not end it: the actor keeps its state and goes on with the next message. {@link #trouble}
 * tells whether all of them still answer.
 */
public final class NodeActors implements Extension {
  /** Time limit for an answer. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** How long a result is cached, so that frequent checks cost little. */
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
  private long askedAt = System.nanoTime() - FRESH.toNanos();
  private volatile Optional<String> last = Optional.empty();

  private NodeActors() {}

  /** The instance of an ActorSystem. */
  public static NodeActors of(ActorSystem<?> system) {
    return system.registerExtension(ID);
  }

  /** Starts an actor that must not end before its ActorSystem does. */
  public static <M> ActorRef<M> start(
      ActorSystem<?> system, Behavior<M> behavior, String name, Props props) {
    return needed(system, system.systemActorOf(lasting(behavior), name, props));
  }

  /** The actor that a node has started under this name; {@code node} is its cluster address. */
  public static <M> ActorRef<M> on(ActorSystem<?> system, String node, String name) {
    return ActorRefResolver.get(system).resolveActorRef(node + "/system/" + name);
  }

  /** A node's {@code host:port}, as in {@code --cluster-address}; empty if it has none. */
  public static String endpoint(Address node) {
    return node.hasGlobalScope() ? node.getHost().get() + ":" + node.getPort().get() : "";
  }

  /** Adds an actor to those that {@link #trouble} checks. */
  public static <M> ActorRef<M> needed(ActorSystem<?> system, ActorRef<M> actor) {
    of(system).actors.add(actor);
    return actor;
  }

  /** An actor that survives the messages that it fails to handle. */
  public static <M> Behavior<M> lasting(Behavior<M> behavior) {
    return Behaviors.intercept(Survival::new, behavior);
  }

  /** Completes within seconds, with an actor that does not answer; empty if all do. */
  public synchronized CompletionStage<Optional<String>> trouble() {
    long now = System.nanoTime();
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

  /** What {@link #trouble} found last. Asks again, for the next caller. */
  public Optional<String> lastTrouble() {
    var unused = trouble();
    return last;
  }

  private static CompletableFuture<Optional<String>> ask(ActorRef<?> actor) {
    return Patterns.ask(Adapter.toClassic(actor), new Identify(""), PATIENCE)
        .handleAsync(
            (answer, silence) ->
                answer instanceof ActorIdentity identity && identity.getActorRef().isPresent()
                    ? Optional.<String>empty()
                    : Optional.of(actor.path().name() + " does not answer; see the log"),
            Runnable::run) // else in Java's common pool
        .toCompletableFuture();
  }

  private static final class Survival<M> extends BehaviorInterceptor<M, M> {
    @SuppressWarnings("unchecked") // takes all messages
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
                "{}: dropped a message that failed ({}); continuing with the next one",
                context.asJava().getSelf().path().name(),
                message.getClass().getSimpleName(),
                failure);
        return Behaviors.same();
      }
    }
  }
}
