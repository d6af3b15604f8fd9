package io.herald.common.text;

import java.util.Collection;
import java.util.Comparator;
import java.util.Locale;
import java.util.Optional;

/** Suggests a known name for a mistyped one. */
public final class NameSuggestion {
  private static final int EDITS_MAX = 3;
  private static final int LONG_NAME = 8;

  private NameSuggestion() {}

  /**
   * The known name that this one is almost certainly meant to be: it differs only in case, in
   * {@code -} and {@code _}, and by one edit (two from eight characters, none below three). A new
   * first letter usually makes another word ({@code nonce} is not {@code once}), so it does not
   * count as a typo. Use this where other unknown names must be ignored.
   */
  public static Optional<String> resembled(String name, Collection<String> known) {
    String given = plain(name);
    return known.stream()
        .filter(each -> resembles(given, plain(each)))
        .min(Comparator.comparingInt(each -> edits(plain(each), given)));
  }

  private static boolean resembles(String given, String known) {
    int editsMax = known.length() >= LONG_NAME ? 2 : known.length() > 2 ? 1 : 0;
    if (Math.abs(given.length() - known.length()) > editsMax) {
      return false; // also bounds the work for a huge name
    }
    boolean startsAlike =
        given.regionMatches(0, known, 0, 1)
            || (given.length() == known.length() && given.regionMatches(0, known, 1, 1));
    return startsAlike && edits(known, given) <= editsMax;
  }

  private static String plain(String name) {
    return name.toLowerCase(Locale.ROOT).replace("-", "").replace("_", "");
  }

  /** The closest known name within three edits, or fewer edits for a short name. */
  public static Optional<String> near(String name, Collection<String> known) {
    return of(name, known)
        .filter(best -> edits(best, name) <= Math.min(EDITS_MAX, name.length() / 3));
  }

  /** The known name with the smallest edit distance; ties go to a name of the same length. */
  public static Optional<String> of(String name, Collection<String> known) {
    return known.stream()
        .min(
            Comparator.comparingInt((String each) -> edits(each, name))
                .thenComparingInt(each -> Math.abs(each.length() - name.length())));
  }

  /** The edit distance: insertions, deletions, substitutions and adjacent transpositions. */
  private static int edits(String from, String to) {
    int[][] edits = new int[from.length() + 1][to.length() + 1];
    for (int row = 0; row <= from.length(); row++) {
      for (int column = 0; column <= to.length(); column++) {
        edits[row][column] =
            row == 0 || column == 0 ? row + column : fewest(edits, from, to, row, column);
      }
    }
    return edits[from.length()][to.length()];
  }

  private static int fewest(int[][] edits, String from, String to, int row, int column) {
    char last = from.charAt(row - 1);
    int replaced = edits[row - 1][column - 1] + (last == to.charAt(column - 1) ? 0 : 1);
    int fewest = Math.min(replaced, Math.min(edits[row - 1][column], edits[row][column - 1]) + 1);
    boolean isSwapped =
        row > 1
            && column > 1
            && last == to.charAt(column - 2)
            && from.charAt(row - 2) == to.charAt(column - 1);
    return isSwapped ? Math.min(fewest, edits[row - 2][column - 2] + 1) : fewest;
  }
}
