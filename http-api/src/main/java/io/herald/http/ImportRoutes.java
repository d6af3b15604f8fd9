package io.herald.http;

import static io.herald.http.route.Access.ADMIN_TOPIC;
import static io.herald.http.route.Access.IMPORT;
import static io.herald.http.route.Access.MONITOR_NODE;
import static io.herald.http.route.Access.MONITOR_TOPIC;
import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService;
import io.herald.broker.imports.ImportService.Target;
import io.herald.broker.request.Published;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The endpoints of {@code herald import}. */
record ImportRoutes(HttpRuntime runtime, ImportService imports, long maxMsgSize) {
  private static final int KEY_CHARACTERS_MAX = 128;

  void addTo(RouteTable routes) {
    routes
        .addOwn("GET", "/import/store", MONITOR_NODE, any -> completedFuture(imports.describe()))
        .addOwn("GET", "/import/status", MONITOR_TOPIC, it -> imports.status(target(it)))
        .addOwn("POST", "/import/declare", ADMIN_TOPIC, this::declare)
        .addOwnReading("POST", "/import/messages", IMPORT, this::append);
  }

  private static Target target(Exchange exchange) {
    Optional<ChannelName> channel = exchange.query().find("channel").map(any -> exchange.channel());
    if (exchange.topic().isEphemeral() || channel.filter(ChannelName::isEphemeral).isPresent()) {
      throw HttpError.invalid("ephemeral topics and channels cannot be imported");
    }
    return new Target(exchange.topic(), channel);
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
    requireSite(exchange);
    Target target = target(exchange);
    String key = exchange.query().require("once", "MISSING_ARG_ONCE");
    if (key.isEmpty() || key.length() > KEY_CHARACTERS_MAX) {
      throw HttpError.invalid("once: must have 1 to " + KEY_CHARACTERS_MAX + " characters");
    }
    long bytesMax = ImportBatch.encodedBytesMax(maxMsgSize);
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
                .thenCompose(body -> imports.append(target, DedupKey.of(key), decode(body)))
                .thenApply(ImportRoutes::stored));
  }

  private static HttpResponse stored(Published batch) {
    return Responses.done()
        .addHeader(RawHeader.create("Herald-Message-Id", MessageId.toString(batch.firstId())));
  }

  private ImportBatch decode(byte[] body) {
    try {
      return ImportBatch.decode(body, maxMsgSize);
    } catch (IllegalArgumentException invalid) {
      throw HttpError.invalid("body: " + invalid.getMessage());
    }
  }
}
