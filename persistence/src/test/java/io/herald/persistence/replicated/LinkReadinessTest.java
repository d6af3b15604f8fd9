package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.ClusterLayout.Replica;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import io.herald.cluster.membership.VoterLinks;
import io.herald.config.Endpoint;
import java.util.List;
import org.junit.jupiter.api.Test;

class LinkReadinessTest {
  private static final List<VoterLinks> LINKED = group(voter("a:1"), voter("b:1"), voter("c:1"));
  private static final List<VoterLinks> CUT =
      group(voter("a:1", "c:1"), voter("b:1"), voter("c:1"));

  private final LinkReadiness readiness = new LinkReadiness(new Endpoint("c", 1));

  @Test
  void aStartingNodeIsNotReadyUntilItsLinksWork() {
    readiness.update(group(voter("a:1", "b:1"), voter("b:1"), voter("c:1", "a:1", "b:1")), 0);
    assertThat(readiness.reason()).isPresent();

    readiness.update(CUT, 1);
    assertThat(readiness.reason().orElseThrow()).contains("no working link to a:1");

    readiness.update(LINKED, 2);
    assertThat(readiness.reason()).isEmpty();
  }

  @Test
  void aReadyNodeIgnoresABriefCut() {
    readiness.update(LINKED, 0);

    readiness.update(CUT, LinkReadiness.GRACE.toNanos() - 1);
    assertThat(readiness.reason()).isEmpty();

    readiness.update(CUT, LinkReadiness.GRACE.toNanos());
    assertThat(readiness.reason()).isPresent();
  }

  private static List<VoterLinks> group(Replica... voters) {
    return List.of(VoterLinks.of(List.of(voters)));
  }

  private static Replica voter(String address, String... unreachable) {
    return new Replica(address, ReplicaState.MEMBER, true, 100, List.of(unreachable));
  }
}
