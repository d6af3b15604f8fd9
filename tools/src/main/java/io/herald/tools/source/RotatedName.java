package io.herald.tools.source;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Recognizes the names that log rotation produces:
 *
 * <pre>
 *   app.log.2.gz   app.log-20261219   0.log.20261222-030000   app.2026-12-19.0.log
 *   log20261219_001.txt   2026-12-19-app.log   postgresql-Mon.log   u_ex261219.log
 * </pre>
 *
 * A mere number before the extension, as in app-1.log, may also name a separate log; see {@link
 * #scheme}.
 */
final class RotatedName {
  private static final String COMPRESSED = ".gz";
  private static final Set<String> PACKED = Set.of("gz", "zst", "xz", "bz2", "lz4", "Z", "zip");

  private static final String DAY_FIRST = "\\d\\d[-._]\\d\\d[-._]20\\d\\d";
  private static final String MONTH = "20\\d\\d[-._]?(?:0[1-9]|1[0-2])";
  private static final String DAY = MONTH + "[-._]?[0-3]\\d";
  private static final String NAMED_MONTH =
      "(?:\\d\\d-?)?(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)-?(?:\\d\\d-?)?20\\d\\d";
  private static final String EXTENSION = "\\.[A-Za-z]{1,9}$";

  /** The time and counters after a date. */
  private static final String REST = "(?:[T._:-]?\\d++)*+Z?";

  /** A number after a dot, or a suffix that starts with a date. */
  private static final Pattern ENDING =
      Pattern.compile(
          ("(?:[._-]%s|\\.\\d++|\\.~\\d++~|[-_](?:\\d{4}[-._]?\\d\\d[\\dT:]*+|%s))"
                  + "(?:[._+-]\\d[\\dT:]*+)*+Z?$")
              .formatted(NAMED_MONTH, DAY_FIRST));

  /** The digits of a date also occur in container IDs, so each form requires its context. */
  private static final Pattern DATE_WITHIN =
      Pattern.compile(
          String.join(
              "|",
              "(?:__|[._-])(?:\\d{4}[-.]?\\d\\d[-.]?\\d\\d|%s|%s)%s(?:-size|-time)?(?=%s)"
                  .formatted(DAY_FIRST, NAMED_MONTH, REST, EXTENSION),
              "(?:[._-]|(?=20)(?<=^\\D{0,99}))(?:%s|%s(?!\\d))%s(?=%s)"
                  .formatted(DAY, MONTH, REST, EXTENSION),
              "[._-]%s%s(?=[._-])".formatted(DAY, REST),
              "^%s%s[._-]".formatted(DAY, REST),
              "-(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)(?=%s)".formatted(EXTENSION),
              "(?<=^u_ex)\\d{4,8}"));

  private static final Pattern COUNTER =
      Pattern.compile("(?<=\\D)[._-]?\\d++(?=%s|$)|\\.(?:old|bak)$".formatted(EXTENSION));

  private static final Pattern LETTER = Pattern.compile("[A-Za-z]");
  private static final Pattern YEAR_FIRST = Pattern.compile("(?<!\\d)(?:19|20)\\d\\d[-.]?[01]\\d");
  private static final Pattern DATE =
      Pattern.compile(YEAR_FIRST.pattern() + "(?:[-.]?[0-3]\\d(?:[T_:-]?\\d\\d)*+)?");
  private static final Pattern NUMBER = Pattern.compile("\\d+");
  private static final int DIGITS_MAX = 20;

  private RotatedName() {}

  /** The name that a log shares with its rotated files: {@code app.log}. */
  static String stem(String name) {
    String unpacked = unpacked(name);
    String stem = ENDING.matcher(unpacked).replaceFirst("");
    stem = DATE_WITHIN.matcher(stem).replaceFirst("");
    return LETTER.matcher(stem).find() ? stem : unpacked; // keeps names such as 10.0.0.7
  }

  /** The log's name without date and extension: {@code app}, or {@code log} for 2026-12-19.log. */
  static String base(String name) {
    String stem = stem(name);
    boolean wasDate = stem.startsWith(".") && !name.startsWith(".");
    return stem.substring(wasDate ? 1 : 0).replaceFirst("(?<=.)\\..*", "");
  }

  /** The stem of the log from which the file may have been rotated: app.log for app-1.log.gz. */
  static String unnumbered(String name) {
    return COUNTER.matcher(stem(name)).replaceFirst("");
  }

  /** The stems of the one or two logs to which a file may belong. */
  static List<String> stems(String name) {
    return Stream.of(stem(name), unnumbered(name)).distinct().toList();
  }

  static boolean isNumbered(String name) {
    return COUNTER.matcher(stem(name)).find();
  }

  /**
   * What such a name has in common with the other numbers: {@code app-0.log}. Log4j and winston
   * rotate to these names, but worker-1.log may as well be a log beside worker.log. A scheme
   * therefore means rotation only once a log's own text has been found under it.
   */
  static String scheme(String name) {
    return NUMBER.matcher(stem(name)).replaceAll("0");
  }

  static boolean isRotated(String name) {
    return !stem(name).equals(name);
  }

  static boolean isCompressed(String name) {
    return name.endsWith(COMPRESSED);
  }

  /** Whether the file uses an unsupported compression format. */
  static boolean isUnreadable(String name) {
    return !isCompressed(name) && !unpacked(name).equals(name);
  }

  /**
   * Whether a file of this name can be a copy of the original. Rotation never changes a date, so a
   * file with a different date is a different file, even if it has the same content.
   */
  static boolean mayBeCopy(String name, String original) {
    Matcher date = DATE.matcher(original);
    return !date.find() || name.contains(date.group());
  }

  static String unpacked(String name) {
    int dot = name.lastIndexOf('.');
    return dot > 0 && PACKED.contains(name.substring(dot + 1)) ? name.substring(0, dot) : name;
  }

  private record Aged(boolean isCurrent, boolean isDated, String name, ExistingFile file) {
    static Aged of(ExistingFile file, String stem) {
      return new Aged(
          file.name().equals(stem),
          YEAR_FIRST.matcher(file.name()).find(),
          sortable(file.name()),
          file);
    }
  }

  /** Oldest first: the highest number or the earliest date. */
  private static final Comparator<Aged> BY_NAME =
      Comparator.comparing(Aged::isDated)
          .thenComparing(
              (one, other) ->
                  one.isDated()
                      ? one.name().compareTo(other.name())
                      : other.name().compareTo(one.name()));

  /**
   * The files of a log in the order they were written: by the dates in their names if all have one,
   * otherwise by modification time. Names break ties.
   */
  static List<ExistingFile> oldestFirst(Collection<ExistingFile> files, String stem) {
    List<Aged> aged = files.stream().map(file -> Aged.of(file, stem)).toList();
    boolean areDated = aged.stream().allMatch(each -> each.isDated() || each.isCurrent());
    Comparator<Aged> age =
        areDated
            ? BY_NAME
            : Comparator.comparing((Aged each) -> each.file().attributes().lastModifiedTime())
                .thenComparing(BY_NAME);
    return aged.stream()
        .sorted(Comparator.comparing(Aged::isCurrent).thenComparing(age))
        .map(Aged::file)
        .toList();
  }

  /** Pads numbers to the same length, so that 9 precedes 10. */
  private static String sortable(String name) {
    return NUMBER
        .matcher(unpacked(name))
        .replaceAll(
            number ->
                "0".repeat(Math.max(0, DIGITS_MAX - number.group().length())) + number.group());
  }
}
