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
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Death watch for actors on other nodes. Akka death watch would quarantine an unresponsive node,
 * which then cannot reconnect without a restart. This class only notifies the watchers when a node
 * becomes unreachable, and they may watch the same actor again. Heartbeats determine which nodes
 * are reachable.
 *
 * <p>Each node has one of these actors, which asks its counterpart on the target's node to watch
 * the target locally. Messages between nodes can be lost, so while there are watches, the two
 * actors periodically compare how many messages they have exchanged. If a watch or a notification
 * was lost, or the other node has restarted, all watches are sent again in a new session. The two
 * actors also compare the sums of the {@link MessageCounts} that are registered with watches.
 */
public final class RemoteWatch extends AbstractOnMessageBehavior<RemoteWatch.Command> {
  private static final String NAME = "herald-remote-watch";

  /** Time is counted in ticks, so that a pause of this node does not time out other nodes. */
  private static final Duration TICK = Duration.ofMillis(250);

  /** Ticks of unreachability to tolerate, because heartbeats need time to resume after a pause. */
  private static final int UNREACHABLE_TICKS_MAX = 1;

  private static final int TICKS_PER_COMPARISON = 20;

  private static final int PATHS_PER_MESSAGE = 500;

  interface Command {}

  private record Add(ActorRef<?> target, ActorRef<?> watcher, Notice notice) implements Command {}

  private record Remove(ActorRef<?> target, ActorRef<?> watcher) implements Command {}

  private record Notice(
      Runnable stopped, Runnable silent, LongSupplier balance, Runnable unbalanced) {}

  /** Sent by this actor to itself, to batch the commands that are already in its mailbox. */
  private enum Flush implements Command {
    INSTANCE
  }

  private record UseHeartbeats(Supplier<List<Address>> reachable) implements Command {}

  private record LocalStop(String path) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  // Messages between nodes. Each carries the sender's node, and identifies actors by their paths.

  private record Watch(String node, long session, List<String> paths)
      implements Command, NodeMessage {}

  private record Stopped(String node, long session, List<String> paths)
      implements Command, NodeMessage {}

  private record Compare(String node, long session, long watches) implements Command, NodeMessage {}

  private record Counts(String node, long session, boolean hasAllWatches, long stops, long balance)
      implements Command, NodeMessage {}

  /** This node's watches of actors on one other node. */
  private static final class Outgoing {
    final Map<String, Map<ActorRef<?>, Notice>> noticesByPath = new HashMap<>();
    final List<String> unsent = new ArrayList<>();
    long session = ThreadLocalRandom.current().nextLong();
    long watches;
    long stops;
    long ticks;
    int unreachableTicks; // consecutive

    Stream<Notice> notices() {
      return noticesByPath.values().stream().flatMap(notices -> notices.values().stream());
    }

    long balance() {
      return notices().mapToLong(notice -> notice.balance().getAsLong()).sum();
    }
  }

  /** Another node's watches of actors on this node. */
  private static final class Incoming {
    final Set<String> paths = new HashSet<>();
    final List<String> unsent = new ArrayList<>(); // stopped actors not yet reported
    long session;
    long watches;
    long stops;
  }

  private final TimerScheduler<Command> timers;
  private final long graceTicks;
  private final ActorRefResolver refs;
  private final String self;
  private final Map<String, Outgoing> outgoing = new HashMap<>();
  private final Map<String, Incoming> incoming = new HashMap<>();
  private boolean isFlushing;
  private Predicate<String> isReachable = node -> true;

  private RemoteWatch(
      ActorContext<Command> context, TimerScheduler<Command> timers, Duration timeout) {
    super(context);
    this.timers = timers;
    this.graceTicks = timeout.dividedBy(TICK);
    this.refs = ActorRefResolver.get(context.getSystem());
    this.self = context.getSystem().address().toString();
  }

  /**
   * Starts this node's actor, off the event loops so that a busy broker does not delay it.
   *
   * @param timeout the grace period for each remote node. For this long after one of its actors is
   *     first watched, the node is not reported as unreachable
   */
  public static void start(ActorSystem<?> system, Duration timeout) {
    Behavior<Command> behavior =
        Behaviors.setup(
            context -> Behaviors.withTimers(timers -> new RemoteWatch(context, timers, timeout)));
    NodeActors.start(
        system, behavior, NAME, Props.empty().withDispatcherFromConfig(NodeActors.DISPATCHER));
  }

  /** Sets the supplier of the reachable nodes. Until then, all nodes count as reachable. */
  public static void useHeartbeats(ActorSystem<?> system, Supplier<List<Address>> reachable) {
    on(system, system.address().toString()).tell(new UseHeartbeats(reachable));
  }

  /**
   * Sends {@code notice} to the caller when {@code target} stops or its node becomes unreachable.
   */
  public static <T> void watchWith(ActorContext<T> context, ActorRef<?> target, T notice) {
    watchWith(context, target, notice, notice);
  }

  /** Watches an actor, with a separate notice for the case that its node stops responding. */
  public static <T> void watchWith(
      ActorContext<T> context, ActorRef<?> target, T stopped, T silent) {
    ActorRef<T> watcher = context.getSelf();
    watch(
        context,
        target,
        stopped,
        new Notice(() -> watcher.tell(stopped), () -> watcher.tell(silent), () -> 0, () -> {}));
  }

  /**
   * Watches the actor at the other end of a subscription. That actor must watch the caller in the
   * same way.
   *
   * @param unbalanced runs on another thread, at most every 5 s, while any subscription between the
   *     two nodes has messages that are lost or in transit
   */
  public static <T> void watchWith(
      ActorContext<T> context,
      ActorRef<?> target,
      T notice,
      MessageCounts counts,
      Runnable unbalanced) {
    ActorRef<T> watcher = context.getSelf();
    Runnable ended = () -> watcher.tell(notice);
    watch(context, target, notice, new Notice(ended, ended, counts::balance, unbalanced));
  }

  private static <T> void watch(
      ActorContext<T> context, ActorRef<?> target, T ifLocal, Notice ifRemote) {
    if (isLocal(target)) {
      context.watchWith(target, ifLocal);
    } else {
      on(context.getSystem(), context.getSystem().address().toString())
          .tell(new Add(target, context.getSelf(), ifRemote));
    }
  }

  /** Ends a watch. If the target is remote, the caller may still be told that it has stopped. */
  public static void unwatch(ActorContext<?> context, ActorRef<?> target) {
    if (isLocal(target)) {
      context.unwatch(target);
    } else {
      on(context.getSystem(), context.getSystem().address().toString())
          .tell(new Remove(target, context.getSelf()));
    }
  }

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
      isReachable =
          node -> use.reachable().get().stream().map(Address::toString).anyMatch(node::equals);
    } else if (command instanceof Counts counts) {
      onCounts(counts);
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else if (command instanceof Watch watch) {
      onWatch(watch);
    } else if (command instanceof LocalStop stop) {
      onLocalStop(stop.path());
    } else if (command instanceof Compare compare) {
      onCompare(compare);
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

  /** Sends the actor paths in batches, clears the list, and returns the number of batches. */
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
      timers.startTimerWithFixedDelay(Tick.INSTANCE, TICK);
    }
  }

  /** Removes a watch. The other node is not told; it forgets the watch when the actor stops. */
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

  private void onCounts(Counts counts) {
    Outgoing to = outgoing.get(counts.node());
    if (to == null) {
      return;
    }
    if (to.balance() + counts.balance() != 0) {
      to.notices().forEach(notice -> notice.unbalanced().run());
    }
    if (to.session == counts.session() && (!counts.hasAllWatches() || to.stops != counts.stops())) {
      to.session++;
      to.watches = 0;
      to.stops = 0;
      to.unsent.addAll(to.noticesByPath.keySet());
      flushSoon();
    }
  }

  private void onTick() {
    outgoing.values().removeIf(to -> to.noticesByPath.isEmpty());
    outgoing.forEach(this::check);
    if (outgoing.isEmpty()) {
      timers.cancel(Tick.INSTANCE);
    }
  }

  private void check(String node, Outgoing to) {
    to.ticks++;
    if (isReachable.test(node)) {
      if (to.ticks % TICKS_PER_COMPARISON == 0 || to.unreachableTicks > 0) {
        send(node, new Compare(self, to.session, to.watches));
      }
      to.unreachableTicks = 0;
    } else if (++to.unreachableTicks > UNREACHABLE_TICKS_MAX && to.ticks > graceTicks) {
      to.notices().forEach(notice -> notice.silent().run());
      to.noticesByPath.clear();
      to.ticks = 0; // restart the grace period for renewed watches
    }
  }

  // ---- the watched actor's node

  private void onCompare(Compare compare) {
    Incoming from = session(compare.node(), compare.session());
    Outgoing back = outgoing.get(compare.node());
    long balance = back == null ? 0 : back.balance();
    boolean hasAll = from.watches == compare.watches();
    send(compare.node(), new Counts(self, from.session, hasAll, from.stops, balance));
  }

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
