package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SurveyedCluster.member;
import static io.herald.persistence.replicated.membership.SurveyedCluster.node;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.membership.ClusterLayout;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RemovalTest {
  private static int remove(SurveyedCluster cluster, int number) {
    RaftMember disk = Removal.diskAt(cluster.map, node(number));
    cluster.map = Removal.start(cluster.survey(), disk);
    return progress(cluster, disk).remainingReplicas();
  }

  private static ClusterLayout.Removal progress(SurveyedCluster cluster, RaftMember disk) {
    return Removal.progress(cluster.survey(), disk, cluster.plan());
  }

  @Test
  void aRemovalSaysWhatItIsWaitingForAndCanBeCanceled() {
    var cluster = new SurveyedCluster("---");
    cluster.add("--");
    cluster.decide(false);
    cluster.silences.put(node(1), Duration.ZERO);
    remove(cluster, 0);
    assertThat(progress(cluster, member(0)).obstacles())
        .hasSize(3)
        .allMatch(text -> text.contains("because " + node(1) + " is down"));

    cluster.map = Removal.cancel(cluster.map, member(0));
    assertThatThrownBy(() -> progress(cluster, member(0))).hasMessageContaining("canceled");
    cluster.silences.clear();
    cluster.settle();
    assertThat(cluster.replicas(member(0))).isPositive();
  }

  @Test
  void aMoveToNodesWithoutTheArchiveIsBlocked() {
    var cluster = new SurveyedCluster("---");
    cluster.add("---");
    IntStream.range(0, 6)
        .forEach(number -> cluster.archives.put(member(number), number < 3 ? 1 : 2));
    cluster.decide(false);
    IntStream.range(0, 3).forEach(number -> remove(cluster, number));
    cluster.settle();
    assertThat(cluster.members.get(1))
        .filteredOn(each -> cluster.archives.get(each) == 1)
        .hasSize(2);
    assertThat(progress(cluster, member(2)).obstacles().toString()).contains("--archive");
  }

  @Test
  void aNewDiskAtTheSameAddressIsNotRemoved() {
    var cluster = new SurveyedCluster("----");
    remove(cluster, 0);
    var successor = new RaftMember("new", node(0));
    cluster.zones.put(successor, cluster.zones.remove(member(0)));
    cluster.decide(false);
    assertThat(Removal.start(cluster.survey(), member(0))).isEqualTo(cluster.map);
    cluster.settle();
    assertThat(progress(cluster, member(0)))
        .isEqualTo(new ClusterLayout.Removal(member(0).toString(), 0, false, List.of()));
    assertThat(cluster.replicas(successor)).isPositive();
  }

  @Test
  void aNewNodeGetsAllReplicasOfADeadOneWhoseDiskIsThenRejected() {
    var cluster = new SurveyedCluster("---");
    cluster.silences.put(node(1), Duration.ZERO);
    assertThatThrownBy(() -> remove(cluster, 1)).hasMessageContaining("Start another node first");
    cluster.add("-");
    cluster.decide(false);
    assertThat(remove(cluster, 1)).isEqualTo(4);
    assertThat(cluster.settle()).isEqualTo(3);
    assertThat(remove(cluster, 1)).isZero();
    assertThat(cluster.identity(member(1)).removalReason()).isPresent();
    assertThatThrownBy(() -> remove(cluster, 9)).hasMessageContaining("is not a member");
  }

  @Test
  void aNodeWithoutReplicasStaysIfAnotherRemovalNeedsIt() {
    var cluster = new SurveyedCluster("---");
    cluster.add("-");
    cluster.decide(false);
    assertThat(remove(cluster, 0)).isEqualTo(4);
    assertThatThrownBy(() -> remove(cluster, 3)).hasMessageContaining("Start another node first");
  }

  @Test
  void aSilentNodeDoesNotCountAsStaying() {
    var cluster = new SurveyedCluster("---");
    cluster.add("-");
    cluster.decide(false);
    cluster.silences.put(node(1), Duration.ZERO);
    assertThatThrownBy(() -> remove(cluster, 0)).hasMessageContaining("only 2 would be running");
    assertThat(remove(cluster, 1)).isEqualTo(4);
  }

  @Test
  void theOnlyCopiesOfAGroupAreNotBannedWhileTheyAreSilent() {
    var cluster = new SurveyedCluster("------");
    IntStream.of(1, 2, 3).forEach(number -> remove(cluster, number));
    List<RaftMember> stuck = cluster.members.get(1);
    cluster.settle();
    cluster.members.set(1, stuck); // it is still being copied
    cluster.lose(1, 2, 3);
    cluster.decide(false);
    assertThat(cluster.map.removed()).isEmpty();
    assertThat(remove(cluster, 1)).isOne();
    assertThat(progress(cluster, member(1)).obstacles().toString())
        .contains("reconnect %s, %s or %s".formatted(node(1), node(2), node(3)));
  }

  @Test
  void aGroupWithoutAQuorumNeedsARecoveryInstead() {
    var cluster = new SurveyedCluster("-----");
    cluster.lose(1, 2);
    assertThatThrownBy(() -> remove(cluster, 1))
        .hasMessageEndingWith("herald cluster recover --lost=" + node(1) + "," + node(2));
  }

  @Test
  void theRemainingNodesMustStoreAllReplicas() {
    var cluster = new SurveyedCluster("-".repeat(13));
    IntStream.range(0, 9).forEach(number -> assertThat(remove(cluster, number)).isPositive());
    assertThatThrownBy(() -> remove(cluster, 9)).hasMessageContaining("are too few");
  }
}
