package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.broker.inspect.DescribePartition.Age;
import io.herald.protocol.text.GoDuration;
import io.herald.protocol.text.Printable;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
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
 * values differ.
 */
public final class TextTable {
  private static final String GAP = "  ";
  private static final String NOTHING = "-";
  private static final String NODE = "NODE";

  /** The NODE value of a totals row. */
  static final String ALL_NODES = "all";

  private final List<Map<String, String>> rows;

  private TextTable(List<Map<String, String>> rows) {
    this.rows = rows;
  }

  /** Formats a count: "1 partition", "2 partitions". */
  static String count(long number, String thing) {
    return number + " " + thing + (number == 1 ? "" : "s");
  }

  static TextTable of(List<? extends Record> records) {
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
        cells.put(title(component.getName()), text(value));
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
      long millis = Duration.between(age.since(), Instant.now()).toMillis();
      return GoDuration.format(Duration.ofMillis(millis));
    } else if (value instanceof Collection<?> all) {
      return Integer.toString(all.size());
    }
    return Printable.of(value.toString()); // a line feed would break the table
  }

  /**
   * Selects columns in this order; {@code BYTES=SIZE} shows the column SIZE under the title BYTES.
   */
  TextTable only(String... columns) {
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
  TextTable filled() {
    String[] columns =
        rows.stream()
            .flatMap(row -> row.entrySet().stream())
            .filter(cell -> !cell.getValue().equals(NOTHING))
            .map(Map.Entry::getKey)
            .distinct()
            .toArray(String[]::new);
    return only(columns);
  }

  /** The titles and one line per row; nothing if there are no rows. */
  List<String> lines() {
    if (rows.isEmpty()) {
      return List.of();
    }
    Stream<String> nodes = rows.stream().map(row -> row.get(NODE));
    if (nodes.filter(node -> !ALL_NODES.equals(node)).distinct().count() < 2) {
      rows.forEach(row -> row.remove(NODE));
    }
    List<List<String>> all = new ArrayList<>();
    all.add(List.copyOf(rows.get(0).keySet()));
    rows.forEach(row -> all.add(List.copyOf(row.values())));
    return lines(all);
  }

  /** Aligns rows that have the same number of cells. */
  public static List<String> lines(List<List<String>> rows) {
    return rows.stream().map(row -> line(rows, row)).toList();
  }

  private static String line(List<List<String>> rows, List<String> row) {
    StringBuilder line = new StringBuilder();
    for (int column = 0; column < row.size(); column++) {
      String cell = row.get(column);
      line.append(cell).append(" ".repeat(width(rows, column) - cell.length())).append(GAP);
    }
    return line.toString().stripTrailing();
  }

  private static int width(List<List<String>> rows, int column) {
    return rows.stream().mapToInt(row -> row.get(column).length()).max().orElse(0);
  }
}
