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

  private record Add(ActorRef<?> target, ActorRef<?> watcher, Runnable notice) implements Command {}

  private record LocalStop(String path) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  // Between nodes. Each message names its sender's node, and actors by their serialized paths.

  private record Watch(String node, long session, List<String> paths)
      implements Command, NodeMessage {}

  private record Stopped(String node, long session, String path) implements Command, NodeMessage {}

  private record Ping(String node, long session, long watches) implements Command, NodeMessage {}

  private record Pong(String node, long session, boolean hasAllWatches, long stops)
      implements Command, NodeMessage {}

  /** This node's watches of actors on one other node. */
  private static final class Outgoing {
    final Map<String, Map<ActorRef<?>, Runnable>> noticesByPath = new HashMap<>();
    long session = ThreadLocalRandom.current().nextLong();
    long watches;
    long stops;
    int unansweredPings;
  }

  /** Another node's watches of actors on this node. */
  private static final class Incoming {
    final Set<String> paths = new HashSet<>();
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
   * Like {@link ActorContext#watchWith}, for an actor on any node. If it is on another node, the
   * notice is also sent when that node stops responding, and the watch cannot be canceled.
   */
  public static <T> void watchWith(ActorContext<T> context, ActorRef<?> target, T notice) {
    ActorRef<T> watcher = context.getSelf();
    if (isLocal(target)) {
      context.watchWith(target, notice);
    } else {
      on(context.getSystem(), context.getSystem().address().toString())
          .tell(new Add(target, watcher, () -> watcher.tell(notice)));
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
    } else if (command instanceof Stopped stopped) {
      onStopped(stopped);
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

  // ---- the watcher's node

  private void onAdd(Add add) {
    Address address = add.target().path().address();
    String path = refs.toSerializationFormat(add.target());
    Outgoing to = outgoing.computeIfAbsent(address.toString(), node -> new Outgoing());
    to.noticesByPath.computeIfAbsent(path, key -> new HashMap<>()).put(add.watcher(), add.notice());
    sendWatches(address.toString(), to, List.of(path));
    if (!timers.isTimerActive(Tick.INSTANCE)) {
      timers.startTimerWithFixedDelay(Tick.INSTANCE, pingInterval);
    }
  }

  private void sendWatches(String node, Outgoing to, List<String> paths) {
    for (int from = 0; from < paths.size(); from += PATHS_PER_MESSAGE) {
      List<String> some = paths.subList(from, Math.min(paths.size(), from + PATHS_PER_MESSAGE));
      to.watches++;
      send(node, new Watch(self, to.session, List.copyOf(some)));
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
    Map<ActorRef<?>, Runnable> notices = to.noticesByPath.remove(stopped.path());
    if (notices != null) {
      notices.values().forEach(Runnable::run);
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
      sendWatches(pong.node(), to, new ArrayList<>(to.noticesByPath.keySet()));
    }
  }

  private void onTick() {
    for (Outgoing to : outgoing.values()) {
      if (to.unansweredPings++ >= PINGS_PER_TIMEOUT) {
        to.noticesByPath.values().forEach(notices -> notices.values().forEach(Runnable::run));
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
            from.stops++;
            send(node, new Stopped(self, from.session, path));
          }
        });
  }
}
