package io.herald.apps.nsqd;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.apps.nsqd.DiskQueue.Mark;
import io.herald.apps.nsqd.NsqdFiles.Queue;
import io.herald.common.file.FileStatus;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.PrivateDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Records what has been imported, in an append-only text file in Herald's data directory. A line is
 * written after the broker has stored what it describes, and a torn last line is ignored.
 *
 * <pre>
 *   batch QUEUE FILE OFFSET ID FROM TO   the last record of a batch, and the batch's offsets in Herald
 *   done QUEUE PAUSED                    the import of the queue's topic is complete
 * </pre>
 */
final class ImportLog {
  /**
   * The progress of one queue.
   *
   * @param last the last message that was imported
   * @param paused whether the queue was paused at the last completed import; empty if there was
   *     none
   * @param offsets the offsets in Herald of the messages imported since the last completed import
   */
  record Progress(Optional<Mark> last, Optional<Boolean> paused, OffsetRanges offsets) {
    static final Progress NONE =
        new Progress(Optional.empty(), Optional.empty(), OffsetRanges.EMPTY);
  }

  private final Path file;
  private final Map<String, Progress> queues = new HashMap<>();
  private long bytes; // the file's length without a torn last line

  /** Reads the log of a data directory, which must be locked. */
  ImportLog(Path directory) throws IOException {
    file = directory.resolve(DataDirectory.NSQD_IMPORT);
    String text = FileStatus.exists(file) ? Files.readString(file, ISO_8859_1) : "";
    try {
      apply(text.substring(0, text.lastIndexOf('\n') + 1));
    } catch (IllegalArgumentException malformed) {
      throw new IOException(
          file
              + " is damaged. Move nsqd's files away if their import was complete; otherwise, delete"
              + " it to import all their messages again",
          malformed);
    }
  }

  private void apply(String lines) {
    lines.lines().forEach(line -> apply(line.split(" ", -1)));
    bytes += lines.length();
  }

  private void apply(String[] words) {
    if (words.length == 7 && words[0].equals("batch")) {
      Progress before = queues.getOrDefault(words[1], Progress.NONE);
      Mark last = new Mark(Long.parseLong(words[2]), Long.parseLong(words[3]), words[4]);
      OffsetRanges added = OffsetRanges.of(Long.parseLong(words[5]), Long.parseLong(words[6]));
      queues.put(
          words[1],
          new Progress(Optional.of(last), before.paused(), before.offsets().union(added)));
    } else if (words.length == 3 && words[0].equals("done")) {
      Optional<Mark> last = queues.getOrDefault(words[1], Progress.NONE).last();
      Optional<Boolean> paused = Optional.of(Boolean.parseBoolean(words[2]));
      queues.put(words[1], new Progress(last, paused, OffsetRanges.EMPTY));
    } else {
      throw new IllegalArgumentException("invalid line");
    }
  }

  Progress of(Queue queue) {
    return queues.getOrDefault(queue.name(), Progress.NONE);
  }

  /** Records that a batch ending with {@code last} is stored at the offsets {@code [from, to)}. */
  void imported(Queue queue, Mark last, long from, long to) throws IOException {
    String position = last.file() + " " + last.offset() + " " + last.id();
    append("batch " + queue.name() + " " + position + " " + from + " " + to + "\n");
  }

  /** Records that the import of a topic and its channels is complete. */
  void completed(List<Queue> ofTopic) throws IOException {
    StringBuilder lines = new StringBuilder();
    ofTopic.forEach(queue -> lines.append("done " + queue.name() + " " + queue.isPaused() + "\n"));
    append(lines.toString());
  }

  private void append(String lines) throws IOException {
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      out.truncate(bytes).position(bytes);
      for (ByteBuffer rest = ISO_8859_1.encode(lines); rest.hasRemaining(); ) {
        out.write(rest);
      }
      out.force(false);
    }
    if (bytes == 0) {
      PrivateDirectory.sync(file.getParent());
    }
    apply(lines);
  }
}
