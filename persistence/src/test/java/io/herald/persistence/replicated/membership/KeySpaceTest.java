package io.herald.persistence.replicated.membership;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Stored data depends on this mapping, so these expectations must never change. */
class KeySpaceTest {
  private static int[] groups(KeySpace keys, int from, int to) {
    return IntStream.range(from, to).map(keys::groupOf).toArray();
  }

  @Test
  void aLargerClusterStartsWithOneDataGroupForEachNode() {
    for (int hash :
        new int[] {Integer.MIN_VALUE, -7, -2, -1, 0, 1, 2, 3, 1234, Integer.MAX_VALUE}) {
      for (int nodes = 4; nodes < 10; nodes++) {
        assertThat(new KeySpace(1 + nodes, 1 + nodes).groupOf(hash))
            .isEqualTo(1 + Math.floorMod(hash, nodes));
      }
    }
  }

  @Test
  void aClusterOfThreeSplitsInAFixedOrder() {
    var keys = new KeySpace(4, 4);
    assertThat(groups(keys, 0, 6)).containsExactly(3, 1, 2, 3, 1, 2);
    assertThat(groups(keys.at(5), 0, 6)).containsExactly(3, 1, 2, 4, 1, 2);
    assertThat(groups(keys.at(7), -6, 0)).containsExactly(3, 1, 2, 4, 5, 6);
    assertThat(groups(keys.at(9), 0, 12)).containsExactly(3, 1, 2, 4, 5, 6, 7, 8, 2, 4, 5, 6);
    assertThat(keys.at(7).groupOf("partition|a/3")).isEqualTo(5);
    assertThat(IntStream.of(3, 4, 6, 7, 100).map(keys::groupsFor))
        .containsExactly(4, 7, 7, 13, 193);
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 5, 6, 8})
  void aSplitMovesKeysOnlyFromTheParentToTheChild(int initial) {
    for (int child = initial; child < 40; child++) {
      var before = new KeySpace(initial, child);
      Set<List<Integer>> moves = new HashSet<>();
      for (int hash = -100; hash < 100; hash++) {
        int now = before.at(child + 1).groupOf(hash);
        if (now != before.groupOf(hash)) {
          moves.add(List.of(before.groupOf(hash), now));
        }
      }
      assertThat(moves).containsExactly(List.of(before.nextToSplit(), child));
      assertThat(Arrays.stream(groups(before.at(40), 0, 100)).map(before::selfOrAncestor).toArray())
          .isEqualTo(groups(before, 0, 100));
    }
  }
}
