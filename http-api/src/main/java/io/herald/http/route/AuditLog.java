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
import io.herald.http.route.RecentAudit.Entry;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.CreateTopic;
import io.herald.protocol.command.ClientCommand.Sub;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.regex.Pattern;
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
 * <p>The newest entries are also in {@link RecentAudit}.
 */
public final class AuditLog {
  public static final String NAME = LogQueue.AUDIT;

  private static final Logger LOG = LoggerFactory.getLogger(NAME);
  public static final int TEXT_LENGTH_MAX = 200;

  /** The value of an entry for a change that has begun and continues after its 503 response. */
  public static final String PENDING = "pending";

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

  private AuditLog() {}

  private static Entry entry(String who, Exchange exchange, int status) {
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

  private static Entry entry(String who, ClientCommand command, String from, int status) {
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

  private static Entry entry(Denial denial) {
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

  /** A guest has no name, but must not look like the node's own user, who has none either. */
  static String who(Caller caller) {
    return caller.isGuest() && caller.name().isEmpty() ? "guest" : caller.name();
  }

  private static String cut(String sent) {
    String text = Secrets.maskCredentials(sent);
    return text.length() > TEXT_LENGTH_MAX ? text.substring(0, TEXT_LENGTH_MAX) + "..." : text;
  }

  /** Throws an error if a change that begins now could not be logged. */
  static void requireRoom() {
    if (LogQueue.isAuditBlocked()) {
      throw new HttpError(503, "AUDIT_LOG_BLOCKED", BLOCKED);
    }
  }

  /** Logs a rejection; {@code who} is empty if the caller is unknown. */
  static void rejected(String who, Exchange exchange, int status) {
    rejected(recent(exchange), exchange.runtime().rejections(), () -> entry(who, exchange, status));
  }

  private static RecentAudit recent(Exchange exchange) {
    return RecentAudit.of(exchange.runtime().system());
  }

  private static void rejected(RecentAudit recent, LogLimit limit, Supplier<Entry> rejection) {
    String ending = limit.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      Entry entry = rejection.get();
      recent.add(entry);
      LOG.warn(line(entry) + ending);
    }
  }

  /** Logs an attempted change; {@code who} is empty if callers are not authenticated. */
  static void acted(String who, Exchange exchange, int status) {
    acted(recent(exchange), entry(who, exchange, status));
  }

  private static void acted(RecentAudit recent, Entry entry) {
    if (entry.result() == 503 && LogQueue.isAuditBlocked()) {
      return; // nothing has changed, and changes that are under way need the remaining room
    }
    recent.add(entry);
    LOG.info(line(entry));
  }

  /**
   * Adds the audit log to port 4150: its denials, and the changes that need the admin role. The
   * result is the status that the same request gets over HTTP.
   */
  public static Administration auditing(Administration commands, RecentAudit recent) {
    return new Audited(commands, recent, HttpRuntime.rejectionLimit());
  }

  private record Audited(Administration commands, RecentAudit recent, LogLimit denials)
      implements Administration {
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
                  rejected(recent, denials, () -> entry(who(caller), command, remoteIp, status));
                } else if (isChange) {
                  acted(recent, entry(who(caller), command, remoteIp, status));
                }
              });
    }

    @Override
    public void denied(Denial denial) {
      rejected(recent, denials, () -> entry(denial));
    }
  }

  private static String line(Entry entry) {
    String[] methodAndPath = entry.what().split(" ", 2);
    return "who=%s what=\"%s %s\" topic=%s channel=%s%s%s from=%s result=%d"
        .formatted(
            safe(entry.who()),
            safe(methodAndPath[0]),
            safe(methodAndPath.length > 1 ? methodAndPath[1] : ""),
            safe(entry.topic()),
            safe(entry.channel()),
            field(" query", entry.query()),
            field(" value", entry.value()),
            entry.from(),
            entry.result());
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
