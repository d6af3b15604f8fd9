package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SurveyedCluster.member;
import static io.herald.persistence.replicated.membership.SurveyedCluster.node;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PlacementTest {
  private static final int CLUSTERS =
      Integer.getInteger("herald.placed-clusters", Volume.of(12, 1000));
  private static final int CHANGES = 6;

  private final Random random = new Random(Long.getLong("seed", 0));
  private SurveyedCluster cluster;

  private RaftMember anyMember() {
    return List.copyOf(cluster.zones.keySet()).get(random.nextInt(cluster.zones.size()));
  }

  private String anyZones(int nodes, int zones) {
    return random.ints(nodes, 0, zones).mapToObj(Integer::toString).collect(Collectors.joining());
  }

  private boolean mayShrink() {
    return cluster.zones.size() > Math.max(3, cluster.members.size() / 2);
  }

  private int remove(RaftMember member) {
    cluster.map = Removal.start(cluster.survey(), member);
    int copied = cluster.settle();
    assertThat(cluster.replicas(member)).isZero();
    cluster.zones.remove(member);
    return copied;
  }

  private void assertFair() {
    IntSummaryStatistics counts =
        cluster.zones.keySet().stream().mapToInt(cluster::replicas).summaryStatistics();
    assertThat(counts.getMax() - counts.getMin()).isLessThanOrEqualTo(1);
    assertThat(cluster.members.stream().skip(1))
        .hasSizeGreaterThanOrEqualTo(cluster.zones.size())
        .allMatch(group -> group.size() == 3);
    assertThat(cluster.members.get(0)).hasSize(cluster.zones.size() < 5 ? 3 : 5);
  }

  /** A group may lack a zone only if all nodes there have reached their limit. */
  private void assertSpread() {
    for (List<RaftMember> group : cluster.members) {
      Set<String> used = group.stream().map(cluster.zones::get).collect(Collectors.toSet());
      assertThat(cluster.zones.keySet())
          .allMatch(
              any ->
                  used.size() == group.size()
                      || used.contains(cluster.zones.get(any))
                      || cluster.replicas(any) == Placement.REPLICAS_MAX);
    }
  }

  @Test
  void replicasStayBalancedWithFewMovesAsNodesJoinAndLeave() {
    for (int i = 0; i < CLUSTERS; i++) {
      cluster = new SurveyedCluster("-".repeat(random.nextInt(3, 8)));
      for (int change = 0; change < CHANGES; change++) {
        if (mayShrink() && random.nextBoolean()) {
          RaftMember leaving = anyMember();
          int had = cluster.replicas(leaving);
          assertThat(remove(leaving)).isLessThanOrEqualTo(had + 2);
        } else {
          cluster.add("-");
          assertThat(cluster.settle())
              .isLessThanOrEqualTo(cluster.replicas(member(cluster.added - 1)) + 2);
        }
        assertFair();
      }
    }
  }

  /** With a subnet for each zone, the nodes of a zone have adjacent addresses. */
  @ParameterizedTest
  @ValueSource(strings = {"aabbcc", "aaabbbccc", "aabbccdd"})
  void aNewClusterHasNoTwoReplicasOfAGroupInOneZone(String letters) {
    cluster = new SurveyedCluster(letters);
    assertSpread();
    assertFair();
    assertThat(cluster.settle()).isZero();
  }

  @Test
  void replicasSpanAsManyZonesAsPossibleAsNodesJoinAndLeave() {
    for (int i = 0; i < CLUSTERS; i++) {
      int zones = random.nextInt(1, 5);
      cluster = new SurveyedCluster("-".repeat(random.nextInt(3, 8)));
      cluster.zones.replaceAll((member, none) -> anyZones(1, zones)); // set after the bootstrap
      for (int change = 0; change < CHANGES; change++) {
        if (mayShrink() && random.nextBoolean()) {
          remove(anyMember());
        } else {
          cluster.add(anyZones(1, zones));
          cluster.settle();
        }
        assertSpread();
      }
    }
  }

  /** Traffic is spread evenly over the keys, so a node's share of them is its share of the load. */
  @Test
  void aClusterGrowsToManyNodesInThreeZonesAndRepairsItself() {
    cluster = new SurveyedCluster("abc");
    for (int size : List.of(6, 15, Volume.of(24, 102, 102))) {
      cluster.add("abc".repeat((size - cluster.zones.size()) / 3));
      cluster.settle();
      assertFair();
      assertSpread();
      KeySpace keys = cluster.map.keys();
      Map<RaftMember, Long> shares =
          IntStream.range(0, 192) // as many keys as the largest cluster needs for even groups
              .mapToObj(key -> cluster.members.get(keys.groupOf(key)))
              .flatMap(List::stream)
              .collect(Collectors.groupingBy(member -> member, Collectors.counting()));
      assertThat(shares.values()).allMatch(share -> share <= 1.25 * 3 * 192 / size);
    }

    cluster.lose(11, 14, 17); // in one zone
    cluster.settle();
    assertThat(cluster.members)
        .allMatch(
            group -> group.stream().noneMatch(any -> cluster.silences.containsKey(any.node())));
    assertSpread();
  }

  @Test
  void noReplicaMovesUntilItsSizeIsKnown() {
    cluster = new SurveyedCluster("---");
    cluster.groupBytes = ReplicaStatus.Content.UNMEASURED;
    cluster.add("-");
    assertThat(cluster.settle()).as("for balance").isZero();
    cluster.map = Removal.start(cluster.survey(), member(0));
    assertThat(cluster.settle()).as("for a removal").isZero();
    cluster.groupBytes = 1;
    cluster.settle();
    assertThat(cluster.replicas(member(0))).isZero();
  }

  @Test
  void replicasComeToRestOnUnevenlyFilledDisks() {
    for (int i = 0; i < 4 * CLUSTERS; i++) {
      cluster = new SurveyedCluster(anyZones(random.nextInt(4, 9), random.nextInt(1, 5)));
      cluster.groupBytes = random.nextInt(5, 200);
      cluster
          .zones
          .keySet()
          .forEach(
              any ->
                  cluster.foreignBytes.put(
                      any, random.nextLong(SurveyedCluster.DISK_BYTES - 3 * cluster.groupBytes)));
      assertThat(cluster.settle()).isLessThanOrEqualTo(3 * cluster.members.size());
    }
  }

  @Test
  void replicasLeaveAFullDiskEvenIfASplitIsDue() {
    cluster = new SurveyedCluster("---");
    cluster.groupBytes = 100;
    cluster.foreignBytes.put(member(0), 700L);
    cluster.add("-");
    cluster.decide(true);
    assertThat(cluster.targets()).containsExactly(node(3));
    cluster.settle();
    assertThat(cluster.replicas(member(0))).isLessThanOrEqualTo(1);
  }

  @Test
  void onlyMissingReplicasUseTheReserveOfADisk() {
    cluster = new SurveyedCluster("---");
    cluster.reserveBytes = SurveyedCluster.DISK_BYTES;
    cluster.add("-");
    assertThat(cluster.settle()).isZero();
    assertThat(remove(member(0))).isEqualTo(6);
  }

  @Test
  void fullDisksSplitGroupsThatAreTooLargeToMoveOrSaySo() {
    cluster = new SurveyedCluster("---");
    cluster.groupBytes = 330;
    cluster.reserveBytes = 50;
    assertThat(cluster.warnings()).hasSize(3).allMatch(text -> text.contains("is full"));
    cluster.add("-");
    cluster.foreignBytes.put(member(3), 650L);
    cluster.decide(true);
    assertThat(cluster.targets()).isEmpty();
    assertThat(cluster.map.wantsSplit(cluster.map.keys().nextToSplit())).isTrue();
    assertThat(cluster.warnings()).isEmpty();
  }

  @Test
  void anotherZoneIsNoReasonToFillADisk() {
    cluster = new SurveyedCluster("----");
    cluster.zones.replaceAll((member, none) -> member.equals(member(0)) ? "a" : "b");
    cluster.groupBytes = 100;
    cluster.foreignBytes.put(member(0), 450L);
    assertThat(cluster.settle()).isZero();
  }

  @Test
  void movesWaitForCalmAndAreLimited() {
    cluster = new SurveyedCluster("-".repeat(40));
    cluster.zones.replaceAll((member, none) -> anyZones(1, 3));
    cluster.decide(false);
    assertThat(cluster.targets()).isEmpty();
    cluster.decide(true);
    cluster.decide(true);
    assertThat(cluster.targets())
        .hasSizeBetween(Placement.MOVES_MAX - 1, Placement.MOVES_MAX)
        .doesNotHaveDuplicates();
  }

  @Test
  void aSilentNodeIsReplacedAfterTheTimeoutAndMayReturn() {
    cluster = new SurveyedCluster("aabbcc");
    cluster.silences.put(node(0), SurveyedCluster.REPLACE_AFTER.minusSeconds(1));
    assertThat(cluster.settle()).isZero();
    cluster.lose(0);
    assertThat(Placement.plan(cluster.survey(), cluster.silences, Duration.ZERO, true).map())
        .isEqualTo(cluster.map);
    assertThat(cluster.settle()).isEqualTo(3);
    assertThat(cluster.replicas(member(1))).isEqualTo(6);
    cluster.silences.clear();
    cluster.settle();
    assertFair();
  }

  @Test
  void aRepairNeedsSpaceInASuitableZone() {
    cluster = new SurveyedCluster("aabbcc");
    cluster.groupBytes = 200;
    cluster.lose(0);
    cluster.decide(false);
    assertThat(cluster.targets()).containsExactly(node(1));
    assertThat(cluster.warnings()).hasSize(2).allMatch(text -> text.contains("in a suitable zone"));
  }

  @Test
  void onlyRemovalsProceedWhileAThirdIsSilent() {
    cluster = new SurveyedCluster("------");
    cluster.lose(0, 3);
    assertThat(cluster.settle()).isZero();
    assertThat(cluster.warnings()).singleElement().asString().contains("2 of 6 nodes are down");
    cluster.map = Removal.start(cluster.survey(), member(0));
    cluster.decide(true);
    assertThat(cluster.targets()).hasSize(3).doesNotContain(node(3));
  }

  @Test
  void aGroupWithoutALeaderStaysWhereItIsAndDelaysNoOther() {
    cluster = new SurveyedCluster("-------");
    List<RaftMember> stuck = cluster.members.get(1);
    cluster.lose(1, 3);
    cluster.settle();
    assertThat(cluster.members.get(1)).isEqualTo(stuck);
    assertThat(cluster.replicas(member(1))).isEqualTo(1);
    assertThat(cluster.replicas(member(3))).isEqualTo(1);
  }

  @Test
  void aMoveToASilentNodeGetsAnotherTarget() {
    cluster = new SurveyedCluster("-------");
    cluster.map = Removal.start(cluster.survey(), member(0));
    cluster.decide(false);
    Endpoint target = cluster.targets().get(0);
    cluster.silences.put(target, Placement.CANCEL_AFTER);
    cluster.decide(false);
    assertThat(cluster.targets()).hasSize(3).doesNotContain(target);
  }
}
