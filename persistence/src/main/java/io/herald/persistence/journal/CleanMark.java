package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Written when a store closes cleanly: the last sequence number of each log, so that the next start
 * detects logs whose files are gone. The file has one line for each log, the highest sequence
 * number and the escaped persistence id; it may be empty. A question mark follows the number of a
 * log that is not clean.
 *
 * @param clean the logs that are wholly on the disk; any other has not been opened since a crash
 * @param highest how long logs are at least, as long as they have not been recovered
 */
record CleanMark(Set<String> clean, Map<String, Long> highest) {
  private static final Logger LOG = LoggerFactory.getLogger(CleanMark.class);

  /** Reads the mark; empty if there is none. A damaged one is as good as none. */
  static CleanMark read(Path file) throws IOException {
    Set<String> clean = new HashSet<>();
    Map<String, Long> highest = new ConcurrentHashMap<>();
    if (!Files.exists(file)) {
      return new CleanMark(clean, highest);
    }
    for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) { // reads all bytes
      int space = line.indexOf(' ');
      Optional<String> id = EscapedName.unescape(line.substring(space + 1));
      if (id.isEmpty() || !line.matches("\\d{1,18}\\?? .*")) {
        LOG.warn("{} is damaged; checking the store as after a crash", file);
        return new CleanMark(Set.of(), new ConcurrentHashMap<>());
      }
      boolean isClean = line.charAt(space - 1) != '?';
      highest.put(id.get(), Long.parseLong(line, 0, isClean ? space : space - 1, 10));
      if (isClean) {
        clean.add(id.get());
      }
    }
    return new CleanMark(clean, highest);
  }

  /** The persistence ids of the logs that have not been taken. */
  Set<String> persistenceIds() {
    return Set.copyOf(highest.keySet());
  }

  /**
   * Removes and returns the highest sequence number of a log, for its first recovery; 0 if unknown.
   * Once the log has been recovered, it may grow beyond this number.
   */
  long take(String persistenceId) {
    Long known = highest.remove(persistenceId);
    return known == null ? 0 : known;
  }

  /** Sets the lowest valid end of a log, for its first recovery. */
  void expect(String persistenceId, long sequenceNr) {
    highest.merge(persistenceId, sequenceNr, Math::max);
  }

  /** The highest sequence numbers of all logs that have not been recovered yet. */
  Map<String, Long> all() {
    return new HashMap<>(highest);
  }

  /** Writes the mark of a store that closes. */
  void write(Storage storage, Path file) throws IOException {
    StringBuilder lines = new StringBuilder();
    highest.forEach(
        (id, sequenceNr) ->
            lines
                .append(sequenceNr)
                .append(clean.contains(id) ? " " : "? ")
                .append(EscapedName.escape(id))
                .append('\n'));
    storage.replace(file, StandardCharsets.US_ASCII.encode(lines.toString()));
  }
}
