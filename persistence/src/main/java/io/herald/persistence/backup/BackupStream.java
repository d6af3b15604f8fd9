package io.herald.persistence.backup;

import io.herald.persistence.backup.Frames.FrameType;
import io.herald.persistence.journal.RecordBlocks;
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
 * Reads a point from a node or a backup file; see {@link Frames}. It verifies each chunk before it
 * uses it. Every IOException has a message for the operator. Blocking and not thread-safe.
 */
public final class BackupStream {
  /** This much of a stream is enough for {@link #siteOf}. */
  public static final int START_BYTES_MAX = 1024;

  private static final String DAMAGED = "the backup is damaged";

  private final DataInputStream in;
  private final String site;
  private ByteArrayOutputStream blocks = new ByteArrayOutputStream();
  private long chunks;
  private long bytes;
  private long total;

  /** Reads the start of a stream, which the caller must close. */
  public BackupStream(InputStream stream) throws IOException {
    this.in = new DataInputStream(stream);
    try {
      if (in.readLong() != Frames.MAGIC) {
        throw new IOException("this is not a Herald backup");
      }
      int version = in.readInt();
      if (version != Frames.VERSION) {
        throw new IOException(
            "the backup has format %d, but this release reads %d: use the release that created it"
                .formatted(version, Frames.VERSION));
      }
    } catch (EOFException end) {
      throw truncated(end);
    }
    DataInputStream first = nextChunk();
    var unused = FrameType.read(first);
    this.site = first.readUTF();
  }

  /** The site ID in the first bytes of a file; empty if they are not those of a backup. */
  public static Optional<String> siteOf(byte[] start) {
    try {
      return Optional.of(new BackupStream(new ByteArrayInputStream(start)).site());
    } catch (IOException notABackup) {
      return Optional.empty();
    }
  }

  /** Describes the point in a file from its two ends, without verifying the rest. */
  public static Point describe(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      InputStream in = Channels.newInputStream(channel);
      String site = new BackupStream(in).site();
      channel.position(Math.max(channel.position(), channel.size() - Frames.END_CHUNK_BYTES));
      ByteBuffer end = ByteBuffer.wrap(in.readAllBytes());
      int size = Frames.END_CHUNK_BYTES - 12;
      if (end.limit() < Frames.END_CHUNK_BYTES
          || end.getInt(0) != size
          || end.getInt(8 + size) != Frames.checksum(end.slice(8, size))) {
        throw new IOException("the backup is incomplete or damaged");
      }
      return point(site, frames(end.slice(9, size - 1)));
    }
  }

  private static BackupException damaged(String message) {
    return new BackupException(BackupException.Kind.DAMAGED, message);
  }

  private static IOException truncated(EOFException end) {
    IOException failure = damaged("the backup is incomplete: it is truncated");
    failure.initCause(end);
    return failure;
  }

  private static DataInputStream frames(ByteBuffer heap) {
    int start = heap.arrayOffset() + heap.position();
    return new DataInputStream(new ByteArrayInputStream(heap.array(), start, heap.remaining()));
  }

  private DataInputStream nextChunk() throws IOException {
    try {
      int size = in.readInt();
      if (in.readInt() != Frames.headerChecksum(size, chunks++) || size < 0) {
        throw damaged(DAMAGED);
      }
      ByteBuffer chunk = ByteBuffer.wrap(in.readNBytes(size));
      if (in.readInt() != Frames.checksum(chunk)) {
        throw damaged(DAMAGED);
      }
      return frames(chunk);
    } catch (EOFException end) {
      throw truncated(end);
    }
  }

  /** The site ID of the node or cluster that the point is from. */
  public String site() {
    return site;
  }

  /** Passes all changes to the sink, and returns the point if it is complete. */
  public Point read(PointSink sink, PointSink.Progress progress) throws IOException {
    while (true) {
      DataInputStream frames = nextChunk();
      while (frames.available() > 0) {
        Optional<Point> point = readFrame(frames, sink);
        if (point.isPresent()) {
          if (in.read() >= 0) {
            throw damaged(DAMAGED + ": it has data after its end");
          }
          return point.get();
        }
      }
      progress.advanced(bytes, Math.max(bytes, total));
    }
  }

  private Optional<Point> readFrame(DataInputStream frames, PointSink sink) throws IOException {
    switch (FrameType.read(frames)) {
      case SITE -> throw damaged(DAMAGED);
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
      case FAILED -> throw new IOException("the node aborted the backup: " + frames.readUTF());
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
