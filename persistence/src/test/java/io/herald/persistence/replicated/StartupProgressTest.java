package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.StartupProgress.Group;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartupProgressTest {
  private static final Group JOINED = new Group(true, true, false);
  private static final long LATE = StartupProgress.LEADERS_LATE + 1;

  private final StartupProgress startup = new StartupProgress(Duration.ofNanos(1));

  @Test
  void aLeaderlessGroupDelaysAdmissionForALimitedTimeAfterAnotherHasALeader() {
    Group leaderless = new Group(false, false, true);
    assertThat(startup.onGroups(List.of(), 0)).isFalse();
    assertThat(startup.onGroups(List.of(leaderless, leaderless), 100)).isFalse();
    assertThat(startup.onGroups(List.of(JOINED, leaderless), 100 + LATE - 1)).isFalse();
    assertThat(startup.onGroups(List.of(JOINED, new Group(false, false, false)), 100 + LATE))
        .isFalse();
    assertThat(startup.onGroups(List.of(JOINED, leaderless), 100 + LATE)).isTrue();
  }

  @Test
  void aFatalReasonFailsTheStartup() {
    startup.fail("another cluster");
    assertThat(startup.whenComplete()).isCompletedExceptionally();
  }

  @Test
  void thePlacedStageCannotFail() {
    assertThat(startup.onGroups(List.of(new Group(true, false, false)), 0)).isFalse();
    startup.fail("another cluster");
    assertThat(startup.hasFailed()).isFalse();
  }

  @Test
  void balancingWaitsForLeadersAndTimesOut() {
    assertThat(startup.onGroups(List.of(JOINED), 0)).isTrue();
    startup.admit();
    assertThat(startup.isBalancing()).isFalse();

    startup.onLeadersElected();
    startup.onBalancing(false, 0);
    startup.onBalancing(false, StartupProgress.BALANCING_NANOS_MAX);
    assertThat(startup.isBalancing()).isTrue();

    startup.onBalancing(false, StartupProgress.BALANCING_NANOS_MAX + 1);
    assertThat(startup.whenComplete()).isCompleted();
  }
}
