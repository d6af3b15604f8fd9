package io.herald.config;

import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;

/** Suggests a known name for a mistyped one. */
public final class NameSuggestion {
  private static final int EDITS_MAX = 3;

  private NameSuggestion() {}

  static Optional<String> of(String name) {
    return near(name, SettingTable.all().stream().map(Setting::name).toList());
  }

  /** The closest known name within three edits, or fewer edits for a short name. */
  public static Optional<String> near(String name, Collection<String> known) {
    return known.stream()
        .filter(each -> edits(each, name) <= Math.min(EDITS_MAX, name.length() / 3))
        .min(Comparator.comparingInt(each -> edits(each, name)));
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
