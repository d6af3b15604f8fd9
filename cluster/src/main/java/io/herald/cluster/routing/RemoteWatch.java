package io.herald.cluster.routing;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Death watch for actors on other nodes. Akka death watch would quarantine an unresponsive node,
 * which then cannot reconnect without a restart. Here a timeout only notifies the watchers, who may
 * watch the same actor again.
 *
 * <p>Each node has one of these actors. It asks its counterpart to watch the actor locally, and
 * pings it while there are such watches. Both ends count their messages; if one was lost, or the
 * other node has restarted, all watches are sent again in a new session.
 */
public final class RemoteWatch extends AbstractOnMessageBehavior<RemoteWatch.Command> {
  private static final String NAME = "herald-remote-watch";

  /** Pings are counted instead of time, so that a pause of this node is not held against others. */
  private static final int PINGS_PER_TIMEOUT = 4;

  private static final int PATHS_PER_MESSAGE = 500;

  interface Command {}

  private record Add(ActorRef<?> target, ActorRef<?> watcher, Notice notice) implements Command {}

  private record Remove(ActorRef<?> target, ActorRef<?> watcher) implements Command {}

  private record Notice(Runnable stopped, Runnable silent) {}

  /** Follows the commands that were in the mailbox, so that their paths share messages. */
  private enum Flush implements Command {
    INSTANCE
  }

  private record UseHeartbeats(Supplier<List<Address>> reachable) implements Command {}

  private record LocalStop(String path) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  // Between nodes. Each message names its sender's node, and actors by their serialized paths.

  private record Watch(String node, long session, List<String> paths)
      implements Command, NodeMessage {}

  private record Stopped(String node, long session, List<String> paths)
      implements Command, NodeMessage {}

  private record Ping(String node, long session, long watches) implements Command, NodeMessage {}

  private record Pong(String node, long session, boolean hasAllWatches, long stops)
      implements Command, NodeMessage {}

  /** This node's watches of actors on one other node. */
  private static final class Outgoing {
    final Map<String, Map<ActorRef<?>, Notice>> noticesByPath = new HashMap<>();
    final List<String> unsent = new ArrayList<>();
    long session = ThreadLocalRandom.current().nextLong();
    long watches;
    long stops;
    int unansweredPings;
  }

  /** Another node's watches of actors on this node. */
  private static final class Incoming {
    final Set<String> paths = new HashSet<>();
    final List<String> unsent = new ArrayList<>(); // have stopped
    long session;
    long watches;
    long stops;
  }

  private final TimerScheduler<Command> timers;
  private final Duration pingInterval;
  private final ActorRefResolver refs;
  private final String self;
  private final Map<String, Outgoing> outgoing = new HashMap<>();
  private final Map<String, Incoming> incoming = new HashMap<>();
  private boolean isFlushing;
  private Supplier<List<Address>> reachable = List::of;

  private RemoteWatch(
      ActorContext<Command> context, TimerScheduler<Command> timers, Duration timeout) {
    super(context);
    this.timers = timers;
    this.pingInterval = timeout.dividedBy(PINGS_PER_TIMEOUT);
    this.refs = ActorRefResolver.get(context.getSystem());
    this.self = context.getSystem().address().toString();
  }

  /**
   * Starts this node's actor, off the event loops so that a busy broker does not delay it.
   *
   * @param timeout how long a node may be silent before its actors count as stopped
   */
  public static void start(ActorSystem<?> system, Duration timeout) {
    Behavior<Command> behavior =
        Behaviors.setup(
            context -> Behaviors.withTimers(timers -> new RemoteWatch(context, timers, timeout)));
    NodeActors.start(
        system, behavior, NAME, Props.empty().withDispatcherFromConfig(NodeActors.DISPATCHER));
  }

  /**
   * Exempts reachable nodes from the timeout; call it after {@link #start}. Pings must stay in
   * order with the other messages, so they wait behind data, and cannot tell a busy node from a
   * lost one.
   */
  public static void useHeartbeats(ActorSystem<?> system, Supplier<List<Address>> reachable) {
    on(system, system.address().toString()).tell(new UseHeartbeats(reachable));
  }

  /**
   * Like {@link ActorContext#watchWith}, for an actor on any node. If it is on another node, the
   * notice is also sent when that node stops responding.
   */
  public static <T> void watchWith(ActorContext<T> context, ActorRef<?> target, T notice) {
    watchWith(context, target, notice, notice);
  }

  /** Watches an actor, with a separate notice for the case that its node stops responding. */
  public static <T> void watchWith(
      ActorContext<T> context, ActorRef<?> target, T stopped, T silent) {
    ActorRef<T> watcher = context.getSelf();
    if (isLocal(target)) {
      context.watchWith(target, stopped);
    } else {
      on(context.getSystem(), context.getSystem().address().toString())
          .tell(
              new Add(
                  target,
                  watcher,
                  new Notice(() -> watcher.tell(stopped), () -> watcher.tell(silent))));
    }
  }

  /** Ends a watch. The notice for an actor on another node may already be on its way. */
  public static void unwatch(ActorContext<?> context, ActorRef<?> target) {
    if (isLocal(target)) {
      context.unwatch(target);
    } else {
      on(context.getSystem(), context.getSystem().address().toString())
          .tell(new Remove(target, context.getSelf()));
    }
  }

  /** Whether an actor is on this node. */
  public static boolean isLocal(ActorRef<?> actor) {
    return actor.path().address().hasLocalScope();
  }

  private static ActorRef<Command> on(ActorSystem<?> system, String node) {
    return NodeActors.on(system, node, NAME);
  }

  private void send(String node, Command message) {
    on(getContext().getSystem(), node).tell(message);
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Add add) {
      onAdd(add);
    } else if (command instanceof Remove remove) {
      onRemove(remove);
    } else if (command == Flush.INSTANCE) {
      flush();
    } else if (command instanceof Stopped stopped) {
      onStopped(stopped);
    } else if (command instanceof UseHeartbeats use) {
      reachable = use.reachable();
    } else if (command instanceof Pong pong) {
      onPong(pong);
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else if (command instanceof Watch watch) {
      onWatch(watch);
    } else if (command instanceof LocalStop stop) {
      onLocalStop(stop.path());
    } else if (command instanceof Ping ping) {
      Incoming from = session(ping.node(), ping.session());
      send(ping.node(), new Pong(self, from.session, from.watches == ping.watches(), from.stops));
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void flushSoon() {
    if (!isFlushing) {
      isFlushing = true;
      getContext().getSelf().tell(Flush.INSTANCE);
    }
  }

  private void flush() {
    isFlushing = false;
    outgoing.forEach(
        (node, to) ->
            to.watches += sendAll(node, to.unsent, paths -> new Watch(self, to.session, paths)));
    incoming.forEach(
        (node, from) ->
            from.stops +=
                sendAll(node, from.unsent, paths -> new Stopped(self, from.session, paths)));
  }

  /** Sends and removes the paths, and returns the number of messages. */
  private int sendAll(String node, List<String> paths, Function<List<String>, Command> message) {
    int count = 0;
    for (int from = 0; from < paths.size(); from += PATHS_PER_MESSAGE) {
      List<String> some = paths.subList(from, Math.min(paths.size(), from + PATHS_PER_MESSAGE));
      send(node, message.apply(List.copyOf(some)));
      count++;
    }
    paths.clear();
    return count;
  }

  // ---- the watcher's node

  private void onAdd(Add add) {
    Address address = add.target().path().address();
    String path = refs.toSerializationFormat(add.target());
    Outgoing to = outgoing.computeIfAbsent(address.toString(), node -> new Outgoing());
    to.noticesByPath.computeIfAbsent(path, key -> new HashMap<>()).put(add.watcher(), add.notice());
    to.unsent.add(path);
    flushSoon();
    if (!timers.isTimerActive(Tick.INSTANCE)) {
      timers.startTimerWithFixedDelay(Tick.INSTANCE, pingInterval);
    }
  }

  /** The other node is not told, because it keeps only one path per running actor. */
  private void onRemove(Remove remove) {
    Outgoing to = outgoing.get(remove.target().path().address().toString());
    if (to != null) {
      to.noticesByPath.computeIfPresent(
          refs.toSerializationFormat(remove.target()),
          (path, notices) -> {
            notices.remove(remove.watcher());
            return notices.isEmpty() ? null : notices;
          });
    }
  }

  private void onStopped(Stopped stopped) {
    Outgoing to = outgoing.get(stopped.node());
    if (to == null) {
      return;
    }
    if (to.session == stopped.session()) {
      to.stops++;
    }
    for (String path : stopped.paths()) {
      Map<ActorRef<?>, Notice> notices = to.noticesByPath.remove(path);
      if (notices != null) {
        notices.values().forEach(notice -> notice.stopped().run());
      }
    }
  }

  private void onPong(Pong pong) {
    Outgoing to = outgoing.get(pong.node());
    if (to == null) {
      return;
    }
    to.unansweredPings = 0;
    if (to.session == pong.session() && (!pong.hasAllWatches() || to.stops != pong.stops())) {
      to.session++;
      to.watches = 0;
      to.stops = 0;
      to.unsent.addAll(to.noticesByPath.keySet());
      flushSoon();
    }
  }

  private void onTick() {
    List<String> alive = reachable.get().stream().map(Address::toString).toList();
    for (Map.Entry<String, Outgoing> node : outgoing.entrySet()) {
      Outgoing to = node.getValue();
      if (to.unansweredPings++ >= PINGS_PER_TIMEOUT && !alive.contains(node.getKey())) {
        to.noticesByPath
            .values()
            .forEach(notices -> notices.values().forEach(notice -> notice.silent().run()));
        to.noticesByPath.clear();
      }
    }
    outgoing.values().removeIf(to -> to.noticesByPath.isEmpty());
    outgoing.forEach((node, to) -> send(node, new Ping(self, to.session, to.watches)));
    if (outgoing.isEmpty()) {
      timers.cancel(Tick.INSTANCE);
    }
  }

  // ---- the watched actor's node

  private Incoming session(String node, long session) {
    Incoming from = incoming.get(node);
    if (from == null || from.session != session) {
      from = new Incoming();
      from.session = session;
      incoming.put(node, from);
    }
    return from;
  }

  private void onWatch(Watch watch) {
    Incoming from = session(watch.node(), watch.session());
    from.watches++;
    for (String path : watch.paths()) {
      from.paths.add(path);
      ActorRef<?> target = refs.resolveActorRef(path);
      if (isLocal(target)) {
        getContext().watchWith(target, new LocalStop(path));
      } else {
        onLocalStop(path);
      }
    }
  }

  private void onLocalStop(String path) {
    incoming.forEach(
        (node, from) -> {
          if (from.paths.remove(path)) {
            from.unsent.add(path);
            flushSoon();
          }
        });
  }
}
