package io.herald.persistence.replicated.ratis;

import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.StoredEntry;
import io.herald.persistence.replicated.ratis.workarounds.RaftFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;

/** The files of stopped replicas, in the format of Ratis. */
public final class RatisLogFiles implements RaftLogFiles {
  @Override
  public boolean hasNeverStarted(Path group) throws IOException {
    return RaftFiles.hasNeverStarted(group);
  }

  @Override
  public boolean hasNoEntries(Path group) throws IOException {
    return RaftFiles.hasNoEntries(group);
  }

  @Override
  public Optional<StoredEntry> configuration(Path group) throws IOException {
    return RaftFiles.configuration(group).map(RatisLogFiles::stored);
  }

  @Override
  public long read(
      Path group, long durable, boolean isFromCatchUp, long after, Consumer<StoredEntry> entries)
      throws IOException {
    return RaftFiles.read(
        group,
        durable,
        isFromCatchUp,
        (index, bytes) -> {
          if (index > after) {
            entries.accept(stored(RaftFiles.parse(bytes)));
          }
        });
  }

  private static StoredEntry stored(LogEntryProto entry) {
    return new StoredEntry(
        entry.getTerm(),
        entry.getIndex(),
        entry.hasStateMachineLogEntry() ? Optional.of(proposal(entry)) : Optional.empty(),
        entry.getConfigurationEntry().getPeersList().stream()
            .map(peer -> RaftPeerId.valueOf(peer.getId()).toString())
            .toList());
  }

  static ByteBuffer proposal(LogEntryProto entry) {
    return entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer().slice();
  }

  @Override
  public void checkTail(Path group) throws IOException {
    RaftFiles.checkTail(group);
  }

  @Override
  public void suspectTail(Path group) throws IOException {
    RaftFiles.suspectTail(group);
  }

  @Override
  public void discardTail(Path group) throws IOException {
    RaftFiles.discardTail(group);
  }

  @Override
  public void repairMetadata(Path group) throws IOException {
    RaftFiles.repairMetadata(group);
  }

  @Override
  public void prepareRestart(Path group, long syncedIndex) throws IOException {
    RaftFiles.prepareRestart(group, syncedIndex);
  }
}
