package io.herald.client;

import static io.herald.client.ClientSettings.OPEN_TELEMETRY;

import io.herald.client.Producer.PublishResult;
import io.herald.common.text.Printable;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Propagates the publisher's trace in W3C Trace Context headers. Without OpenTelemetry, the headers
 * are only passed through: messages published by a handler inherit them from the message being
 * handled. If the OpenTelemetry API is on the class path, {@link Spans} is used instead.
 */
class Tracing {
  private static final String TRACEPARENT = "traceparent";

  private static final List<String> HEADERS = List.of(TRACEPARENT, "tracestate");

  /**
   * The trace headers of the message that this thread is handling; shared by all consumers and
   * producers.
   */
  private static final ThreadLocal<Map<String, String>> HANDLED = ThreadLocal.withInitial(Map::of);

  static Tracing of(ClientSettings settings) {
    try {
      return new Spans(settings.value(OPEN_TELEMETRY));
    } catch (LinkageError absentOrTooOld) {
      return new Tracing();
    }
  }

  /** The message's trace ID; empty if it has none. */
  static String traceOf(Message message) {
    String[] parts = message.headers().getOrDefault(TRACEPARENT, "").split("-", -1);
    return parts.length < 3 ? "" : Printable.of(parts[1]);
  }

  /** Sends the message with its trace headers. */
  CompletableFuture<PublishResult> send(
      Publication publication, Function<Publication, CompletableFuture<PublishResult>> sender) {
    Map<String, String> handled = HANDLED.get();
    boolean isContinued = !handled.isEmpty() && !publication.headers().containsKey(TRACEPARENT);
    return sender.apply(isContinued ? publication.withHeaders(handled) : publication);
  }

  /** Handles the message within its trace. */
  void handle(Message message, Callable<Void> handler) throws Exception {
    Map<String, String> headers = message.headers();
    if (!headers.containsKey(TRACEPARENT)) {
      handler.call();
      return;
    }
    Map<String, String> traced = new HashMap<>(headers);
    traced.keySet().retainAll(HEADERS);
    HANDLED.set(traced);
    try {
      handler.call();
    } finally {
      HANDLED.remove();
    }
  }

  /** Handles messages within their trace, if they all belong to the same one. */
  void handle(List<Message> messages, Callable<Void> handler) throws Exception {
    if (areOneTrace(messages)) {
      handle(messages.get(0), handler);
    } else {
      handler.call();
    }
  }

  static boolean areOneTrace(List<Message> messages) {
    String first = traceOf(messages.get(0));
    return !first.isEmpty() && messages.stream().allMatch(each -> traceOf(each).equals(first));
  }
}
