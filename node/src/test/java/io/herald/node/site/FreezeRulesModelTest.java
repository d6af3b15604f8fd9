package io.herald.node.site;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.SiteState;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.membership.SiteState.Report;
import io.herald.config.Endpoint;
import io.herald.node.site.FreezeRules.Local;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/**
 * Runs {@link FreezeRules} on two to five nodes, with lost and late reports, restarts, a removal
 * and overlapping requests. {@code -Dseed=N} replays a run.
 */
class FreezeRulesModelTest {
  private static final int STEPS = 1500;
  private static final int CALM_ROUNDS = 10;

  /** What the seeds must reach, or the checks would prove little. */
  private enum Situation {
    FROZEN_DESPITE_FAULTS,
    FROZEN_WITHOUT_THE_REMOVED_NODE,
    FROZEN_WHILE_A_MEMBER_HAS_UNFROZEN,
    UNFREEZE_OVERRIDES_AN_UNKNOWN_FREEZE,
    RESTART_LOSES_A_STEP,
    REPORT_IS_OVERTAKEN,
    REQUEST_IS_REJECTED
  }

  private final Set<Situation> reached = EnumSet.noneOf(Situation.class);

  @Test
  void noNodeIsFrozenBeforeAllMembersHaveStoppedWritingAndAllConverge() {
    long first = Seeds.first();
    System.out.println("FreezeRulesModelTest: -Dseed=" + first);
    for (int i = 0; i < Volume.of(500, 10_000); i++) {
      try {
        new Site(first + i).run();
      } catch (AssertionError failure) {
        throw new AssertionError("-Dseed=" + (first + i) + ": " + failure.getMessage(), failure);
      }
    }
    assertThat(reached).containsExactly(Situation.values());
  }

  private record Heartbeat(Node from, Node to, Report report) {}

  /** A process, its disk and its writers. */
  private static final class Node {
    final Endpoint address;
    final Map<Endpoint, Report> heard = new HashMap<>();

    /** The steps at which its writers were idle, with that step on the disk. */
    final Set<Long> completed = new HashSet<>();

    Set<Endpoint> members = Set.of();
    SiteState disk = SiteState.INITIAL;
    Local own = Local.startingFrom(disk);
    SiteState inWork; // null unless it is being stored and completed
    boolean isCutOff;

    Node(int index) {
      address = new Endpoint("node" + index, 4170);
    }

    FreezeRules rules() {
      return new FreezeRules(address, own, members, heard, true);
    }

    void update(UnaryOperator<SiteState> change) {
      own = own.with(change.apply(own.state()));
      own = rules().next();
    }

    /** Takes one of three steps, between which anything can happen: read, write and check. */
    void work(boolean isObstructed) {
      if (inWork == null) {
        inWork = own.hasWork() ? own.state() : null;
      } else if (isObstructed) {
        inWork = null;
        own = own.checked(Optional.of("the disk or a topic is busy"));
      } else if (!inWork.equals(disk)) {
        disk = inWork;
        own = own.stored(disk);
      } else {
        completed.add(disk.step());
        inWork = null;
        own = own.checked(Optional.empty());
        update(same -> same);
      }
    }

    void restart() {
      own = Local.startingFrom(disk);
      inWork = null;
      members = Set.of();
      heard.clear();
      update(same -> same);
    }
  }

  private final class Site {
    private final Random random;
    private final List<Node> nodes = new ArrayList<>();
    private final List<Node> members = new ArrayList<>();
    private final List<Heartbeat> network = new ArrayList<>();

    /** One of this many steps is a fault or a request. */
    private final int calmness;

    Site(long seed) {
      random = new Random(new Random(seed).nextLong()); // consecutive seeds begin alike
      calmness = 20 + random.nextInt(80);
      for (int i = 2 + random.nextInt(4); i > 0; i--) {
        nodes.add(new Node(i));
      }
      members.addAll(nodes);
    }

    void run() {
      for (int step = 0; step < STEPS; step++) {
        if (random.nextInt(calmness) == 0) {
          disturb(any(nodes));
        } else {
          proceed(any(nodes));
        }
        checkFrozenNodes();
        nodes.forEach(this::noteSituations);
      }
      converge();
      request(any(members), SiteState::freezing);
      assertThat(converge()).isEqualTo(Phase.FROZEN);
      request(any(members), SiteState::unfrozen);
      assertThat(converge()).isEqualTo(Phase.OPEN);
    }

    private <T> T any(List<T> choices) {
      return choices.get(random.nextInt(choices.size()));
    }

    private void proceed(Node node) {
      switch (random.nextInt(8)) {
        case 0, 1 -> node.work(random.nextInt(8) == 0);
        case 2 -> announce(node, nodes);
        case 3 -> learnMembers(node);
        default -> {
          if (!network.isEmpty()) {
            Heartbeat next = network.remove(random.nextInt(network.size()));
            if (random.nextInt(10) > 0 && !next.from.isCutOff && !next.to.isCutOff) {
              deliver(next);
            }
          }
        }
      }
    }

    private void disturb(Node node) {
      switch (random.nextInt(12)) {
        case 0, 1, 2 -> freeze(node);
        case 3, 4 -> unfreeze(node);
        case 5, 6 -> {
          note(Situation.RESTART_LOSES_A_STEP, node.disk.step() < node.own.state().step());
          node.restart();
        }
        case 7 -> node.isCutOff = true;
        case 8, 9 -> nodes.forEach(each -> each.isCutOff = false);
        case 10 -> nodes.forEach(each -> each.heard.remove(node.address)); // it has timed out
        default -> {
          if (members.size() == nodes.size()) {
            members.remove(node); // it keeps running, and each node learns of this by itself
          }
        }
      }
    }

    private void freeze(Node node) {
      if (node.rules().freezeRejection().isEmpty()) {
        node.update(random.nextInt(4) == 0 ? state -> state.superseding(7) : SiteState::freezing);
      } else {
        reached.add(Situation.REQUEST_IS_REJECTED);
      }
    }

    private void unfreeze(Node node) {
      if (node.rules().unfreezeRejection(random.nextBoolean()).isEmpty()) {
        long step = node.own.state().step();
        note(
            Situation.UNFREEZE_OVERRIDES_AN_UNKNOWN_FREEZE,
            node.own.state().phase() == Phase.OPEN
                && nodes.stream().anyMatch(other -> other.own.state().step() == step + 1));
        node.update(SiteState::unfrozen);
      }
    }

    private void request(Node node, UnaryOperator<SiteState> change) {
      assertThat(node.rules().unfreezeRejection(true)).isEmpty();
      node.update(change);
    }

    private void announce(Node from, List<Node> receivers) {
      for (Node to : receivers) {
        if (to != from) {
          network.add(new Heartbeat(from, to, from.own.report()));
        }
      }
    }

    private void deliver(Heartbeat heartbeat) {
      Report before = heartbeat.to.heard.put(heartbeat.from.address, heartbeat.report);
      note(
          Situation.REPORT_IS_OVERTAKEN,
          before != null && before.state().step() > heartbeat.report.state().step());
      heartbeat.to.update(same -> same);
    }

    private void learnMembers(Node node) {
      if (!node.isCutOff) {
        node.members = members.stream().map(each -> each.address).collect(toSet());
      }
      node.update(same -> same);
    }

    private void checkFrozenNodes() {
      for (Node node : nodes) {
        if (node.own.state().phase() == Phase.FROZEN) {
          members.forEach(member -> checkHasStopped(member, node.own.state().step()));
        }
      }
    }

    /** A member with a later step has ended this freeze, and may accept writes again. */
    private void checkHasStopped(Node member, long frozenStep) {
      long draining = frozenStep - 2;
      long sealing = frozenStep - 1;
      assertThat(Math.min(member.own.state().step(), member.disk.step()))
          .as("%s must reject writes at step %d, even after a restart", member.address, frozenStep)
          .isGreaterThanOrEqualTo(sealing);
      assertThat(member.completed.contains(draining) && member.completed.contains(sealing))
          .as("%s must have completed both phases before step %d", member.address, frozenStep)
          .isTrue();
    }

    private void noteSituations(Node node) {
      if (node.own.state().phase() == Phase.FROZEN) {
        long step = node.own.state().step();
        reached.add(Situation.FROZEN_DESPITE_FAULTS);
        note(
            Situation.FROZEN_WITHOUT_THE_REMOVED_NODE,
            nodes.stream().anyMatch(other -> other.own.state().step() < step - 2));
        note(
            Situation.FROZEN_WHILE_A_MEMBER_HAS_UNFROZEN,
            members.stream().anyMatch(other -> other.own.state().step() == step + 1));
      }
    }

    private void note(Situation situation, boolean isReached) {
      if (isReached) {
        reached.add(situation);
      }
    }

    /** Ends the faults, stops the removed node, and returns the phase that all members reach. */
    private Phase converge() {
      network.clear();
      for (Node node : members) {
        node.isCutOff = false;
        node.heard.clear();
        learnMembers(node);
      }
      for (int round = 0; round < CALM_ROUNDS; round++) {
        for (Node node : members) {
          for (int step = 0; step < 3; step++) {
            node.work(false);
          }
          announce(node, members);
        }
        network.forEach(this::deliver);
        network.clear();
        checkFrozenNodes();
      }
      SiteState agreed = members.get(0).own.state();
      members.forEach(node -> checkHasSettled(node, agreed));
      return agreed.phase();
    }

    private void checkHasSettled(Node node, SiteState agreed) {
      assertThat(node.own).isEqualTo(new Local(agreed, agreed, agreed.step(), node.own.pending()));
      assertThat(node.disk).isEqualTo(agreed);
      if (agreed.phase() == Phase.OPEN) {
        assertThat(node.rules().unfreezePending(agreed.step())).isEmpty();
      } else {
        assertThat(node.rules().completedFreeze()).hasValue(agreed.step());
        assertThat(node.rules().freezePending()).isEmpty();
      }
    }
  }
}
