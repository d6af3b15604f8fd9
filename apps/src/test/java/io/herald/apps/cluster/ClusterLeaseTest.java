package io.herald.apps.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.ActorSystem;
import akka.actor.BootstrapSetup;
import akka.actor.ExtendedActorSystem;
import akka.actor.setup.ActorSystemSetup;
import akka.cluster.Cluster;
import akka.cluster.MemberStatus;
import akka.coordination.lease.LeaseSettings;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.persistence.lease.LeaseTable;
import io.herald.persistence.lease.LeaseThread;
import io.herald.persistence.lease.TableLeases;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One side of a split cluster gets the lease, and keeps it as long as Akka says. */
@Tag("long")
class ClusterLeaseTest {
  private final LeaseTable table = new TableInMemory();

  /** Akka counts how long it keeps the lease from when it was last acquired. */
  @Test
  void theHolderReacquiresTheLeaseAndKeepsItUntilReleased() throws Exception {
    try (Node left = new Node(table);
        Node right = new Node(table)) {
      assertThat(answer(left.lease.acquire())).isTrue();
      assertThat(left.lease.checkLease()).as("need not be acquired again").isFalse();
      assertThat(answer(left.lease.acquire())).isTrue();
      assertThat(answer(left.lease.release())).as("others may still have to notice").isFalse();
      assertThat(answer(right.lease.acquire())).isFalse();
      giveBack(left);
      assertThat(answer(right.lease.acquire())).isTrue();
      assertThat(answer(left.lease.acquire())).isFalse();
    }
  }

  /** Who asks for a side may change, for example when a node comes back. */
  @Test
  void whoCanReachTheOwnerIsOnItsSideAndTakesItOver() throws Exception {
    try (Node left = new Node(table);
        Node right = new Node(table);
        Node outsider = new Node(table)) {
      left.join(left);
      right.join(left);
      outsider.join(outsider);
      assertThat(answer(left.lease.acquire())).isTrue();
      assertThat(answer(outsider.lease.acquire())).isFalse();
      assertThat(answer(right.lease.acquire())).isTrue();
      giveBack(left); // it has nothing to give back
      assertThat(answer(outsider.lease.acquire())).isFalse();
      assertThat(answer(left.lease.acquire())).isTrue();
    }
  }

  private static void giveBack(Node node) throws Exception {
    Await.until("the lease is given back", () -> answer(node.lease.release()));
  }

  private static boolean answer(CompletionStage<Boolean> asked) throws Exception {
    return asked.toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  private static final class Node implements AutoCloseable {
    private static final Config CLUSTER =
        ConfigFactory.parseString(
                "akka.actor.provider = cluster, akka.loglevel = WARNING, akka.cluster.jmx.enabled = off,"
                    + " akka.coordinated-shutdown.run-by-actor-system-terminate = off,"
                    + " akka.coordinated-shutdown.exit-jvm = off,"
                    + " akka.remote.artery.canonical { hostname = 127.0.0.1, port = 0 }")
            .withFallback(ConfigFactory.load());

    private final LeaseThread thread = new LeaseThread();
    private final ActorSystem system;
    private volatile ActorSystem started;
    private final ClusterLease lease;

    Node(LeaseTable table) {
      TableLeases leases =
          new TableLeases(
              table, thread, Duration.ofSeconds(4), "node", () -> ClusterLease.session(started));
      system =
          ActorSystem.create(
              "lease",
              ActorSystemSetup.create(
                  new ClusterLease.Leases(leases, CompletableFuture.completedFuture(true)),
                  BootstrapSetup.create(CLUSTER)));
      started = system;
      leases.start();
      lease =
          new ClusterLease(
              LeaseSettings.apply(
                  ConfigFactory.parseString(
                      "kept = 3s, acquire-timeout = 20s, heartbeat-timeout = 20s, heartbeat-interval = 1s,"
                          + " lease-operation-timeout = 20s"),
                  "side",
                  "node"),
              (ExtendedActorSystem) system);
    }

    void join(Node other) {
      Cluster.get(system).join(Cluster.get(other.system).selfAddress());
      Await.until("both to be up", () -> isUp(other) && other.isUp(this));
    }

    private boolean isUp(Node other) {
      return StreamSupport.stream(Cluster.get(system).state().getMembers().spliterator(), false)
          .anyMatch(
              member ->
                  member.status() == MemberStatus.up()
                      && member.address().equals(Cluster.get(other.system).selfAddress()));
    }

    @Override
    public void close() {
      var unused = system.terminate();
      system.getWhenTerminated().toCompletableFuture().join();
      thread.close();
    }
  }

  /** The tables as one thread after the other sees them. */
  private static final class TableInMemory implements LeaseTable {
    private final Map<String, Long> sessions = new ConcurrentHashMap<>();
    private final Map<String, Owner> owners = new ConcurrentHashMap<>();

    @Override
    public CompletionStage<Done> begin(String session, String node) {
      sessions.put(session, 0L);
      return now(Done.getInstance());
    }

    @Override
    public CompletionStage<Renewal> renew(String session, long renewals) {
      boolean isApplied = sessions.replace(session, renewals, renewals + 1);
      return now(new Renewal(isApplied, sessions.getOrDefault(session, -1L)));
    }

    @Override
    public CompletionStage<Map<String, Long>> sessions() {
      return now(Map.copyOf(sessions));
    }

    @Override
    public CompletionStage<OptionalLong> renewals(String session) {
      Long renewals = sessions.get(session);
      return now(renewals == null ? OptionalLong.empty() : OptionalLong.of(renewals));
    }

    @Override
    public CompletionStage<Boolean> end(String session, long renewals) {
      return now(sessions.remove(session, renewals));
    }

    @Override
    public CompletionStage<Optional<Owner>> owner(String key) {
      return now(Optional.ofNullable(owners.get(key)));
    }

    @Override
    public CompletionStage<Boolean> change(String key, Optional<Owner> from, Owner to) {
      return now(
          from.isPresent()
              ? owners.replace(key, from.get(), to)
              : owners.putIfAbsent(key, to) == null);
    }

    @Override
    public CompletionStage<Boolean> forget(String key, Owner owner) {
      return now(owners.remove(key, owner));
    }

    private static <T> CompletionStage<T> now(T answer) {
      return CompletableFuture.completedFuture(answer);
    }
  }
}
