package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.config.Endpoint;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Splits, moves, repair and recovery, with Raft and real files. */
@Tag("long")
class ReplicaScalingTest extends ThreeMachines {
  private final List<String> ids = IntStream.rangeClosed(1, 6).mapToObj(this::idIn).toList();
  private int rounds;

  ReplicaScalingTest() {
    replaceAfter = Duration.ofSeconds(20);
  }

  @Test
  void sixMachinesShareTheDataSurviveTheLossOfTwoAndShrinkAgain() throws Exception {
    for (int i = 0; i < 3; i++) {
      addMachine();
    }
    awaitAll();
    awaitReplicas(0, 3, 3, 3, 3, 3, 3);
    for (Machine machine : machines) {
      Await.until(
          "it lists all logs",
          () -> machine.replicas().allIds(machine.store()::ids),
          all -> all.size() == ids.size() && all.containsAll(ids));
    }

    List<Integer> hosts = IntStream.range(0, 6).filter(i -> has(i, idIn(1))).boxed().toList();
    int asked = IntStream.range(0, 6).filter(i -> !hosts.contains(i)).findFirst().orElseThrow();
    ReplicationService replicas = machines[asked].replicas();
    Set<Endpoint> lost = Set.of(members.get(hosts.get(0)), members.get(hosts.get(1)));
    Endpoint survivor = members.get(hosts.get(2));
    stop(hosts.get(0));
    stop(hosts.get(1));
    Await.until(
        "the reason is known",
        LIMIT,
        () -> replicas.leadership().unavailableReason(1).orElse(""),
        reason -> reason.contains("survives on " + survivor) && reason.contains("recover --lost="));
    Await.until(
        "the node serves other groups", LIMIT, replicas::unavailableReason, Optional::isEmpty);
    assertThat(replicas.recover(Set.of(survivor), true))
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withMessageContaining("responding");
    assertThat(replicas.recover(lost, false).toCompletableFuture().get().groups())
        .anySatisfy(
            group -> {
              assertThat(group.number()).isEqualTo(1);
              assertThat(group.topics()).containsExactly("orders");
              RecoveryReport.Replica best = group.replicas().get(0);
              assertThat(best.address()).isEqualTo(survivor.toString()).isEqualTo(group.address());
              assertThat(best.source()).isEqualTo(RecoveryReport.Source.COMPLETE);
              assertThat(List.of(best.bytes(), best.lastIndex())).allMatch(number -> number > 0);
            });
    awaitReplicas(asked, 4, 4, 5, 5);
    assertThatThrownBy(() -> start(hosts.get(0))).hasMessageContaining("has been removed");

    remove(asked, survivor);
    stop(hosts.get(2));
    awaitReplicas(asked, 6, 6, 6);
  }

  @Test
  void theReplicasOfASilentMachineAreRebuiltAndItCanReturn() throws Exception {
    writeRound();
    stop(2);
    addMachine();
    Await.until(() -> "all is copied", UNTIL_FIT, () -> ids.stream().allMatch(id -> has(3, id)));
    awaitReplicas(0, 6, 6, 6);

    start(2);
    awaitReplicas(0, 4, 4, 5, 5);
  }

  @Test
  void theLastOfThreeMachinesServesAgainOnceASecondHasJoined() throws Exception {
    awaitReplicas(0, 6, 6, 6);
    stopAll();
    start(0);
    assertThat(machines[0].replicas().recover(Set.of(members.get(1), members.get(2)), false))
        .succeedsWithin(LIMIT);
    Await.until(
        "it is alone",
        LIMIT,
        () -> machines[0].leadership().unavailableReason(1).orElse(""),
        reason -> reason.contains("only one replica"));
    assertThat(
            Await.isMetWithin(Duration.ofSeconds(4), () -> machines[0].leaderEpoch(ID).isPresent()))
        .isFalse();
    assertThatThrownBy(() -> start(1)).hasMessageContaining("has been removed");

    for (int i = 1; i < 3; i++) {
      delete("node" + i);
      start(i);
      writeRound();
    }
    awaitAll();
    awaitReplicas(0, 6, 6, 6);
    Await.until(
        "the leader knows of the recovery",
        () ->
            machines[home(ID)]
                .leaderEpoch(ID)
                .filter(own -> own.recoveredMillis() > 0)
                .isPresent());
  }

  private void writeRound() {
    rounds++;
    ids.forEach(id -> store(id, rounds, "event " + rounds));
  }

  /** Keeps writing until nothing moves and the running machines have this many complete logs. */
  private void awaitReplicas(int asked, Integer... sorted) {
    BooleanSupplier isPlaced = () -> isSettled(asked) && logCounts().equals(List.of(sorted));
    Await.until(
        () -> "they are placed: " + logCounts() + " " + machines[asked].replicas().layout(),
        UNTIL_FIT,
        () -> {
          writeRound();
          return Await.isMetWithin(Duration.ofMillis(500), isPlaced::getAsBoolean);
        });
    List<String> events =
        IntStream.rangeClosed(1, rounds).mapToObj(round -> "event " + round).toList();
    for (String id : ids) {
      Await.until(
          () -> "all replicas have " + id,
          LIMIT,
          () ->
              running().filter(i -> has(i, id) && machines[i].read(id).equals(events)).count()
                  == 3);
    }
  }

  private boolean isSettled(int asked) {
    return machines[asked].replicas().layout().groups().stream()
        .flatMap(group -> group.replicas().stream())
        .allMatch(
            replica -> replica.online() && replica.state() == ClusterLayout.ReplicaState.MEMBER);
  }

  private List<Integer> logCounts() {
    return running()
        .mapToObj(i -> (int) ids.stream().filter(id -> has(i, id)).count())
        .sorted()
        .toList();
  }

  private IntStream running() {
    return IntStream.range(0, machines.length).filter(i -> machines[i] != null);
  }

  private boolean has(int machine, String id) {
    return machines[machine].store().highestSequenceNrs().containsKey(id);
  }
}
