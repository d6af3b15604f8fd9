package io.herald.persistence.replicated.ratis.workarounds;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.BusyTime;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.replicated.replica.AppliedState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftFilesTest {
  @TempDir Path group;
  private final List<Path> synced = new ArrayList<>();
  private final DiskTimer timer = new DiskTimer();
  private Path directory;
  private RaftFiles files;

  @BeforeEach
  void create() throws IOException {
    directory = Files.createDirectory(group.resolve("current"));
    files = new RaftFiles(group, synced::add, timer, new BusyTime());
  }

  @AfterEach
  void close() throws IOException {
    files.close();
  }

  @Test
  void aNewSegmentsNameIsDurableBeforeItsEntriesCount() throws Exception {
    Path first = Files.createFile(directory.resolve("log_inprogress_0"));
    flush(7);
    flush(8);
    assertThat(synced).containsExactly(directory);

    Files.move(first, directory.resolve("log_0-8"));
    Path second = Files.createFile(directory.resolve("log_inprogress_9"));
    flush(9);
    flush(10);
    assertThat(synced).containsExactly(directory, directory);

    // Another leader has other entries from 9 on.
    var truncated = files.truncate(9);
    flush(11);
    Files.delete(second);
    truncated.get();
    Files.createFile(second);
    flush(9);
    assertThat(synced).containsExactly(directory, directory, directory);
  }

  private void flush(long index) throws Exception {
    files.flush(index).get();
  }

  @Test
  void filesLeftByACrashAreUnchangedAndTheirNamesAreDurable() throws Exception {
    byte[] entries = new byte[3_000_000];
    entries[2_999_999] = 1;
    Path open = Files.write(directory.resolve("log_inprogress_9"), entries);
    files.makeDurable();
    assertThat(open).hasBinaryContent(entries);
    assertThat(synced).containsExactly(directory, group.resolve("sm"), group, group.getParent());
  }

  @Test
  void theLastDurableVoteSurvivesAFullDisk() throws Exception {
    String first = "#\nvotedFor=a\nterm=3\n";
    Path vote = Files.writeString(directory.resolve("raft-meta"), first);
    RaftFiles.syncVote(group);

    for (String spoiled : List.of("", "#\nvotedFor=b\nterm=1")) { // of 14
      Files.writeString(vote, spoiled);
      assertThatThrownBy(() -> RaftFiles.syncVote(group))
          .hasMessageContaining("could not be written");
      RaftFiles.repairMetadata(group);
      assertThat(vote).hasContent(first);
    }
  }

  @Test
  void aVoteThatAnElectionHasOverwrittenIsNotGranted() throws Exception {
    Path vote = directory.resolve("raft-meta");
    for (String older : List.of("#\nvotedFor=a\nterm=2\n", "#\nvotedFor=\nterm=3\n")) {
      Files.writeString(vote, older);
      assertThatThrownBy(() -> RaftFiles.syncVote(group, 3)).hasMessageContaining("overwritten");
    }
    for (String binding : List.of("#\nvotedFor=b\nterm=3\n", "#\nvotedFor=\nterm=4\n")) {
      Files.writeString(vote, binding);
      RaftFiles.syncVote(group, 3);
    }
  }

  @Test
  void aCrashWhileOldEntriesAreDeletedIsNotDamage() throws Exception {
    Path oldest = segment("log_0-4", 5);
    segment("log_10-12", 3); // 5 to 9 are already deleted
    segment("log_inprogress_13", 1);
    assertThatThrownBy(() -> read(8)).hasMessageContaining("damaged");
    assertThat(read(9)).containsExactly(10L, 11L, 12L, 13L);
    assertThat(oldest).doesNotExist();
  }

  @Test
  void onlySegmentsThatEndBeforeAnIndexAreDeleted() throws Exception {
    Path closed = segment("log_0-4", 5);
    Path unrenamed = segment("log_inprogress_5", 5);
    Path open = segment("log_inprogress_10", 1);
    files.deleteBefore(4);
    assertThat(closed).exists();
    files.deleteBefore(9);
    assertThat(closed).doesNotExist();
    assertThat(unrenamed).exists();
    files.deleteBefore(99);
    assertThat(unrenamed).doesNotExist();
    assertThat(open).exists();
  }

  @Test
  void aLogThatEndsBeforeTheDurableEntryIsDamagedUnlessACatchUpHasReplacedIt() throws Exception {
    Path closed = segment("log_0-4", 5);
    Path open = segment("log_inprogress_5", 2);
    assertThatThrownBy(() -> read(20)).hasMessageContaining("entry 7 cannot be read");
    assertThatThrownBy(() -> read(20, 30)).hasMessageContaining("entry 7 cannot be read");
    assertThat(open).exists();

    var unused = read(20, 20);
    assertThat(closed).doesNotExist();
    assertThat(open).doesNotExist();
  }

  @Test
  void aTruncationThatAPowerFailureHasUndoneIsRepeated() throws Exception {
    Path truncated = segment("log_0-2", 5); // 3 and 4 were of a deposed leader
    segment("log_inprogress_3", 1);
    assertThat(read(3)).containsExactly(0L, 1L, 2L, 3L);
    assertThat(truncated).hasSameBinaryContentAs(segment("expected", 3));
  }

  @Test
  void aRenameThatAPowerFailureHasUndoneLeavesOneOpenSegment() throws Exception {
    segment("log_inprogress_0", 3);
    Path unacknowledged = segment("log_inprogress_3", 1);
    assertThat(read(1)).containsExactly(0L, 1L, 2L);
    assertThat(unacknowledged).doesNotExist();
  }

  @Test
  void aFlippedBitInTheVoteIsRepaired() throws Exception {
    String intact = "#\nvotedFor=a\nterm=7\n";
    Path vote = Files.writeString(directory.resolve("raft-meta"), intact);
    RaftFiles.syncVote(group);
    for (String flipped : List.of("term=3", "term=w", "tErm=7")) {
      Files.writeString(vote, intact.replace("term=7", flipped));
      RaftFiles.repairMetadata(group);
      assertThat(vote).hasContent(intact);
    }
  }

  @Test
  void everyFlippedBitAndEveryCutInFsyncedEntriesIsDamage() throws Exception {
    Path open = segment("log_inprogress_5", 3);
    byte[] intact = Files.readAllBytes(open);
    flush(7);
    assertThat(read(4)).containsExactly(5L, 6L, 7L);
    for (int bit = 0; bit < Byte.SIZE * intact.length; bit++) {
      byte[] flipped = intact.clone();
      flipped[bit / Byte.SIZE] ^= (byte) (1 << (bit % Byte.SIZE));
      for (byte[] damaged : List.of(flipped, Arrays.copyOf(intact, bit / Byte.SIZE))) {
        Files.write(open, damaged);
        assertThatThrownBy(() -> read(4)).hasMessageContaining("is damaged");
      }
    }
    Files.delete(open);
    assertThatThrownBy(() -> read(4)).hasMessageContaining("entry 5 cannot be read");
  }

  @Test
  void theProgressIsNeverAheadOfTheLog() throws Exception {
    flush(7);
    var fsync = files.flush(9);
    assertThat(RaftFiles.syncedIndex(group)).as("during the fsync").isEqualTo(7);
    assertThat(timer.longestWaitNanos()).isPositive();

    var truncation = files.truncate(6);
    assertThat(RaftFiles.syncedIndex(group)).isEqualTo(5);
    fsync.get();
    assertThat(RaftFiles.syncedIndex(group)).as("before the truncation").isEqualTo(5);
    assertThat(timer.longestWaitNanos()).isZero();

    truncation.get();
    flush(6);
    assertThat(RaftFiles.syncedIndex(group)).isEqualTo(6);
  }

  @Test
  void theProgressSurvivesARestartAndIncludesWhatTheStartMadeDurable() throws Exception {
    segment("log_inprogress_5", 3);
    files.progress().onApplying(2, 6);
    files.close();

    files = new RaftFiles(group, synced::add, timer, new BusyTime());
    files.makeDurable();
    files.progress().onApplying(2, 5); // replayed
    assertThat(files.progress().applied()).isEqualTo(TermIndex.valueOf(2, 6));
    assertThat(RaftFiles.syncedIndex(group)).isEqualTo(7);
  }

  @Test
  void onlyTheStartOfOneEntryIsClearlyAnInterruptedWrite() throws Exception {
    Path open = segment("log_inprogress_5", 3);
    byte[] intact = Files.readAllBytes(open);
    for (int length : List.of(0, 3, 8, 20, 21, 22, intact.length)) {
      Files.write(open, Arrays.copyOf(Arrays.copyOf(intact, length), 100)); // preallocated
      RaftFiles.checkTail(group);
    }
    // the header; the length of the second entry; the content of the last one
    for (int position : List.of(0, 8 + 6, 8 + 12 + 1)) {
      byte[] corrupt = Arrays.copyOf(intact, 100);
      corrupt[position] ^= 64;
      Files.write(open, corrupt);
      assertThatThrownBy(() -> RaftFiles.checkTail(group)).hasMessageContaining("cannot be read");
    }
  }

  @Test
  void aLaterLogIsNotCutOff() throws Exception {
    Path open = segment("log_inprogress_5", 3);
    byte[] later = Files.readAllBytes(open);
    later["RaftLog".length()] = '2';
    Files.write(open, later);
    assertThatThrownBy(() -> RaftFiles.discardTail(group)).isInstanceOf(LaterFormatException.class);
    assertThat(open).hasBinaryContent(later);
  }

  @Test
  void aRestartDiscardsWhatFollowsTheLastSuccessfulFsync() throws Exception {
    Files.writeString(directory.resolve("raft-meta"), "#\nvotedFor=a\nterm=7\n");
    Path open = segment("log_inprogress_5", 3);
    try (var former = FileChannel.open(open, StandardOpenOption.WRITE)) {
      RaftFiles.prepareRestart(group, 6);
      former.truncate(0); // the stopped replica closes its file late
    }
    assertThat(read(4)).containsExactly(5L, 6L);
  }

  private List<Long> read(long durable) throws IOException {
    return read(durable, -1);
  }

  private List<Long> read(long durable, long catchUpIndex) throws IOException {
    List<Long> entries = new ArrayList<>();
    var applied = new AppliedState(1, durable, Map.of(), catchUpIndex, Map.of());
    RaftFiles.read(
        group, applied.index(), applied.isFromCatchUp(), (index, entry) -> entries.add(index));
    return entries;
  }

  private Path segment(String name, int entries) throws IOException {
    byte[] entry = {1, 8}; // its length, and the tag of a term
    var checksum = new CRC32C();
    checksum.update(entry);
    ByteBuffer file =
        ByteBuffer.allocate(8 + entries * 6).put("RaftLog1".getBytes(StandardCharsets.US_ASCII));
    for (int i = 0; i < entries; i++) {
      file.put(entry).putInt((int) checksum.getValue());
    }
    return Files.write(directory.resolve(name), file.array());
  }
}
