package io.herald.console;

import akka.Done;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.stream.BoundedSourceQueue;
import akka.stream.QueueOfferResult;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebResponse;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.http.cluster.Sender;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.HttpRuntime;
import io.herald.lookup.tcp.SocketName;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Posts each console change to {@code --notification-http-endpoint}, sequentially and in the
 * background. Failures are logged and not retried.
 */
final class Notifications {
  private static final Logger LOG = LoggerFactory.getLogger(Notifications.class);

  /**
   * The maximum number of queued notifications. It is reached only if a user changes thousands of
   * topics while the server is slow.
   */
  private static final int WAITING_MAX = 10_000;

  private static final int STATUS_OK_MAX = 299;

  private final Optional<BoundedSourceQueue<Change>> queue;
  private final AdminUsers users;
  private final String node;

  /**
   * The JSON that nsqadmin posts.
   *
   * @param action {@code pause_channel}, {@code delete_topic} and so on
   * @param timestamp the time of the change, in Unix seconds
   * @param remoteIp the user's address and port
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  record Change(
      String action,
      @JsonInclude String topic,
      String channel,
      String node,
      long timestamp,
      String user,
      @JsonInclude String remoteIp,
      @JsonInclude String userAgent,
      String url,
      String via) {}

  /** Starts the queue if notifications are configured. */
  Notifications(
      HttpRuntime runtime, Settings settings, AdminUsers users, Supplier<WebClient> client) {
    String url = settings.console().notificationHttpEndpoint();
    WebServer server = new WebServer(client, url, settings.auth().httpClientRequestTimeout());
    this.users = users;
    this.node = settings.node().nodeName();
    this.queue =
        url.isEmpty()
            ? Optional.empty()
            : Optional.of(
                Source.<Change>queue(WAITING_MAX)
                    .mapAsync(1, change -> deliver(server, change))
                    .to(Sink.ignore())
                    .run(runtime.materializer()));
  }

  private static CompletionStage<Done> deliver(WebServer server, Change change) {
    return server
        .post(HeraldJson.text(change))
        .handle(
            (answer, failure) -> {
              if (failure != null || answer.status > STATUS_OK_MAX) {
                LOG.warn(
                    "cannot send the notification for {} {}: --notification-http-endpoint {}",
                    change.action(),
                    change.topic(),
                    reason(answer, failure));
              }
              return Done.getInstance();
            });
  }

  private static String reason(WebResponse answer, Throwable failure) {
    return failure == null
        ? "returned status " + answer.status
        : "is not responding: " + HttpError.rootOf(failure);
  }

  /**
   * Queues the notification for a change and returns immediately.
   *
   * @param path the node endpoint that applied the change, such as {@code channel/pause}
   */
  void send(Sender visitor, String path, String topic, String channel, String node) {
    queue.ifPresent(
        open -> {
          Change change = change(visitor, action(path), topic, channel, node);
          if (open.offer(change) != QueueOfferResult.enqueued()) {
            LOG.warn(
                "dropped the notification for {} {}: the queue is full", change.action(), topic);
          }
        });
  }

  /**
   * Converts a path to the nsqadmin action name: {@code channel/pause} becomes {@code
   * pause_channel}.
   */
  static String action(String path) {
    return path.equals("topic/tombstone")
        ? "tombstone_topic_producer"
        : path.replaceFirst("^(topic|channel)/(\\w+)$", "$2_$1").replace('/', '_');
  }

  private Change change(Sender visitor, String action, String topic, String channel, String at) {
    HttpRequest request = visitor.request();
    String known = visitor.caller().name();
    return new Change(
        action,
        topic,
        channel,
        at,
        Instant.now().getEpochSecond(),
        known.isEmpty() ? users.named(request) : known,
        request
            .getAttribute(AttributeKeys.remoteAddress)
            .flatMap(
                from ->
                    from.getAddress()
                        .map(ip -> new Endpoint(SocketName.of(ip), from.getPort()).toString()))
            .orElse(""),
        request.getHeader("user-agent").map(HttpHeader::value).orElse(""),
        url(request),
        node);
  }

  private static String url(HttpRequest request) {
    String url = request.getUri().toString();
    int query = url.indexOf('?') + 1;
    return query == 0
        ? url
        : url.substring(0, query) + QueryParameters.masked(url.substring(query));
  }
}
