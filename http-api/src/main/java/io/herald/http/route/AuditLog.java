package io.herald.http.route;

import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Secrets;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@code audit} logger: one line for each attempted change and each rejected request, never
 * with a token. The number of lines for rejected requests is limited, because any client can cause
 * them. Client input is escaped so that it cannot forge another line or field.
 *
 * <pre>
 * who=ops what="POST /topic/delete" topic=orders channel=- from=10.0.0.7 result=200
 * who=- what="PUT /config/log_level" topic=- channel=- query="logger=akka" value="debug" from=::1 result=200
 * </pre>
 *
 * <p>The newest entries are kept in memory for {@code GET /audit}.
 */
public final class AuditLog {
  public static final String NAME = "audit";

  private static final Logger LOG = LoggerFactory.getLogger(NAME);
  public static final int TEXT_LENGTH_MAX = 200;
  private static final String NONE = "-";

  /**
   * An escaped space that is harmless between quotes. One that precedes a field's name stays
   * escaped, because grep and awk disregard the quotes and would see a forged field.
   */
  private static final Pattern HARMLESS_SPACE =
      Pattern.compile("\\\\u0020(?!(who|what|topic|channel|query|value|from|result)=)");

  public static final int RECENT_MAX = 500;

  /**
   * The maximum number of rejections in memory. They have a separate queue, so they never evict
   * changes.
   */
  private static final int REFUSALS_MAX = 200;

  private static final Deque<Entry> CHANGES = new ArrayDeque<>();
  private static final Deque<Entry> REFUSALS = new ArrayDeque<>();

  /**
   * A log entry, for {@code GET /audit}. Strings are stored as the client sent them, without
   * credentials and up to {@value #TEXT_LENGTH_MAX} characters.
   *
   * @param who the caller's name; empty if unknown
   * @param value the value involved in the change, such as a log level
   */
  public record Entry(
      Instant at,
      String who,
      String what,
      String topic,
      String channel,
      String query,
      String value,
      String from,
      int result) {
    private static Entry of(String who, Exchange exchange, int status) {
      return new Entry(
          NodeClock.instant(),
          cut(who),
          cut(exchange.method() + " " + exchange.path()),
          cut(exchange.queryOrEmpty("topic")),
          cut(exchange.queryOrEmpty("channel")),
          cut(QueryParameters.masked(exchange.otherQuery())),
          cut(exchange.remark()),
          exchange.peer(),
          status);
    }

    private static String cut(String sent) {
      String text = Secrets.maskCredentials(sent);
      return text.substring(0, Math.min(text.length(), TEXT_LENGTH_MAX));
    }
  }

  private AuditLog() {}

  /** Logs a rejection; {@code who} is empty if the caller is unknown. */
  static void refused(String who, Exchange exchange, int status) {
    String ending = exchange.runtime().refusals().suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      remember(Entry.of(who, exchange, status), REFUSALS, REFUSALS_MAX);
      LOG.warn(line(who, exchange, status) + ending);
    }
  }

  /** Logs an attempted change; {@code who} is empty if callers are not authenticated. */
  static void acted(String who, Exchange exchange, int status) {
    remember(Entry.of(who, exchange, status), CHANGES, RECENT_MAX);
    LOG.info(line(who, exchange, status));
  }

  /** The most recent entries of this process, newest first. */
  public static List<Entry> recent(int limit) {
    synchronized (CHANGES) {
      return Stream.concat(CHANGES.stream(), REFUSALS.stream())
          .sorted(Comparator.comparing(Entry::at).reversed())
          .limit(limit)
          .toList();
    }
  }

  private static void remember(Entry entry, Deque<Entry> entries, int max) {
    synchronized (CHANGES) {
      entries.addFirst(entry);
      if (entries.size() > max) {
        entries.removeLast();
      }
    }
  }

  private static String line(String who, Exchange exchange, int status) {
    return "who=%s what=\"%s %s\" topic=%s channel=%s%s%s from=%s result=%d"
        .formatted(
            safe(who),
            safe(exchange.method()),
            safe(exchange.path()),
            safe(exchange.queryOrEmpty("topic")),
            safe(exchange.queryOrEmpty("channel")),
            field(" query", QueryParameters.masked(exchange.otherQuery())),
            field(" value", exchange.remark()),
            exchange.peer(),
            status);
  }

  private static String field(String name, String text) {
    return text.isEmpty()
        ? ""
        : "%s=\"%s\"".formatted(name, HARMLESS_SPACE.matcher(safe(text)).replaceAll(" "));
  }

  /** Leaves visible ASCII unchanged and escapes the rest, as in {@code \}{@code u0020}. */
  private static String safe(String sent) {
    String text = Secrets.maskCredentials(sent);
    if (text.isEmpty()) {
      return NONE;
    }
    StringBuilder out = new StringBuilder();
    text.chars()
        .limit(TEXT_LENGTH_MAX)
        .forEach(
            c -> {
              boolean visible = c > ' ' && c < 0x7F && c != '"' && c != '\\';
              out.append(visible ? String.valueOf((char) c) : "\\u%04x".formatted(c));
            });
    return text.length() > TEXT_LENGTH_MAX ? out.append("...").toString() : out.toString();
  }
}
