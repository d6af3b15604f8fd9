package io.herald.node.site;

import static io.herald.cluster.membership.SiteState.INITIAL;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.SiteState;
import io.herald.cluster.membership.SiteState.Report;
import io.herald.config.Endpoint;
import io.herald.node.site.FreezeRules.Local;
import io.herald.node.site.FreezeRules.Rejection;
import io.herald.node.site.FreezeRules.Rejection.Reason;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Rejections and explanations. {@link FreezeRulesModelTest} checks the agreement itself. */
class FreezeRulesTest {
  private static final Endpoint A = new Endpoint("a", 1);
  private static final Endpoint B = new Endpoint("b", 1);
  private static final Endpoint C = new Endpoint("c", 1);
  private static final Endpoint LEAVING = new Endpoint("d", 1);
  private static final SiteState DRAINING = INITIAL.freezing();
  private static final SiteState FROZEN = DRAINING.advanced().advanced();

  /** Node A, which has confirmed the state, in a cluster with B and C. */
  private static FreezeRules rules(SiteState state, Map<Endpoint, Report> others) {
    Local own = Local.startingFrom(state).checked(Optional.empty());
    return new FreezeRules(A, own, Set.of(A, B, C), others, true);
  }

  private static Report confirming(SiteState state) {
    return new Report(state, state.step(), Optional.empty());
  }

  @Test
  void aFreezeWaitsForAnUnreachableMemberButAnUnfreezeDoesNot() {
    assertThat(rules(DRAINING, Map.of(B, confirming(DRAINING))).freezePending().orElseThrow())
        .startsWith("node c:1 is unreachable");

    SiteState open = FROZEN.unfrozen();
    assertThat(rules(open, Map.of(B, confirming(FROZEN))).unfreezePending(open.step()))
        .hasValue("on node b:1 its confirmation is pending");
    assertThat(rules(open, Map.of(B, confirming(open))).unfreezePending(open.step())).isEmpty();
  }

  @Test
  void aFreezeWaitsForAReachableNodeThatIsBeingRemoved() {
    Report done = confirming(DRAINING);
    Report busy = new Report(DRAINING, 0, Optional.of("topics are busy"));
    FreezeRules rules = rules(DRAINING, Map.of(B, done, C, done, LEAVING, busy));

    assertThat(rules.freezePending()).hasValue("on node d:1 topics are busy");
    assertThat(rules.next().state()).isEqualTo(DRAINING);
  }

  @Test
  void aNodeWithoutAMajorityRejectsRequestsAndReportsNoCompletedFreeze() {
    FreezeRules rules = rules(FROZEN, Map.of(LEAVING, confirming(FROZEN)));

    assertThat(rules.freezeRejection().map(Rejection::reason)).hasValue(Reason.NOT_AVAILABLE);
    assertThat(rules.unfreezeRejection(true).map(Rejection::reason)).hasValue(Reason.NOT_AVAILABLE);
    assertThat(rules.completedFreeze()).isEmpty();
  }

  @Test
  void aFrozenSiteIsSupersededOnlyOnceEveryMemberKnows() {
    SiteState superseded = FROZEN.superseding(7);
    Report knows = confirming(superseded);
    long step = superseded.supersededStep();

    assertThat(rules(superseded, Map.of(B, knows, C, confirming(FROZEN))).supersessionPending(step))
        .hasValue("on node c:1 its confirmation is pending");
    assertThat(rules(superseded, Map.of(B, knows)).supersessionPending(step)).isPresent();
    assertThat(rules(superseded, Map.of(B, knows, C, knows)).supersessionPending(step)).isEmpty();
  }

  @Test
  void unfreezingASupersededSiteNeedsAConfirmation() {
    FreezeRules rules = rules(FROZEN.superseding(7), Map.of(B, confirming(FROZEN)));

    assertThat(rules.unfreezeRejection(false).map(Rejection::reason))
        .hasValue(Reason.CONFIRMATION_REQUIRED);
    assertThat(rules.unfreezeRejection(true)).isEmpty();
  }

  @Test
  void aNodeWithoutAMajorityIsSupersededUnlessAnOperatorHasOverruledThat() {
    assertThat(rules(INITIAL, Map.of()).supersessionRejection(7)).isEmpty();
    assertThat(
            rules(FROZEN.superseding(7).unfrozen(), Map.of())
                .supersessionRejection(7)
                .map(Rejection::reason))
        .hasValue(Reason.PROMOTION_OVERRULED);
  }
}
