package io.herald.apps.cluster;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.cluster.Cluster;
import akka.cluster.MemberStatus;
import com.typesafe.config.Config;
import io.herald.config.ClusterSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.lookup.actor.NodeActors;
import io.herald.protocol.text.GoDuration;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins this node to the cluster. With seeds, it contacts them until one admits it. If none
 * responds, the first seed starts a new cluster; if that seed is down too, the next one does, and
 * so on. Without seeds, a node contacts the members it knew before its restart, and starts its own
 * cluster if none responds within a few seconds.
 *
 * <p>Nodes that start concurrently must not form separate clusters, which would never merge. A node
 * therefore starts a cluster only while the store shows no other live node, and records its claim
 * in the store.
 */
final class ClusterMembership {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterMembership.class);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);
  private static final Executor LATER = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS);

  private final Cluster cluster;
  private final ClusterSettings settings;
  private final List<Address> seeds;

  /** How long after startup this node may form a cluster; empty if it is never allowed to. */
  private final Optional<Duration> turn;

  private final long begunNanos = System.nanoTime();
  private final CompletableFuture<Void> up = new CompletableFuture<>();

  /** Addresses of the nodes that serve from the same store; empty while that is not known. */
  private volatile Optional<SortedSet<String>> serving = Optional.empty();

  private ClusterMembership(ActorSystem<?> system, ClusterSettings settings, List<Endpoint> known) {
    this.cluster = Cluster.get(system);
    this.settings = settings;
    this.seeds = seeds(settings.clusterSeed(), known);
    this.turn = turn(settings.clusterSeed().stream().map(this::address).toList());
    cluster.registerOnMemberUp(() -> up.complete(null));
    system
        .getWhenTerminated()
        .whenComplete(
            (end, failure) ->
                up.completeExceptionally(
                    new IllegalStateException(
                        "the actor system terminated while the node was joining the cluster")));
  }

  /**
   * Returns when this node is a full member; an IllegalStateException has a message for the
   * operator.
   */
  static void join(ActorSystem<?> system, Settings settings) throws InterruptedException {
    Path directory = settings.node().dataPath();
    List<Endpoint> known = List.copyOf(KnownMembers.read(directory).keySet());
    ClusterMembership membership = new ClusterMembership(system, settings.cluster(), known);
    Config config = system.settings().config();
    ClusterAgreement.joining(config, membership::refuse);
    GossipPace.start(system);
    membership.ask(ClusterLease.Leases.of(system.classicSystem()));
    membership.awaitUp();
    AkkaStartupLog.restoreErrors();
    ClusterAgreement.joined(config);
    MemberLog.start(system, directory);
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

  /** The delay before this seed may form a cluster: one failover time for each seed before it. */
  private Optional<Duration> turn(List<Address> named) {
    int before = named.isEmpty() ? 0 : named.indexOf(cluster.selfAddress());
    Duration each = settings.clusterFailureAfter().plus(settings.clusterStableAfter());
    return before < 0 ? Optional.empty() : Optional.of(each.multipliedBy(before));
  }

  private void refuse(String reason) {
    up.completeExceptionally(new ClusterAgreement.SettingsMismatchException(reason));
  }

  /**
   * Requests admission from the seeds. A node forms a new cluster only if no other node is using
   * the same store: such nodes may just be unreachable, and two clusters never merge.
   */
  private void ask(ClusterLease.Leases leases) {
    List<Address> others = others();
    if (!others.isEmpty()) {
      cluster.joinSeedNodes(others);
    }
    pollLiveNodes(leases);
  }

  /** Polls the store for live nodes until this one has joined; {@link #obstacle} reports them. */
  private void pollLiveNodes(ClusterLease.Leases leases) {
    CompletionStage<Boolean> claimed =
        isItsTurn()
            ? leases.claimBeginning(NodeActors.endpoint(cluster.selfAddress()))
            : CompletableFuture.completedFuture(false);
    CompletionStage<Void> unused =
        claimed.thenCompose(
            mayBegin -> leases.others().thenAccept(found -> beginOrWait(leases, mayBegin, found)));
  }

  private void beginOrWait(ClusterLease.Leases leases, boolean mayBegin, SortedSet<String> found) {
    if (up.isDone()) {
      return;
    }
    serving = Optional.of(found);
    if (found.isEmpty() && mayBegin) {
      List<Address> selfFirst = new ArrayList<>(others());
      selfFirst.add(0, cluster.selfAddress()); // Akka lets only the first address form a cluster
      cluster.joinSeedNodes(selfFirst);
      return;
    }
    if (mayBegin) {
      leases.unclaimBeginning();
    }
    LATER.execute(() -> pollLiveNodes(leases));
  }

  private boolean isItsTurn() {
    return turn.isPresent() && System.nanoTime() - begunNanos >= turn.get().toNanos();
  }

  private List<Address> others() {
    return seeds.stream().filter(seed -> !seed.equals(cluster.selfAddress())).toList();
  }

  /** The addresses to contact: configured seeds first, then previously known nodes. */
  private List<Address> seeds(List<Endpoint> named, List<Endpoint> known) {
    return Stream.concat(named.stream(), known.stream()).map(this::address).distinct().toList();
  }

  /** The seed's address; must be written exactly as that node's own --cluster-address. */
  private Address address(Endpoint seed) {
    return ClusterView.address(cluster.selfAddress(), seed);
  }

  private void awaitUp() throws InterruptedException {
    long begun = System.nanoTime();
    long limit = settings.clusterJoinTimeout().toNanos();
    while (true) {
      long left = limit - (System.nanoTime() - begun);
      if (left <= 0) {
        throw new IllegalStateException(
            "could not join the cluster within %s: %s"
                .formatted(GoDuration.format(settings.clusterJoinTimeout()), obstacle()));
      }
      if (isUpWithin(Math.min(left, LOG_INTERVAL.toNanos()))) {
        return;
      }
      if (left <= LOG_INTERVAL.toNanos()) {
        continue;
      }
      Duration waited = Duration.ofNanos(System.nanoTime() - begun);
      LOG.info("Still trying to join the cluster after {} s: {}", waited.toSeconds(), obstacle());
    }
  }

  private boolean isUpWithin(long nanos) throws InterruptedException {
    try {
      up.get(nanos, TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException notYet) {
      return false;
    } catch (ExecutionException refused) {
      throw new IllegalStateException(refused.getCause().getMessage(), refused.getCause());
    }
  }

  /** Describes what prevents this node from joining. */
  private String obstacle() {
    if (cluster.selfMember().status() == MemberStatus.removed()) {
      return whyNotAdmitted();
    }
    String unreachable =
        StreamSupport.stream(cluster.state().getUnreachable().spliterator(), false)
            .map(member -> NodeActors.endpoint(member.address()))
            .collect(Collectors.joining(", "));
    return unreachable.isEmpty()
        ? "admitted, waiting for the other nodes to confirm"
        : "no node can join while another is unreachable: " + unreachable;
  }

  private String whyNotAdmitted() {
    if (others().isEmpty()) {
      return serving
          .filter(nodes -> !nodes.isEmpty())
          .map(
              nodes ->
                  "other nodes use the same Cassandra keyspace: "
                      + String.join(", ", nodes)
                      + ". To join them, use one of them as --cluster-seed; to start a separate"
                      + " cluster, use another --cassandra-keyspace")
          .orElse("looking for other nodes in Cassandra");
    }
    String silence =
        noResponseFrom(
            others().stream().map(NodeActors::endpoint).map(Endpoint::parse).toList(), settings);
    boolean isDown = serving.isPresent() && serving.get().isEmpty();
    if (serving.isEmpty() || (isDown && turn.isPresent())) {
      return silence;
    }
    return silence
        + (isDown
            ? ". No node of the cluster is running, and only a --cluster-seed can start"
                + " it. If all seeds are permanently lost, use another node as --cluster-seed"
            : ". Running nodes of the cluster: " + String.join(", ", serving.get()));
  }
}
