package io.herald.persistence.replicated.raft;

import io.herald.persistence.replicated.membership.RaftMember;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What a replica knows about itself and its group. It may be stale as soon as it has been read.
 *
 * @param storedTerm the last term that was written to disk; below {@code term} while that write is
 *     in progress, or after it has failed
 * @param leader the disk ID of the leader of {@code term}; empty if it is unknown
 * @param isLeaderReady whether this replica leads, and has applied an entry of the current term
 * @param configuration the latest one in the log, committed or not
 * @param committed the commit index; like the other indexes, −1 if there is no such entry
 * @param flushed the index of the last entry that is durable in this replica's log
 */
public record RaftState(
    Phase phase,
    Role role,
    long term,
    long storedTerm,
    Optional<String> leader,
    boolean isLeaderReady,
    Configuration configuration,
    long committed,
    long flushed,
    long applied) {

  /** The state of a replica that has not read its files yet. */
  public static final RaftState LOADING =
      new RaftState(
          Phase.LOADING,
          Role.FOLLOWER,
          0,
          0,
          Optional.empty(),
          false,
          new Configuration(List.of(), List.of(), -1),
          -1,
          -1,
          -1);

  /** The life cycle of a replica. */
  public enum Phase {
    /** It is reading its files. */
    LOADING,
    /** It accepts entries, but does not know yet that it is a member. */
    JOINING,
    RUNNING,
    /** It has stopped, either on request or because Raft has closed it after an error. */
    CLOSED
  }

  /** The roles of the Raft paper, section 5.1. */
  public enum Role {
    FOLLOWER,
    CANDIDATE,
    LEADER
  }

  /**
   * The members of a group.
   *
   * @param previous the old members during a change (Raft paper, section 6); otherwise empty
   * @param index the index of the configuration's entry. It is at most 0 for the initial members
   */
  public record Configuration(List<RaftMember> current, List<RaftMember> previous, long index) {
    /** The current members, followed by those that are leaving. */
    public List<RaftMember> all() {
      return Stream.concat(current.stream(), previous.stream()).distinct().toList();
    }

    public boolean isChanging() {
      return !previous.isEmpty();
    }

    /** The members that a change in progress adds. */
    public List<RaftMember> joining() {
      return current.stream().filter(each -> isChanging() && !previous.contains(each)).toList();
    }

    /** The members that a change in progress removes. */
    public List<RaftMember> leaving() {
      return previous.stream().filter(each -> !current.contains(each)).toList();
    }

    /** The current or leaving member with a disk ID. */
    public Optional<RaftMember> member(String disk) {
      return all().stream().filter(each -> each.disk().equals(disk)).findFirst();
    }
  }

  /** Whether the replica has read its files and has not stopped. */
  public boolean isActive() {
    return phase == Phase.JOINING || phase == Phase.RUNNING;
  }

  public boolean isLeader() {
    return isActive() && role == Role.LEADER;
  }
}
