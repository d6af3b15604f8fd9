package io.herald.cluster.membership;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.cluster.membership.ClusterView.Member;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeId;
import io.herald.cluster.node.NodeMessage;
import io.herald.common.text.GoDuration;
import io.herald.config.ClusterSettings;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Maintains the list of nodes. The list never decides who may write, so it needs no consensus, and
 * no node ever stops because of another. Each node sends a {@link Heartbeat} to all known nodes
 * once a second, lists those whose heartbeats arrive, and keeps retrying those that do not respond.
 * A heartbeat carries the sender's state, a {@link Greeting}, only until the receiver has confirmed
 * its version.
 *
 * <p>Addresses come from {@code --cluster-seed}, from other nodes' greetings, from a replicated
 * store, and from the previous run ({@link KnownMembers}). The heartbeats also drive {@link
 * LookupGossip} and {@link io.herald.cluster.routing.RemoteWatch}.
 *
 * <p>This actor has its own thread, and messages to it have their own queue and connection, so a
 * heartbeat never waits behind data.
 */
final class Peers extends AbstractOnMessageBehavior<Peers.Command> {
  private static final Logger LOG = LoggerFactory.getLogger(Peers.class);
  static final String NAME = "herald-peers";

  /** After a membership change, this actor runs at the fast {@link #TICK} rate for this long. */
  private static final Duration CHANGING = Duration.ofSeconds(10);

  private static final Duration TICK = Duration.ofMillis(100);

  /** How often this node looks for changes of its state, and for silent nodes. */
  private static final Duration GREETING_INTERVAL_MAX = Duration.ofMillis(500);

  /** How long startup waits for nodes that accept connections but have not responded yet. */
  private static final Duration START_TIMEOUT = Duration.ofSeconds(10);

  /** How long startup waits to receive the lookup registry from the nodes that have responded. */
  private static final Duration SYNC_TIMEOUT = Duration.ofSeconds(30);

  /** How long to try an address that was never a member and is not configured. */
  private static final Duration UNCONFIRMED_ADDRESS_TTL = Duration.ofMinutes(1);

  /** After an address change, how long a node tells the others to forget its former address. */
  private static final Duration MOVING = Duration.ofMinutes(1);

  /** A longer gap between two messages to this actor means that this node was paused or starved. */
  private static final Duration STEP_MAX = GREETING_INTERVAL_MAX.plusMillis(100);

  sealed interface Command {}

  /**
   * A heartbeat. The receiver accepts it only if it has this version of the sender's greeting.
   *
   * @param address the sender's address
   * @param version the version of the sender's latest greeting for this receiver
   * @param seen the version of the receiver's greeting that the sender has; 0 if it has none
   * @param counters see {@link GossipRules.Status#counterValues}
   * @param greeting empty once the receiver has confirmed the version
   * @param padding fills a packet, to detect a link that drops only large packets
   */
  record Heartbeat(
      String address,
      long version,
      long seen,
      List<Long> counters,
      Optional<Greeting> greeting,
      Optional<String> padding)
      implements Command, NodeMessage {}

  /**
   * The state that a node announces to a peer. It does not change while the cluster is idle.
   *
   * @param version the Herald version
   * @param agreement the settings that must be the same on all nodes
   * @param hears the addresses of the nodes that the sender receives greetings from
   * @param seenRun the receiver's incarnation as known to the sender; 0 if unknown
   * @param gossip the state of the sender's gossip system, whose counters are in the heartbeat
   * @param registry a checksum of the sender's registry
   * @param isSyncing whether the sender's startup is waiting for the registry
   * @param checksums one per range of the sender's registry; empty unless the receiver is syncing
   * @param usage the sender's usage of publish limits; empty unless the store is shared
   * @param isUnsettled whether the sender asks all nodes to postpone balancing
   * @param settings empty unless the store is shared
   * @param site empty unless the store is replicated
   * @param formats empty unless the store is shared
   */
  record Greeting(
      NodeId from,
      String version,
      Map<String, String> agreement,
      ClusterView.NodeProfile profile,
      List<String> hears,
      long seenRun,
      GossipRules.Status gossip,
      long registry,
      boolean isSyncing,
      List<Long> checksums,
      List<PublishUsage> usage,
      boolean isUnsettled,
      Optional<DataSettings> settings,
      Optional<SiteState.Report> site,
      Optional<FormatState> formats) {}

  /** A message sent over the data connection, to open it and to test that it is not stuck. */
  record DataProbe(String address) implements Command, NodeMessage {}

  record Leaving(NodeId from) implements Command, NodeMessage {}

  /** Replaces {@link Leaving} if the node must stay a member while it is stopped. */
  record Away(NodeId from) implements Command, NodeMessage {}

  /** Whether this node sends {@link Away} when it stops. */
  record StayMember(boolean stays) implements Command {}

  /** Reports that an operator has permanently removed a node, or that its address has changed. */
  record Forget(String address) implements Command, NodeMessage {}

  /** Notifies the other nodes that this node is stopping. */
  record Leave(ActorRef<Done> replyTo) implements Command {}

  /** Permanently removes unresponsive nodes, by name or endpoint, from this and all other nodes. */
  record ForgetEverywhere(String node, ActorRef<RemovalResult> replyTo) implements Command {}

  /** Reports that an endpoint does not accept connections, so startup need not wait for it. */
  record PortClosed(Endpoint endpoint) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  private enum StartIsOver implements Command {
    INSTANCE
  }

  /**
   * The state that the actor shares with {@link ClusterView}.
   *
   * @param usage empty unless publish limits apply to the whole cluster
   * @param agreed see {@link ClusterView#checkSettings}
   * @param synced completes when this node has the registry of the reachable nodes
   * @param publish receives the listed nodes whenever they change, and periodically
   * @param isSettled whether this node allows balancing
   * @param areOthersSettled set to whether all nodes whose heartbeats arrive allow balancing
   * @param registered see {@link ClusterView#follow}
   * @param warnings periodically receives the value for {@link ClusterView#warnings}
   */
  record Setup(
      NodeId self,
      Settings settings,
      ReplicatedRegistry lookup,
      LookupGossip gossip,
      Supplier<ClusterView.NodeProfile> profile,
      Supplier<Optional<PublishUsage.Exchange>> usage,
      CompletableFuture<Done> agreed,
      CompletableFuture<Done> synced,
      Consumer<List<Member>> publish,
      BooleanSupplier isSettled,
      AtomicBoolean areOthersSettled,
      Supplier<Set<Endpoint>> registered,
      SharedState shared,
      Consumer<List<String>> warnings) {}

  private final Setup setup;
  private final TimerScheduler<Command> timers;
  private final Map<String, String> configured;
  private final Duration failureAfter;
  private final Duration listedFor;
  private final Duration greetingInterval;
  private final Path directory;
  private final Map<String, Peer> peers = new TreeMap<>();
  private final Set<String> awaited = new HashSet<>();
  private final Set<String> unreachable = new HashSet<>(); // nodes already logged as unreachable
  private final Optional<String> former;
  private Set<NodeId> serving = Set.of();
  private Set<String> registered = Set.of();
  private Map<Endpoint, ClusterView.NodeProfile> remembered;
  private CompletableFuture<?> written = CompletableFuture.completedFuture(null);
  private boolean staysMember;
  private long changedAt;
  private Duration tick = TICK;
  private long greetedAt;
  private long steppedAt = System.nanoTime();

  /**
   * Nanoseconds since startup, excluding any time during which this node was paused. Otherwise,
   * peers would appear to have timed out after a pause.
   */
  private long now;

  private Peers(ActorContext<Command> context, TimerScheduler<Command> timers, Setup setup) {
    super(context);
    this.setup = setup;
    this.timers = timers;
    this.configured = ClusterAgreement.values(context.getSystem().settings().config());
    this.failureAfter = setup.settings().cluster().clusterFailureAfter();
    this.listedFor = setup.settings().lookup().inactiveProducerTimeout();
    this.greetingInterval =
        Collections.min(List.of(Heartbeats.interval(failureAfter), GREETING_INTERVAL_MAX));
    this.directory = setup.settings().node().dataPath();
    this.former = KnownMembers.moved(directory, setup.self());
    this.remembered = KnownMembers.read(directory);
    for (Endpoint seed : setup.settings().cluster().clusterSeed()) {
      add(address(seed), true, remembered.get(seed));
    }
    remembered.forEach((known, profile) -> add(address(known), false, profile));
    awaited.addAll(peers.keySet());
    advanceStartup();
    timers.startTimerWithFixedDelay(Tick.INSTANCE, tick);
    timers.startSingleTimer(StartIsOver.INSTANCE, START_TIMEOUT);
    greetAll();
  }

  static Behavior<Command> create(Setup setup) {
    return Behaviors.setup(
        context -> Behaviors.withTimers(timers -> new Peers(context, timers, setup)));
  }

  /** The message for nodes that do not respond, with possible reasons. */
  static String noResponseFrom(List<Endpoint> nodes, ClusterSettings settings) {
    return "no response from "
        + nodes.stream().map(Endpoint::toString).collect(Collectors.joining(" or "))
        + ". Check that it is running, that it "
        + secrecy(settings)
        + ", and that the address exactly matches its --cluster-address"
        + Endpoint.unresolvedAmong(nodes);
  }

  private static String secrecy(ClusterSettings settings) {
    if (!settings.clusterTlsPath().isEmpty()) {
      return "uses --cluster-tls-path with a certificate of the same CA";
    }
    return settings.isAuthenticated()
        ? "has the same --cluster-secret and --cluster-name"
        : "has no --cluster-secret either";
  }

  /** The addresses to contact: configured seeds first, then previously known nodes. */
  static Set<Endpoint> first(Settings settings) {
    Set<Endpoint> first = new LinkedHashSet<>(settings.cluster().clusterSeed());
    first.addAll(KnownMembers.read(settings.node().dataPath()).keySet());
    return first;
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    long nanos = System.nanoTime();
    now += Math.min(nanos - steppedAt, STEP_MAX.toNanos());
    steppedAt = nanos;
    if (command instanceof Heartbeat heartbeat) {
      onHeartbeat(heartbeat);
    } else if (command instanceof DataProbe probe) {
      Optional.ofNullable(peers.get(probe.address())).ifPresent(peer -> peer.probed(now));
    } else if (command instanceof Leaving leaving) {
      onLeaving(leaving.from(), registered.contains(leaving.from().address()));
    } else if (command instanceof Away away) {
      onLeaving(away.from(), true);
    } else if (command instanceof StayMember stay) {
      staysMember = stay.stays();
    } else if (command instanceof Forget forget) {
      forget(forget);
    } else if (command instanceof ForgetEverywhere forget) {
      forget.replyTo().tell(forgetEverywhere(forget.node()));
    } else if (command instanceof PortClosed closed) {
      awaited.remove(address(closed.endpoint()));
      advanceStartup();
    } else if (command == StartIsOver.INSTANCE) {
      onStartIsOver();
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else if (command instanceof Leave leave) {
      peers.values().stream().filter(Peer::isListed).forEach(this::announceStop);
      var unused = written.thenRun(() -> leave.replyTo().tell(Done.getInstance()));
      return Behaviors.stopped();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void onHeartbeat(Heartbeat heartbeat) {
    Peer peer = add(heartbeat.address(), false, null);
    Optional<Greeting> known = peer.heartbeats().receive(heartbeat);
    if (known.isEmpty()) {
      return; // we lack the peer's greeting; our next heartbeat makes the peer resend it
    }
    Greeting greeting = known.get();
    boolean wasHeard = isHeard(peer);
    String differences = ClusterAgreement.differences(greeting.agreement(), configured);
    if (!differences.isEmpty()) {
      reject(peer, greeting, differences);
    } else if (otherCluster(greeting).isPresent()) { // does not abort this node's startup
      awaited.remove(greeting.from().address());
      if (peer.rejected(greeting, now)) {
        LOG.error("{}", otherCluster(greeting).orElseThrow());
        publish();
      }
    } else {
      setup
          .shared()
          .formats()
          .flatMap(own -> greeting.formats().flatMap(own::conflictWith))
          .ifPresentOrElse(
              conflict -> reject(peer, greeting, conflict), () -> accept(peer, greeting));
    }
    // Reply at once if the peer does not know yet that this node receives its heartbeats.
    if (greeting.seenRun() != setup.self().incarnation() || (!wasHeard && isHeard(peer))) {
      greet(peer);
    }
    advanceStartup();
  }

  private void accept(Peer peer, Greeting greeting) {
    String address = greeting.from().address();
    boolean wasKnown = peer.isListed();
    boolean wasReachable = isReachable(peer);
    if (!isHeard(peer)
        || greeting.isSyncing()
        || !greeting.gossip().hasSameMembers(peer.greeting().gossip())) {
      changedAt = now;
    }
    boolean isNew = peer.greeted(greeting, now);
    if (!setup.synced().isDone()) {
      peer.allowForStartup();
    }
    if (peer.takeProbe(now)) {
      probe(address);
    }
    greeting.hears().forEach(other -> add(other, false, null));
    setup.usage().get().ifPresent(it -> it.received(address, greeting.usage()));
    if (isNew) {
      LOG.info("{} {}", describe(greeting), wasKnown ? "has restarted" : "has joined");
      unreachable.remove(address);
    }
    if (isNew || wasReachable != isReachable(peer)) {
      publish();
    }
    if (isReachable(peer)) {
      awaited.remove(address);
    }
  }

  private Map<String, String> agreement() {
    return ClusterAgreement.with(configured, setup.shared().clusterId());
  }

  private Optional<String> otherCluster(Greeting greeting) {
    return ClusterAgreement.otherCluster(greeting.agreement(), agreement())
        .map(
            fact ->
                ("%s %s. The two share no messages and no lookups, and cannot be merged."
                        + " Stop one of them, and keep its data directories"
                        + " until its messages are consumed")
                    .formatted(describe(greeting), fact));
  }

  /**
   * Whether the peer is reachable and known to be in this node's cluster. False until both nodes
   * know their cluster ID, so that the lookup registries of two clusters are never merged.
   */
  private boolean isInSameCluster(Peer peer) {
    return isReachable(peer)
        && ClusterAgreement.hasCluster(agreement())
        && ClusterAgreement.hasCluster(peer.greeting().agreement())
        && otherCluster(peer.greeting()).isEmpty();
  }

  /**
   * Sends a probe over the data connection. This needs an actor selection, because Akka would send
   * a message for the peer's actor reference over the heartbeat connection.
   */
  private void probe(String address) {
    getContext()
        .getSystem()
        .classicSystem()
        .actorSelection(address + "/system/" + NAME)
        .tell(new DataProbe(setup.self().address()), akka.actor.ActorRef.noSender());
  }

  /** Rejects a peer whose settings differ. If this node is still starting, its startup fails. */
  private void reject(Peer peer, Greeting greeting, String differences) {
    boolean isNews = peer.rejected(greeting, now);
    boolean isStarting =
        setup
            .agreed()
            .completeExceptionally(
                new IllegalStateException(
                    "this node's settings differ from the cluster's: " + differences));
    if (isNews && !isStarting) {
      LOG.warn(
          "Rejected a node that tried to join the cluster because its settings differ: {}",
          differences);
    }
  }

  private void advanceStartup() {
    if (awaited.isEmpty()) {
      setup.agreed().complete(Done.getInstance());
    }
    if (setup.synced().isDone() || !setup.agreed().isDone()) {
      return;
    }
    long uid = setup.gossip().status().uid();
    List<Long> checksums = setup.lookup().checksums();
    List<String> behind = new ArrayList<>();
    for (Peer peer : peers.values()) {
      // Early in startup, also wait for the registry of peers that are unreachable right now,
      // because brief outages are common then.
      boolean isAwaited =
          now < START_TIMEOUT.toNanos()
              ? peer.isListed() && ClusterAgreement.hasCluster(peer.greeting().agreement())
              : isInSameCluster(peer);
      if (isAwaited && !peer.compareRegistry(uid, checksums)) {
        behind.add(ClusterView.endpoint(peer.greeting().from().address()));
      }
    }
    if (behind.isEmpty()) {
      setup.synced().complete(Done.getInstance());
    } else if (now > SYNC_TIMEOUT.toNanos()) {
      LOG.warn(
          "Starting without the lookup registry of {}; /lookup may miss producers until it arrives",
          String.join(", ", behind));
      setup.synced().complete(Done.getInstance());
    }
  }

  private void onStartIsOver() {
    setup.agreed().complete(Done.getInstance());
    List<Endpoint> silent =
        peers.entrySet().stream()
            .filter(each -> each.getValue().isSeed() && !each.getValue().isKnown())
            .map(each -> Endpoint.parse(ClusterView.endpoint(each.getKey())))
            .toList();
    if (!silent.isEmpty()) {
      LOG.warn(
          "Running without some of the seeds; will join them when they are reachable: {}",
          noResponseFrom(silent, setup.settings().cluster()));
    }
  }

  /** Independent nodes agree on no format, so another release may not know {@link Away}. */
  private void announceStop(Peer peer) {
    boolean isAway = staysMember && peer.greeting().version().equals(HeraldVersion.HERALD_VERSION);
    peer.actor().tell(isAway ? new Away(setup.self()) : new Leaving(setup.self()));
  }

  private void onLeaving(NodeId from, boolean isStillMember) {
    Peer peer = peers.get(from.address());
    if (peer != null && peer.is(from)) {
      LOG.info("{} has left the cluster", describe(peer.greeting()));
      if (isStillMember) {
        peer.leave(); // keep the entry, so an operator can still remove it by name
        unreachable.remove(from.address());
        publish();
      } else {
        remove(from.address());
      }
    }
  }

  /** Removes the nodes with this name or address, except those that still respond. */
  private RemovalResult forgetEverywhere(String node) {
    Map<String, Peer> meant = new HashMap<>(peers);
    meant.entrySet().removeIf(each -> !isMeant(node, each.getKey(), each.getValue()));
    if (meant.isEmpty()) {
      return RemovalResult.UNKNOWN;
    }
    meant.values().removeIf(this::isHeard);
    meant.keySet().forEach(address -> forgetEverywhere(new Forget(address)));
    return meant.isEmpty() ? RemovalResult.REACHABLE : RemovalResult.DONE;
  }

  private void forgetEverywhere(Forget forget) {
    forget(forget);
    peers.values().stream().filter(this::isHeard).forEach(peer -> peer.actor().tell(forget));
  }

  private static boolean isMeant(String node, String address, Peer peer) {
    return address.endsWith("@" + node) || (peer.isMember() && peer.profile().name().equals(node));
  }

  private void forget(Forget forget) {
    String address = forget.address();
    Peer peer = peers.get(address);
    if (peer != null && isHeard(peer)) {
      return;
    }
    if (peer != null && (peer.isMember() || !peer.isSeed())) {
      LOG.info(
          "Dropped {} from the member list: the node was removed, or has a new address",
          ClusterView.endpoint(address));
      remove(address);
    }
  }

  private void remove(String address) {
    Peer removed = peers.remove(address);
    unreachable.remove(address);
    if (removed.isSeed()) {
      add(address, true, null); // a new node may start at the seed's address
    }
    publish();
  }

  private void onTick() {
    boolean hasChanged = stepGossip();
    if (hasChanged || !setup.synced().isDone()) {
      changedAt = now;
    }
    if (hasChanged || now - greetedAt >= greetingInterval.minus(tick.dividedBy(2)).toNanos()) {
      dropSilent();
      followStore();
      compareSettings();
      greetAll();
      leaveFormerAddress();
      publish();
    }
    advanceStartup();
    Duration next = now - changedAt < CHANGING.toNanos() ? TICK : greetingInterval;
    if (!next.equals(tick)) {
      tick = next;
      timers.startTimerWithFixedDelay(Tick.INSTANCE, tick);
    }
  }

  /** Runs the gossip rules. Returns whether this node has joined or the members have changed. */
  private boolean stepGossip() {
    GossipRules.Status before = setup.gossip().status();
    if (peers.isEmpty() && before.equals(GossipRules.Status.STOPPED)) {
      return false; // a node that knows no other needs no gossip system
    }
    Map<String, GossipRules.Status> contacts = new HashMap<>();
    boolean isInSync = now - changedAt >= CHANGING.toNanos();
    for (Peer peer : peers.values()) {
      if (isInSameCluster(peer)) {
        Greeting its = peer.greeting();
        contacts.put(
            ClusterView.endpoint(its.from().address()),
            its.gossip().withCounters(peer.heartbeats().counters()));
        isInSync &= its.registry() == registryChecksum() && its.gossip().hasSameMembers(before);
      }
    }
    setup.gossip().step(contacts, isInSync, now);
    return !setup.gossip().status().hasSameMembers(before);
  }

  private long registryChecksum() {
    return setup.lookup().checksums().stream().reduce(0L, (sum, range) -> 31 * sum + range);
  }

  private void compareSettings() {
    Map<Endpoint, DataSettings> others = new HashMap<>();
    Map<Endpoint, SiteState.Report> sites = new HashMap<>();
    Map<Endpoint, FormatState> formats = new HashMap<>();
    List<String> warnings = new ArrayList<>();
    peers.forEach(
        (address, peer) -> {
          if (isInSameCluster(peer)) {
            Endpoint node = Endpoint.parse(ClusterView.endpoint(address));
            peer.greeting().formats().ifPresent(its -> formats.put(node, its));
            peer.greeting().settings().ifPresent(its -> others.put(node, its));
            peer.greeting().site().ifPresent(its -> sites.put(node, its));
          } else if (peer.isRejected() && !peer.isSilentFor(failureAfter, now)) {
            otherCluster(peer.greeting()).ifPresent(warnings::add);
          }
        });
    setup.shared().received(others);
    setup.shared().receivedSites(sites);
    setup.shared().receivedFormats(formats, Set.copyOf(remembered.keySet()));
    setup.warnings().accept(warnings);
  }

  /** Adds the replicated store's members as peers, and removes non-members that stop responding. */
  private void followStore() {
    registered = setup.registered().get().stream().map(this::address).collect(Collectors.toSet());
    registered.forEach(address -> add(address, false, null));
    for (String address : List.copyOf(peers.keySet())) {
      if (!isRegistered(address) && peers.get(address).isMember()) {
        forget(new Forget(address));
      }
    }
  }

  /** False for a node that a replicated store has not admitted yet, or has removed. */
  private boolean isRegistered(String address) {
    return registered.isEmpty() || registered.contains(address);
  }

  private void dropSilent() {
    for (Peer peer : peers.values()) {
      if (peer.isListed() && peer.isSilentFor(listedFor, now)) {
        LOG.warn(
            "{} has been unreachable for {}; /lookup and /nodes omit it until it"
                + " returns. If it is permanently lost, remove it with herald cluster remove",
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

  /** Tells the other nodes to drop this node's old address, so that lookups do not return it. */
  private void leaveFormerAddress() {
    if (now < MOVING.toNanos()) {
      former.ifPresent(address -> forgetEverywhere(new Forget(address)));
    }
  }

  private void greetAll() {
    greetedAt = now;
    peers.values().forEach(this::greet);
  }

  /** Sends a heartbeat if one is due, or if the peer lacks this node's current state. */
  private void greet(Peer peer) {
    GossipRules.Status gossip = setup.gossip().status();
    var greeting =
        new Greeting(
            setup.self(),
            HeraldVersion.HERALD_VERSION,
            agreement(),
            setup.profile().get(),
            heard().stream().map(each -> each.from().address()).toList(),
            peer.seenRun(),
            gossip.withCounters(List.of()),
            registryChecksum(),
            !setup.synced().isDone(),
            isHeard(peer) && peer.greeting().isSyncing() ? setup.lookup().checksums() : List.of(),
            setup.usage().get().map(PublishUsage.Exchange::own).orElse(List.of()),
            !setup.isSettled().getAsBoolean(),
            setup.shared().settings(),
            setup.shared().site(),
            setup.shared().formats());
    peer.heartbeats()
        .next(greeting, gossip.counterValues(), isReachable(peer), now)
        .ifPresent(peer.actor()::tell);
  }

  /** The latest announced state (greeting) of each node whose heartbeats are arriving. */
  private List<Greeting> heard() {
    return peers.values().stream().filter(this::isHeard).map(Peer::greeting).toList();
  }

  private boolean isHeard(Peer peer) {
    return peer.isHeard(now);
  }

  private boolean isReachable(Peer peer) {
    return isHeard(peer) && peer.hears(setup.self());
  }

  /**
   * Whether lookups list a node's producers. An independent node stays listed while it is briefly
   * silent, because no other node can deliver its messages. With a shared store, a node is omitted
   * as soon as no node receives its heartbeats.
   */
  private boolean isPresent(String address, Peer peer) {
    return peer.isListed()
        && (!isStoreShared()
            || isHeard(peer)
            || heard().stream().anyMatch(other -> other.hears().contains(address)));
  }

  private boolean isStoreShared() {
    return setup.settings().store().store().isShared();
  }

  private Peer add(String address, boolean isSeed, ClusterView.NodeProfile before) {
    if (address.equals(setup.self().address())) {
      return new Peer(getContext().getSystem().ignoreRef(), false, null, failureAfter, now);
    }
    return peers.computeIfAbsent(
        address,
        added ->
            new Peer(
                NodeActors.on(getContext().getSystem(), added, NAME),
                isSeed,
                before,
                failureAfter,
                now));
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

  /** Passes the list of nodes to the lookup registry and {@code /cluster}, and saves it to disk. */
  private void publish() {
    Set<NodeId> present = new HashSet<>(Set.of(setup.self()));
    Set<NodeId> reachable = new HashSet<>(present);
    List<Member> nodes = new ArrayList<>();
    peers.forEach(
        (address, peer) -> {
          if (isPresent(address, peer) && isRegistered(address)) {
            present.add(peer.greeting().from());
          }
          if (isReachable(peer) && isRegistered(address)) {
            reachable.add(peer.greeting().from());
          }
          if (peer.isMember()) {
            nodes.add(member(address, peer));
          }
          logReachability(address, peer);
        });
    serving = reachable;
    setup.areOthersSettled().set(heard().stream().noneMatch(Greeting::isUnsettled));
    setup.lookup().members(present, reachable);
    setup.publish().accept(nodes);
    remember(nodes);
  }

  private Member member(String address, Peer peer) {
    return new Member(
        ClusterView.endpoint(address),
        peer.isKnown() ? peer.greeting().version() : "",
        peer.profile(),
        isReachable(peer),
        !isPresent(address, peer),
        peer.hasLeft());
  }

  private void remember(List<Member> nodes) {
    Map<Endpoint, ClusterView.NodeProfile> toRemember = new HashMap<>();
    nodes.forEach(
        node -> toRemember.put(Endpoint.parse(node.endpoint()), node.profile().withoutLoad()));
    if (!toRemember.equals(remembered)) {
      remembered = toRemember;
      written = // asynchronous, so that a stalled disk cannot stop heartbeats
          written.thenRunAsync(
              () -> KnownMembers.write(directory, toRemember),
              getContext().getSystem().dispatchers().lookup(DispatcherSelector.blocking()));
    }
  }

  private void logReachability(String address, Peer peer) {
    if (isReachable(peer)) {
      if (unreachable.remove(address)) {
        LOG.info("{} is reachable again", describe(peer.greeting()));
      }
    } else if (peer.isListed() && serving.contains(peer.greeting().from())) {
      unreachable.add(address);
      LOG.atLevel(isStoreShared() ? Level.WARN : Level.INFO)
          .log("{} is unreachable", describe(peer.greeting()));
    }
  }
}
