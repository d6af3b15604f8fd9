package io.herald.persistence.replicated.membership;

import java.util.List;
import java.util.Map;

/**
 * The status of one replica of a group.
 *
 * @param self the member that holds the replica
 * @param committed its commit index
 * @param members the members in its latest configuration
 * @param joining the members being added by a configuration change in progress
 * @param since the index of that configuration
 * @param confirmed the last entry that each member is known to have stored
 */
public record GroupStatus(
    int number,
    RaftMember self,
    long committed,
    boolean leads,
    List<RaftMember> members,
    List<RaftMember> joining,
    long since,
    Map<String, Long> confirmed) {
  /** Whether a committed configuration has removed a member that is not yet aware of it. */
  boolean excludes(RaftMember member, GroupStatus its) {
    return since > its.since() && since <= committed && !members.contains(member);
  }

  /**
   * Whether the given member belongs to the group. A pending change that adds a member may be lost
   * if the leader fails.
   */
  public boolean hasMember(RaftMember member) {
    return members.contains(member) && !joining.contains(member);
  }

  /**
   * Whether this leader no longer depends on a member's entries or votes, and no future leader
   * will.
   */
  boolean hasReleased(RaftMember member) {
    return since <= committed && !members.contains(member) && !confirmed.containsKey(member.disk());
  }

  /** Whether a member is known to have stored an entry. */
  boolean hasConfirmed(RaftMember member, long entry) {
    return confirmed.getOrDefault(member.disk(), -1L) >= entry;
  }
}
