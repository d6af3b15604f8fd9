package io.herald.cluster.membership;

import static io.herald.cluster.membership.SiteState.INITIAL;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.SiteState.Phase;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SiteStateTest {
  private static SiteState merged(SiteState one, SiteState other) {
    assertThat(one.merge(other)).isEqualTo(other.merge(one));
    return one.merge(other);
  }

  @Test
  void aPromotionLastsUntilTheSiteIsUnfrozen() {
    SiteState frozen = SiteState.INITIAL.freezing().advanced().advanced();
    assertThat(frozen.hasStandbyTakenOver()).isFalse();
    assertThat(SiteState.INITIAL.superseding(7).phase()).isEqualTo(SiteState.Phase.DRAINING);

    SiteState superseded = frozen.merge(SiteState.INITIAL.superseding(7));
    assertThat(superseded.hasStandbyTakenOver()).isTrue();
    assertThat(superseded).isEqualTo(superseded.superseding(7));
    assertThat(superseded.unfrozen().merge(superseded).hasStandbyTakenOver()).isFalse();
    assertThat(superseded.unfrozen().freezing().hasStandbyTakenOver()).isFalse();
  }

  @Test
  void anUnfreezeOverridesAFreezeThatItsNodeHasNotSeen() {
    SiteState frozen = INITIAL.freezing().advanced().advanced();
    assertThat(frozen.freezing().advanced().phase()).isEqualTo(Phase.FROZEN);
    SiteState open = merged(frozen, INITIAL.unfrozen());
    assertThat(open.advanced().phase()).isEqualTo(Phase.OPEN);
    assertThat(merged(frozen, open.freezing()).phase()).isEqualTo(Phase.DRAINING);
  }

  @Test
  void aNodeThatReturnsCannotBringBackAForgottenBackupOrEndAFreeze() {
    SiteState returning =
        INITIAL.backedUp(100, 5, Optional.empty(), 110).backedUp(200, 5, Optional.empty(), 210);
    SiteState state = merged(returning, INITIAL.freezing().withoutBackup(300));
    assertThat(state.backup().beganMillis()).isZero();
    assertThat(state.phase()).isEqualTo(Phase.DRAINING);
  }

  @Test
  void aSlowSingleBackupKeepsTheNewerPointAndItsInterval() {
    SiteState state =
        INITIAL.backedUp(200, 5, Optional.empty(), 210).backedUp(100, 0, Optional.empty(), 220);
    assertThat(state.backup()).isEqualTo(new SiteState.LastBackup(220, 200, 5, Optional.empty()));
  }

  @Test
  void aWrongClockDoesNotHideLaterBackups() {
    assertThat(INITIAL.backedUp(9000, 5, Optional.empty(), 100).backup().beganMillis())
        .isEqualTo(100);
    SiteState ahead = INITIAL.backedUp(9000, 5, Optional.empty(), 9000);
    assertThat(merged(ahead, ahead.backedUp(200, 5, Optional.empty(), 210)).backup().beganMillis())
        .isEqualTo(200);
  }

  @Test
  void anUnfreezeOverrulesOnlyThePromotionThatItHasEnded() {
    SiteState superseded = INITIAL.superseding(7);
    SiteState open = merged(superseded, superseded.unfrozen());

    assertThat(superseded.hasOverruled(7)).isFalse();
    assertThat(open.hasOverruled(7)).isTrue();
    assertThat(open.freezing().unfrozen().hasOverruled(7)).isTrue();
    assertThat(open.hasOverruled(3)).isFalse();
    assertThat(merged(open, open.superseding(3)).hasOverruled(3)).isFalse();
    assertThat(INITIAL.superseding(0).unfrozen().hasOverruled(0)).isFalse();
  }

  @Test
  void itRemembersTheLatestDirectoriesUntilBackupsAreForgotten() {
    SiteState state = INITIAL;
    for (int n = 0; n < 20; n++) {
      state = state.backedUp(n, 5, Optional.of("d" + n), n).backedUp(n, 5, Optional.of("d0"), n);
    }

    assertThat(state.backedUp(30, 0, Optional.empty(), 30).backup().destinations().orElseThrow())
        .hasSize(16)
        .endsWith("d19", "d0");
    assertThat(state.withoutBackup(40).backup().destinations()).isEmpty();
  }
}
