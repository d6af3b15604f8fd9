package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SurveyedCluster.member;
import static io.herald.persistence.replicated.membership.SurveyedCluster.node;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.RecoveryReport.Source;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Recovery.Restart;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecoveryTest {
  /** Group 0 is on nodes 0 to 4, and any other on the node with its number and the next two. */
  private final SurveyedCluster cluster = new SurveyedCluster("-------");

  private final Map<Endpoint, Long> leftovers = new HashMap<>();

  private Recovery recover(int... lost) {
    Survey survey = cluster.survey();
    return Recovery.of(
        survey,
        Arrays.stream(lost).mapToObj(SurveyedCluster::node).collect(Collectors.toSet()),
        survey.statuses().keySet(),
        survey.statuses().keySet().stream()
            .collect(Collectors.toMap(node -> node, node -> storedBytes(survey, node))),
        1000);
  }

  private long[] storedBytes(Survey survey, Endpoint node) {
    return survey.groups().mapToLong(any -> leftovers.getOrDefault(node, 0L)).toArray();
  }

  @Test
  void anIncompleteReplicaRanksByWhatItStores() {
    cluster.lose(1);
    var empty = new ReplicaStatus.Content(0, -1, 0, 100, true);
    cluster.report =
        part ->
            part.number() != 1
                ? Optional.of(part)
                : Optional.of(SurveyedCluster.with(part, empty))
                    .filter(any -> part.self().equals(member(3))); // the other one is damaged
    assertThat(recover(1).restarts().get(0).source()).isEqualTo(Source.NONE);
    leftovers.put(node(2), 1L);
    assertThat(recover(1).restarts())
        .map(RecoveryTest::choice)
        .containsExactly(List.of(1, member(2), Source.INCOMPLETE));
  }

  @Test
  void onlyGroupsWithoutAQuorumRestartAndTheLostDisksAreRejected() {
    cluster.lose(1, 3);
    Recovery recovery = recover(1, 3);
    assertThat(recovery.restarts())
        .map(RecoveryTest::choice)
        .containsExactly(List.of(1, member(2), Source.COMPLETE));
    assertThat(recovery.restarts().get(0).survivors())
        .containsExactly(new RecoveryReport.Replica(node(2).toString(), Source.COMPLETE, 0, 1, 9));
    assertThat(recovery.map().removed()).containsExactly(member(1), member(3));
    assertThat(recovery.map().group(1).epoch(1))
        .isGreaterThan(cluster.map.group(1).epoch(1_000_000));
    assertThat(recovery.map().merge(cluster.map)).isEqualTo(recovery.map());
    assertThat(cluster.identity(member(2)).learning(recovery.map()).recovering())
        .containsExactly(1);
    assertThat(recovery.map().recovered(1, member(4), 5).group(1).recoveredMillis())
        .isGreaterThan(1000);
  }

  @Test
  void aRemovedDiskIsObsoleteUnlessItMayHaveTheOnlyCopy() {
    DiskIdentity disk = cluster.identity(member(1));
    var unchanged = List.copyOf(cluster.survey().statuses().values());
    List<List<RaftMember>> before = List.copyOf(cluster.members);
    cluster.members.replaceAll(all -> all.stream().filter(any -> !any.equals(member(1))).toList());
    var healthy = List.copyOf(cluster.survey().statuses().values());
    DiskIdentity removed = disk.learning(cluster.map.without(List.of(member(1))));
    assertThat(removed.obsoleteAmong(healthy, true)).isTrue();
    assertThat(removed.obsoleteAmong(unchanged, true)).as("while a member").isFalse();
    assertThat(removed.obsoleteAmong(List.of(), true)).isFalse();
    assertThat(disk.obsoleteAmong(healthy, true)).isFalse();

    Collections.copy(cluster.members, before);
    cluster.lose(1, 3);
    var others = cluster.survey().statuses().values();
    assertThat(removed.obsoleteAmong(others, true)).as("without a quorum").isFalse();
    DiskIdentity lost = disk.learning(recover(1, 3).map());
    assertThat(lost.obsoleteAmong(others, true)).isFalse();
    for (int group : disk.claims().keySet()) {
      lost = lost.releasing(group);
    }
    assertThat(lost.obsoleteAmong(others, true)).as("logs without a claim").isFalse();
    assertThat(lost.obsoleteAmong(others, false)).isTrue();
  }

  @Test
  void anUnavailableGroupSaysWhatItNeeds() {
    cluster.lose(1, 3);
    assertThat(cluster.survey().problem(1).orElseThrow())
        .contains("survives on " + node(2), "Restart or reconnect " + node(1))
        .endsWith("recover --lost=" + node(1) + "," + node(3));
    cluster.members.set(1, List.of(member(2)));
    assertThat(cluster.survey().problem(1).orElseThrow()).contains("only one replica");
  }

  @Test
  void everyNodeMustEitherRespondOrBeNamed() {
    cluster.lose(1);
    assertThatThrownBy(() -> recover(1)).hasMessageContaining("nothing to recover");
    cluster.lose(3);
    assertThatThrownBy(() -> recover(1)).hasMessageContaining("no response from " + node(3));
    assertThatThrownBy(() -> recover(1, 2, 3)).hasMessageContaining("still responding: " + node(2));
    assertThatThrownBy(() -> recover(1, 3, 9)).hasMessageContaining("not a member: " + node(9));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 4})
  void theNewestReplicaIsTheSourceAndATotalLossIsAnnounced(int newest) {
    cluster.lose(1, 2, 3);
    cluster.report =
        part -> Optional.of(inTerm(part, List.of(), part.self().equals(member(newest)) ? 2 : 1));
    List<Restart> restarts = recover(1, 2, 3).restarts();
    assertThat(choice(restarts.get(0))).isEqualTo(List.of(0, member(newest), Source.COMPLETE));
    assertThat(restarts.get(1).source()).isEqualTo(Source.NONE);
  }

  private ReplicaStatus inTerm(ReplicaStatus part, List<RaftMember> leaving, int term) {
    return cluster.part(part.number(), part.self(), false, part.members(), leaving, term);
  }

  @Test
  void aClaimWithoutAReplicaHasNoVote() {
    cluster.lose(1);
    cluster.report =
        part ->
            Optional.of(part).filter(any -> part.number() != 1 || !part.self().equals(member(2)));
    assertThat(recover(1).restarts())
        .map(RecoveryTest::choice)
        .containsExactly(List.of(1, member(3), Source.COMPLETE));
  }

  /** See "Known gaps" in docs/reliability.md. */
  @Test
  void aGroupWhoseLeavingMemberHasTheLongestLogRestartsFromIt() {
    cluster.members.set(1, List.of(member(1), member(2), member(3), member(4)));
    cluster.lose(1);
    cluster.report =
        part ->
            Optional.of(
                part.number() == 1 && part.self().equals(member(4))
                    ? inTerm(part, List.of(member(4)), 2)
                    : inTerm(part, List.of(), 1));
    assertThat(recover(1).restarts())
        .map(RecoveryTest::choice)
        .containsExactly(List.of(1, member(4), Source.COMPLETE));
  }

  /** The parent's replica never reaches the split if it is damaged or no longer a member. */
  @Test
  void aChildRestartsFromTheDataThatAReplicaOfItsParentLeavesBehind() {
    int parent = cluster.map.keys().nextToSplit();
    int child = cluster.map.groups().size();
    RaftMember self = cluster.members.get(parent).get(0);
    DiskIdentity own =
        cluster
            .identity(self)
            .learning(cluster.map.split(cluster.members.get(parent)).recovered(child, self, 1));
    assertThat(own.claimingRecovered().founds(child)).isFalse();
    assertThat(own.mayChange(parent)).isTrue();
    assertThat(own.recovers("partition|/7")).isTrue();
    assertThat(own.recovers("partition|/0")).isFalse();
    assertThat(own.releasing(parent).claimingRecovered().founds(child)).isTrue();
  }

  private static List<Object> choice(Restart restart) {
    return List.of(restart.group(), restart.founder(), restart.source());
  }
}
