package io.herald.tools.source;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Recognizes the names that log rotation produces:
 *
 * <pre>
 *   app.log.2.gz   app.log-20261219   0.log.20261222-030000   app.2026-12-19.0.log
 * </pre>
 */
final class RotatedName {
  private static final String COMPRESSED = ".gz";
  private static final Set<String> PACKED = Set.of("gz", "zst", "xz", "bz2", "lz4", "Z", "zip");

  /** A number after a dot, or a suffix that starts with a year and month. */
  private static final Pattern ENDING =
      Pattern.compile("(?:\\.\\d++|[-_]\\d{4}[-.]?\\d\\d[\\dT:]*+)(?:[._-]\\d[\\dT:]*+)*+$");

  /**
   * Before the extension, only a date indicates rotation: worker-1.log and worker-2.log are
   * separate logs.
   */
  private static final Pattern DATE_WITHIN =
      Pattern.compile(
          "[._-](?:\\d{4}[-.]?\\d\\d[-.]?\\d\\d|\\d\\d-\\d\\d-\\d{4})(?:[T._:-]?\\d++)*+"
              + "(?=\\.[A-Za-z]{1,9}$)");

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
    static Aged of(ExistingFile file) {
      return new Aged(
          !isRotated(file.name()),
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
  static List<ExistingFile> oldestFirst(Collection<ExistingFile> files) {
    List<Aged> aged = files.stream().map(Aged::of).toList();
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
