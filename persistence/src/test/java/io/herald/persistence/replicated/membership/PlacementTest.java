package io.herald.persistence.replicated.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("fast")
class PlacementTest {
  private static final int CLUSTERS = 40;
  private static final int CHANGES = 6;
  private static final int NODES_MAX = 9;

  private List<Set<Endpoint>> members;
  private final Map<Endpoint, String> zones = new HashMap<>();
  private int copied;

  private static Endpoint node(int number) {
    return new Endpoint("10.0.0." + number, 4550);
  }

  private void begin(int nodes) {
    begin("-".repeat(nodes));
    assertFair(new Placement(members, Set.of(), Set.of(), zones));
  }

  /** Bootstraps a cluster with a node for each letter, which is its zone; a hyphen means none. */
  private void begin(String letters) {
    zones.clear();
    Map<RaftMember, String> founders = new HashMap<>();
    for (int i = 0; i < letters.length(); i++) {
      zones.put(node(i), letters.substring(i, i + 1).replace("-", ""));
      founders.put(new RaftMember("disk" + i, node(i)), zones.get(node(i)));
    }
    List<Endpoint> ring =
        Placement.ring(List.copyOf(founders.keySet()), founders).stream()
            .map(RaftMember::node)
            .toList();
    members = new ArrayList<>();
    for (int group = 0; group < Placement.groups(ring.size()); group++) {
      members.add(new HashSet<>(Placement.founders(group, ring)));
    }
  }

  /** Lets all nodes act, in random order, until the placement converges. */
  private Placement settle(Random random, Set<Endpoint> leaving) {
    copied = 0;
    while (true) {
      Placement now = new Placement(members, leaving, Set.of(), zones);
      List<Runnable> steps = new ArrayList<>();
      for (Endpoint node : members.get(0)) {
        for (int group : now.missing(node)) {
          steps.add(() -> copy(group, node));
        }
        now.groupToRebalance(node).ifPresent(group -> steps.add(() -> copy(group, node)));
      }
      for (int i = 0; i < members.size(); i++) {
        Set<Endpoint> group = members.get(i);
        now.surplus(i).ifPresent(extra -> steps.add(() -> group.remove(extra)));
      }
      if (steps.isEmpty()) {
        return now;
      }
      steps.get(random.nextInt(steps.size())).run();
    }
  }

  private void copy(int group, Endpoint node) {
    assertThat(members.get(group).add(node)).isTrue();
    copied++;
  }

  private void assertFair(Placement placement) {
    IntSummaryStatistics copies = new IntSummaryStatistics();
    IntSummaryStatistics led = new IntSummaryStatistics();
    for (Endpoint node : members.get(0)) {
      copies.accept((int) members.stream().skip(1).filter(group -> group.contains(node)).count());
      led.accept(
          (int)
              IntStream.range(0, members.size())
                  .filter(group -> placement.preferredLeader(group).equals(node))
                  .count());
    }
    assertThat(members.subList(1, members.size())).allMatch(group -> group.size() == 3);
    assertThat(copies.getMax() - copies.getMin()).isLessThanOrEqualTo(1);
    assertThat(led.getMax()).isLessThanOrEqualTo(2 + members.size() / members.get(0).size());
  }

  @Test
  void replicasStayBalancedAsNodesJoinAndLeave() {
    long seed = new Random().nextLong();
    System.out.println("seed of the placements: " + seed);
    Random random = new Random(seed);
    for (int cluster = 0; cluster < CLUSTERS; cluster++) {
      begin(random.nextInt(3, NODES_MAX + 1));
      for (int change = 0; change < CHANGES; change++) {
        int nodes = members.get(0).size();
        int all = 3 * (members.size() - 1);
        boolean isNew = nodes == 3 || (nodes < NODES_MAX && random.nextBoolean());
        Endpoint node =
            isNew ? node(100 + change) : List.copyOf(members.get(0)).get(random.nextInt(nodes));
        long had = members.stream().skip(1).filter(group -> group.contains(node)).count();
        if (isNew) {
          members.get(0).add(node);
          zones.put(node, "");
        }
        assertFair(settle(random, isNew ? Set.of() : Set.of(node)));
        assertThat(copied).isLessThanOrEqualTo(isNew ? all / (nodes + 1) : (int) had + 2);
      }
    }
  }

  /** With a subnet for each zone, the nodes of a zone have adjacent addresses. */
  @ParameterizedTest
  @ValueSource(strings = {"aabbcc", "aaabbbccc", "aabbccdd"})
  void aNewClusterHasNoTwoReplicasOfAGroupInOneZone(String letters) {
    begin(letters);
    assertSpread();
    assertFair(settle(new Random(0), Set.of()));
  }

  @Test
  void replicasSpanAsManyZonesAsPossibleAsNodesJoinAndLeave() {
    long seed = new Random().nextLong();
    System.out.println("seed of the zones: " + seed);
    Random random = new Random(seed);
    for (int cluster = 0; cluster < CLUSTERS; cluster++) {
      int count = random.nextInt(1, 5);
      begin(random.nextInt(3, NODES_MAX + 1));
      zones.replaceAll((node, none) -> "zone" + random.nextInt(count)); // set after bootstrap
      settle(random, Set.of());
      for (int change = 0; change < CHANGES; change++) {
        assertSpread();
        List<Endpoint> nodes = List.copyOf(members.get(0));
        if (nodes.size() == 3 || random.nextBoolean()) {
          members.get(0).add(node(100 + change));
          zones.put(node(100 + change), "zone" + random.nextInt(count));
          settle(random, Set.of());
        } else {
          settle(random, Set.of(nodes.get(random.nextInt(nodes.size()))));
        }
      }
    }
  }

  private void assertSpread() {
    long available = members.get(0).stream().map(zones::get).distinct().count();
    for (Set<Endpoint> group : members.subList(1, members.size())) {
      assertThat(group).hasSize(3);
      assertThat(group.stream().map(zones::get).distinct()).hasSize((int) Math.min(3, available));
    }
  }

  @Test
  void aRemovalDoesNotWaitForANodeThatIsUnreachable() {
    begin(6);
    zones.remove(node(1));
    members.forEach(group -> group.remove(node(1)));
    members.get(0).add(node(1)); // it has the fewest replicas
    Placement now = new Placement(members, Set.of(node(4)), Set.of(), zones);
    assertThat(now.missing(node(1))).isEmpty();
    assertThat(members.get(0)).anyMatch(node -> !now.missing(node).isEmpty());
  }

  @Test
  void aReplacementInAThreeNodeClusterGetsAllReplicasOfTheLostNode() {
    begin(3);
    members.forEach(group -> group.remove(node(1)));
    Placement now = new Placement(members, Set.of(), Set.of(node(0), node(2), node(7)), zones);
    assertThat(now.missing(node(7))).containsExactly(1, 2);
    assertThat(now.missing(node(0))).isEmpty();
    assertThat(now.groupToRebalance(node(7))).isEqualTo(Optional.empty());
  }

  @Test
  void nothingMovesWhileAReplicasLocationIsUnknown() {
    begin(5);
    members.get(0).add(node(9));
    members.get(3).clear();
    Placement now = new Placement(members, Set.of(node(1)), Set.of(), zones);
    assertThat(now.missing(node(9))).isEmpty();
    assertThat(now.groupToRebalance(node(9))).isEmpty();
    assertThat(now.surplus(1)).isEmpty();
  }
}
