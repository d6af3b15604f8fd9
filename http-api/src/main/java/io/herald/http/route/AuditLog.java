package io.herald.http.route;

import io.herald.broker.auth.Caller;
import io.herald.broker.connection.ConnectionContext.Administration;
import io.herald.broker.connection.ConnectionContext.Denial;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.cluster.runtime.LogQueue;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.config.Secrets;
import io.herald.http.response.HttpError;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.CreateTopic;
import io.herald.protocol.command.ClientCommand.Sub;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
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
  public static final String NAME = LogQueue.AUDIT;

  private static final Logger LOG = LoggerFactory.getLogger(NAME);
  public static final int TEXT_LENGTH_MAX = 200;
  private static final String NONE = "-";
  private static final String BLOCKED =
      "this node accepts no changes while its audit log cannot be written; check the program that"
          + " reads its standard error";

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
  private static final int REJECTIONS_MAX = 200;

  private static final Deque<Entry> CHANGES = new ArrayDeque<>();
  private static final Deque<Entry> REJECTIONS = new ArrayDeque<>();

  /**
   * A log entry, for {@code GET /audit}. Strings are stored as the client sent them, without
   * credentials and cut off with three dots after {@value #TEXT_LENGTH_MAX} characters.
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

    private static Entry of(String who, ClientCommand command, String from, int status) {
      String topic;
      String channel = "";
      String value;
      if (command instanceof Sub sub) {
        topic = sub.topic().value();
        channel = sub.channel().value();
        value = sub.start();
      } else {
        CreateTopic create = (CreateTopic) command;
        topic = create.topic().value();
        value = "partition " + create.partition();
      }
      String what = "TCP " + (command instanceof Sub sub ? sub.kind().name() : command.word());
      return new Entry(
          NodeClock.instant(), cut(who), what, topic, channel, "", cut(value), from, status);
    }

    private static Entry of(Denial denial) {
      return new Entry(
          NodeClock.instant(),
          cut(denial.caller()),
          "TCP " + denial.command(),
          denial.topic(),
          denial.channel(),
          "",
          "",
          denial.remoteIp(),
          denial.isAuthenticated() ? 403 : 401);
    }

    private static String cut(String sent) {
      String text = Secrets.maskCredentials(sent);
      return text.length() > TEXT_LENGTH_MAX ? text.substring(0, TEXT_LENGTH_MAX) + "..." : text;
    }
  }

  private AuditLog() {}

  /** Throws an error if a change that begins now could not be logged. */
  static void requireRoom() {
    if (LogQueue.isAuditBlocked()) {
      throw new HttpError(503, "AUDIT_LOG_BLOCKED", BLOCKED);
    }
  }

  /** Logs a rejection; {@code who} is empty if the caller is unknown. */
  static void rejected(String who, Exchange exchange, int status) {
    rejected(exchange.runtime().rejections(), () -> Entry.of(who, exchange, status));
  }

  private static void rejected(LogLimit limit, Supplier<Entry> rejection) {
    String ending = limit.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      Entry entry = rejection.get();
      remember(entry, REJECTIONS, REJECTIONS_MAX);
      LOG.warn(line(entry) + ending);
    }
  }

  /** Logs an attempted change; {@code who} is empty if callers are not authenticated. */
  static void acted(String who, Exchange exchange, int status) {
    acted(Entry.of(who, exchange, status));
  }

  private static void acted(Entry entry) {
    if (entry.result == 503 && LogQueue.isAuditBlocked()) {
      return; // nothing has changed, and changes that are under way need the remaining room
    }
    remember(entry, CHANGES, RECENT_MAX);
    LOG.info(line(entry));
  }

  /**
   * Adds the audit log to port 4150: its denials, and the changes that need the admin role. The
   * result is the status that the same request gets over HTTP.
   */
  public static Administration auditing(Administration commands) {
    return new Audited(commands, HttpRuntime.rejectionLimit());
  }

  private record Audited(Administration commands, LogLimit denials) implements Administration {
    @Override
    public CompletionStage<?> execute(ClientCommand command, Caller caller, String remoteIp) {
      return commands
          .isAdminChange(command, caller)
          .thenCompose(isChange -> execute(command, caller, remoteIp, isChange));
    }

    private CompletionStage<?> execute(
        ClientCommand command, Caller caller, String remoteIp, boolean isChange) {
      if (isChange && LogQueue.isAuditBlocked()) {
        return CompletableFuture.failedStage(new BrokerException(Reason.NOT_AVAILABLE, BLOCKED));
      }
      return commands
          .execute(command, caller, remoteIp)
          .whenComplete(
              (done, failure) -> {
                int status = failure == null ? 200 : HttpError.of(failure).status();
                if (status == 403) {
                  rejected(denials, () -> Entry.of(caller.name(), command, remoteIp, status));
                } else if (isChange) {
                  acted(Entry.of(caller.name(), command, remoteIp, status));
                }
              });
    }

    @Override
    public void denied(Denial denial) {
      rejected(denials, () -> Entry.of(denial));
    }
  }

  /** The most recent entries of this process, newest first. */
  public static List<Entry> recent(int limit) {
    synchronized (CHANGES) {
      return Stream.concat(CHANGES.stream(), REJECTIONS.stream())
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

  private static String line(Entry entry) {
    String[] methodAndPath = entry.what.split(" ", 2);
    return "who=%s what=\"%s %s\" topic=%s channel=%s%s%s from=%s result=%d"
        .formatted(
            safe(entry.who),
            safe(methodAndPath[0]),
            safe(methodAndPath.length > 1 ? methodAndPath[1] : ""),
            safe(entry.topic),
            safe(entry.channel),
            field(" query", entry.query),
            field(" value", entry.value),
            entry.from,
            entry.result);
  }

  private static String field(String name, String text) {
    return text.isEmpty()
        ? ""
        : "%s=\"%s\"".formatted(name, HARMLESS_SPACE.matcher(safe(text)).replaceAll(" "));
  }

  /** Leaves visible ASCII unchanged and escapes the rest, as in {@code \}{@code u0020}. */
  private static String safe(String text) {
    if (text.isEmpty()) {
      return NONE;
    }
    StringBuilder out = new StringBuilder();
    text.chars()
        .forEach(
            c -> {
              boolean visible = c > ' ' && c < 0x7F && c != '"' && c != '\\';
              out.append(visible ? String.valueOf((char) c) : "\\u%04x".formatted(c));
            });
    return out.toString();
  }
}
