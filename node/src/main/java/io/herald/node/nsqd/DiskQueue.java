package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.broker.imports.ImportBatch.Message;
import io.herald.common.file.FileStatus;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads one of nsqd's disk queues, from its read position to the end of its last file. The write
 * position is stale after a crash, so it is used only to detect missing data. Not thread-safe.
 *
 * <pre>
 *   NAME.diskqueue.meta.dat    three lines: DEPTH, READ_FILE,READ_OFFSET and WRITE_FILE,WRITE_OFFSET
 *   NAME.diskqueue.NUMBER.dat  records, which never span files; numbers are big-endian
 *
 *   0      4                12         14       30
 *   ┌──────┬────────────────┬──────────┬────────┬────────
 *   │ size │ timestamp (ns) │ attempts │ ID     │ body …     size counts what follows it
 *   └──────┴────────────────┴──────────┴────────┴────────
 * </pre>
 *
 * <p>Records have no checksum or marker. After an invalid record, reading therefore continues with
 * the next file, as it does in nsqd.
 */
final class DiskQueue implements Closeable {
  private static final int HEADER_BYTES = 30;
  private static final int ID_AT = 14;
  private static final int BUFFER_BYTES = 64 << 10;
  private static final Pattern META =
      Pattern.compile("-?\\d+\n(\\d{1,18}),(\\d{1,18})\n(\\d{1,18}),(\\d{1,18})\n");

  /** Identifies a record. The ID is needed because nsqd reuses positions in a re-created queue. */
  record Mark(long file, long offset, String id) {}

  private record Header(int bodyBytes, long timestampNanos, String id) {}

  private final NavigableMap<Long, Path> files;
  private final long bodyBytesMax;
  private final Consumer<String> warnings;
  private long file;
  private long offset;
  private long fileBytes;
  private DataInputStream in; // null between files
  private Mark mark; // null before the first message

  /**
   * Creates a reader, which must then be {@linkplain #start started}.
   *
   * @param files the queue's data files by number
   * @param warnings receives a line for all data that is missing or unreadable
   */
  DiskQueue(NavigableMap<Long, Path> files, long bodyBytesMax, Consumer<String> warnings) {
    this.files = files;
    this.bodyBytesMax = bodyBytesMax;
    this.warnings = warnings;
  }

  /** Positions the reader at nsqd's read position. */
  void start(Path meta) throws IOException {
    if (FileStatus.exists(meta)) { // nsqd removes it when a queue is emptied
      readMeta(meta);
    }
  }

  /** Moves a reader that has just started behind a record, if the queue still contains it. */
  void skipThrough(Mark last) throws IOException {
    boolean isUnread = last.file() > file || (last.file() == file && last.offset() >= offset);
    if (!isUnread || !files.containsKey(last.file())) {
      return;
    }
    try {
      open(last.file(), last.offset());
      Optional<Header> found = header(last.offset()).filter(it -> it.id().equals(last.id()));
      if (found.isPresent()) {
        file = last.file();
        offset = last.offset() + HEADER_BYTES + found.get().bodyBytes();
      }
    } finally {
      close();
    }
  }

  /** The record of the last message that {@link #next} has returned. */
  Mark mark() {
    return mark;
  }

  private void readMeta(Path meta) throws IOException {
    Matcher fields = META.matcher(Files.readString(meta, ISO_8859_1));
    if (!fields.lookingAt()) {
      warnings.accept(
          meta + " is damaged; importing the whole queue, which may repeat finished messages");
      return;
    }
    file = Long.parseLong(fields.group(1));
    offset = Long.parseLong(fields.group(2));
    long writeFile = Long.parseLong(fields.group(3));
    long writeOffset = Long.parseLong(fields.group(4));
    if (file > writeFile || (file == writeFile && offset >= writeOffset)) {
      return;
    }
    Path newest = files.get(writeFile);
    if (files.subMap(file, writeFile).size() < writeFile - file
        || (newest == null ? 0 : Files.size(newest)) < writeOffset) {
      warnings.accept(
          "some of the queue files that %s lists are missing or truncated; importing the rest"
              .formatted(meta));
    }
  }

  /**
   * The next message, or null at the end of the queue.
   *
   * @throws IOException if reading fails, or if a message exceeds {@code --max-msg-size}; skipping
   *     that message would lose it
   */
  Message next() throws IOException {
    while (in != null || openNext()) {
      Optional<Header> header = header(offset);
      if (header.isPresent()) {
        return message(header.get());
      }
      if (offset != fileBytes) {
        warnings.accept(
            "%s has no valid message at byte %d of %d; skipping the rest of that file, as nsqd would"
                .formatted(files.get(file), offset, fileBytes));
      }
      close();
      file++;
      offset = 0;
    }
    return null;
  }

  private boolean openNext() throws IOException {
    Long next = files.ceilingKey(file);
    if (next != null) {
      offset = next == file ? offset : 0;
      file = next;
      open(file, offset);
    }
    return next != null;
  }

  private void open(long number, long at) throws IOException {
    FileChannel channel = FileChannel.open(files.get(number));
    in =
        new DataInputStream(
            new BufferedInputStream(Channels.newInputStream(channel), BUFFER_BYTES));
    fileBytes = channel.position(at).size();
  }

  /** Reads the header at {@code at}, the current offset; empty if no whole record starts there. */
  private Optional<Header> header(long at) throws IOException {
    if (fileBytes - at < HEADER_BYTES) {
      return Optional.empty();
    }
    byte[] bytes = new byte[HEADER_BYTES];
    in.readFully(bytes);
    ByteBuffer fields = ByteBuffer.wrap(bytes);
    long bodyBytes = (long) fields.getInt() + Integer.BYTES - HEADER_BYTES;
    boolean isValid = bodyBytes > 0 && bodyBytes <= fileBytes - at - HEADER_BYTES;
    for (int n = ID_AT; n < HEADER_BYTES; n++) {
      isValid &= bytes[n] > ' ';
    }
    String id = new String(bytes, ID_AT, HEADER_BYTES - ID_AT, ISO_8859_1);
    return isValid
        ? Optional.of(new Header((int) bodyBytes, fields.getLong(), id))
        : Optional.empty();
  }

  private Message message(Header header) throws IOException {
    if (header.bodyBytes() > bodyBytesMax) {
      throw new IOException(
          "%s has a message of %d bytes; raise --max-msg-size to the value that nsqd had"
              .formatted(files.get(file), header.bodyBytes()));
    }
    byte[] body = new byte[header.bodyBytes()];
    in.readFully(body);
    mark = new Mark(file, offset, header.id());
    offset += HEADER_BYTES + body.length;
    return new Message(header.timestampNanos(), body);
  }

  @Override
  public void close() throws IOException {
    if (in != null) {
      in.close();
      in = null;
    }
  }
}
