package io.herald.node;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.Address;
import akka.actor.BootstrapSetup;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.Member;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import akka.cluster.typed.JoinSeedNodes;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.tls.CertificateWatch;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.SocketApi;
import io.herald.node.tls.ClusterKeys;
import io.herald.node.tls.ClusterTls;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** An ActorSystem in this JVM that is configured like a node's, with nothing running on it. */
final class ClusterNode implements AutoCloseable {
  private static final String ADDRESS = "--cluster-address=127.0.0.1:0";
  private static final Duration HANDSHAKE_LIMIT = Duration.ofSeconds(10);
  private static final Duration DEADLINE = Duration.ofSeconds(60);

  private final EventLoops loops = new EventLoops(1, SocketApi.NIO);
  private final ActorSystem<Void> system;
  private final Cluster cluster;

  private ClusterNode(Settings settings) {
    CertificateWatch watch = new CertificateWatch();
    system =
        ActorSystem.create(
            Behaviors.empty(),
            "herald",
            ClusterTls.setup(ClusterKeys.of(settings.cluster(), watch), HANDSHAKE_LIMIT)
                .and(BootstrapSetup.create(config(settings))));
    watch.start(system, Duration.ofMillis(100));
    cluster = Cluster.get(system);
  }

  /** Akka Cluster stands in for the traffic between nodes. */
  private Config config(Settings settings) {
    return ConfigFactory.parseString(
            """
        akka.actor.provider = cluster
        akka.cluster {
          jmx.enabled = off
          seed-node-timeout = 2s
          retry-unsuccessful-join-after = 2s
        }
        akka.coordinated-shutdown.phases {
          cluster-shutdown.enabled = off
          cluster-exiting.timeout = 4s
          cluster-exiting-done.timeout = 4s
        }
        """)
        .withFallback(NodeConfig.of(settings, loops, ConfigFactory.empty()));
  }

  /** A node on a free port of 127.0.0.1 that has not joined a cluster yet. */
  static ClusterNode start(String... flags) {
    return new ClusterNode(
        Settings.ofFlags(
            Stream.concat(Stream.of(ADDRESS), Stream.of(flags)).toArray(String[]::new)));
  }

  /** Starts a node with a host name instead of an IP address. */
  static ClusterNode startAt(String host) {
    return new ClusterNode(Settings.ofFlags("--cluster-address=" + host + ":0"));
  }

  /** Starts a node with the TLS files in a directory. */
  static ClusterNode start(Path clusterTlsPath) {
    return start("--cluster-tls-path=" + clusterTlsPath);
  }

  /** Starts a new cluster. */
  ClusterNode alone() {
    cluster.manager().tell(Join.create(address()));
    Await.until("the node is alone", this::members, members -> members.size() == 1);
    return this;
  }

  /** Tries to join another node's cluster until it succeeds. */
  void join(ClusterNode seed) {
    cluster.manager().tell(new JoinSeedNodes(List.of(seed.address())));
  }

  /** The members of the cluster that this node knows. */
  List<Address> members() {
    return StreamSupport.stream(cluster.state().getMembers().spliterator(), false)
        .map(Member::address)
        .toList();
  }

  ActorSystem<Void> system() {
    return system;
  }

  Address address() {
    return cluster.selfMember().address();
  }

  /** The address for other nodes. */
  Endpoint endpoint() {
    return new Endpoint(address().getHost().orElseThrow(), address().getPort().orElseThrow());
  }

  /** Stops the node and waits for its threads to end. */
  @Override
  public void close() {
    CompletionStage<Done> left =
        CoordinatedShutdown.get(system).runAll(CoordinatedShutdown.actorSystemTerminateReason());
    assertThat(left).succeedsWithin(DEADLINE);
    assertThat(loops.shutDown())
        .succeedsWithin(DEADLINE); // Akka's dispatchers run on them, so they end last
  }
}
