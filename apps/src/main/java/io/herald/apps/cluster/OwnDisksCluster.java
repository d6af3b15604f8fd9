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
import io.herald.http.NodeStatus.Forgotten;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.MemberAnswer;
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
 * Nodes that each keep their messages on their own disk, as nsqds do. They are no Akka cluster,
 * because clusters that began apart could never merge, and one that lost members could admit no
 * others; {@link Peers} maintains the list of nodes. They only send each other messages.
 */
final class OwnDisksCluster implements ClusterView {
  private static final String UP = "up";
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

  /** Longest delay of the start by a machine that does not respond at all. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

  private final ActorSystem<?> system;
  private final Settings settings;
  private final LookupRegistry lookup;
  private final NodeId self;
  private final ActorRef<Peers.Command> peers;
  private final CompletableFuture<Done> learned = new CompletableFuture<>();
  private volatile Supplier<NodeProfile> profile;
  private volatile List<Peers.Listed> others = List.of();

  /** Starts to look for the other nodes, without waiting for them. */
  OwnDisksCluster(ActorSystem<?> system, Settings settings, RegistryRules rules) {
    AkkaStartupLog.restoreErrors();
    this.system = system;
    this.settings = settings;
    this.lookup = LookupRegistry.startApart(system, rules);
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
        .addTask(CoordinatedShutdown.PhaseClusterLeave(), "herald-farewell", this::leave);
  }

  /** The start waits only for nodes whose port is open. */
  private void probe(Endpoint endpoint) {
    system
        .dispatchers()
        .lookup(DispatcherSelector.blocking())
        .execute(
            () -> {
              try (Socket socket = new Socket()) {
                socket.connect(endpoint.socketAddress(), (int) CONNECT_TIMEOUT.toMillis());
              } catch (IOException nobody) {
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
  public CompletionStage<Done> learn() {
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

  /** Partitions stay with their disk. */
  @Override
  public boolean hasSuccessor() {
    return false;
  }

  @Override
  public ClusterAnswer answer() {
    List<MemberAnswer> members = new ArrayList<>();
    String own = ClusterView.endpoint(self.address());
    members.add(member(own, HeraldVersion.HERALD_VERSION, profile.get(), true));
    for (Peers.Listed node : others) {
      members.add(
          node.isLost()
              ? node.profile().lost(node.endpoint())
              : member(node.endpoint(), node.version(), node.profile(), node.isReachable()));
    }
    members.sort(Comparator.comparing(MemberAnswer::address));
    return new ClusterAnswer(settings.cluster().clusterName(), own, "", members);
  }

  private static MemberAnswer member(
      String endpoint, String version, NodeProfile profile, boolean isReachable) {
    return profile.answer(endpoint, UP, List.of(ClusterConfig.BROKER_ROLE), isReachable, version);
  }

  @Override
  public CompletionStage<Forgotten> forget(String node) {
    return AskPattern.ask(
        peers,
        (ActorRef<Forgotten> replyTo) -> new Peers.ForgetEverywhere(node, replyTo),
        ASK_TIMEOUT,
        system.scheduler());
  }
}
