package io.herald.benchmarks;

import io.herald.benchmarks.Report.Broker;
import io.herald.benchmarks.Report.Group;
import io.herald.benchmarks.Report.Load;
import io.herald.benchmarks.Report.Range;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Draws the throughput of a {@link Report} as SVG: one panel of bars per load and group, each on a
 * linear scale from zero. The opaque background keeps it readable on light and dark pages.
 */
final class Chart {
  private static final List<Load> PANELS = List.of(Load.values());
  private static final int WIDTH = 800;
  private static final int MARGIN = 16;
  private static final int LABELS = 164;
  private static final int PANEL = 158;
  private static final int BAR = 72;
  private static final int ROW = 21;
  private static final String BOLD = " font-weight=\"bold\"";
  private static final String NOTE = " font-size=\"12\" fill=\"#57606a\"";

  private final Report report;
  private final StringBuilder body = new StringBuilder();

  Chart(Report report) {
    this.report = report;
  }

  String svg(String cores) {
    text(MARGIN, 28, BOLD + " font-size=\"16\"", "Messages per second (higher is better)");
    text(MARGIN, 47, NOTE, "200-byte messages; all nodes and clients share " + cores + ".");
    int y = panels();
    text(
        MARGIN,
        y + 30,
        NOTE,
        "Dark: slowest round. Light: fastest round. Each block of bars has its own linear scale.");
    text(
        MARGIN,
        y + 47,
        NOTE,
        "Kafka, RabbitMQ and NATS use their Java clients. Herald and nsqd use a lighter load"
            + " generator, except where noted.");
    int height = y + 62;
    return """
        <svg xmlns="http://www.w3.org/2000/svg" width="%1$s" height="%2$s" viewBox="0 0 %1$s %2$s" \
        role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">
        <title>Throughput of Herald, nsqd, Kafka, RabbitMQ and NATS JetStream</title>
        <rect width="%1$s" height="%2$s" rx="8" fill="#fff"/>
        %3$s</svg>
        """
        .formatted(WIDTH, height, body);
  }

  /** Draws the titles and bars, and returns the y coordinate of the last row. */
  private int panels() {
    int y = 90;
    for (int i = 0; i < PANELS.size(); i++) {
      String title = PANELS.get(i).title;
      int lastSpace = title.lastIndexOf(' ');
      text(LABELS + i * PANEL, y - 16, BOLD, title.substring(0, lastSpace));
      text(LABELS + i * PANEL, y, BOLD, title.substring(lastSpace + 1));
    }
    Group group = null;
    for (Broker broker : Broker.values()) {
      if (broker.group != group) {
        group = broker.group;
        rectangle(MARGIN, y + 10, WIDTH - 2 * MARGIN, 1, "#d0d7de");
        y += ROW + 7;
        text(MARGIN, y, BOLD, group.title);
      }
      y += ROW;
      text(MARGIN + 8, y, "", broker.title);
      for (int i = 0; i < PANELS.size(); i++) {
        bar(LABELS + i * PANEL, y, broker, PANELS.get(i));
      }
    }
    return y;
  }

  private void bar(int x, int y, Broker broker, Load load) {
    Optional<Range> measured = report.throughput(broker, load);
    if (measured.isEmpty()) {
      text(x, y, NOTE, "not measured");
      return;
    }
    Range range = measured.get();
    double highest =
        Arrays.stream(Broker.values())
            .filter(each -> each.group == broker.group)
            .flatMap(each -> report.throughput(each, load).stream())
            .mapToDouble(Range::max)
            .max()
            .orElseThrow();
    int slowest = (int) Math.max(1, Math.round(BAR * range.min() / highest));
    int fastest = (int) Math.max(1, Math.round(BAR * range.max() / highest));
    rectangle(x, y - 11, fastest, 13, broker.isHerald() ? "#9cc7f5" : "#c9cfd6");
    rectangle(x, y - 11, slowest, 13, broker.isHerald() ? "#0969da" : "#6e7781");
    text(x + fastest + 5, y, " font-size=\"12\"", abbreviate(range));
  }

  private static String abbreviate(Range range) {
    if (range.max() >= 1e6) {
      return range.dividedBy(1e6) + "M";
    }
    return range.min() >= 1e3 ? range.dividedBy(1e3) + "k" : range.toString();
  }

  private void text(int x, int y, String attributes, String text) {
    body.append("<text x=\"" + x + "\" y=\"" + y + "\"" + attributes + ">" + text + "</text>\n");
  }

  private void rectangle(int x, int y, int width, int height, String color) {
    body.append("<rect x=\"" + x + "\" y=\"" + y + "\" width=\"" + width + "\" height=\"" + height)
        .append("\" fill=\"" + color + "\"/>\n");
  }
}
