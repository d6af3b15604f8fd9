package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.backup.Frames.FrameType;
import io.herald.persistence.journal.RecordBlocks;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * Reads a point from a node or a backup file; see {@link Frames} and {@link FileCopy}. It verifies
 * each chunk before it uses it. Every IOException has a message for the operator. Blocking and not
 * thread-safe.
 */
public final class BackupStream {
  /** This much of a stream is enough for {@link #siteOf}. */
  public static final int START_BYTES_MAX = 1024;

  private static final String SUBJECT = "the backup";

  private final DataInputStream in;
  private final Optional<FileChannel> file;
  private final DataFormat format;
  private final String site;
  private ByteArrayOutputStream blocks = new ByteArrayOutputStream();
  private long chunks;
  private long bytes;
  private long total;

  /** Reads the start of a stream, which the caller must close. */
  public BackupStream(InputStream stream) throws IOException {
    this(stream, Optional.empty());
  }

  private BackupStream(InputStream stream, Optional<FileChannel> file) throws IOException {
    this.in = new DataInputStream(stream);
    this.file = file;
    int version = readVersion();
    if (version == FileCopy.VERSION) {
      this.format = DataFormat.V4;
      this.site = Point.UNKNOWN_SITE;
    } else {
      this.format = Frames.format(version, SUBJECT);
      this.chunks = Frames.firstChunk(format);
      this.site = readSite(version);
    }
  }

  /** Reads the start of a file or a named pipe, which the caller must close. */
  public static BackupStream of(FileChannel channel) throws IOException {
    Optional<FileChannel> file = channel.size() > 0 ? Optional.of(channel) : Optional.empty();
    InputStream stream = Channels.newInputStream(file.isPresent() ? channel.position(0) : channel);
    return new BackupStream(file.isPresent() ? new BufferedInputStream(stream) : stream, file);
  }

  private int readVersion() throws IOException {
    try {
      if (in.readLong() != Frames.MAGIC) {
        throw new IOException("this is not a Herald backup");
      }
      return in.readInt();
    } catch (EOFException end) {
      throw BackupException.truncated(end);
    }
  }

  private String readSite(int version) throws IOException {
    DataInputStream first;
    try {
      first = nextChunk();
    } catch (BackupException damaged) { // the first file copies also had version 1
      throw FileCopy.isStart(in.readNBytes(32)) ? Frames.unreleased(version, SUBJECT) : damaged;
    }
    var unused = FrameType.read(first);
    return first.readUTF();
  }

  /**
   * The site ID in the first bytes of a file, which may be {@link Point#UNKNOWN_SITE}; empty if
   * they are not those of a backup.
   */
  public static Optional<String> siteOf(byte[] start) throws LaterFormatException {
    try {
      return Optional.of(new BackupStream(new ByteArrayInputStream(start)).site());
    } catch (LaterFormatException later) {
      throw later;
    } catch (IOException notABackup) {
      return Optional.empty();
    }
  }

  /**
   * Describes the point in a file from its two ends, without verifying the rest. A {@link FileCopy}
   * is read in full.
   */
  public static Point describe(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      BackupStream start = of(channel);
      if (start.isFileCopy()) {
        return start.read(new PointCheck(false), PointSink.Progress.NONE);
      }
      channel.position(Math.max(Frames.HEADER_BYTES, channel.size() - Frames.END_CHUNK_BYTES));
      ByteBuffer end = ByteBuffer.wrap(Channels.newInputStream(channel).readAllBytes());
      int size = Frames.END_CHUNK_BYTES - 12;
      if (end.limit() < Frames.END_CHUNK_BYTES
          || end.getInt(0) != size
          || end.getInt(8 + size) != Frames.checksum(end.slice(8, size))) {
        throw new IOException("the backup is incomplete or damaged");
      }
      return point(start.site(), frames(end.slice(9, size - 1)));
    }
  }

  private static DataInputStream frames(ByteBuffer heap) {
    int start = heap.arrayOffset() + heap.position();
    return new DataInputStream(new ByteArrayInputStream(heap.array(), start, heap.remaining()));
  }

  private DataInputStream nextChunk() throws IOException {
    try {
      int size = in.readInt();
      if (in.readInt() != Frames.headerChecksum(size, chunks++) || size < 0) {
        throw BackupException.damaged("");
      }
      ByteBuffer chunk = ByteBuffer.wrap(in.readNBytes(size));
      if (in.readInt() != Frames.checksum(chunk)) {
        throw BackupException.damaged("");
      }
      return frames(chunk);
    } catch (EOFException end) {
      throw BackupException.truncated(end);
    }
  }

  /** The site ID of the node or cluster that the point is from. */
  public String site() {
    return site;
  }

  /** The newest format that its records may have. */
  DataFormat format() {
    return format;
  }

  /** See {@link Point#isFileCopy}. */
  public boolean isFileCopy() {
    return site.equals(Point.UNKNOWN_SITE);
  }

  /** Passes all changes to the sink, and returns the point if it is complete. */
  public Point read(PointSink sink, PointSink.Progress progress) throws IOException {
    if (isFileCopy()) {
      var copy = new FileCopy(sink, progress);
      return file.isPresent() ? copy.read(file.get()) : copy.read(in);
    }
    while (true) {
      DataInputStream frames = nextChunk();
      while (frames.available() > 0) {
        Optional<Point> point = readFrame(frames, sink);
        if (point.isPresent()) {
          if (in.read() >= 0) {
            throw BackupException.damaged(BackupException.EXCESS);
          }
          return point.get();
        }
      }
      progress.advanced(bytes, Math.max(bytes, total));
    }
  }

  private Optional<Point> readFrame(DataInputStream frames, PointSink sink) throws IOException {
    switch (FrameType.read(frames)) {
      case SITE -> throw BackupException.damaged("");
      case EXPECT -> total = bytes + frames.readLong();
      case BLOCKS -> {
        byte[] more = frames.readNBytes(frames.readInt());
        bytes += RecordBlocks.originalBytes(ByteBuffer.wrap(more));
        blocks.write(more);
      }
      case PIECE -> {
        ByteBuffer whole = ByteBuffer.wrap(blocks.toByteArray());
        blocks = new ByteArrayOutputStream();
        sink.piece(Piece.read(frames), whole);
      }
      case DISCARD -> blocks.reset();
      case DELETED -> sink.deleted(frames.readUTF());
      case FAILED -> throw BackupException.aborted(frames.readUTF());
      case END -> {
        return Optional.of(point(site, frames));
      }
    }
    return Optional.empty();
  }

  private static Point point(String site, DataInputStream end) throws IOException {
    return new Point(site, end.readLong(), end.readLong(), end.readLong(), end.readBoolean());
  }

  /** Updates the positions of a backup that has received this page of a part. */
  static void track(ByteBuffer page, Map<String, Position> positions) throws IOException {
    DataInputStream frames = frames(page);
    while (frames.available() > 0) {
      FrameType type = FrameType.read(frames);
      if (type == FrameType.BLOCKS) {
        frames.skipNBytes(frames.readInt());
      } else if (type == FrameType.PIECE) {
        Position end = Piece.read(frames).end();
        positions.put(end.id(), end);
      } else if (type == FrameType.DELETED) {
        positions.remove(frames.readUTF());
      }
    }
  }
}
