package io.herald.cluster.membership;

import static java.util.function.Predicate.not;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.typesafe.config.Config;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeId;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * This node's view of the other nodes, used with every type of store. {@link Peers} maintains the
 * view, and reading it sends no messages. Shard leadership does not depend on it. Thread-safe.
 */
public final class ClusterView implements Membership {
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

  /** The longest that an unresponsive machine can delay startup. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

  private final ActorSystem<?> system;
  private final boolean isStoreShared;
  private final NodeId self;
  private final ActorRef<Peers.Command> peers;
  private final CompletableFuture<Done> agreed = new CompletableFuture<>();
  private final CompletableFuture<Done> synced = new CompletableFuture<>();
  private final AtomicBoolean areOthersSettled = new AtomicBoolean(true);
  private volatile TransferDamper damper = TransferDamper.detached();
  private volatile Supplier<NodeProfile> profile = () -> NodeProfile.UNKNOWN;
  private volatile Optional<PublishUsage.Exchange> usage = Optional.empty();
  private volatile Supplier<Set<Endpoint>> registered = Set::of;
  private volatile List<Member> others = List.of();
  private volatile List<String> warnings = List.of();
  private volatile Set<Endpoint> reachable = Set.of();

  private ClusterView(
      ActorSystem<?> system,
      Settings settings,
      ReplicatedRegistry lookup,
      SharedState shared,
      LookupGossip gossip) {
    this.system = system;
    this.isStoreShared = settings.store().store().isShared();
    this.self = NodeId.of(system);
    this.peers =
        NodeActors.start(
            system,
            Peers.create(
                new Peers.Setup(
                    self,
                    settings,
                    lookup,
                    gossip,
                    () -> profile.get(),
                    () -> usage,
                    agreed,
                    synced,
                    this::update,
                    () -> damper.isSettled(),
                    areOthersSettled,
                    () -> registered.get(),
                    shared,
                    found -> warnings = List.copyOf(found))),
            Peers.NAME,
            Props.empty().withDispatcherFromConfig("herald.heartbeat-dispatcher"));
  }

  /**
   * Starts discovering the other nodes, without waiting for them.
   *
   * @param gossipSystems creates the actor system for gossip, which other nodes reach through this
   *     node's cluster port. It is called once another node is known, and whenever gossip restarts
   */
  public static ClusterView join(
      ActorSystem<?> system,
      Settings settings,
      ReplicatedRegistry lookup,
      SharedState shared,
      Function<Config, akka.actor.ActorSystem> gossipSystems) {
    AkkaStartupLog.restoreErrors();
    var gossip =
        new LookupGossip(
            system.classicSystem(),
            settings.cluster().clusterFailureAfter(),
            lookup,
            gossipSystems);
    system.classicSystem().registerOnTermination((Runnable) gossip::close);
    ClusterView view = new ClusterView(system, settings, lookup, shared, gossip);
    Peers.first(settings).forEach(view::probe);
    CoordinatedShutdown.get(system)
        .addTask(CoordinatedShutdown.PhaseBeforeClusterShutdown(), "herald-leave", view::leave);
    return view;
  }

  private void update(List<Member> nodes) {
    others = List.copyOf(nodes);
    reachable =
        nodes.stream()
            .filter(Member::isReachable)
            .map(node -> Endpoint.parse(node.endpoint()))
            .collect(Collectors.toUnmodifiableSet());
  }

  /** Checks in the background whether a node's port is open. If not, startup skips that node. */
  private void probe(Endpoint endpoint) {
    system
        .dispatchers()
        .lookup(DispatcherSelector.blocking())
        .execute(
            () -> {
              try (Socket socket = new Socket()) {
                socket.connect(endpoint.socketAddress(), (int) CONNECT_TIMEOUT.toMillis());
              } catch (IOException unreachable) {
                peers.tell(new Peers.PortClosed(endpoint));
              }
            });
  }

  /** Whether the other nodes list this one after it has stopped, until it returns or is removed. */
  public void stayMember(boolean stays) {
    peers.tell(new Peers.StayMember(stays));
  }

  private CompletionStage<Done> leave() {
    return AskPattern.ask(peers, Peers.Leave::new, ASK_TIMEOUT, system.scheduler());
  }

  @Override
  public CompletionStage<Done> checkSettings() {
    return agreed;
  }

  /**
   * Like {@link #checkSettings}, but also waits until this node has received the lookup registry
   * from the nodes that respond. Waits for at most 30 seconds in total.
   */
  public CompletionStage<Done> syncRegistry() {
    return agreed.thenCompose(done -> synced);
  }

  /**
   * The error message to show if no seed or former peer responds; empty if there are none to try.
   */
  public static Optional<String> noResponseFromSeeds(Settings settings) {
    Endpoint own = settings.cluster().advertisedAddress();
    List<Endpoint> tried = Peers.first(settings).stream().filter(not(own::equals)).toList();
    return tried.isEmpty()
        ? Optional.empty()
        : Optional.of(Peers.noResponseFrom(tried, settings.cluster()));
  }

  @Override
  public void follow(Supplier<Set<Endpoint>> nodes) {
    registered = nodes;
  }

  /** Starts announcing this node's profile, which is read for each heartbeat. */
  public void announce(Supplier<NodeProfile> own) {
    profile = own;
  }

  /** Starts exchanging the usage of publish limits in heartbeats, if the store is shared. */
  public void exchange(PublishUsage.Exchange limits) {
    usage = isStoreShared ? Optional.of(limits) : Optional.empty();
  }

  @Override
  public TransferDamper dampTransfers(BooleanSupplier isLoading) {
    damper = new TransferDamper(isLoading, areOthersSettled::get, System::nanoTime);
    return damper;
  }

  @Override
  public Set<Endpoint> reachable() {
    return reachable;
  }

  @Override
  public boolean isAlone() {
    return others.stream().allMatch(Member::isLost);
  }

  @Override
  public List<String> warnings() {
    return warnings;
  }

  @Override
  public Member self() {
    String own = endpoint(self.address());
    return new Member(own, HeraldVersion.HERALD_VERSION, profile.get(), true, false, false);
  }

  /** The hashes of the other members' admin tokens, including those of members that are down. */
  public Stream<String> adminTokenHashes() {
    return others.stream().flatMap(member -> member.profile().adminTokenHash().stream());
  }

  @Override
  public List<Member> members() {
    return Stream.concat(Stream.of(self()), others.stream())
        .sorted(Comparator.comparing(Member::endpoint))
        .toList();
  }

  @Override
  public CompletionStage<RemovalResult> forget(String node) {
    return AskPattern.ask(
        peers,
        (ActorRef<RemovalResult> replyTo) -> new Peers.ForgetEverywhere(node, replyTo),
        ASK_TIMEOUT,
        system.scheduler());
  }

  /** Like {@link NodeActors#endpoint}, but takes the address as a string. */
  static String endpoint(String address) {
    int at = address.indexOf('@');
    return at < 0 ? "" : address.substring(at + 1);
  }

  /** A cluster node. It is lost if lookups omit it, because it shut down or stopped responding. */
  public record Member(
      String endpoint,
      String version,
      NodeProfile profile,
      boolean isReachable,
      boolean isLost,
      boolean hasLeft) {}

  /**
   * The information that a node announces about itself.
   *
   * @param name the node's {@code --node-name}
   * @param tcp the address for NSQ clients; all addresses have the form {@code host:port}
   * @param http the address of the nsqd HTTP API
   * @param lookupTcp the address where nsqd instances register
   * @param lookupHttp the address where consumers look up topics
   * @param partitions the number of partitions on the node
   * @param load the load of those partitions, in messages per second
   * @param replicas the node's replicas; empty unless the store is replicated
   * @param callersChecksum equal on nodes that admit the same callers; 0 if unknown
   * @param hasUnusableCallers whether the node's callers file has become unreadable or invalid
   * @param adminTokenHash the hash of the node's admin token, which the other nodes also accept
   */
  public record NodeProfile(
      String name,
      String tcp,
      String http,
      String lookupTcp,
      String lookupHttp,
      int partitions,
      long load,
      List<ReplicaSummary> replicas,
      long callersChecksum,
      boolean hasUnusableCallers,
      Optional<String> adminTokenHash) {
    /** A placeholder for a node that has not sent its profile yet. */
    static final NodeProfile UNKNOWN = starting(Optional.empty());

    private static final ObjectMapper MAPPER =
        new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    /** The JSON of {@link #withoutLoad}; the hash is null if there is none. */
    private record Stored(
        String name,
        String tcp,
        String http,
        String lookupTcp,
        String lookupHttp,
        int partitions,
        long load,
        List<ReplicaSummary> replicas,
        String adminTokenHash) {}

    /** The profile of a node whose ports are not open yet. */
    public static NodeProfile starting(Optional<String> adminTokenHash) {
      return new NodeProfile("", "", "", "", "", -1, -1, List.of(), 0, false, adminTokenHash);
    }

    /** The profile after a greeting. A starting node announces only its admin token. */
    NodeProfile updatedBy(NodeProfile next) {
      return next.equals(starting(next.adminTokenHash))
          ? new NodeProfile(
              name,
              tcp,
              http,
              lookupTcp,
              lookupHttp,
              partitions,
              load,
              replicas,
              callersChecksum,
              hasUnusableCallers,
              next.adminTokenHash.or(() -> adminTokenHash))
          : next;
    }

    /** The profile without the values that change while the node runs. */
    public NodeProfile withoutLoad() {
      return new NodeProfile(
          name, tcp, http, lookupTcp, lookupHttp, -1, -1, List.of(), 0, false, adminTokenHash);
    }

    String toJson() {
      try {
        return MAPPER.writeValueAsString(
            new Stored(
                name,
                tcp,
                http,
                lookupTcp,
                lookupHttp,
                -1,
                -1,
                List.of(),
                adminTokenHash.orElse(null)));
      } catch (JsonProcessingException impossible) {
        throw new IllegalStateException(impossible);
      }
    }

    /** Parses a profile; returns {@link #UNKNOWN} if the JSON is invalid. */
    static NodeProfile fromJson(String json) {
      try {
        Stored it = MAPPER.readValue(json, Stored.class);
        return new NodeProfile(
            it.name,
            it.tcp,
            it.http,
            it.lookupTcp,
            it.lookupHttp,
            -1,
            -1,
            List.of(),
            0,
            false,
            Optional.ofNullable(it.adminTokenHash));
      } catch (JsonProcessingException foreign) {
        return UNKNOWN;
      }
    }
  }
}
