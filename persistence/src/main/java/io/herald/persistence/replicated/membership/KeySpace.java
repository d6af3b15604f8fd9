package io.herald.persistence.replicated.membership;

import io.herald.cluster.leadership.TopicOrPartition;
import java.util.OptionalInt;
import java.util.stream.IntStream;

/**
 * Divides topics and partitions among Raft groups by linear hashing. Each data group owns the
 * hashes with one remainder, and a split doubles its modulus. Groups split in a fixed order, so
 * their number determines everything. Stored data depends on this mapping.
 *
 * <pre>
 * groups  group 0   1        2        3        4        5        6
 *   4     metadata  1 mod 3  2 mod 3  0 mod 3
 *   5     metadata  1 mod 3  2 mod 3  0 mod 6  3 mod 6
 *   7     metadata  1 mod 6  2 mod 6  0 mod 6  3 mod 6  4 mod 6  5 mod 6
 * </pre>
 *
 * @param initialGroups the number of groups at bootstrap; at least 4
 * @param groups their current number, including the metadata group
 */
public record KeySpace(int initialGroups, int groups) {
  /** The Raft group that stores which nodes replicate each group. It has no messages. */
  public static final int METADATA = 0;

  private static final int MODULUS_MIN = 3;

  /** The number of groups in a new cluster. */
  static int initialGroups(int nodes) {
    return 1 + Math.max(MODULUS_MIN, nodes);
  }

  /** The mapping of keys to groups when this cluster had {@code count} groups. */
  public KeySpace at(int count) {
    return new KeySpace(initialGroups, count);
  }

  public static boolean hasMessages(int group) {
    return group != METADATA;
  }

  public int groupOf(String id) {
    return groupOf(TopicOrPartition.of(id).shardHash());
  }

  public int groupOf(int hash) {
    int modulus = modulusFor(groups - 1);
    int remainder = Math.floorMod(hash, modulus);
    return number(remainder < groups - 1 ? remainder : remainder - modulus / 2);
  }

  /** The group whose split creates, or has created, {@code child}; empty for an initial group. */
  public OptionalInt parent(int child) {
    if (child < initialGroups) {
      return OptionalInt.empty();
    }
    return OptionalInt.of(at(child).groupOf(child - 1));
  }

  public int nextToSplit() {
    return parent(groups).orElseThrow();
  }

  /** The group itself if it exists yet; otherwise the existing group that it will be split from. */
  public int selfOrAncestor(int group) {
    return group < groups ? group : selfOrAncestor(parent(group).orElseThrow());
  }

  /** Whether a group has been split since the cluster had {@code earlierGroups} groups. */
  public boolean hasSplitSince(int group, int earlierGroups) {
    return IntStream.range(earlierGroups, groups)
        .anyMatch(child -> parent(child).equals(OptionalInt.of(group)));
  }

  /** The number of groups that lets every node lead a group and divides the hashes evenly. */
  int groupsFor(int nodes) {
    return 1 + modulusFor(Math.max(nodes, groups - 1));
  }

  private int initialModulus() {
    return initialGroups - 1;
  }

  private int modulusFor(int dataGroups) {
    int modulus = initialModulus();
    while (modulus < dataGroups) {
      modulus *= 2;
    }
    return modulus;
  }

  private int number(int remainder) {
    if (initialModulus() > MODULUS_MIN || remainder >= MODULUS_MIN) {
      return remainder + 1;
    }
    return remainder == 0 ? MODULUS_MIN : remainder;
  }
}
