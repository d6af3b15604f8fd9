package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.GossipRules.Status;
import io.herald.cluster.node.NodeId;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Runs the rules against a model of Akka Cluster, with crashes, pauses and cut links. */
class GossipRulesTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final int TICKS_PER_SECOND = 2;

  @Test
  void connectedNodesEndUpInOneClusterAndStayThere() {
    long first = Seeds.first();
    System.out.println("-Dseed=" + first);
    LongStream.range(first, first + Volume.of(5, 25, 1000)).forEach(GossipRulesTest::simulate);
  }

  private static void simulate(long seed) {
    World world = new World(seed, 2 + Math.floorMod(seed, 5));
    for (int fault = 0; fault < 12; fault++) {
      world.injectFault();
      world.run(world.random.nextInt(8));
    }
    world.run(90); // the cuts remain
    world.assertSettled();
    world.cuts.clear();
    world.run(60);
    world.assertSettled();
  }

  @Test
  void aChainOfNodesStaysTogether() {
    World world = new World(1, 4);
    world.run(30);
    long starts = world.uids;
    world.cuts.addAll(List.of(Set.of("0", "2"), Set.of("0", "3"), Set.of("1", "3")));
    world.run(60);
    world.assertSettled();
    assertThat(world.uids).isEqualTo(starts);
  }

  @Test
  void aSilentMemberIsDownedAfterFiveSecondsAndRestartsWhenItResumes() {
    World world = new World(1, 2);
    world.run(30);
    World.Node paused = world.nodes.get(0);
    NodeId before = paused.id;
    paused.pausedTicks = 8 * TICKS_PER_SECOND;
    world.run(5);
    assertThat(world.nodes.get(1).members()).hasSize(2);
    world.run(2);
    assertThat(world.nodes.get(1).members()).hasSize(1);
    world.run(2);
    assertThat(paused.id).isNotEqualTo(before);
  }

  /** Akka ignores the bootstrap of a system that learned of its admission and downing at once. */
  @Test
  void aSystemThatCannotBootstrapRestarts() {
    GossipRules rules = new GossipRules(new NodeId("0", 1), TIMEOUT, 0);
    Map<String, Status> waiting = Map.of("1", Status.STOPPED);
    long minute = Duration.ofMinutes(1).toNanos();
    assertThat(rules.plan(Set.of(), Map.of(), minute)).isInstanceOf(GossipRules.Stay.class);
    assertThat(rules.plan(Set.of(), waiting, minute)).isEqualTo(new GossipRules.Join("0"));
    assertThat(rules.plan(Set.of(), waiting, 2 * minute)).isInstanceOf(GossipRules.Restart.class);
  }

  private record Heartbeat(Status status, long receivedAt) {}

  private static final class World {
    final long seed;
    final Random random;
    final List<Node> nodes = new ArrayList<>();
    final Set<Set<String>> cuts = new HashSet<>();
    long uids;

    World(long seed, int size) {
      this.seed = seed;
      this.random = new Random(seed);
      for (int index = 0; index < size; index++) {
        nodes.add(new Node(Integer.toString(index)));
      }
    }

    void injectFault() {
      Node node = nodes.get(random.nextInt(nodes.size()));
      switch (random.nextInt(5)) {
        case 0 -> node.restart();
        case 1 -> node.pausedTicks = random.nextInt(10 * TICKS_PER_SECOND);
        case 2 -> cuts.clear();
        default -> {
          boolean isIsolated = random.nextBoolean();
          for (Node other : node.neighbors()) {
            if (isIsolated || random.nextBoolean()) {
              cuts.add(Set.of(node.address, other.address));
            }
          }
        }
      }
    }

    void run(int seconds) {
      for (int tick = 0; tick < seconds * TICKS_PER_SECOND; tick++) {
        nodes.forEach(Node::tick);
      }
    }

    void assertSettled() {
      long starts = uids;
      run(35);
      assertThat(uids).as("starts, seed %d", seed).isEqualTo(starts);
      for (Node node : nodes) {
        Set<NodeId> connected = new HashSet<>();
        node.collectConnected(connected);
        Set<NodeId> members = new HashSet<>(node.members());
        members.add(node.id); // a node without contacts bootstraps no cluster
        assertThat(members).as("members, seed %d", seed).isEqualTo(connected);
      }
    }

    /** As in Akka, a system joins once, and ignores the gossip of systems that are not members. */
    final class Node {
      final String address;
      final Map<String, Heartbeat> heartbeats = new HashMap<>();
      final Set<NodeId> admitted = new HashSet<>();
      final Set<NodeId> downed = new HashSet<>();
      NodeId id;
      GossipRules rules;
      long now;
      int pausedTicks;

      Node(String address) {
        this.address = address;
        restart();
      }

      void restart() {
        id = new NodeId(address, ++uids);
        rules = new GossipRules(id, TIMEOUT, now);
        admitted.clear();
        downed.clear();
      }

      Set<NodeId> members() {
        Set<NodeId> members = new HashSet<>(admitted);
        members.removeAll(downed);
        return members;
      }

      List<Node> neighbors() {
        return nodes.stream()
            .filter(other -> other != this && other.pausedTicks == 0)
            .filter(other -> !cuts.contains(Set.of(address, other.address)))
            .toList();
      }

      void collectConnected(Set<NodeId> found) {
        if (found.add(id)) {
          neighbors().forEach(other -> other.collectConnected(found));
        }
      }

      void tick() {
        if (pausedTicks > 0) {
          pausedTicks--;
          return;
        }
        now += Duration.ofSeconds(1).toNanos() / TICKS_PER_SECOND;
        heartbeats.values().removeIf(last -> now - last.receivedAt() > TIMEOUT.toNanos());
        Map<String, Status> contacts = new HashMap<>();
        heartbeats.forEach((from, last) -> contacts.put(from, last.status()));
        execute(rules.plan(members(), contacts, now));
        for (Node other : neighbors()) {
          other.heartbeats.put(address, new Heartbeat(rules.status(), other.now));
          if (random.nextBoolean()
              && members().contains(other.id)
              && other.members().contains(id)) {
            gossipTo(other);
          }
        }
      }

      void execute(GossipRules.Plan plan) {
        if (plan instanceof GossipRules.Stay stay) {
          downed.addAll(stay.lost());
        } else if (plan instanceof GossipRules.Join join) {
          if (admitted.isEmpty()) {
            join(nodes.get(Integer.parseInt(join.address())));
          }
        } else {
          restart();
        }
      }

      void join(Node contact) {
        if (contact == this) {
          admitted.add(id);
        } else if (neighbors().contains(contact)
            && contact.members().contains(contact.id)
            && !contact.downed.contains(id)) {
          contact.members().stream()
              .filter(member -> member.address().equals(address) && !member.equals(id))
              .forEach(contact.downed::add);
          contact.admitted.add(id);
          if (random.nextInt(4) > 0) { // the welcome can be lost
            contact.gossipTo(this);
          }
        }
      }

      void gossipTo(Node other) {
        other.admitted.addAll(admitted);
        other.downed.addAll(downed);
      }
    }
  }
}
