package io.herald.persistence.replicated.raft.workarounds;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.replicated.raft.AppliedState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftFilesTest {
  @TempDir Path group;
  private final List<Path> synced = new ArrayList<>();
  private Path directory;
  private RaftFiles files;

  @BeforeEach
  void create() throws IOException {
    directory = Files.createDirectory(group.resolve("current"));
    files = new RaftFiles(group, synced::add);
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
    assertThat(synced).containsExactly(directory, group, group.getParent());
  }

  @Test
  void theLastDurableVoteSurvivesAFullDisk() throws Exception {
    String first = "#\nvotedFor=a\nterm=3\n";
    Path vote = Files.writeString(directory.resolve("raft-meta"), first);
    files.syncVote();

    for (String spoiled : List.of("", "#\nvotedFor=b\nterm=1")) { // of 14
      Files.writeString(vote, spoiled);
      assertThatThrownBy(files::syncVote).hasMessageContaining("could not be written");
      RaftFiles.restoreVote(group);
      assertThat(vote).hasContent(first);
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
  void aTornTailHasNoIntactEntryAfterIt() throws Exception {
    Path open = segment("log_inprogress_5", 3);
    byte[] bytes = Files.readAllBytes(open);
    Files.write(open, Arrays.copyOf(bytes, bytes.length - 1));
    RaftFiles.checkTail(group);

    bytes[8 + 6] = 100; // the length of the second entry
    Files.write(open, bytes);
    assertThat(read(5)).containsExactly(5L);
    assertThatThrownBy(() -> RaftFiles.checkTail(group)).hasMessageContaining("entry 6 cannot");
  }

  private List<Long> read(long durable) throws IOException {
    return read(durable, -1);
  }

  private List<Long> read(long durable, long catchUpIndex) throws IOException {
    List<Long> entries = new ArrayList<>();
    var applied = new AppliedState(1, durable, Map.of(), catchUpIndex);
    RaftFiles.read(
        group, applied.index(), applied.isFromCatchUp(), (index, entry) -> entries.add(index));
    return entries;
  }

  private Path segment(String name, int entries) throws IOException {
    byte[] entry = {1, 8}; // its length, and the tag of a term
    var checksum = new CRC32C();
    checksum.update(entry);
    ByteBuffer file = ByteBuffer.allocate(8 + entries * 6).position(8);
    for (int i = 0; i < entries; i++) {
      file.put(entry).putInt((int) checksum.getValue());
    }
    return Files.write(directory.resolve(name), file.array());
  }
}
