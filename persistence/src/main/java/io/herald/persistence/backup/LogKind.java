package io.herald.persistence.backup;

import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The kinds of log that a backup contains, told apart by their persistence IDs. */
enum LogKind {
  TOPIC(Pattern.compile("topic\\|[^|]+")),
  MANIFEST(Pattern.compile("manifest" + LogKind.PARTITION)),
  SEGMENT(Pattern.compile("segment" + LogKind.PARTITION + "\\|-?\\d+")),
  /** Blocks of deduplication keys and of markers. */
  KEYS(Pattern.compile("(keys|markers)" + LogKind.PARTITION + "\\|\\d+")),
  /** Cursors and traces. */
  PROGRESS(Pattern.compile("(cursor|timeline)" + LogKind.PARTITION + "\\|.+"));

  private static final String PARTITION = "\\|[^|]+\\|[0-9a-f]{1,16}\\|\\d{1,9}";

  private final Pattern ids;

  LogKind(Pattern ids) {
    this.ids = ids;
  }

  /** Empty for other logs, such as tombstones, which only concern the original site's archive. */
  static Optional<LogKind> of(String id) {
    return Stream.of(values()).filter(kind -> kind.has(id)).findFirst();
  }

  boolean has(String id) {
    return ids.matcher(id).matches();
  }

  static String topicOf(String id) {
    return id.split("\\|", 3)[1];
  }

  static String manifestOf(String segment) {
    return "manifest" + segment.substring("segment".length(), segment.lastIndexOf('|'));
  }

  /** The start of the IDs of a manifest's segments. */
  static String segmentsOf(String manifest) {
    return "segment" + manifest.substring("manifest".length()) + "|";
  }
}
