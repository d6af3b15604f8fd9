package io.herald.apps.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterLayout.Group;
import io.herald.cluster.membership.ClusterLayout.Node;
import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.cluster.membership.ClusterLayout.Replica;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ClusterResponse.Format;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.MemberResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What an operator is told about a replicated cluster. Nodes have one-letter names. */
class ClusterTextTest {
  @Test
  void deadNodesWithoutReplicasDoNotCountAsUnderReplication() {
    ClusterResponse cluster = cluster("abcdEFG", List.of(), group(1, "abc"));

    assertThat(cluster.inSyncReplicas()).hasValue(3);
    assertThat(cluster.replicationAlerts()).isEmpty();
    assertThat(text(cluster)).contains("d d:1 up 0 0 yes", "E:1 away");
  }

  @Test
  void stoppingANodeIsAnOutageOnlyForTheGroupsThatLoseTheirQuorum() {
    ClusterResponse cluster =
        cluster(
            "abcdEF",
            List.of(),
            group(0, "abc"),
            group(1, "abE"),
            group(2, "bcE"),
            group(3, "aEF"));

    assertThat(cluster.outageWithoutSelf(any -> true).orElseThrow())
        .contains("node a would leave Raft group 1 without a quorum", "topics");
    assertThat(cluster.groupsThatNeedSelf(any -> true))
        .extracting(GroupResponse::number)
        .containsExactly(1, 3);
  }

  @Test
  void aNodeThatIsStoppingOrCutOffDoesNotKeepTheQuorum() {
    ClusterResponse healthy = cluster("abc", List.of(), group(0, "abc"));

    assertThat(healthy.outageWithoutSelf(any -> true)).isEmpty();
    assertThat(healthy.outageWithoutSelf("b:1"::equals).orElseThrow())
        .contains("No node could be added");
    assertThat(
            cluster("abc", List.of(), cut(group(1, "abc"), "b", "c"))
                .outageWithoutSelf(any -> true))
        .isPresent();
    assertThat(
            cluster("abc", List.of(), cut(group(1, "abc"), "a", "c"))
                .outageWithoutSelf(any -> true))
        .isEmpty();
  }

  @Test
  void theFailuresThatAGroupToleratesDependOnItsNumberOfVoters() {
    ClusterResponse cluster =
        cluster("abcdE", List.of(), group(0, "abcdE"), group(1, "abcE"), group(2, "abcd"));

    assertThat(cluster.groups())
        .extracting(GroupResponse::failuresTolerated)
        .containsExactly(1, 0, 1);
    assertThat(cluster.inSyncReplicas()).hasValue(2);
    assertThat(text(cluster)).contains("FAILURES TOLERATED", "Raft group 1 is under-replicated");
  }

  @Test
  void theStatusSaysWhetherARollbackIsPossible() {
    ClusterResponse cluster = cluster("abc", List.of(), group(1, "abc"));

    assertThat(text(cluster.withFormat(Optional.of(new Format(9, 9, 10, "1.1", List.of("c:1"))))))
        .contains("Data format 9 is on. A rollback to 1.1 is possible until format 10 turns on.")
        .contains("waits until these nodes are upgraded and reachable: c.");
    for (int inUse : List.of(4, 5)) {
      assertThat(text(cluster.withFormat(Optional.of(new Format(inUse, 5, 5, "1.1", List.of())))))
          .contains(
              "format " + inUse + " is on. A rollback to a release before 1.1 is not possible.");
    }
  }

  @Test
  void aCutLinkIsNamedOnceAndCostsTheSpareReplica() {
    ClusterResponse cluster =
        cluster("abc", List.of(), cut(group(0, "abc"), "c", "b"), cut(group(1, "abc"), "c", "b"));

    assertThat(cluster.groups()).extracting(GroupResponse::failuresTolerated).containsOnly(0);
    assertThat(cluster.inSyncReplicas()).hasValue(2);
    assertThat(text(cluster))
        .containsOnlyOnce("cannot reach")
        .contains("Nodes b and c cannot reach each other.", "do not stop another node");
  }

  @Test
  void aNodeWithoutLinksIsNamedUnlessItIsDown() {
    assertThat(text(cluster("abc", List.of(), cut(cut(group(1, "abc"), "c", "a"), "c", "b"))))
        .contains("Node c has no working link to a or b.")
        .doesNotContain("cannot reach");
    assertThat(text(cluster("abE", List.of(), cut(cut(group(1, "abE"), "a", "E"), "b", "E"))))
        .doesNotContain("link", "cannot reach");
  }

  @Test
  void onlyRegisteredNodesAreListed() {
    assertThat(cluster("", List.of(), group(1, "abc")).members()).hasSize(4);
    assertThat(cluster("abC", List.of(), group(1, "abC")).members())
        .extracting(MemberResponse::address)
        .containsExactlyInAnyOrder("a:1", "b:1", "C:1");
  }

  @Test
  void aGroupWithoutAQuorumIsNamedWithSomeOfItsTopics() {
    ClusterResponse cluster =
        cluster("abcDE", List.of(), group(0, "abcDE"), group(1, "abc"), group(2, "aDE"));

    assertThat(cluster.inSyncReplicas()).hasValue(1);
    assertThat(cluster.groups().get(2).topics()).hasSize(1000);
    assertThat(text(cluster))
        .contains(
            "2 NO QUORUM 9 B - 0 a, D:1 (away), E:1 (away)",
            "Unavailable topics: t0, t1,",
            "t9 and 1990 more. Raft group 2 has no quorum on a, --lost=a:1",
            "Raft group 0 is under-replicated");

    assertThat(HeraldJson.text(cluster.withoutTopics())).doesNotContain("t0");
  }

  @Test
  void groupsWithTheSameProblemShareAParagraphAndADeadNodeHasOneStatus() {
    assertThat(text(cluster("aDE", List.of(), group(0, "aDE"), group(1, "aDE"))))
        .containsOnlyOnce("has no quorum")
        .contains("Each of the Raft groups 0, 1 has no quorum", "Node D:1 is away")
        .doesNotContain("active", "offline");
  }

  @Test
  void aRepairShowsItsProgressOrWhatBlocksIt() {
    List<String> full = List.of("no space");
    var adding = new Replica("d:1", ReplicaState.ADDING, true, 40, List.of());
    ClusterResponse moving = cluster("abCd", full, group(1, "abC", adding));
    ClusterResponse blocked = cluster("abCd", full, group(1, "abC"));

    assertThat(text(moving)).contains("1 d adding, 40% copied", "group 1 is under-replicated");
    assertThat(moving.inSyncReplicas()).hasValue(2);

    assertThat(text(blocked)).contains("No space.");
  }

  private static String text(ClusterResponse cluster) {
    return String.join(" ", new ClusterText(cluster, cluster.alerts()).lines())
        .replaceAll(" +", " ");
  }

  /** The same group, in which one node reports that it does not reach another. */
  private static Group cut(Group group, String from, String to) {
    List<Replica> replicas = new ArrayList<>();
    for (Replica old : group.replicas()) {
      List<String> unreachable = new ArrayList<>(old.unreachable());
      if (old.address().startsWith(from)) {
        unreachable.add(to + ":1");
      }
      replicas.add(new Replica(old.address(), old.state(), old.online(), 100, unreachable));
    }
    return new Group(
        group.number(), group.hasMessages(), group.leader(), replicas, 9, group.problem());
  }

  /** An uppercase letter is a dead node. */
  private static Group group(int number, String voters, Replica... added) {
    List<Replica> replicas = new ArrayList<>();
    for (int i = 0; i < voters.length(); i++) {
      char name = voters.charAt(i);
      replicas.add(
          new Replica(
              name + ":1", ReplicaState.MEMBER, Character.isLowerCase(name), 100, List.of()));
    }
    boolean hasQuorum = replicas.stream().filter(Replica::online).count() > voters.length() / 2;
    replicas.addAll(List.of(added));
    return new Group(
        number,
        number > 0,
        hasQuorum ? Optional.of("a:1") : Optional.empty(),
        replicas,
        9,
        hasQuorum
            ? Optional.empty()
            : Optional.of("Raft group %d has no quorum on a:1, --lost=a:1".formatted(number)));
  }

  /** Nodes a to d are running, whether or not they are registered. */
  private static ClusterResponse cluster(
      String registered, List<String> warnings, Group... groups) {
    List<Node> nodes = new ArrayList<>();
    for (int i = 0; i < registered.length(); i++) {
      char name = registered.charAt(i);
      nodes.add(new Node(name + ":1", "", NodeState.ACTIVE, Character.isLowerCase(name), 0, 1, 2));
    }
    List<MemberResponse> running =
        Stream.of("a", "b", "c", "d").map(name -> member(name, groups)).toList();
    return new ClusterResponse("herald", "a:1", "a:1", running)
        .with(
            new ClusterLayout(nodes, List.of(groups), warnings),
            group -> IntStream.range(0, 2000).mapToObj(n -> "t" + n).toList());
  }

  private static MemberResponse member(String name, Group... groups) {
    List<ReplicaSummary> replicas =
        Stream.of(groups)
            .filter(
                group -> group.replicas().stream().anyMatch(it -> it.address().startsWith(name)))
            .map(
                it ->
                    new ReplicaSummary(it.number(), "", 1, "", 0, 0, 0, it.leader().isPresent(), 0))
            .toList();
    return new MemberResponse(
        name, name + ":1", "up", List.of(), true, "", "", "", "", "", 0, 0, replicas);
  }
}
