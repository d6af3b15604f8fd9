package io.herald.persistence.replicated.ratis;

import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.ratis.transport.RaftPeers;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import java.io.IOException;
import java.util.Optional;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.exceptions.GroupMismatchException;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.RaftLogIOException;

/** The log of a Ratis replica, with the files that Herald keeps beside it. */
record RatisReplicaLog(Division division, RaftFiles files, LogShare share) implements RaftLog {
  /** Fails after the replica has been removed from the server. */
  private org.apache.ratis.server.raftlog.RaftLog log() throws IOException {
    Division current;
    try {
      current = division.getRaftServer().getDivision(division.getMemberId().getGroupId());
    } catch (GroupMismatchException removed) {
      throw new NotRunningException("the replica has stopped");
    }
    if (!division.equals(current)) {
      throw new NotRunningException("the replica has restarted");
    }
    return division.getRaftLog();
  }

  @Override
  public long firstIndex() throws IOException {
    return log().getStartIndex();
  }

  @Override
  public long nextIndex() throws IOException {
    return log().getNextIndex();
  }

  @Override
  public Optional<LogPosition> last() throws IOException {
    return Optional.ofNullable(log().getLastEntryTermIndex()).map(RaftPeers::position);
  }

  @Override
  public boolean isReadable(long fromIndex) throws IOException {
    long left =
        RaftServerConfigKeys.Log.Appender.bufferByteLimit(division.getRaftServer().getProperties())
            .getSize();
    try {
      for (long index = fromIndex; left >= 0; index++) {
        LogEntryProto entry = log().get(index);
        left = entry == null ? -1 : left - entry.getSerializedSize();
      }
      return true;
    } catch (RaftLogIOException unreadable) {
      return false;
    }
  }

  @Override
  public void purge(long index) throws IOException {
    var unused = log().purge(index);
  }

  @Override
  public LongStream segmentEnds(long index) throws IOException {
    return files.segmentEnds(index);
  }

  @Override
  public long cachedBytes() throws IOException {
    return files.newestBytes();
  }

  @Override
  public void deleteBefore(long index) throws IOException {
    files.deleteBefore(index);
  }

  @Override
  public long syncedIndex() {
    return files.progress().syncedIndex();
  }

  @Override
  public LogPosition everApplied() {
    return RaftPeers.position(files.progress().applied());
  }

  @Override
  public long eraseIndex() {
    return files.progress().eraseIndex();
  }

  @Override
  public void mustErase(long index) throws IOException {
    files.progress().mustErase(index);
  }

  @Override
  public boolean hasSuspectTail() {
    return files.hasSuspectTail();
  }

  @Override
  public void trustTail() {
    files.trustTail();
  }
}
