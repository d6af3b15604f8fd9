package io.herald.persistence.replicated.membership;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * The topics and partitions ("keys") that one replica may change in its node's store. All replicas
 * of a node share that store, so their claims never overlap. A claim shrinks when its replica
 * applies the Raft entry that splits its group. It never grows, so replaying older entries cannot
 * touch the data of the group that was split off.
 *
 * @param id the Raft group
 * @param groups a number of Raft groups. The claim covers the keys that map to this group in a
 *     cluster with that many groups
 * @param founds whether this node still has to bootstrap the group. If it is false and the
 *     replica's files are missing, the replica and its votes have been lost
 */
public record Claim(UUID id, int groups, boolean founds) {
  /**
   * Finds the local replica that still claims the keys of group {@code descendant}, because it has
   * not yet applied the split that created that group. Returns that replica's group number.
   */
  static Optional<Integer> covering(Map<Integer, Claim> claims, KeySpace keys, int descendant) {
    return claims.keySet().stream()
        .filter(
            group ->
                group != descendant
                    && keys.at(claims.get(group).groups).selfOrAncestor(descendant) == group)
        .findFirst();
  }
}
