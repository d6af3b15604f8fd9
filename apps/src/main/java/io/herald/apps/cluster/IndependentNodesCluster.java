package io.herald.apps.cluster;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import io.herald.http.NodeStatus.RemovalResult;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.NodeId;
import io.herald.lookup.registry.RegistryRules;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Independent nodes, each storing messages on its own disk as nsqd does. They do not form an Akka
 * cluster, because clusters that started separately could never merge, and a cluster that lost
 * members could not admit new ones. Instead they only exchange messages, and {@link Peers}
 * maintains the list of nodes.
 */
final class IndependentNodesCluster implements ClusterView {
  private static final String UP = "up";
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

  /** The longest that an unresponsive machine can delay startup. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

  private final ActorSystem<?> system;
  private final Settings settings;
  private final LookupRegistry lookup;
  private final NodeId self;
  private final ActorRef<Peers.Command> peers;
  private final CompletableFuture<Done> learned = new CompletableFuture<>();
  private volatile Supplier<NodeProfile> profile;
  private volatile List<Peers.Listed> others = List.of();

  /** Starts discovering the other nodes, without waiting for them. */
  IndependentNodesCluster(ActorSystem<?> system, Settings settings, RegistryRules rules) {
    AkkaStartupLog.restoreErrors();
    this.system = system;
    this.settings = settings;
    this.lookup = LookupRegistry.startStandalone(system, rules);
    this.self = NodeId.of(system);
    this.profile = () -> NodeProfile.UNKNOWN;
    this.peers =
        NodeActors.start(
            system,
            Peers.create(
                new Peers.Setup(
                    self,
                    settings,
                    lookup,
                    () -> profile.get(),
                    learned,
                    nodes -> others = List.copyOf(nodes))),
            Peers.NAME,
            Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
    Peers.first(settings).forEach(this::probe);
    CoordinatedShutdown.get(system)
        .addTask(CoordinatedShutdown.PhaseClusterLeave(), "herald-leave", this::leave);
  }

  /**
   * Checks in the background whether a node's port is open, because startup waits only for such
   * nodes.
   */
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

  private CompletionStage<Done> leave() {
    return AskPattern.ask(peers, Peers.Leave::new, ASK_TIMEOUT, system.scheduler());
  }

  @Override
  public LookupRegistry lookup() {
    return lookup;
  }

  @Override
  public CompletionStage<Done> syncRegistry() {
    return learned;
  }

  @Override
  public void announce(Supplier<NodeProfile> own) {
    profile = own;
  }

  @Override
  public Optional<String> notJoinedBecause() {
    return Optional.empty();
  }

  @Override
  public boolean isAlone() {
    return others.stream().allMatch(Peers.Listed::isLost);
  }

  /** Always false, because partitions never move between independent nodes. */
  @Override
  public boolean hasSuccessor() {
    return false;
  }

  @Override
  public ClusterResponse answer() {
    List<MemberResponse> members = new ArrayList<>();
    String own = ClusterView.endpoint(self.address());
    members.add(member(own, HeraldVersion.HERALD_VERSION, profile.get(), true));
    for (Peers.Listed node : others) {
      members.add(
          node.isLost()
              ? node.profile().lost(node.endpoint())
              : member(node.endpoint(), node.version(), node.profile(), node.isReachable()));
    }
    members.sort(Comparator.comparing(MemberResponse::address));
    return new ClusterResponse(settings.cluster().clusterName(), own, "", members);
  }

  private static MemberResponse member(
      String endpoint, String version, NodeProfile profile, boolean isReachable) {
    return profile.answer(endpoint, UP, List.of(ClusterConfig.BROKER_ROLE), isReachable, version);
  }

  @Override
  public CompletionStage<RemovalResult> forget(String node) {
    return AskPattern.ask(
        peers,
        (ActorRef<RemovalResult> replyTo) -> new Peers.ForgetEverywhere(node, replyTo),
        ASK_TIMEOUT,
        system.scheduler());
  }
}
