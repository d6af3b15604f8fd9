package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.FormatState.Others;
import io.herald.config.Endpoint;
import io.herald.testkit.Seeds;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class FormatStateTest {
  private static final Endpoint A = new Endpoint("a", 1);
  private static final Endpoint B = new Endpoint("b", 1);
  private static final Endpoint C = new Endpoint("c", 1);
  private static final List<Endpoint> NODES = List.of(A, B, C);
  private static final FormatState EARLIER = new FormatState(4, 4, 4);
  private static final FormatState UPGRADED = new FormatState(5, 4, 4);
  private static final FormatState ALLOWED = new FormatState(5, 5, 4);
  private static final FormatState ON = new FormatState(5, 5, 5);

  private static Others hearing(Map<Endpoint, FormatState> heard) {
    return new Others(Set.of(B, C), heard, true);
  }

  @Test
  void aFormatIsAllowedWhenAllReadItAndUsedWhenAllHaveAllowedIt() {
    assertThat(UPGRADED.next(hearing(Map.of(B, UPGRADED, C, ALLOWED)))).isEqualTo(ALLOWED);
    assertThat(ALLOWED.next(hearing(Map.of(B, UPGRADED, C, ALLOWED)))).isEqualTo(ALLOWED);
    assertThat(ALLOWED.next(hearing(Map.of(B, ALLOWED, C, ALLOWED)))).isEqualTo(ON);
  }

  @Test
  void aSilentMemberAnOldJoinerOrAnUnknownListPreventsIt() {
    Others silent = hearing(Map.of(B, UPGRADED));
    assertThat(UPGRADED.next(silent)).isEqualTo(UPGRADED);
    assertThat(silent.lacking(5)).containsExactly("c:1");
    Others joining = new Others(Set.of(B), Map.of(B, UPGRADED, C, EARLIER), true);
    assertThat(UPGRADED.next(joining)).isEqualTo(UPGRADED);
    assertThat(joining.lacking(5)).containsExactly("c:1");
    assertThat(UPGRADED.next(Others.UNKNOWN)).isEqualTo(UPGRADED);
  }

  @Test
  void aNewNodeAdoptsTheFormatInUseFromOneMember() {
    assertThat(UPGRADED.next(new Others(Set.of(B, C), Map.of(B, ON), false))).isEqualTo(ON);
  }

  /** Release 1.1 has these rules too, and stays at format 4 while a member is lost. */
  @Test
  void aNodeThatIsStillAtFormat4FollowsOneThatBeginsWithFormat9() {
    FormatState behind = new FormatState(9, 4, 4);
    FormatState begun = new FormatState(10, 9, 9);
    assertThat(behind.conflictWith(begun)).isEmpty();
    assertThat(begun.conflictWith(behind)).isEmpty();
    assertThat(behind.next(hearing(Map.of(B, begun)))).isEqualTo(new FormatState(9, 9, 9));
    assertThat(begun.next(hearing(Map.of(B, behind, C, behind)))).isEqualTo(begun);
  }

  @Test
  void nodesConflictOnlyIfOneCannotReadWhatTheOtherHasAllowed() {
    assertThat(UPGRADED.conflictWith(EARLIER)).isEmpty();
    assertThat(UPGRADED.conflictWith(new FormatState(6, 5, 5))).isEmpty();
    assertThat(ALLOWED.conflictWith(EARLIER))
        .contains(
            "the store has data format 5 here, but the release there reads up to 4: upgrade it");
    assertThat(ON.conflictWith(new FormatState(6, 6, 5)))
        .contains(
            "the store has data format 6 there, but the release here reads up to 5: upgrade it");
  }

  /** Nodes change their release whenever their store permits it, and act on outdated heartbeats. */
  @Test
  void noNodeWritesWhatAnotherCannotReadAndAllEndWithTheNewestFormat() {
    long seed = Seeds.first();
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    for (int run = 0; run < 500; run++) {
      Map<Endpoint, FormatState> states = new HashMap<>();
      Map<Endpoint, Map<Endpoint, FormatState>> heard = new HashMap<>();
      NODES.forEach(node -> states.put(node, EARLIER));
      NODES.forEach(node -> heard.put(node, new HashMap<>()));
      for (int step = 0; step < 700; step++) {
        Endpoint node = NODES.get(random.nextInt(NODES.size()));
        Endpoint other = NODES.get(random.nextInt(NODES.size()));
        FormatState own = states.get(node);
        if (!node.equals(other)) {
          heard.get(node).put(other, states.get(other));
        } else if (random.nextInt(4) == 0 || step >= 200) {
          int release = step >= 200 ? 6 : random.nextInt(own.allowed(), 7);
          states.put(node, new FormatState(release, own.allowed(), own.inUse()));
        }
        Set<Endpoint> members = new HashSet<>(NODES);
        members.remove(node);
        states.put(node, states.get(node).next(new Others(members, heard.get(node), true)));
        int inUse = states.get(node).inUse();
        assertThat(states.values()).allMatch(each -> each.allowed() >= inUse);
        assertThat(states.values()).allMatch(each -> each.readable() >= each.allowed());
      }
      assertThat(states.values()).containsOnly(new FormatState(6, 6, 6));
    }
  }
}
