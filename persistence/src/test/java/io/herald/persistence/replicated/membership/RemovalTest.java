package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SurveyedCluster.member;
import static io.herald.persistence.replicated.membership.SurveyedCluster.node;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RemovalTest {
  private static int remove(SurveyedCluster cluster, int number) {
    Removal removal = Removal.of(cluster.survey(), node(number));
    cluster.map = removal.map();
    return removal.remainingReplicas();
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
    assertThat(cluster.identity(member(1)).rejection()).isPresent();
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
  void aGroupWithoutAQuorumNeedsARecoveryInstead() {
    var cluster = new SurveyedCluster("-----");
    cluster.lose(1, 2);
    assertThatThrownBy(() -> remove(cluster, 1))
        .hasMessageEndingWith("herald cluster recover --lost=" + node(1) + "," + node(2));
  }

  @Test
  void theRemainingNodesMustHoldAllReplicas() {
    var cluster = new SurveyedCluster("-".repeat(13));
    IntStream.range(0, 9).forEach(number -> assertThat(remove(cluster, number)).isPositive());
    assertThatThrownBy(() -> remove(cluster, 9)).hasMessageContaining("are too few");
  }
}
