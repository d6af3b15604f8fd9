package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.format.FileFormat;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * The file {@code herald-import} beside nsqd's files, which says where they have been imported. Its
 * first line is overwritten in place, which is atomic and works on a full disk.
 *
 * <pre>
 *   running  0000000000000120000     or "finished", and the number of messages that are stored
 *   {"id":…}                         the {@link Header}, as JSON
 * </pre>
 *
 * <p>This is version 1 of the file, which has no {@linkplain FileFormat version line}.
 *
 * @param imported counts messages in the order of the import, which depends only on nsqd's files
 */
record ImportRecord(Path file, Header header, boolean isFinished, long imported) {
  static final String FILE = "herald-import";

  private static final ObjectMapper JSON =
      new ObjectMapper()
          .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

  /**
   * What is decided when an import begins.
   *
   * @param id a random name, from which the deduplication keys are derived
   * @param siteId the identity of the store
   * @param location the store's data directory or address, for the operator
   * @param stamp see {@link NsqdFiles#stamp}
   * @param fingerprint see {@link Inventory#fingerprint}
   * @param pauses the names of the queues that the import creates paused
   */
  record Header(
      String id,
      String siteId,
      String location,
      String stamp,
      String fingerprint,
      Set<String> pauses) {}

  /** The record in a directory of nsqd's, if there is one. */
  static Optional<ImportRecord> read(Path directory) throws IOException {
    Path file = directory.resolve(FILE);
    if (!FileStatus.exists(file)) {
      return Optional.empty();
    }
    FileFormat.check(file);
    String[] lines = new String(Files.readAllBytes(file), UTF_8).split("\n", 2);
    String damaged =
        file
            + " is damaged. Move nsqd's files away if their import was complete; otherwise, delete it";
    if (lines.length < 2 || !lines[0].matches("(running |finished) 0\\d{18}")) {
      throw new IOException(damaged);
    }
    try {
      return Optional.of(
          new ImportRecord(
              file,
              JSON.readValue(lines[1], Header.class),
              lines[0].startsWith("finished"),
              Long.parseLong(lines[0].replaceFirst(".* ", ""))));
    } catch (JacksonException malformed) {
      throw new IOException(damaged, malformed);
    }
  }

  /** Durably writes a whole record. */
  static ImportRecord write(Path directory, Header header, boolean isFinished, long imported)
      throws IOException {
    ImportRecord record = new ImportRecord(directory.resolve(FILE), header, isFinished, imported);
    String text = record.firstLine() + JSON.writeValueAsString(header) + "\n";
    try {
      DurableFile.replace(record.file, text.getBytes(UTF_8));
    } catch (IOException failure) {
      throw new IOException(
          "cannot write " + record.file + " (" + FileErrors.describe(failure) + ")", failure);
    }
    return record;
  }

  /** Durably records the progress. */
  ImportRecord with(boolean finished, long messages) throws IOException {
    ImportRecord next = new ImportRecord(file, header, finished, messages);
    try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
      for (var line = UTF_8.encode(next.firstLine()); line.hasRemaining(); ) {
        out.write(line);
      }
      out.force(false);
    }
    return next;
  }

  /** Durably deletes the record in a directory, if there is one. */
  static void delete(Path directory) throws IOException {
    Files.deleteIfExists(directory.resolve(FILE));
    FileSupport.syncDirectory(directory);
  }

  private String firstLine() {
    return String.format(Locale.ROOT, "%s %019d\n", isFinished ? "finished" : "running ", imported);
  }
}
