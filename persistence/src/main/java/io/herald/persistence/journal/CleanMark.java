package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The clean-shutdown marker. It records the last sequence number of each log, so that the next
 * startup can detect missing log files. The file, which may be empty, has one line per log: the
 * highest sequence number and the escaped persistence ID. A {@code ?} follows the number if the log
 * is not clean.
 *
 * @param clean the logs that are fully on disk; the others have not been opened since a crash
 * @param highest the minimum expected length of each log that has not been recovered yet
 */
record CleanMark(Set<String> clean, Map<String, Long> highest) {
  private static final Logger LOG = LoggerFactory.getLogger(CleanMark.class);

  /** Reads the marker; empty if it is missing or damaged. */
  static CleanMark read(Path file) throws IOException {
    Set<String> clean = ConcurrentHashMap.newKeySet();
    Map<String, Long> highest = new ConcurrentHashMap<>();
    if (!FileStatus.exists(file)) {
      return new CleanMark(clean, highest);
    }
    String text =
        new String(FileFormat.read(file), StandardCharsets.ISO_8859_1); // accepts any byte
    for (String line : text.lines().toList()) {
      int space = line.indexOf(' ');
      Optional<String> id = EscapedName.unescape(line.substring(space + 1));
      if (id.isEmpty() || !line.matches("\\d{1,18}\\?? .*")) {
        LOG.warn("{} is damaged; running crash recovery on the store", file);
        return new CleanMark(ConcurrentHashMap.newKeySet(), new ConcurrentHashMap<>());
      }
      boolean isClean = line.charAt(space - 1) != '?';
      highest.put(id.get(), Long.parseLong(line, 0, isClean ? space : space - 1, 10));
      if (isClean) {
        clean.add(id.get());
      }
    }
    return new CleanMark(clean, highest);
  }

  /** The persistence IDs of the logs for which {@link #take} has not been called. */
  Set<String> persistenceIds() {
    return Set.copyOf(highest.keySet());
  }

  /**
   * Removes and returns the highest sequence number that a log had at shutdown; 0 if unknown. Only
   * the log's first recovery may use it, because later writes make it outdated.
   */
  long take(String persistenceId) {
    Long known = highest.remove(persistenceId);
    return known == null ? 0 : known;
  }

  /** Sets the last sequence number that a log should have. A shorter log has lost events. */
  void expect(String persistenceId, long sequenceNr) {
    highest.merge(persistenceId, sequenceNr, Math::max);
  }

  /** The highest sequence numbers of all logs that have not been recovered yet. */
  Map<String, Long> all() {
    return new HashMap<>(highest);
  }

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
