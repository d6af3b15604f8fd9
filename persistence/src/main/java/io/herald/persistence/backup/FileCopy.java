package io.herald.persistence.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.PrivateFiles;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.CopiedLog;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.RecordBlocks;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/**
 * Turns a backup of format 4, which is a copy of a store's files, into {@link Piece}s. It has no
 * site ID, no times and no evicted segments. The parts of files from different Raft groups
 * alternate and the only checksum is at the end, so a first pass verifies the backup and notes
 * where each file is.
 *
 * <pre>
 * backup:  magic 8 | version 4 | size of all files 8 | part ... | 0 2 | CRC32C of all that 8
 * part:    name size 2 | name in the data directory | size 4 | the next bytes of that file
 * failure: −1 8 | the reason, in place of the size of all files or of a part
 * </pre>
 */
final class FileCopy {
  static final int VERSION = 4;

  private static final int PART_BYTES_MAX = 1 << 20;
  private static final int REASON_BYTES_MAX = 8 << 10;
  private static final long FAILED = -1;

  private final PointSink sink;
  private final Progress progress;
  private final RecordBlocks.Writer records = new RecordBlocks.Writer();
  private final byte[] buffer = new byte[PART_BYTES_MAX];
  private long total;
  private long done; // counts each byte twice, once for each pass

  FileCopy(PointSink sink, Progress progress) {
    this.sink = sink;
    this.progress = progress;
  }

  /** Whether a stream is a file copy, given 32 bytes from shortly after its version. */
  static boolean isStart(byte[] bytes) {
    String text = new String(bytes, ISO_8859_1);
    return text.contains("journal/") || text.contains("snapshots/");
  }

  /** Reads what follows the version, by way of a temporary file. */
  Point read(InputStream rest) throws IOException {
    Path temporary = PrivateFiles.temporaryDirectory().resolve(RandomName.of("herald-backup-"));
    var options = Set.of(CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
    var ownerOnly =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    try (FileChannel copy = FileChannel.open(temporary, options, ownerOnly)) {
      store(copy, Frames.header(VERSION), temporary);
      for (int count = rest.read(buffer); count >= 0; count = rest.read(buffer)) {
        store(copy, ByteBuffer.wrap(buffer, 0, count), temporary);
      }
      return read(copy);
    }
  }

  private static void store(FileChannel copy, ByteBuffer bytes, Path name) throws IOException {
    try {
      while (bytes.hasRemaining()) {
        copy.write(bytes);
      }
    } catch (IOException failure) {
      throw new IOException(
          "cannot keep a copy of the backup in %s (set TMPDIR to change that): %s"
              .formatted(name.getParent(), FileErrors.describe(failure)),
          failure);
    }
  }

  Point read(FileChannel file) throws IOException {
    var locations = new CopiedLog.Locations(file);
    long checksum;
    try {
      InputStream all = new BufferedInputStream(Channels.newInputStream(file.position(0)));
      checksum = verify(new CheckedInputStream(all, new CRC32C()), locations);
    } catch (EOFException end) {
      throw BackupException.truncated(end);
    }
    long newestMillis = convert(locations.logs());
    // Every restore of a file must name the same point, so that the directories form a cluster.
    return new Point(Point.UNKNOWN_SITE, total << Integer.SIZE | checksum, 0, newestMillis, false);
  }

  /** Returns the checksum. */
  private long verify(CheckedInputStream checked, CopiedLog.Locations locations)
      throws IOException {
    var in = new DataInputStream(checked);
    in.readFully(buffer, 0, Frames.HEADER_BYTES);
    total = in.readLong();
    if (total == FAILED) {
      throw aborted(in);
    }
    long position = Frames.HEADER_BYTES + Long.BYTES;
    for (short nameBytes = in.readShort(); nameBytes != 0; nameBytes = in.readShort()) {
      if (nameBytes == FAILED) {
        in.readFully(buffer, 0, Long.BYTES - Short.BYTES);
        throw aborted(in);
      }
      in.readFully(buffer, 0, Short.toUnsignedInt(nameBytes));
      String name = new String(buffer, 0, Short.toUnsignedInt(nameBytes), ISO_8859_1);
      int bytes = in.readInt();
      position += Short.BYTES + name.length() + Integer.BYTES;
      if (bytes < 0 || bytes > PART_BYTES_MAX || !locations.add(name, position, bytes)) {
        throw BackupException.damaged("");
      }
      in.readFully(buffer, 0, bytes);
      position += bytes;
      advance(bytes);
    }
    long checksum = checked.getChecksum().getValue();
    if (in.readLong() != checksum || done != total) {
      throw BackupException.damaged("");
    } else if (in.read() >= 0) {
      throw BackupException.damaged(BackupException.EXCESS);
    }
    return checksum;
  }

  private static IOException aborted(InputStream reason) throws IOException {
    return BackupException.aborted(new String(reason.readNBytes(REASON_BYTES_MAX), UTF_8));
  }

  private void advance(long bytes) throws IOException {
    done += bytes;
    progress.advanced(done / 2, total);
  }

  /** Returns the time of the newest event. The manifests come before their segments by name. */
  private long convert(NavigableMap<String, CopiedLog> logs) throws IOException {
    Map<String, ListedSegment> listed = new HashMap<>();
    long newestMillis = 0;
    for (var each : logs.entrySet()) {
      String id = each.getKey();
      CopiedLog log = each.getValue();
      if (LogKind.MANIFEST.has(id)) {
        var check = new PointCheck(false);
        send(id, log, Optional.empty(), check, sink);
        check.segments().forEach(segment -> listed.put(segment.id(), segment));
      } else if (LogKind.of(id).isPresent()) {
        send(id, log, Optional.ofNullable(listed.remove(id)), sink);
      }
      newestMillis = Math.max(newestMillis, log.newestMillis());
      advance(log.storedBytes());
    }
    return newestMillis;
  }

  /** Passes on a segment that a backup of this format leaves in the archive. */
  void add(ListedSegment segment, LogSource archived) throws IOException {
    send(segment.id(), archived, Optional.of(segment), () -> new Start(0, false), sink);
  }

  private record Start(long deletedTo, boolean hasSnapshot) {}

  private void send(String id, CopiedLog log, Optional<ListedSegment> segment, PointSink... sinks)
      throws IOException {
    send(id, log, segment, () -> new Start(log.deletedTo(), log.hasSnapshot()), sinks);
  }

  private void send(
      String id,
      LogSource log,
      Optional<ListedSegment> segment,
      Supplier<Start> start,
      PointSink... sinks)
      throws IOException {
    records.startAfter(0, 0);
    var blocks = new ByteArrayOutputStream();
    long after = 0;
    for (boolean hasMore = true; hasMore; ) {
      hasMore = log.read(records);
      blocks.write(records.drain());
      if (hasMore && (blocks.size() < Outbox.PIECE_BYTES || records.sequenceNr() <= after)) {
        continue;
      }
      Start first = after == 0 ? start.get() : new Start(0, false);
      Optional<ListedSegment> whole = hasMore ? Optional.empty() : segment;
      boolean isIntact = hasMore || whole.filter(ListedSegment::hasAcceptedLoss).isPresent();
      long seal = whole.map(ListedSegment::seal).orElse(0L);
      long highest = Math.max(records.sequenceNr(), first.deletedTo());
      var piece =
          new Piece(
              new Position(id, highest, records.fingerprint(), seal),
              after,
              first.deletedTo(),
              first.hasSnapshot(),
              seal != 0 && whole.orElseThrow().allowsCompression(),
              isIntact ? "" : log.damage());
      for (PointSink each : sinks) {
        each.piece(piece, ByteBuffer.wrap(blocks.toByteArray()));
      }
      blocks.reset();
      after = highest;
    }
  }
}
