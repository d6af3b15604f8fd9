package io.herald.persistence.replicated.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PollScheduleTest {
  @Test
  void aNodePollsAllOthersInTurnAtARateThatDoesNotGrowWithTheCluster() {
    Set<Endpoint> others =
        IntStream.range(0, 100).mapToObj(SurveyedCluster::node).collect(Collectors.toSet());
    Set<Endpoint> neighbors = Set.of(SurveyedCluster.node(7));
    var schedule = new PollSchedule();
    others.forEach(node -> schedule.onAsked(node, 0));
    Set<Endpoint> polled = new HashSet<>();
    int neighborPolls = 0;
    for (int tick = 1; tick <= 60; tick++) {
      long now = tick * PollSchedule.TICK.toNanos();
      List<Endpoint> due = schedule.due(others, neighbors, now);
      assertThat(due).hasSizeLessThanOrEqualTo(1 + PollSchedule.DISTANT_PER_TICK);
      due.forEach(node -> schedule.onAsked(node, now));
      polled.addAll(due);
      neighborPolls += due.containsAll(neighbors) ? 1 : 0;
    }
    assertThat(polled).isEqualTo(others);
    assertThat(neighborPolls).isEqualTo(10);
  }
}
