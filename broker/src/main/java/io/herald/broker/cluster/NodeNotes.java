package io.herald.broker.cluster;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.MemberExited;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import akka.cluster.ddata.Key;
import akka.cluster.ddata.LWWMap;
import akka.cluster.ddata.LWWMapKey;
import akka.cluster.ddata.SelfUniqueAddress;
import akka.cluster.ddata.typed.javadsl.DistributedData;
import akka.cluster.ddata.typed.javadsl.Replicator;
import akka.cluster.ddata.typed.javadsl.ReplicatorMessageAdapter;
import akka.cluster.typed.Subscribe;
import io.herald.lookup.registry.LookupRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Shares a short string (a note) per node across the cluster through Akka Distributed Data. Reads
 * are thread-safe. Only the notes of lost nodes survive a restart.
 */
public final class NodeNotes {
  private final Cluster cluster;
  private final Optional<Path> lostFile; // empty if lost nodes are forgotten
  private final ActorRef<Command> publisher;
  private final AtomicReference<Map<String, String>> notes = new AtomicReference<>(Map.of());

  /** The IDs of nodes that left gracefully. The set stays small, and IDs are never reused. */
  private final Set<String> departed = ConcurrentHashMap.newKeySet();

  /**
   * Starts sharing notes.
   *
   * @param name the replication key, which must be the same on all nodes
   * @param own supplies this node's note; called once per second
   * @param lostFile if present, the note of a node that stops without leaving the cluster is
   *     retained until a node with the same address joins or the note is {@linkplain #forget
   *     forgotten}. These notes are saved in the file so that they survive a full cluster restart
   */
  public NodeNotes(
      ActorSystem<?> system, String name, Supplier<String> own, Optional<Path> lostFile) {
    this.cluster = Cluster.get(system);
    this.lostFile = lostFile;
    this.publisher =
        system.systemActorOf(
            NotePublisher.create(name, own, this),
            name,
            Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
  }

  /** A node's note, or empty if it has not arrived yet. */
  public Optional<String> of(UniqueAddress node) {
    return Optional.ofNullable(notes.get().get(id(node)));
  }

  /** The notes of all nodes, possibly including some that have just left. */
  Map<String, String> all() {
    return notes.get();
  }

  /** The notes of nodes that stopped without leaving the cluster, by address. */
  public Map<String, String> lost() {
    Map<String, String> byAddress = new HashMap<>();
    lostById().forEach((id, text) -> byAddress.put(address(id), text));
    return byAddress;
  }

  private Map<String, String> lostById() {
    if (lostFile.isEmpty()) {
      return Map.of();
    }
    Set<String> present = new HashSet<>();
    cluster.state().getMembers().forEach(member -> present.add(member.address().toString()));
    Map<String, String> lost = new TreeMap<>();
    notes
        .get()
        .forEach(
            (id, text) -> {
              if (!present.contains(address(id)) && !departed.contains(id)) {
                lost.put(id, text);
              }
            });
    return lost;
  }

  /** Removes an unresponsive node's note on all nodes. */
  public void forget(String address) {
    publisher.tell(new Forget(address));
  }

  private static String id(UniqueAddress node) {
    return node.address() + "#" + node.longUid();
  }

  private static String address(String id) {
    return id.substring(0, id.lastIndexOf('#'));
  }

  private sealed interface Command {}

  private record Changed(Replicator.SubscribeResponse<LWWMap<String, String>> response)
      implements Command {}

  private record Updated(Replicator.UpdateResponse<LWWMap<String, String>> response)
      implements Command {}

  private record Leaving(MemberExited event) implements Command {}

  private record Forget(String address) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  /** Publishes this node's note. On the leader, also removes the notes of nodes that have left. */
  private static final class NotePublisher extends AbstractOnMessageBehavior<Command> {
    private static final Duration TICK = Duration.ofSeconds(1);

    private final Key<LWWMap<String, String>> key;
    private final Supplier<String> own;
    private final NodeNotes known;
    private final ReplicatorMessageAdapter<Command, LWWMap<String, String>> replicator;
    private final Cluster cluster;
    private final SelfUniqueAddress self;
    private String published = "";
    private List<String> written; // content of lostFile; null before the first write

    private NotePublisher(
        ActorContext<Command> context,
        TimerScheduler<Command> timers,
        ReplicatorMessageAdapter<Command, LWWMap<String, String>> replicator,
        Key<LWWMap<String, String>> key,
        Supplier<String> own,
        NodeNotes known) {
      super(context);
      context.setLoggerName(NodeNotes.class);
      this.replicator = replicator;
      this.key = key;
      this.own = own;
      this.known = known;
      this.cluster = known.cluster;
      this.self = DistributedData.get(context.getSystem()).selfUniqueAddress();
      replicator.subscribe(key, Changed::new);
      ActorRef<MemberExited> exits = context.messageAdapter(MemberExited.class, Leaving::new);
      akka.cluster.typed.Cluster.get(context.getSystem())
          .subscriptions()
          .tell(Subscribe.create(exits, MemberExited.class));
      timers.startTimerWithFixedDelay(Tick.INSTANCE, TICK);
      context.getSelf().tell(Tick.INSTANCE);
      known.lostFile.filter(file -> isFirst()).ifPresent(this::loadLost);
    }

    static Behavior<Command> create(String name, Supplier<String> own, NodeNotes known) {
      Key<LWWMap<String, String>> key = LWWMapKey.create(name);
      Behavior<Command> running =
          Behaviors.setup(
              context ->
                  Behaviors.withTimers(
                      timers ->
                          DistributedData.withReplicatorMessageAdapter(
                              (ReplicatorMessageAdapter<Command, LWWMap<String, String>> adapter) ->
                                  new NotePublisher(context, timers, adapter, key, own, known))));
      return Behaviors.supervise(running).onFailure(SupervisorStrategy.restart());
    }

    /**
     * Whether this node bootstrapped the cluster. Nodes that join later receive the notes from
     * running nodes.
     */
    private boolean isFirst() {
      Member own = cluster.selfMember();
      for (Member member : cluster.state().getMembers()) {
        if (!member.equals(own) && member.isOlderThan(own)) {
          return false;
        }
      }
      return true;
    }

    /**
     * Loads the nodes that were marked as lost in the previous run. Each line has an ID and a note.
     */
    private void loadLost(Path file) {
      try {
        for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
          String[] words = line.split(" ", 2);
          update(notes -> notes.put(self, words[0], words[1]));
        }
      } catch (IOException | IndexOutOfBoundsException unreadable) {
        getContext()
            .getLog()
            .warn(
                "cannot read {}; /cluster will not list nodes that were lost before this"
                    + " restart",
                file,
                unreadable);
      }
    }

    private void storeLost(Path file) {
      List<String> lines = new ArrayList<>();
      known.lostById().forEach((id, text) -> lines.add(id + " " + text));
      if (!lines.equals(written)) {
        written = lines;
        try {
          Files.write(file, lines);
        } catch (IOException failure) {
          getContext()
              .getLog()
              .warn(
                  "cannot write {}; /cluster will not list lost nodes after a full cluster"
                      + " restart",
                  file,
                  failure);
        }
      }
    }

    @Override
    public Behavior<Command> onMessage(Command command) {
      if (command instanceof Changed changed) {
        if (changed.response() instanceof Replicator.Changed<LWWMap<String, String>> now) {
          known.notes.set(Map.copyOf(now.get(key).getEntries()));
        }
      } else if (command instanceof Updated updated) {
        onUpdated(updated.response());
      } else if (command instanceof Leaving leaving) {
        known.departed.add(NodeNotes.id(leaving.event().member().uniqueAddress()));
      } else if (command instanceof Forget forget) {
        drop(id -> address(id).equals(forget.address()));
      } else if (command == Tick.INSTANCE) {
        onTick();
      } else {
        throw new AssertionError("unhandled " + command);
      }
      return this;
    }

    private void onUpdated(Replicator.UpdateResponse<LWWMap<String, String>> response) {
      if (!(response instanceof Replicator.UpdateSuccess<LWWMap<String, String>>)) {
        getContext()
            .getLog()
            .debug("cannot replicate {} to the other nodes; retrying: {}", key.id(), response);
      }
    }

    private void onTick() {
      String now = own.get();
      boolean isKnown = known.of(self.uniqueAddress()).filter(now::equals).isPresent();
      if (!now.equals(published) || !isKnown) {
        published = now;
        update(notes -> notes.put(self, NodeNotes.id(self.uniqueAddress()), now));
      }
      if (cluster.selfAddress().equals(cluster.state().getLeader())) {
        removeDeparted();
      }
      if (cluster
          .selfMember()
          .status()
          .equals(MemberStatus.up())) { // other nodes are not visible yet
        known.lostFile.ifPresent(this::storeLost);
      }
    }

    /**
     * Removes the notes of nodes that have left. A new node that is not visible yet will republish
     * its note.
     */
    private void removeDeparted() {
      Set<String> members = new HashSet<>();
      for (Member member : cluster.state().getMembers()) {
        members.add(NodeNotes.id(member.uniqueAddress()));
      }
      Set<String> lost = known.lost().keySet();
      drop(id -> !members.contains(id) && !lost.contains(address(id)));
    }

    private void drop(Predicate<String> which) {
      known.all().keySet().stream()
          .filter(which)
          .forEach(id -> update(notes -> notes.remove(self, id)));
    }

    private void update(UnaryOperator<LWWMap<String, String>> change) {
      replicator.askUpdate(
          (ActorRef<Replicator.UpdateResponse<LWWMap<String, String>>> replyTo) ->
              new Replicator.Update<>(
                  key, LWWMap.empty(), Replicator.writeLocal(), replyTo, change),
          Updated::new);
    }
  }
}
