package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.broker.imports.ImportService.Target;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.node.nsqd.DiskQueue.Mark;
import io.herald.persistence.journal.DataDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The file {@code nsqd-import} in a data directory, in which builds before 1.0.0 listed what they
 * had imported. {@link ImportMigration} replaces it. A line is appended after the broker has stored
 * what it describes, and a torn last line is ignored.
 *
 * <pre>
 *   batch QUEUE FILE OFFSET ID FROM TO   the last record of a batch; FROM and TO are unused
 *   done QUEUE PAUSED                    the queue exists, with the pause that it had in nsqd
 * </pre>
 */
final class ImportLog {
  private final Path file;
  private final Map<String, Mark> marks = new HashMap<>();
  private final Map<String, Boolean> pauses = new HashMap<>();
  private long bytes; // the file's length without a torn last line

  /** Reads the log of a data directory, which must have one. */
  ImportLog(Path store) throws IOException {
    file = fileIn(store);
    String text = Files.readString(file, ISO_8859_1);
    try {
      apply(text.substring(0, text.lastIndexOf('\n') + 1));
    } catch (IllegalArgumentException malformed) {
      throw new IOException(
          file + " is damaged. Move nsqd's files away if their import was complete", malformed);
    }
  }

  static Path fileIn(Path store) {
    return store.resolve(DataDirectory.NSQD_IMPORT);
  }

  static boolean isIn(Path store) throws IOException {
    return FileStatus.isDirectory(store) && FileStatus.exists(fileIn(store));
  }

  /** Durably deletes the log of a data directory. */
  static void delete(Path store) throws IOException {
    Files.delete(fileIn(store));
    FileSupport.syncDirectory(store);
  }

  private void apply(String lines) {
    lines.lines().forEach(line -> apply(line.split(" ", -1)));
    bytes += lines.length();
  }

  private void apply(String[] words) {
    if (words.length == 7 && words[0].equals("batch")) {
      marks.put(words[1], new Mark(Long.parseLong(words[2]), Long.parseLong(words[3]), words[4]));
    } else if (words.length == 3 && words[0].equals("done")) {
      pauses.put(words[1], Boolean.parseBoolean(words[2]));
    } else {
      throw new IllegalArgumentException("invalid line");
    }
  }

  /** The last message of a queue that was imported. */
  Optional<Mark> last(Target queue) {
    return Optional.ofNullable(marks.get(NsqdFiles.nameOf(queue)));
  }

  /** Whether a queue was paused at its last complete import; empty if there was none. */
  Optional<Boolean> paused(Target queue) {
    return Optional.ofNullable(pauses.get(NsqdFiles.nameOf(queue)));
  }

  void imported(Target queue, Mark last) throws IOException {
    String position = last.file() + " " + last.offset() + " " + last.id();
    append("batch " + NsqdFiles.nameOf(queue) + " " + position + " 0 0\n");
  }

  void completed(Target queue, boolean isPaused) throws IOException {
    append("done " + NsqdFiles.nameOf(queue) + " " + isPaused + "\n");
  }

  private void append(String line) throws IOException {
    try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
      out.truncate(bytes).position(bytes);
      for (ByteBuffer rest = ISO_8859_1.encode(line); rest.hasRemaining(); ) {
        out.write(rest);
      }
      out.force(false);
    }
    apply(line);
  }
}
