package io.herald.persistence.replicated.raft;

import io.herald.persistence.replicated.raft.workarounds.RaftFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;

/**
 * An entry in the files of a group that is not running.
 *
 * @param proposal the encoded {@link Proposal}; empty if Raft itself has written the entry
 * @param disks the members' disk IDs; empty unless the entry is a configuration
 */
public record StoredEntry(
    long term, long index, Optional<ByteBuffer> proposal, List<String> disks) {
  /**
   * Checks a group's whole Raft log, reports the entries after an index, and returns the last
   * index.
   */
  public static long readAll(
      Path group, AppliedState applied, long after, Consumer<StoredEntry> entries)
      throws IOException {
    return RaftFiles.read(
        group,
        applied.index(),
        applied.isFromCatchUp(),
        (index, bytes) -> {
          if (index > after) {
            entries.accept(of(RaftFiles.parse(bytes)));
          }
        });
  }

  /** The configuration that Ratis keeps outside the log; empty if there is none. */
  public static Optional<StoredEntry> configuration(Path group) throws IOException {
    return RaftFiles.configuration(group).map(StoredEntry::of);
  }

  private static StoredEntry of(LogEntryProto entry) {
    return new StoredEntry(
        entry.getTerm(),
        entry.getIndex(),
        entry.hasStateMachineLogEntry()
            ? Optional.of(
                entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer().slice())
            : Optional.empty(),
        entry.getConfigurationEntry().getPeersList().stream()
            .map(peer -> RaftPeerId.valueOf(peer.getId()).toString())
            .toList());
  }
}
