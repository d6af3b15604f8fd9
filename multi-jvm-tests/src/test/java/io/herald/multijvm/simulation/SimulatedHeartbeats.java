package io.herald.multijvm.simulation;

import akka.Done;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.ClusterView.Member;
import io.herald.cluster.membership.FormatState;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.RemovalResult;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.membership.SiteState;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Takes the place of a node's heartbeats, whose protocol is tied to Akka's remoting. It knows from
 * the {@link World} which nodes are reachable, but what they share arrives over the links, so it
 * can be late or lost.
 */
final class SimulatedHeartbeats implements Membership {
  private static final long INTERVAL_NANOS = 500_000_000;

  /** The default {@code --cluster-failure-after}. */
  private static final long SILENCE_NANOS = 3_000_000_000L;

  private record Heartbeat(
      Optional<DataSettings> settings,
      Optional<SiteState.Report> site,
      Optional<FormatState> formats) {}

  private record Heard(Heartbeat latest, long nanos) {}

  private final SimulatedNode node;
  private final SharedState shared;
  private final Map<Endpoint, Heard> heard = new HashMap<>();
  private TransferDamper damper; // null until the node runs topics

  SimulatedHeartbeats(SimulatedNode node, SharedState shared) {
    this.node = node;
    this.shared = shared;
    if (node.world.raft.isPresent()) {
      node.host.after(0, this::tick);
    }
  }

  private void tick() {
    node.host.after(INTERVAL_NANOS, this::tick);
    Map<Endpoint, DataSettings> settings = new HashMap<>();
    Map<Endpoint, SiteState.Report> sites = new HashMap<>();
    Map<Endpoint, FormatState> formats = new HashMap<>();
    heard.forEach(
        (from, last) -> {
          if (node.host.nanos() - last.nanos() < SILENCE_NANOS) {
            last.latest().settings().ifPresent(its -> settings.put(from, its));
            last.latest().site().ifPresent(its -> sites.put(from, its));
            last.latest().formats().ifPresent(its -> formats.put(from, its));
          }
        });
    shared.received(settings);
    shared.receivedSites(sites);
    shared.receivedFormats(formats, Set.copyOf(heard.keySet()));
    var own = new Heartbeat(shared.settings(), shared.site(), shared.formats());
    Endpoint self = World.endpoint(node.index);
    for (SimulatedNode other : node.world.running) {
      if (other != node && !node.world.isMuted(node) && !node.world.isMuted(other)) {
        node.world.send(
            node,
            other.address,
            to -> to.heartbeats.heard.put(self, new Heard(own, to.host.nanos())));
      }
    }
  }

  private Stream<SimulatedNode> reachableNodes() {
    World world = node.world;
    return world.running.stream()
        .filter(other -> other != node && other.host.isRunning())
        .filter(other -> world.carries(node, other) && world.carries(other, node));
  }

  @Override
  public Set<Endpoint> reachable() {
    return reachableNodes().map(other -> World.endpoint(other.index)).collect(Collectors.toSet());
  }

  @Override
  public TransferDamper dampTransfers(BooleanSupplier isLoading) {
    damper = new TransferDamper(isLoading, this::areOthersSettled, node.host::nanos);
    return damper;
  }

  private boolean areOthersSettled() {
    return reachableNodes()
        .map(other -> other.heartbeats.damper)
        .allMatch(its -> its != null && its.isSettled());
  }

  /** All simulated nodes have the same flags. */
  @Override
  public CompletionStage<Done> checkSettings() {
    return CompletableFuture.completedStage(Done.getInstance());
  }

  @Override
  public void follow(Supplier<Set<Endpoint>> nodes) {}

  @Override
  public List<String> warnings() {
    return List.of();
  }

  @Override
  public boolean isAlone() {
    return node.world.raft.isEmpty();
  }

  @Override
  public Member self() {
    return member(node);
  }

  @Override
  public List<Member> members() {
    return Stream.concat(Stream.of(node), reachableNodes())
        .map(SimulatedHeartbeats::member)
        .sorted(Comparator.comparing(Member::endpoint))
        .toList();
  }

  private static Member member(SimulatedNode of) {
    var profile = ClusterView.NodeProfile.starting(Optional.empty());
    return new Member(
        World.endpoint(of.index).toString(),
        HeraldVersion.HERALD_VERSION,
        profile,
        true,
        false,
        false);
  }

  @Override
  public CompletionStage<RemovalResult> forget(String name) {
    return CompletableFuture.failedStage(new AssertionError("no script removes " + name));
  }
}
