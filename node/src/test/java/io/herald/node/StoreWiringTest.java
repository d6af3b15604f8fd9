package io.herald.node;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.setup.ActorSystemSetup;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.tls.CertificateWatch;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.lease.LeaseLeadership;
import io.herald.cluster.lease.LeaseTable;
import io.herald.config.Settings;
import io.herald.config.SocketApi;
import io.herald.node.store.CassandraNodeStore;
import io.herald.node.store.NodeLeases;
import io.herald.node.store.NodeStore;
import io.herald.node.store.ReplicatedNodeStore;
import io.herald.node.store.StoreEnvironment;
import io.herald.node.tls.ClusterKeys;
import io.herald.persistence.cassandra.CassandraConfig;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import io.herald.testkit.Await;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Settings and collaborators whose effect shows only after a failure in a cluster. */
class StoreWiringTest {
  private static final Settings SETTINGS =
      Settings.ofFlags(
          "--store=replicated",
          "--cluster-name=blue",
          "--cluster-address=127.0.0.1:4000",
          "--cluster-bind-address=127.0.0.2:5000",
          "--cluster-seed=127.0.0.1:6000",
          "--topology-region=eu",
          "--topology-zone=a",
          "--cluster-failure-after=7s",
          "--replace-after=11m",
          "--catch-up-rate=13MiB",
          "--max-body-size=64MiB");

  @TempDir private Path directory;

  @Test
  void theReplicasGetTheirSettings() throws Exception {
    var keys = Optional.of(ClusterKeys.of(SETTINGS.cluster(), new CertificateWatch()));
    var real = new ProcessEnvironment(SETTINGS, keys, () -> {});
    var given = new AtomicReference<ReplicaSettings>();
    StoreEnvironment environment =
        proxy(
            StoreEnvironment.class,
            (self, method, arguments) -> {
              if (method.getName().equals("replication")) {
                given.set((ReplicaSettings) arguments[0]);
              }
              return method.invoke(real, arguments);
            });
    try (DataDirectory data = DataDirectory.open(directory)) {
      new ReplicatedNodeStore(SETTINGS, data, environment).close();
    }
    ReplicaSettings replicas = given.get();

    assertThat(replicas.cluster()).isEqualTo("blue");
    assertThat(replicas.self()).hasToString("127.0.0.1:4000");
    assertThat(replicas.listen()).hasToString("127.0.0.2:5000");
    assertThat(replicas.zone()).isEqualTo("eu/a");
    assertThat(replicas.failureAfter()).hasSeconds(7);
    assertThat(replicas.replaceAfter()).hasMinutes(11);
    assertThat(replicas.rejoins()).as("it would delete data").isFalse();
    assertThat(replicas.catchUpRate()).isEqualTo(13 << 20);
    assertThat(replicas.changeBytesMax()).isGreaterThan(64 << 20);
    assertThat(replicas.tls()).isPresent();
  }

  @Test
  void theClusterPortUsesTlsAndRunsNoForeignCode() {
    var loops = new EventLoops(1, SocketApi.NIO);
    Config akka = NodeConfig.of(SETTINGS, loops, ConfigFactory.empty()).getConfig("akka");
    loops.shutDown().toCompletableFuture().join();

    assertThat(akka.getString("remote.artery.bind.hostname")).isEqualTo("127.0.0.2");
    assertThat(akka.getString("remote.artery.transport")).isEqualTo("tls-tcp");
    assertThat(akka.getBoolean("actor.allow-java-serialization")).isFalse();
    assertThat(akka.getBoolean("remote.deployment.enable-allow-list")).isTrue();
    assertThat(akka.getStringList("remote.deployment.allowed-actor-classes")).isEmpty();
  }

  @Test
  void cassandraGetsTheCredentials() {
    Settings settings = Settings.ofFlags("--cassandra-username=ann", "--cassandra-password=sesame");
    Config driver = CassandraConfig.of(CassandraNodeStore.contact(settings.cassandra()));

    assertThat(driver.getObject("datastax-java-driver.advanced.auth-provider").unwrapped())
        .isEqualTo(
            Map.of("class", "PlainTextAuthProvider", "username", "ann", "password", "sesame"));
  }

  @Test
  void aLeaseHasTheConfiguredDuration() throws Exception {
    var session = new CompletableFuture<Object>();
    LeaseTable silent =
        proxy(
            LeaseTable.class,
            (self, method, arguments) -> {
              if (method.getName().equals("begin")) {
                session.complete(arguments[0]);
              }
              return new CompletableFuture<>();
            });
    try (ClusterNode node = ClusterNode.start();
        var leases = new NodeLeases(silent, Settings.ofFlags("--lease-duration=17s"), directory)) {
      var leadership = (LeaseLeadership) leases.open(node.system());
      var unused = leadership.start(Set::of, TransferDamper.detached());

      assertThat(session.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .asString()
          .contains("/17000/");
    }
  }

  /** Otherwise it would evict what they cannot read, and fill their disks. */
  @Test
  void theBrokerConsultsTheArchivesAndDisksOfTheOtherReplicas() throws Exception {
    Path archive = Files.createDirectory(directory.resolve("archive"));
    Settings settings =
        Settings.ofFlags("--data-path=" + directory.resolve("data"), "--archive=" + archive);
    Set<String> called = ConcurrentHashMap.newKeySet();
    Map<String, Object> results =
        Map.of(
            "peerArchives", spy(PeerArchives.class, PeerArchives.NONE, called),
            "peerDisks", spy(PeerDisks.class, PeerDisks.NONE, called),
            "isDiskSlow", false);
    RaftGroups groups =
        proxy(RaftGroups.class, (self, method, none) -> results.get(method.getName()));
    var loops = new EventLoops(1, SocketApi.NIO);
    try (DataDirectory data = DataDirectory.open(settings.node().dataPath())) {
      NodeStore embedded = new ProcessEnvironment(settings, Optional.empty(), () -> {}).store(data);
      var system =
          ProcessEnvironment.actorSystem(
              settings, loops, embedded.addTo(ActorSystemSetup.empty()), embedded.config());
      var shutdown = new NodeShutdown(system);
      try {
        BrokerStore store = withGroups(embedded.open(system), groups);
        var unused =
            new LocalBroker(
                system,
                loops,
                settings,
                () -> settings,
                store,
                new TopicListener() {},
                topic -> new CompletableFuture<>());

        Await.until(
            "both are asked", () -> called, all -> all.containsAll(Set.of("exchange", "needed")));
        // A probe that outlasts the shutdown would write to the directory while JUnit deletes it.
        store.archive().orElseThrow().probe().toCompletableFuture().join();
      } finally {
        shutdown.run(loops);
      }
    }
  }

  private static BrokerStore withGroups(BrokerStore store, RaftGroups groups) {
    return new BrokerStore(
        store.plugins(),
        store.eventWriter(),
        store.purge(),
        store.journal(),
        store.disk(),
        store.leadership(),
        Optional.of(groups),
        store.restoredMillis(),
        store.copiedMillis(),
        store.trouble(),
        store.archive());
  }

  private static <T> T spy(Class<T> type, T target, Set<String> called) {
    return proxy(
        type,
        (self, method, arguments) -> {
          called.add(method.getName());
          return method.invoke(target, arguments);
        });
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
