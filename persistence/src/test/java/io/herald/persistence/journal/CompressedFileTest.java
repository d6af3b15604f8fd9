package io.herald.persistence.journal;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.herald.persistence.journal.CompressedFile.Frame;
import io.herald.persistence.journal.CompressedFile.Summary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The container, without a store. */
class CompressedFileTest {
  private static final String ID = "log";
  private static final long FIRST = 7;
  private static final int RECORDS = 200;
  private static final long SALT = LogFile.salt(ID, FIRST);

  @TempDir Path directory;
  private final Storage disk = new Storage.Disk();
  private byte[] original;
  private Path compressed;
  private Summary summary;

  @BeforeEach
  void writeLogWithOneHugeRecord() throws IOException {
    var random = new Random(79);
    var log = ByteBuffer.allocate(4 << 20);
    new LogFile(ID, directory, FIRST, 64).encodeHeader(log);
    byte[] none = {};
    for (int n = 0; n < RECORDS; n++) {
      var payload = new byte[n == 100 ? 700_000 : n % 50 == 0 ? 0 : random.nextInt(10_000)];
      for (int i = 0; i < payload.length; i++) {
        payload[i] = (byte) ('a' + random.nextInt(4));
      }
      var names = new LogRecord.Names(none, none, none, none);
      new LogRecord(FIRST + n, 1, 0, 1, names, new ByteBuffer[] {ByteBuffer.wrap(payload)})
          .encode(log, 1 - n % 2, SALT);
    }
    original = Arrays.copyOf(log.array(), log.position());
    compressed = directory.resolve("compressed");
    summary = compress(original);
  }

  private Summary compress(byte[] log) throws IOException {
    try (Storage.File source = disk.open(Files.write(directory.resolve("original"), log));
        Storage.File target = disk.create(compressed)) {
      Summary written = CompressedFileWriter.write(source, log.length, ID, FIRST, target);
      CompressedFileWriter.verify(source, log.length, target);
      return written;
    }
  }

  private CompressedFile open() throws IOException {
    return CompressedFile.open(disk.open(compressed)).orElseThrow();
  }

  private static byte[] content(Storage.File file) throws IOException {
    var all = ByteBuffer.allocate((int) file.bytes() + 1);
    return Arrays.copyOf(all.array(), file.readFully(all, 0));
  }

  private static List<Long> intact(CompressedFile file) throws IOException {
    var scanner = new RecordScanner(file, SALT, LogFile.HEADER_BYTES, file.bytes(), 0, 1 << 16);
    List<Long> found = new ArrayList<>();
    for (var next = scanner.next(); next != RecordScanner.Found.END; next = scanner.next()) {
      if (next == RecordScanner.Found.RECORD && scanner.isBodyIntact()) {
        found.add(scanner.header().sequenceNr());
      }
    }
    return found;
  }

  private void flip(long position) throws IOException {
    byte[] bytes = Files.readAllBytes(compressed);
    bytes[(int) position] ^= 1;
    Files.write(compressed, bytes);
  }

  @Test
  void theViewHasTheOriginalBytes() throws IOException {
    assertEquals(Files.size(compressed), summary.storedBytes());
    assertTrue(summary.storedBytes() < original.length / 2);
    assertEquals(FIRST + RECORDS - 1, summary.lastSequenceNr());
    try (CompressedFile file = open()) {
      assertArrayEquals(original, content(file));
      assertFalse(file.hasDamagedCopy());
    }
  }

  @Test
  void aLookupFindsTheStartOfANearbyAtomicWrite() throws IOException {
    try (CompressedFile file = open()) {
      for (long wanted = FIRST; wanted < FIRST + RECORDS; wanted++) {
        LogFile.SparseIndex.Entry entry = file.floor(wanted);
        assertTrue(entry.sequenceNr() <= wanted && entry.sequenceNr() > wanted - 50);
        var header =
            LogRecord.Header.decode(ByteBuffer.wrap(original), (int) entry.position(), SALT);
        assertEquals(entry.sequenceNr(), header.sequenceNr());
        assertEquals(1, header.remaining());
      }
    }
  }

  @Test
  void damageOutsideTheFramesIsNoticedAndLosesNothing() throws IOException {
    long end = summary.storedBytes();
    for (long at : new long[] {0, 20, Summary.BYTES + 9, summary.indexAt() + 60, end - 1}) {
      flip(at);
      try (CompressedFile file = open()) {
        assertArrayEquals(original, content(file));
        file.checkCopies();
        assertTrue(file.hasDamagedCopy(), "at " + at);
      }
      flip(at);
    }
  }

  @Test
  void aDamagedFrameLosesOnlyItsOwnRecords() throws IOException {
    flip(Summary.BYTES + Frame.BYTES + 100);
    assertOnlyTheFirstFrameIsLost();
  }

  @Test
  void framesAreFoundWithoutTheIndexEvenAfterADamagedHeader() throws IOException {
    flip(Summary.BYTES + 9);
    Files.write(compressed, Arrays.copyOf(Files.readAllBytes(compressed), (int) summary.indexAt()));
    assertOnlyTheFirstFrameIsLost();
  }

  private void assertOnlyTheFirstFrameIsLost() throws IOException {
    try (CompressedFile file = open()) {
      List<Long> found = intact(file);
      assertTrue(found.get(0) > FIRST && found.get(0) < FIRST + 50);
      assertEquals(LongStream.range(found.get(0), FIRST + RECORDS).boxed().toList(), found);
    }
  }

  @Test
  void aDamagedOrIncompleteOriginalIsRejected() {
    for (int at : new int[] {LogFile.HEADER_BYTES + 5, original.length / 2, original.length - 1}) {
      byte[] damaged = original.clone();
      damaged[at] ^= 1;
      assertThrows(CompressedFileWriter.DamagedException.class, () -> compress(damaged));
      assertThrows(
          CompressedFileWriter.DamagedException.class, () -> compress(Arrays.copyOf(original, at)));
    }
  }

  @Test
  void verificationFailsIfAByteDiffers() throws IOException {
    flip(summary.indexAt() - 1);
    try (Storage.File source = disk.open(directory.resolve("original"));
        Storage.File stored = disk.open(compressed)) {
      assertThrows(
          IOException.class, () -> CompressedFileWriter.verify(source, original.length, stored));
      assertTrue(CompressedFile.open(source).isEmpty());
    }
  }
}
