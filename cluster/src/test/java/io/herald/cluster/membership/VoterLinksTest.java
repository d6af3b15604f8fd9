package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.ClusterLayout.Replica;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Nodes have one-letter names. An uppercase voter is offline, and "ab" means that a reports that it
 * does not reach b.
 */
class VoterLinksTest {
  @ParameterizedTest(name = "{0}: {1}")
  @CsvSource({
    "a b c,     '',          1, ''",
    "a b c,     ab ba,       0, b",
    "a b c,     ab,          0, b",
    "a b c,     ba,          0, b",
    "A b c,     ba,          0, b", // as b sees a cut link
    "A b c,     ba ca,       0, ''", // a is down
    "a b c,     ab ac,       0, a", // a is starting or isolated
    "a b C,     ab ac bc,   -1, ''",
    "a b c d e, '',          2, ''",
    "a b c d e, ab,          1, ''",
    "a b c d e, ab cd,       0, b d", // without e, no three voters reach each other
    "a b c d e, ab ac ad,    1, ''",
    "a b c d E, ab,          0, b",
  })
  void linksDecideTheToleratedFailuresAndWhoIsUnready(
      String voters, String cuts, int tolerated, String unready) {
    VoterLinks links =
        VoterLinks.of(Stream.of(voters.split(" ")).map(name -> voter(name, cuts)).toList());

    assertThat(links.failuresTolerated(any -> true)).isEqualTo(tolerated);
    assertThat(
            links.voters().stream()
                .filter(each -> each.online() && !links.readinessBlockers(each).isEmpty())
                .map(Replica::address))
        .containsExactly(unready.isEmpty() ? new String[0] : unready.split(" "));
  }

  private static Replica voter(String name, String cuts) {
    String address = name.toLowerCase(Locale.ROOT);
    List<String> unreachable =
        Stream.of(cuts.split(" "))
            .filter(cut -> cut.startsWith(address))
            .map(cut -> cut.substring(1))
            .toList();
    return new Replica(address, ReplicaState.MEMBER, name.equals(address), 100, unreachable);
  }
}
