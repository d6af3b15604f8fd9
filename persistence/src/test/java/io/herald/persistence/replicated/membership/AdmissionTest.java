package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SurveyedCluster.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission.Step;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.DiskIdentity.Restored;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AdmissionTest {

  /**
   * Stale DNS or wrong seeds can point to a node whose groups are further ahead than this node's.
   */
  @Test
  void noReplicaIsDeletedBecauseOfAnotherCluster() {
    RaftMember self = member(1);
    RaftMember foreign = member(2);
    DiskIdentity own = founder(self);
    NodeStatus theirs =
        founder(foreign).status("herald", "", Optional.empty(), List.of(), Set.of());
    assertThat(own.trusts(theirs)).isFalse();
    assertThat(founder(foreign).trusts(theirs)).isTrue();
    assertThat(
            NodeStatus.replicas(
                new SurveyedCluster("---").survey().statuses(),
                founder(foreign).map().orElseThrow().group(1).id()))
        .isEmpty();
  }

  private static DiskIdentity founder(RaftMember self) {
    return DiskIdentity.of(self, 0, Optional.empty())
        .in(Cluster.begin("herald", self, List.of(self), 3));
  }

  @Test
  void aReplicaIsNotDeletedOnTheWordOfADeposedLeader() {
    var cluster = new SurveyedCluster("---");
    List<RaftMember> old = List.of(member(0), member(1), member(2));
    ReplicaStatus joining = cluster.part(1, member(3), false, old, List.of(), 5);
    for (int term = 4; term <= 5; term++) {
      ReplicaStatus leader = cluster.part(1, member(0), true, old, List.of(), term);
      assertThat(Admission.next(member(3), Optional.of(joining), List.of(leader), false))
          .isEqualTo(term == 5 ? Step.PASS : Step.WAIT);
    }
  }

  @Test
  void seedsWithoutReplicasPreventASecondCluster() {
    var cluster = new SurveyedCluster("---");
    cluster.add("--");
    cluster.decide(false);
    Map<Endpoint, NodeStatus> answers = cluster.survey().statuses();
    List<Endpoint> seeds = List.of(member(0).node(), member(3).node(), member(4).node());
    answers.keySet().retainAll(seeds.subList(1, 3));
    NodeStatus wiped = status(new RaftMember("new", seeds.get(0)), Set.of());
    assertThat(Admission.enter(wiped, false, seeds, answers).cluster()).isEmpty();
  }

  @Test
  void noSeedBootstrapsWhileANodeThatHasContactedOneOfThemIsSilent() {
    List<Endpoint> seeds = IntStream.rangeClosed(1, 3).mapToObj(i -> member(i).node()).toList();
    NodeStatus contacted =
        DiskIdentity.of(member(3), 0, Optional.empty())
            .contacted(List.of(member(4).node()))
            .status("herald", "", Optional.empty(), List.of(), Set.of());
    var answers = new HashMap<>(Map.of(seeds.get(1), newcomer(2), seeds.get(2), contacted));
    assertThat(Admission.enter(newcomer(1), false, seeds, answers).reason())
        .startsWith("Waiting for " + member(4).node());
    answers.put(member(4).node(), newcomer(4));
    assertThat(Admission.enter(newcomer(1), false, seeds, answers).cluster()).isPresent();
  }

  @Test
  void aRestoredSeedNeedsTheSameResponsesAsAnEmptyOne() {
    List<Endpoint> seeds = IntStream.rangeClosed(1, 3).mapToObj(i -> member(i).node()).toList();
    var answers = new HashMap<>(Map.of(seeds.get(0), newcomer(1)));
    assertThat(Admission.enter(newcomer(2), true, seeds, answers).reason())
        .startsWith("Waiting for " + seeds.get(2));
    answers.put(
        seeds.get(2),
        DiskIdentity.of(member(3), 0, Optional.empty())
            .contacted(List.of(member(4).node()))
            .status("herald", "", Optional.empty(), List.of(), Set.of()));
    assertThat(Admission.enter(newcomer(2), true, seeds, answers).reason())
        .startsWith("Waiting for " + member(4).node());
    answers.put(seeds.get(2), newcomer(3));
    assertThat(
            Admission.enter(newcomer(2), true, seeds, answers).cluster().orElseThrow().founders())
        .containsExactly(member(2));
  }

  @Test
  void theFirstRestoredSeedBootstrapsWithAllThatHaveItsPoint() {
    List<NodeStatus> all = List.of(newcomer(1), restored(2, "p"), restored(3, "p"), newcomer(4));
    for (int waiting : List.of(0, 2, 3)) {
      assertThat(enter(all.get(waiting), all).reason())
          .isEqualTo("Waiting for " + member(2).node() + " to bootstrap the cluster");
    }
    Cluster cluster = enter(all.get(1), all).cluster().orElseThrow();
    assertThat(cluster.founders()).containsExactly(member(2), member(3));
    assertThat(cluster.point()).contains("p");
    assertThat(cluster.restoredMillis()).as("the latest restore").isEqualTo(3);
    assertThat(cluster.initialMap().groups()).hasSize(5).allMatch(ClusterMap.Group::inheritsData);
  }

  @Test
  void seedsWithDifferentDataDoNotBootstrap() {
    List<NodeStatus> all = List.of(restored(1, "p"), restored(2, "q"), newcomer(3));
    for (NodeStatus own : all) {
      Admission.Entry entry = enter(own, all);
      assertThat(entry.cluster()).isEmpty();
      assertThat(entry.isFatal()).isEqualTo(own.restored().isPresent());
      assertThat(entry.reason())
          .contains(member(1).node() + " has p, " + member(2).node() + " has q", "Choose one");
    }
    List<NodeStatus> used = List.of(restored(1, "p"), newcomer(2), newcomer(3));
    assertThat(Admission.enter(newcomer(3), true, nodes(used), answers(newcomer(3), used)))
        .matches(entry -> entry.isFatal() && entry.reason().contains("both have data"));
  }

  @Test
  void aRestoredNodeJoinsOnlyAClusterThatStartedFromItsPoint() {
    List<NodeStatus> all = List.of(restored(1, "p"), restored(2, "p"), restored(3, "p"));
    Cluster cluster = enter(all.get(0), all).cluster().orElseThrow();
    DiskIdentity joined = DiskIdentity.of(member(1), 0, all.get(0).restored()).in(cluster);
    assertThat(joined.restored()).as("its data may change from now on").isEmpty();
    List<NodeStatus> running = List.of(status(joined), all.get(1), all.get(2));

    assertThat(enter(all.get(1), running).cluster()).contains(cluster);
    assertThat(enter(restored(4, "p"), all).isFatal()).as("it need not be a seed").isFalse();
    assertThat(enter(restored(4, "p"), running).reason()).startsWith("This node will join once");
    Admission.Entry other = enter(restored(4, "q"), running);
    assertThat(other.isFatal()).isTrue();
    assertThat(other.reason()).contains("point q", member(1).node() + " started from p");
    assertThat(enter(all.get(1), List.of(status(founder(member(1))))).isFatal()).isTrue();
    assertThat(
            Admission.enter(newcomer(2), true, nodes(all), answers(newcomer(2), running)).isFatal())
        .isTrue();
  }

  private static Admission.Entry enter(NodeStatus own, List<NodeStatus> seeds) {
    return Admission.enter(own, own.restored().isPresent(), nodes(seeds), answers(own, seeds));
  }

  private static List<Endpoint> nodes(List<NodeStatus> all) {
    return all.stream().map(each -> each.self().node()).toList();
  }

  private static Map<Endpoint, NodeStatus> answers(NodeStatus own, List<NodeStatus> all) {
    Map<Endpoint, NodeStatus> answers = new HashMap<>();
    all.forEach(each -> answers.put(each.self().node(), each));
    answers.remove(own.self().node());
    return answers;
  }

  private static NodeStatus restored(int number, String point) {
    return status(DiskIdentity.of(member(number), 0, Optional.of(new Restored(point, number))));
  }

  private static NodeStatus status(DiskIdentity disk) {
    return disk.status("herald", "", Optional.empty(), List.of(), Set.of());
  }

  /** In Kubernetes, a name may resolve to its pod's previous address. */
  @Test
  void aClusterBootstrapsOnlyWhenAllSeedsAreDistinctNodes() {
    List<Endpoint> seeds = IntStream.rangeClosed(1, 3).mapToObj(i -> member(i).node()).toList();
    for (int third = 2; third <= 3; third++) {
      Map<Endpoint, NodeStatus> answers =
          Map.of(seeds.get(1), newcomer(2), seeds.get(2), newcomer(third));
      assertThat(Admission.enter(newcomer(1), false, seeds, answers).cluster().isPresent())
          .isEqualTo(third == 3);
    }
  }

  /** Without an explanation, an operator might delete a directory that is still needed. */
  @Test
  void aWaitingNodeReportsWhatIsMissing() {
    List<RaftMember> members = List.of(member(1), member(2), member(3));
    List<Endpoint> seeds = members.stream().map(RaftMember::node).toList();
    Map<Endpoint, NodeStatus> second = Map.of(seeds.get(1), newcomer(2));
    assertThat(Admission.whyNoLeader(newcomer(1), 0, members, seeds, Map.of()))
        .isEqualTo(
            "Waiting for %s or %s: a leader needs the votes of 2 of the 3 replicas"
                .formatted(seeds.get(1), seeds.get(2)));
    NodeStatus renewed = status(new RaftMember("new", seeds.get(0)), Set.of());
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, second))
        .startsWith("Waiting for " + seeds.get(2) + ", which may have data")
        .endsWith(
            seeds.get(0)
                + " came back with a new or damaged disk and cannot vote. Do not delete any data directory");
    assertThat(Admission.whyNoLeader(status(member(1), Set.of(0)), 0, members, seeds, second))
        .isEqualTo(Admission.whyNoLeader(renewed, 0, members, seeds, second));
    NodeStatus replaced = status(new RaftMember("other", seeds.get(1)), Set.of());
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, Map.of(seeds.get(1), replaced)))
        .startsWith("No leader can be elected")
        .endsWith("see herald cluster recover");
    String soon = "Waiting for the replicas to elect a leader";
    assertThat(Admission.whyNoLeader(newcomer(1), 0, members, seeds, second)).isEqualTo(soon);
    Map<Endpoint, NodeStatus> all = Map.of(seeds.get(1), newcomer(2), seeds.get(2), newcomer(3));
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, all)).isEqualTo(soon);
  }

  private static NodeStatus newcomer(int number) {
    return status(member(number), Set.of());
  }

  private static NodeStatus status(RaftMember self, Set<Integer> quarantined) {
    return DiskIdentity.of(self, 0, Optional.empty())
        .status("herald", "", Optional.empty(), List.of(), quarantined);
  }
}
