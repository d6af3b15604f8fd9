package io.herald.persistence.replicated.membership;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * The keys that one replica may change in its node's store. All replicas of a node share that
 * store, so their claims never overlap. A claim shrinks when its replica applies a split entry,
 * which may be long after the node has learned of the new group. A claim never grows, so replaying
 * older entries cannot touch the new group's data.
 *
 * @param id the Raft group
 * @param groups identifies the claimed keys: those that the group had when the cluster had this
 *     many groups
 * @param founds whether this node has yet to bootstrap the group. Once this is false, missing
 *     replica files mean that the replica and its votes have been lost
 */
public record Claim(UUID id, int groups, boolean founds) {
  /**
   * Finds the group from which {@code descendant} was split, if that group's local replica has not
   * applied the split yet and therefore still claims the keys of {@code descendant}.
   */
  static Optional<Integer> covering(Map<Integer, Claim> claims, KeySpace keys, int descendant) {
    return claims.keySet().stream()
        .filter(
            group ->
                group != descendant
                    && keys.at(claims.get(group).groups).holderOf(descendant) == group)
        .findFirst();
  }
}
