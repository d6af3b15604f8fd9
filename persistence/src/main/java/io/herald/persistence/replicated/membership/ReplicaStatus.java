package io.herald.persistence.replicated.membership;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The status of one replica of a group.
 *
 * @param self the member that stores the replica
 * @param committed its commit index
 * @param members the members in its latest configuration
 * @param joining the members being added by a configuration change in progress
 * @param leaving the members being removed by that change
 * @param since the log index of the latest configuration
 * @param confirmed the last entry that each member is known to have stored
 */
public record ReplicaStatus(
    int number,
    UUID id,
    RaftMember self,
    long committed,
    boolean leads,
    List<RaftMember> members,
    List<RaftMember> joining,
    List<RaftMember> leaving,
    long since,
    Map<String, Long> confirmed,
    Content content) {
  /**
   * What a replica has stored.
   *
   * @param lastTerm the term of its last entry, committed or not; {@code lastIndex} is that entry's
   *     index
   * @param bytes the approximate size of its data, or {@link #UNMEASURED} soon after a start
   * @param copiedPercent 100 unless a catch-up is incomplete
   * @param intact whether none of its logs is damaged
   */
  public record Content(
      long lastTerm, long lastIndex, long bytes, int copiedPercent, boolean intact) {
    public static final int ALL_COPIED = 100;
    public static final long UNMEASURED = -1;

    /** A placeholder for use in a status that reports only the group's membership. */
    public static final Content UNKNOWN = new Content(0, -1, 0, 0, false);

    /** The order in which Raft compares logs in an election. */
    static final Comparator<Content> BY_RECENCY =
        Comparator.comparingLong(Content::lastTerm).thenComparingLong(Content::lastIndex);

    boolean complete() {
      return intact && copiedPercent == ALL_COPIED;
    }
  }

  /**
   * Whether this replica has committed a configuration that excludes {@code member} and is newer
   * than the configuration that the member reports in {@code its}.
   */
  boolean excludes(RaftMember member, ReplicaStatus its) {
    return since > its.since() && since <= committed && !members.contains(member);
  }

  /**
   * Whether the given member belongs to the group. A member that is still being added does not
   * count, because that change may be lost if the leader fails.
   */
  public boolean hasMember(RaftMember member) {
    return members.contains(member) && !joining.contains(member);
  }

  /** Whether the member's removal is committed, and the leader no longer tracks its progress. */
  boolean hasReleased(RaftMember member) {
    return since <= committed && !members.contains(member) && !confirmed.containsKey(member.disk());
  }

  boolean hasConfirmed(RaftMember member, long entry) {
    return confirmed.getOrDefault(member.disk(), -1L) >= entry;
  }
}
