package io.herald.persistence.replicated.membership;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * The keys that one replica may change in its node's store. All replicas of a node share that
 * store, so their claims never overlap. A claim shrinks when its own replica reaches a split, which
 * may be long after the node has heard of the new group. It never grows, so replaying older entries
 * cannot touch the new group's data.
 *
 * @param id the Raft group
 * @param groups the replica has the keys that its group had when there were this many groups
 * @param founds whether this node has yet to bootstrap the group. Afterward, a missing replica has
 *     been lost, together with its votes
 */
public record Claim(UUID id, int groups, boolean founds) {
  /** The group whose replica, among the claims of a node, still has the keys of a descendant. */
  static Optional<Integer> covering(Map<Integer, Claim> claims, KeySpace keys, int descendant) {
    return claims.keySet().stream()
        .filter(
            group ->
                group != descendant
                    && keys.at(claims.get(group).groups).holderOf(descendant) == group)
        .findFirst();
  }
}
