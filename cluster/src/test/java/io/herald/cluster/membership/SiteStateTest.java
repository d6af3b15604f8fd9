package io.herald.cluster.membership;

import static io.herald.cluster.membership.SiteState.INITIAL;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.SiteState.Phase;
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
    assertThat(SiteState.INITIAL.superseding().phase()).isEqualTo(SiteState.Phase.DRAINING);

    SiteState superseded = frozen.merge(SiteState.INITIAL.superseding());
    assertThat(superseded.hasStandbyTakenOver()).isTrue();
    assertThat(superseded).isEqualTo(superseded.superseding());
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
    SiteState returning = INITIAL.backedUp(100, 5, 110).backedUp(200, 5, 210);
    SiteState state = merged(returning, INITIAL.freezing().withoutBackup(300));
    assertThat(state.backup().beganMillis()).isZero();
    assertThat(state.phase()).isEqualTo(Phase.DRAINING);
  }

  @Test
  void aSlowSingleBackupKeepsTheNewerPointAndItsInterval() {
    SiteState state = INITIAL.backedUp(200, 5, 210).backedUp(100, 0, 220);
    assertThat(state.backup()).isEqualTo(new SiteState.LastBackup(220, 200, 5));
  }

  @Test
  void aWrongClockDoesNotHideLaterBackups() {
    assertThat(INITIAL.backedUp(9000, 5, 100).backup().beganMillis()).isEqualTo(100);
    SiteState ahead = INITIAL.backedUp(9000, 5, 9000);
    assertThat(merged(ahead, ahead.backedUp(200, 5, 210)).backup().beganMillis()).isEqualTo(200);
  }
}
