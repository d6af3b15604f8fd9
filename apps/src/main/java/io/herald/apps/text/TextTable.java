package io.herald.apps.text;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.broker.inspect.DescribePartition.Age;
import io.herald.common.text.Printable;
import io.herald.http.response.MessageResponse;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Prints records as a table. Each component becomes a column; for example, {@code lagBytes} becomes
 * LAG BYTES. Empty and unknown values are shown as dashes. The NODE column is shown only if its
 * values differ. Lines are at most {@value #WIDTH} characters long, and nothing is cut off.
 */
public final class TextTable {
  static final int WIDTH = 80;

  /** Cells longer than this may overflow their column. The row then continues on the next line. */
  private static final int LONG_CELL = 24;

  /** Text wraps within its column if that is at least this wide, or else moves below its row. */
  private static final int WRAPPED_MIN = 40;

  private static final int PREVIEW_MAX = 150;
  private static final String GAP = "  ";
  private static final String NOTHING = "-";
  private static final String NODE = "NODE";

  /** A column with this title is printed below its row if it does not fit beside the others. */
  private static final String BODY = "BODY";

  private final List<Map<String, String>> rows;

  private TextTable(List<Map<String, String>> rows) {
    this.rows = rows;
  }

  /** Formats a count: "1 partition", "2 partitions". */
  public static String count(long number, String thing) {
    return number + " " + thing + (number == 1 ? "" : "s");
  }

  /** The part of a message body around the search match, or else the start of the body. */
  public static String preview(MessageResponse message) {
    return message
        .match()
        .map(match -> preview(match.joined(), "utf-8"))
        .orElseGet(() -> preview(message.body(), message.bodyEncoding()));
  }

  static String preview(String body, String encoding) {
    String text = encoding.equals("base64") ? "base64:" + body : body;
    return text.codePointCount(0, text.length()) <= PREVIEW_MAX
        ? text
        : text.substring(0, text.offsetByCodePoints(0, PREVIEW_MAX)) + "...";
  }

  public static TextTable of(List<? extends Record> records) {
    return new TextTable(records.stream().map(TextTable::row).toList());
  }

  private static Map<String, String> row(Record row) {
    Map<String, String> cells = new LinkedHashMap<>();
    addCells(row, cells);
    return cells;
  }

  private static void addCells(Object row, Map<String, String> cells) {
    for (RecordComponent component : row.getClass().getRecordComponents()) {
      Object value = value(component, row);
      if (value instanceof Collection<?> words && isOfWords(component)) {
        value = words.stream().map(Object::toString).collect(Collectors.joining(","));
      }
      if (!component.getAccessor().isAnnotationPresent(JsonUnwrapped.class)) {
        boolean isSize = component.getName().matches("size|bytes|.*Bytes");
        cells.put(
            title(component.getName()),
            isSize && value instanceof Number bytes && bytes.longValue() >= 0
                ? Human.size(bytes.longValue())
                : text(value));
      } else if (value instanceof Map<?, ?> columns) {
        columns.forEach((name, cell) -> cells.put(title(name.toString()), text(cell)));
      } else if (value != null) {
        addCells(value, cells);
      }
    }
  }

  private static String title(String name) {
    String words = name.replaceFirst("^is(?=[A-Z])", "").replaceAll("_|(?<=.)(?=[A-Z])", " ");
    return words.toUpperCase(Locale.ROOT);
  }

  private static boolean isOfWords(RecordComponent component) {
    return component.getGenericType().getTypeName().endsWith("<java.lang.String>");
  }

  private static Object value(RecordComponent component, Object row) {
    try {
      component.getAccessor().setAccessible(true); // row records may be private
      return component.getAccessor().invoke(row);
    } catch (ReflectiveOperationException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  private static String text(Object value) {
    if (value == null || value.equals("") || (value instanceof Number n && n.longValue() < 0)) {
      return NOTHING;
    } else if (value instanceof Optional<?> optional) {
      return text(optional.orElse(null));
    } else if (value instanceof Boolean yes) {
      return yes ? "yes" : "no";
    } else if (value instanceof Enum<?> word) {
      return word.name().toLowerCase(Locale.ROOT);
    } else if (value instanceof Age age) {
      return Human.duration(Duration.between(age.since(), Instant.now()));
    } else if (value instanceof Duration time) {
      return Human.duration(time);
    } else if (value instanceof Instant time) {
      return Human.time(time);
    } else if (value instanceof Double rate) {
      return Human.rate(rate);
    } else if (value instanceof Collection<?> all) {
      return Integer.toString(all.size());
    }
    return Printable.of(value.toString()); // a line feed would break the table
  }

  /** Selects and orders columns by title; {@code BYTES=SIZE} renames the column SIZE to BYTES. */
  public TextTable only(String... columns) {
    return new TextTable(rows.stream().map(row -> only(row, columns)).toList());
  }

  private static Map<String, String> only(Map<String, String> row, String... columns) {
    Map<String, String> chosen = new LinkedHashMap<>();
    for (String column : columns) {
      String[] names = column.split("=", 2);
      chosen.put(names[0], row.getOrDefault(names[names.length - 1], NOTHING));
    }
    return chosen;
  }

  /** Removes columns that are empty in every row. */
  public TextTable filled() {
    String[] columns =
        rows.stream()
            .flatMap(row -> row.keySet().stream())
            .distinct()
            .filter(
                column ->
                    rows.stream()
                        .anyMatch(row -> !row.getOrDefault(column, NOTHING).equals(NOTHING)))
            .toArray(String[]::new);
    return only(columns);
  }

  /** Removes a column if it is empty or "no" in every row. */
  public TextTable optional(String column) {
    if (rows.stream().allMatch(row -> List.of(NOTHING, "no").contains(row.get(column)))) {
      rows.forEach(row -> row.remove(column));
    }
    return this;
  }

  /** The titles and one line per row; nothing if there are no rows. */
  public List<String> lines() {
    if (rows.isEmpty()) {
      return List.of();
    }
    Stream<String> nodes = rows.stream().map(row -> row.get(NODE));
    if (nodes.distinct().count() < 2) {
      rows.forEach(row -> row.remove(NODE));
    }
    List<List<String>> all = new ArrayList<>();
    all.add(List.copyOf(rows.get(0).keySet()));
    rows.forEach(row -> all.add(List.copyOf(row.values())));
    return lines(all);
  }

  /**
   * Aligns rows that have the same number of cells. Columns that do not fit continue in a second
   * table. That table repeats the first column, along with NODE and PARTITION if they come next.
   */
  public static List<String> lines(List<List<String>> rows) {
    int[] widths = widths(rows);
    int fitting = widths.length;
    while (fitting > 2 && total(widths, fitting) > WIDTH) {
      fitting--;
    }
    int repeated = 1;
    while (repeated < fitting - 1
        && List.of(NODE, "PARTITION").contains(rows.get(0).get(repeated))) {
      repeated++;
    }
    List<String> lines = new ArrayList<>();
    List<List<String>> rest = new ArrayList<>();
    for (List<String> row : rows) {
      lines.addAll(lines(row.subList(0, fitting), widths));
      rest.add(Stream.concat(row.stream().limit(repeated), row.stream().skip(fitting)).toList());
    }
    if (fitting < widths.length) {
      lines.add("");
      lines.addAll(lines(rest));
    }
    return lines;
  }

  /**
   * Computes the column widths. While the table is too wide, the widest column is narrowed to its
   * next-longest cell, so that as few cells as possible overflow their column.
   */
  private static int[] widths(List<List<String>> rows) {
    int last = rows.get(0).size() - 1;
    int[] widths = new int[last + 1];
    Arrays.setAll(widths, column -> width(rows, column, Integer.MAX_VALUE));
    String title = rows.get(0).get(last);
    widths[last] = widths[last] > LONG_CELL || title.equals(BODY) ? title.length() : widths[last];
    while (total(widths, widths.length) > WIDTH) {
      int widest = 0;
      for (int column = 1; column < last; column++) {
        widest = widths[column] > widths[widest] ? column : widest;
      }
      if (widths[widest] <= LONG_CELL) {
        break;
      }
      widths[widest] = width(rows, widest, widths[widest] - 1);
    }
    return widths;
  }

  private static int total(int[] widths, int columns) {
    return Arrays.stream(widths, 0, columns).sum() + GAP.length() * (columns - 1);
  }

  private static int width(List<List<String>> rows, int column, int max) {
    return rows.stream()
        .mapToInt(row -> row.get(column).length())
        .filter(length -> length <= max)
        .max()
        .orElse(0);
  }

  private static List<String> lines(List<String> row, int[] widths) {
    List<String> lines = new ArrayList<>();
    String line = "";
    int start = 0;
    for (int column = 0; column < row.size(); column++) {
      String cell = row.get(column);
      boolean isProse = WIDTH - start >= WRAPPED_MIN && cell.contains(" ");
      int indent =
          start + cell.length() <= WIDTH || isProse ? start : Math.min(start, GAP.length());
      for (String piece : wrapped(cell, WIDTH - indent)) {
        if (!line.isEmpty() && line.length() + GAP.length() > indent) {
          lines.add(line);
          line = "";
        }
        line += " ".repeat(indent - line.length()) + piece;
      }
      start += widths[column] + GAP.length();
    }
    lines.add(line.stripTrailing());
    return lines;
  }

  public static List<String> withWarnings(List<String> lines, List<String> warnings) {
    List<String> all = new ArrayList<>(lines);
    warnings.forEach(warning -> all.addAll(wrapped("warning: " + Printable.of(warning))));
    return all;
  }

  public static List<String> wrapped(String text) {
    return wrapped(text, WIDTH);
  }

  private static List<String> wrapped(String text, int width) {
    List<String> lines = new ArrayList<>();
    String rest = text;
    while (rest.length() > width) {
      int space = rest.lastIndexOf(' ', width);
      int end = Character.isLowSurrogate(rest.charAt(width)) ? width - 1 : width;
      lines.add(rest.substring(0, space > 0 ? space : end));
      rest = rest.substring(space > 0 ? space + 1 : end);
    }
    lines.add(rest);
    return lines;
  }
}
