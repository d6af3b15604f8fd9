package io.herald.http;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.auth.Caller;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportService;
import io.herald.broker.imports.ImportService.Target;
import io.herald.broker.imports.ReadMarkers;
import io.herald.broker.request.Published;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.http.operation.BackupOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The endpoints of {@code herald import} and {@code herald restore --topic}. */
record ImportRoutes(HttpRuntime runtime, ImportService imports, long maxMsgSize) {
  private static final int KEY_CHARACTERS_MAX = 128;

  void addTo(RouteTable routes) {
    routes
        .add(BackupOperations.IMPORT_STORE, any -> completedFuture(imports.describe()))
        .add(BackupOperations.IMPORT_STATUS, it -> imports.status(target(it)))
        .add(BackupOperations.IMPORT_MARKERS, this::markers)
        .add(BackupOperations.IMPORT_DECLARE, this::declare)
        .add(BackupOperations.IMPORT_MESSAGES, this::append);
  }

  private static Target target(Exchange exchange) {
    Optional<ChannelName> channel = exchange.query().find("channel").map(any -> exchange.channel());
    if (exchange.topic().isEphemeral() || channel.filter(ChannelName::isEphemeral).isPresent()) {
      throw HttpError.invalid("ephemeral topics and channels cannot be imported");
    }
    return new Target(exchange.topic(), channel);
  }

  private CompletionStage<ReadMarkers.Markers> markers(Exchange exchange) {
    return imports.markers(
        target(exchange).topic(),
        new ReadMarkers(
            exchange.query().number("partition"),
            exchange.query().number("segment", 0, Long.MAX_VALUE, 0),
            exchange.query().number("event", 1, Long.MAX_VALUE, 1)));
  }

  /** A client that fails over between addresses must not spread one import over two stores. */
  private void requireSite(Exchange exchange) {
    String expected = exchange.query().require("site_id", "MISSING_ARG_SITE_ID");
    if (!expected.equals(imports.describe().siteId())) {
      throw new HttpError(409, "DIFFERENT_STORE", "the import has begun in another store");
    }
  }

  private CompletionStage<Done> declare(Exchange exchange) {
    requireSite(exchange);
    return imports.declare(target(exchange), exchange.query().isTrue("pause"));
  }

  private CompletionStage<HttpResponse> append(Exchange exchange) {
    Target target = target(exchange);
    String key = exchange.query().require("once", "MISSING_ARG_ONCE");
    if (key.isEmpty() || key.length() > KEY_CHARACTERS_MAX) {
      throw HttpError.invalid("once: must have 1 to " + KEY_CHARACTERS_MAX + " characters");
    }
    int partition = exchange.query().number("partition");
    Layout layout = layout(exchange, target);
    boolean hasOrigins = exchange.query().isTrue("origins");
    if (hasOrigins && layout == Layout.PLAIN) {
      throw HttpError.invalid("origins: needs another layout than plain");
    }
    requireSite(exchange);
    long bytesMax = layout.encodedBytesMax(maxMsgSize);
    long bytes = Math.min(exchange.expectedBytes(bytesMax), bytesMax);
    if (bytes > runtime.memory().bytesMax()) {
      throw HttpError.tooBigForMemory();
    }
    return exchange.spend(
        runtime.memory().publishes(),
        ClientMemory.ofPublish(bytes, ImportBatch.MESSAGES_MAX),
        reservation ->
            exchange
                .body(bytesMax, new HttpError(413, "BODY_TOO_BIG"))
                .thenApply(body -> decode(exchange, body, layout, hasOrigins))
                .thenCompose(batch -> imports.append(target, partition, key, batch))
                .thenApply(ImportRoutes::stored));
  }

  private static Layout layout(Exchange exchange, Target target) {
    Layout layout = Layout.valueOf(exchange.query().oneOf("layout").toUpperCase(Locale.ROOT));
    if (layout == Layout.DEAD_LETTERS && target.channel().isPresent()) {
      throw HttpError.invalid("channel: dead letters go to all channels of their topic");
    }
    return layout;
  }

  private static HttpResponse stored(Published batch) {
    return Responses.done()
        .addHeader(RawHeader.create("Herald-Message-Id", MessageId.toString(batch.firstId())));
  }

  private ImportBatch decode(Exchange exchange, byte[] body, Layout layout, boolean hasOrigins) {
    try {
      ImportBatch batch = ImportBatch.decode(body, layout, hasOrigins, maxMsgSize);
      if (layout == Layout.DEAD_LETTERS) {
        batch.messages().forEach(each -> authorize(exchange, each));
      }
      return batch;
    } catch (IllegalArgumentException invalid) {
      throw HttpError.invalid("body: " + invalid.getMessage());
    }
  }

  /** A redrive publishes a dead letter to the topic that it names. */
  private static void authorize(Exchange exchange, ImportBatch.Message letter) {
    TopicName source =
        DeadLetter.parse(letter.body())
            .map(DeadLetter::topic)
            .filter(TopicName::isValid)
            .map(TopicName::new)
            .orElseThrow(() -> HttpError.invalid("body: a message is not a dead letter"));
    if (!exchange.caller().orElse(Caller.ANONYMOUS).mayUse(source.value())) {
      throw HttpGate.forbidden(source);
    }
  }
}
