package io.herald.apps.cluster;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import com.typesafe.config.Config;
import io.herald.broker.wire.NodeMessage;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import io.herald.http.NodeStatus.RemovalResult;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.NodeId;
import io.herald.protocol.text.GoDuration;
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
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the list of independent nodes. They share no messages, so they need no consensus, and
 * no node ever stops because of another. Each node greets all known nodes every second, lists those
 * that greet it, and keeps retrying those that do not respond.
 *
 * <pre>
 *   Greeting: the sender's identity, its reachable peers, and how much of your registry it has merged
 *   Page:     the next batch of unacknowledged changes to the sender's registry
 * </pre>
 *
 * <p>Addresses come from {@code --cluster-seed}, from other nodes' greetings, and from the previous
 * run ({@link KnownMembers}). This actor runs on every node with the embedded store.
 */
final class Peers extends AbstractOnMessageBehavior<Peers.Command> {
  private static final Logger LOG = LoggerFactory.getLogger(Peers.class);
  static final String NAME = "herald-peers";

  private static final String REFUSED =
      "Rejected a node that tried to join the cluster because its settings" + " differ: {} there";

  /** How often to check for registry changes. */
  private static final Duration TICK = Duration.ofMillis(100);

  private static final Duration GREETING_INTERVAL_MAX = Duration.ofMillis(500);

  /** The size at which a page is considered full. Each part of a page is at most 256 KiB. */
  private static final int PAGE_BYTES = 128 << 10;

  /** How long startup waits for nodes that accept connections but have not responded yet. */
  private static final Duration START_TIMEOUT = Duration.ofSeconds(10);

  /** How long to try an address that was never a member and is not configured. */
  private static final Duration UNCONFIRMED_ADDRESS_TTL = Duration.ofMinutes(1);

  /** How long a node that has moved announces that it left its former address. */
  private static final Duration MOVING = Duration.ofMinutes(1);

  /** Messages from other nodes, and local commands. */
  sealed interface Command {}

  /**
   * The state of a node, sent every second and after changes.
   *
   * @param version the Herald version
   * @param agreement the settings that must be the same on all nodes
   * @param hears the addresses of the nodes that the sender receives greetings from
   * @param revision the revision of the sender's registry
   * @param seenRun the receiver's incarnation as known to the sender; 0 if unknown
   * @param seenRevision the revision of the receiver's registry that the sender has merged
   */
  record Greeting(
      NodeId from,
      String version,
      Map<String, String> agreement,
      ClusterView.NodeProfile profile,
      List<String> hears,
      long revision,
      long seenRun,
      long seenRevision)
      implements Command, NodeMessage {}

  /** Changes to a node's registry after revision {@code since}, up to revision {@code upTo}. */
  record Page(NodeId from, long since, long upTo, Map<Integer, byte[]> parts)
      implements Command, NodeMessage {}

  record Leaving(NodeId from) implements Command, NodeMessage {}

  /** Reports that an operator has permanently removed a node, or that its address has changed. */
  record Forget(String address) implements Command, NodeMessage {}

  /** Notifies the other nodes that this node is stopping. */
  record Leave(ActorRef<Done> replyTo) implements Command {}

  /** Permanently removes unresponsive nodes, by name or endpoint, from this and all other nodes. */
  record ForgetEverywhere(String node, ActorRef<RemovalResult> replyTo) implements Command {}

  /** Reports that an endpoint does not accept connections, so startup need not wait for it. */
  record PortClosed(Endpoint endpoint) implements Command {}

  private record Merged(Page page) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  private enum StartIsOver implements Command {
    INSTANCE
  }

  /**
   * The state that the actor shares with {@link IndependentNodesCluster}.
   *
   * @param learned completes when startup can proceed
   * @param publish receives the listed nodes whenever they change, and every second
   */
  record Setup(
      NodeId self,
      Settings settings,
      LookupRegistry lookup,
      Supplier<ClusterView.NodeProfile> profile,
      CompletableFuture<Done> learned,
      Consumer<List<Listed>> publish) {}

  /**
   * Another node. It counts as lost once it has been unreachable long enough for lookup to omit it.
   */
  record Listed(
      String endpoint,
      String version,
      ClusterView.NodeProfile profile,
      boolean isReachable,
      boolean isLost) {}

  private final Setup setup;
  private final Config config;
  private final Map<String, String> agreement;
  private final Duration failureAfter;
  private final Duration listedFor;
  private final Duration greetingInterval;
  private final Path directory;
  private final Map<String, Peer> peers = new TreeMap<>();
  private final Set<String> awaited = new HashSet<>();
  private final Optional<String> formerAddress;
  private final long startedAt = System.nanoTime();
  private Map<NodeId, Boolean> listed = Map.of();
  private Map<Endpoint, ClusterView.NodeProfile> remembered;
  private long greetedAt;

  private Peers(ActorContext<Command> context, TimerScheduler<Command> timers, Setup setup) {
    super(context);
    this.setup = setup;
    this.config = context.getSystem().settings().config();
    this.agreement = ClusterAgreement.values(config);
    this.failureAfter = setup.settings().cluster().clusterFailureAfter();
    this.listedFor = setup.settings().lookup().inactiveProducerTimeout();
    this.greetingInterval = ClusterConfig.heartbeatInterval(failureAfter, GREETING_INTERVAL_MAX);
    this.directory = setup.settings().node().dataPath();
    this.formerAddress = KnownMembers.moved(directory, setup.self().address());
    this.remembered = KnownMembers.read(directory);
    for (Endpoint seed : setup.settings().cluster().clusterSeed()) {
      add(address(seed), true, remembered.get(seed));
    }
    remembered.forEach((known, profile) -> add(address(known), false, profile));
    awaited.addAll(peers.keySet());
    endStartIfLearned();
    boolean isAlone = ClusterConfig.isAlone(setup.settings()); // no peer is waiting for changes
    timers.startTimerWithFixedDelay(Tick.INSTANCE, isAlone ? greetingInterval : TICK);
    timers.startSingleTimer(StartIsOver.INSTANCE, START_TIMEOUT);
    greetAll();
  }

  static Behavior<Command> create(Setup setup) {
    return Behaviors.setup(
        context -> Behaviors.withTimers(timers -> new Peers(context, timers, setup)));
  }

  /**
   * Replaces this actor on nodes with a shared store, to tell independent nodes why they cannot
   * join.
   */
  static Behavior<Command> refusing(NodeId self) {
    return Behaviors.setup(
        context -> {
          Config config = context.getSystem().settings().config();
          return Behaviors.receiveMessage(
              message -> {
                if (message instanceof Greeting greeting
                    && greeting.seenRun() != self.incarnation()) {
                  LOG.warn(REFUSED, ClusterAgreement.differences(greeting.agreement(), config));
                  NodeActors.on(context.getSystem(), greeting.from().address(), NAME)
                      .tell(
                          new Greeting(
                              self,
                              HeraldVersion.HERALD_VERSION,
                              ClusterAgreement.values(config),
                              ClusterView.NodeProfile.UNKNOWN,
                              List.of(),
                              0,
                              greeting.from().incarnation(),
                              0));
                }
                return Behaviors.same();
              });
        });
  }

  static Set<Endpoint> first(Settings settings) {
    Set<Endpoint> first = new HashSet<>(settings.cluster().clusterSeed());
    first.addAll(KnownMembers.read(settings.node().dataPath()).keySet());
    return first;
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Greeting greeting) {
      onGreeting(greeting);
    } else if (command instanceof Page page) {
      onPage(page);
    } else if (command instanceof Merged merged) {
      onMerged(merged.page());
    } else if (command instanceof Leaving leaving) {
      onLeaving(leaving.from());
    } else if (command instanceof Forget forget) {
      forget(forget.address());
    } else if (command instanceof ForgetEverywhere forget) {
      forget.replyTo().tell(forgetEverywhere(forget.node()));
    } else if (command instanceof PortClosed closed) {
      awaited.remove(address(closed.endpoint()));
      endStartIfLearned();
    } else if (command == StartIsOver.INSTANCE) {
      onStartIsOver();
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else if (command instanceof Leave leave) {
      peers.values().stream()
          .filter(Peer::isListed)
          .forEach(peer -> peer.actor().tell(new Leaving(setup.self())));
      leave.replyTo().tell(Done.getInstance());
      return Behaviors.stopped();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void onGreeting(Greeting greeting) {
    long now = System.nanoTime();
    Peer peer = add(greeting.from().address(), false, null);
    boolean wasKnown = peer.isListed();
    String differences = ClusterAgreement.differences(greeting.agreement(), config);
    if (!differences.isEmpty()) {
      refuse(peer, greeting, differences);
    } else {
      boolean isNew = peer.greeted(greeting, setup.self(), now);
      greeting.hears().forEach(address -> add(address, false, null));
      send(peer, now);
      if (isNew) {
        LOG.info("{} {}", describe(greeting), wasKnown ? "has restarted" : "has joined");
        publish(now);
      }
      learnedFrom(greeting.from().address(), peer);
    }
    if (greeting.seenRun() != setup.self().incarnation()) {
      greet(peer); // immediately, because it does not know this incarnation yet
    }
  }

  /**
   * Rejects a peer whose settings differ. A joining node aborts its startup; a running node
   * continues without the peer.
   */
  private void refuse(Peer peer, Greeting greeting, String differences) {
    boolean isNews = peer.refused(greeting, System.nanoTime());
    boolean isStarting =
        setup
            .learned()
            .completeExceptionally(
                new IllegalStateException(
                    "this node's settings differ from the cluster's: " + differences + " there"));
    if (isNews && !isStarting) {
      LOG.warn(REFUSED, differences);
    }
  }

  private void onPage(Page page) {
    Peer peer = peers.get(page.from().address());
    if (peer != null && peer.is(page.from())) {
      getContext()
          .pipeToSelf(
              setup.lookup().merge(page.parts()),
              (merged, failure) -> failure == null ? new Merged(page) : Tick.INSTANCE);
    }
  }

  private void onMerged(Page page) {
    Peer peer = peers.get(page.from().address());
    if (peer != null && peer.is(page.from())) {
      peer.merged(page.since(), page.upTo());
      greet(peer); // so that it sends the next page
      learnedFrom(page.from().address(), peer);
    }
  }

  private void learnedFrom(String address, Peer peer) {
    if (peer.isMerged() && awaited.remove(address)) {
      endStartIfLearned();
    }
  }

  private void endStartIfLearned() {
    if (awaited.isEmpty()) {
      setup.learned().complete(Done.getInstance());
    }
  }

  private void onStartIsOver() {
    setup.learned().complete(Done.getInstance());
    List<Endpoint> silent =
        peers.entrySet().stream()
            .filter(each -> each.getValue().isSeed() && !each.getValue().isKnown())
            .map(each -> Endpoint.parse(ClusterView.endpoint(each.getKey())))
            .toList();
    if (!silent.isEmpty()) {
      LOG.warn(
          "Running without some of the seeds; will join them when they are reachable:" + " {}",
          ClusterMembership.noResponseFrom(silent, setup.settings().cluster()));
    }
  }

  private void onLeaving(NodeId from) {
    Peer peer = peers.get(from.address());
    if (peer != null && peer.is(from)) {
      LOG.info("{} has left the cluster", describe(peer.greeting()));
      remove(from.address());
    }
  }

  /** Removes the nodes with this name or address, except those that still respond. */
  private RemovalResult forgetEverywhere(String node) {
    long now = System.nanoTime();
    Map<String, Peer> meant = new HashMap<>(peers);
    meant.entrySet().removeIf(each -> !isMeant(node, each.getKey(), each.getValue()));
    if (meant.isEmpty()) {
      return RemovalResult.UNKNOWN;
    }
    meant.values().removeIf(peer -> isReachable(peer, now));
    meant.keySet().forEach(this::forget);
    meant.keySet().forEach(address -> tellReachable(new Forget(address), now));
    return meant.isEmpty() ? RemovalResult.REACHABLE : RemovalResult.DONE;
  }

  private static boolean isMeant(String node, String address, Peer peer) {
    return address.endsWith("@" + node) || (peer.isMember() && peer.profile().name().equals(node));
  }

  private void forget(String address) {
    Peer peer = peers.get(address);
    boolean isBareSeed = peer != null && peer.isSeed() && !peer.isMember();
    if (peer != null && !isBareSeed && !isReachable(peer, System.nanoTime())) {
      LOG.info(
          "Forgot the node at {}: it was removed by herald cluster forget, or has a new address",
          ClusterView.endpoint(address));
      remove(address);
    }
  }

  private void remove(String address) {
    Peer removed = peers.remove(address);
    if (removed.isSeed()) {
      add(address, true, null); // a new node may start there
    }
    publish(System.nanoTime());
  }

  private void onTick() {
    long now = System.nanoTime();
    if (now - greetedAt >= greetingInterval.toNanos()) {
      dropSilent(now);
      greetAll();
      leaveFormerAddress(now);
      publish(now);
    }
    peers.values().forEach(peer -> send(peer, now));
  }

  private void dropSilent(long now) {
    for (Peer peer : peers.values()) {
      if (peer.isListed() && peer.isSilentFor(listedFor, now)) {
        LOG.warn(
            "{} has been unreachable for {}; /lookup and /nodes omit it until it"
                + " returns. If it is permanently lost, remove it with herald cluster forget",
            describe(peer.greeting()),
            GoDuration.format(listedFor));
        peer.unlist();
      }
    }
    peers
        .values()
        .removeIf(
            peer ->
                !peer.isSeed()
                    && !peer.isMember()
                    && peer.isSilentFor(UNCONFIRMED_ADDRESS_TTL, now));
  }

  /**
   * Notifies the other nodes that this node has left its former address. Otherwise, they would list
   * it twice and send consumers to the stale address until it times out, which takes minutes.
   */
  private void leaveFormerAddress(long now) {
    if (formerAddress.isPresent() && now - startedAt < MOVING.toNanos()) {
      tellReachable(new Forget(formerAddress.get()), now);
      forget(formerAddress.get());
    }
  }

  private void tellReachable(Command message, long now) {
    peers.values().stream()
        .filter(peer -> isReachable(peer, now))
        .forEach(peer -> peer.actor().tell(message));
  }

  private void greetAll() {
    greetedAt = System.nanoTime();
    peers.values().forEach(this::greet);
  }

  private void greet(Peer peer) {
    long now = System.nanoTime();
    List<String> hears = new ArrayList<>(peers.keySet());
    hears.removeIf(address -> !isReachable(peers.get(address), now));
    peer.actor()
        .tell(
            new Greeting(
                setup.self(),
                HeraldVersion.HERALD_VERSION,
                agreement,
                setup.profile().get(),
                hears,
                setup.lookup().revision(),
                peer.seenRun(),
                peer.merged()));
  }

  private void send(Peer peer, long now) {
    if (peer.isBehind(setup.lookup().revision(), now)) {
      long since = peer.confirmed();
      LookupRegistry.Changes changes = setup.lookup().changesSince(since, PAGE_BYTES);
      peer.sent(changes.upTo(), now);
      peer.actor().tell(new Page(setup.self(), since, changes.upTo(), changes.parts()));
    }
  }

  private boolean isReachable(Peer peer, long now) {
    return peer.isListed() && !peer.isSilentFor(failureAfter, now);
  }

  private Peer add(String address, boolean isSeed, ClusterView.NodeProfile before) {
    if (address.equals(setup.self().address())) {
      return new Peer(getContext().getSystem().ignoreRef(), false, null, System.nanoTime());
    }
    return peers.computeIfAbsent(
        address,
        added ->
            new Peer(
                NodeActors.on(getContext().getSystem(), added, NAME),
                isSeed,
                before,
                System.nanoTime()));
  }

  /** Formats an address as in a {@link NodeId}, because nodes compare addresses as strings. */
  private String address(Endpoint endpoint) {
    String self = setup.self().address();
    return self.substring(0, self.indexOf('@') + 1) + endpoint;
  }

  private static String describe(Greeting greeting) {
    String endpoint = ClusterView.endpoint(greeting.from().address());
    String name = greeting.profile().name();
    return "Node " + (name.isEmpty() ? endpoint : name + " (" + endpoint + ")");
  }

  /** Publishes the list of nodes to the registry, {@code /cluster} and this node's next run. */
  private void publish(long now) {
    Map<NodeId, Boolean> current = new HashMap<>();
    List<Listed> nodes = new ArrayList<>();
    Map<Endpoint, ClusterView.NodeProfile> toRemember = new HashMap<>();
    peers.forEach(
        (address, peer) -> {
          boolean isReachable = isReachable(peer, now);
          if (peer.isListed()) {
            current.put(peer.greeting().from(), isReachable);
          }
          if (peer.isMember()) {
            String endpoint = ClusterView.endpoint(address);
            String version = peer.isKnown() ? peer.greeting().version() : "";
            nodes.add(new Listed(endpoint, version, peer.profile(), isReachable, !peer.isListed()));
            toRemember.put(Endpoint.parse(endpoint), peer.profile().withoutLoad());
          }
        });
    setup.publish().accept(nodes);
    if (!current.equals(listed)) {
      logReachability(current);
      listed = current;
      updateRegistryMembers(current);
    }
    if (!toRemember.equals(remembered)) {
      remembered = toRemember;
      KnownMembers.write(directory, toRemember);
    }
  }

  private void updateRegistryMembers(Map<NodeId, Boolean> current) {
    Set<NodeId> present = new HashSet<>(current.keySet());
    present.add(setup.self());
    Set<NodeId> serving = new HashSet<>(present);
    serving.removeIf(node -> !current.getOrDefault(node, true));
    setup.lookup().members(present, serving);
  }

  private void logReachability(Map<NodeId, Boolean> current) {
    for (Peer peer : peers.values()) {
      if (!peer.isListed()) {
        continue;
      }
      Boolean before = listed.get(peer.greeting().from());
      boolean isReachable = current.get(peer.greeting().from());
      if (before != null && before != isReachable) {
        LOG.info(
            "{} {}",
            describe(peer.greeting()),
            isReachable ? "is reachable again" : "is unreachable");
      }
    }
  }
}
