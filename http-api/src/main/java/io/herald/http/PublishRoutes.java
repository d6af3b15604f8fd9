package io.herald.http;

import akka.Done;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.util.ByteString;
import io.herald.broker.Broker;
import io.herald.broker.request.Published;
import io.herald.config.BrokerSettings;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.BodyBuffer;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * /pub and /mpub, with nsqd's checks in nsqd's order; and /pub_ext, which accepts headers as
 * Youzan's nsqd does.
 */
record PublishRoutes(HttpRuntime runtime, Broker broker, BrokerSettings limits) {
  private static final String OK = "OK";
  private static final String KEY_HEADER = "Idempotency-Key";

  private static final Set<String> TRACE = Set.of(FastPath.TRACEPARENT, "tracestate");

  CompletionStage<HttpResponse> pub(Exchange exchange) {
    HttpError tooBig = new HttpError(413, "MSG_TOO_BIG");
    long bytes = exchange.contentLength().orElse(upTo(limits.maxMsgSize()));
    if (bytes > limits.maxMsgSize()) {
      throw tooBig;
    }
    return spend(
        exchange,
        bytes,
        reservation ->
            exchange
                .body(limits.maxMsgSize(), tooBig)
                .thenCompose(body -> publish(exchange, body))
                .thenApplyAsync(PublishRoutes::answer, runtime.executor()));
  }

  /** The memory to reserve for a body of unknown length. */
  private long upTo(long bodyBytesMax) {
    return Math.min(bodyBytesMax, runtime.memory().bytesMax());
  }

  private CompletionStage<HttpResponse> spend(
      Exchange exchange,
      long bodyBytes,
      Function<HeapBudget.Reservation, CompletionStage<HttpResponse>> work) {
    if (bodyBytes > runtime.memory().bytesMax()) {
      throw new HttpError(413, "BODY_TOO_BIG - larger than this node has memory for");
    }
    return exchange.spend(runtime.memory().publishes(), ClientMemory.ofPublish(bodyBytes, 1), work);
  }

  private CompletionStage<Published> publish(Exchange exchange, byte[] body) {
    if (body.length == 0) {
      throw new HttpError(400, "MSG_EMPTY");
    }
    TopicName topic = exchange.topic("INVALID_TOPIC");
    return broker.publish(
        topic,
        key(exchange),
        List.of(body),
        deferMillis(exchange.query()),
        metadata(exchange).with(Headers.ofFirst(headers(exchange))));
  }

  /** The message headers as JSON, from the request headers and the {@code ext} parameter. */
  private String headers(Exchange exchange) {
    try {
      Map<String, String> headers = Headers.parse(exchange.query().find("ext").orElse(""));
      Map<String, String> trace = new LinkedHashMap<>();
      for (HttpHeader header : exchange.request().getHeaders()) {
        if (isOfMessage(header)) {
          String name = header.lowercaseName().substring(FastPath.HEADER_PREFIX.length());
          headers.put(name, header.value());
        } else if (TRACE.contains(header.lowercaseName())) {
          trace.put(header.lowercaseName(), header.value());
        }
      }
      trace.putAll(headers);
      String traced = Headers.toJson(trace);
      String json =
          fits(traced) ? traced : Headers.toJson(headers); // tracing was not explicitly requested
      if (!fits(json)) {
        throw new IllegalArgumentException(
            "headers may have at most %d bytes as JSON".formatted(limits.maxHeaderSize()));
      }
      return json;
    } catch (IllegalArgumentException refused) {
      throw new HttpError(400, "INVALID_JSON_HEADER - " + refused.getMessage());
    }
  }

  private boolean fits(String json) {
    return json.getBytes(StandardCharsets.UTF_8).length <= limits.maxHeaderSize();
  }

  private static boolean isOfMessage(HttpHeader header) {
    return header.lowercaseName().startsWith(FastPath.HEADER_PREFIX);
  }

  /** The publisher's address and the deduplication key, if there is one. */
  private static PublishMetadata metadata(Exchange exchange) {
    PublishMetadata metadata = PublishMetadata.of(exchange.remoteAddress());
    Optional<String> key = exchange.request().getHeader(KEY_HEADER).map(HttpHeader::value);
    if (key.isEmpty()) {
      return metadata;
    }
    if (!DedupKey.isValid(key.get())) {
      throw new HttpError(400, "INVALID_IDEMPOTENCY_KEY - " + KEY_HEADER + " is " + DedupKey.RULE);
    }
    return metadata.once(DedupKey.of(key.get()));
  }

  private static HttpResponse answer(Published published) {
    HttpResponse ok =
        Responses.text(OK)
            .addHeader(
                RawHeader.create("Herald-Message-Id", MessageId.toString(published.firstId())));
    return published.isDuplicate()
        ? ok.addHeader(RawHeader.create("Herald-Duplicate", "true"))
        : ok;
  }

  CompletionStage<HttpResponse> mpub(Exchange exchange) {
    long bytes = exchange.contentLength().orElse(upTo(limits.maxBodySize()));
    if (bytes > limits.maxBodySize()) {
      throw new HttpError(413, "BODY_TOO_BIG");
    }
    TopicName topic = exchange.topic("INVALID_TOPIC");
    for (HttpHeader header : exchange.request().getHeaders()) {
      if (isOfMessage(header)) {
        throw new HttpError(400, "INVALID_REQUEST - only /pub accepts message headers");
      }
    }
    long deferMillis = deferMillis(exchange.query());
    boolean binary = exchange.query().flag("binary", false);
    long heldMax = MessageIntake.ATOMIC_BYTES + MessageIntake.PIECE_BYTES;
    long held = binary ? bytes : Math.min(bytes, heldMax);
    String key = key(exchange);
    PublishMetadata metadata = metadata(exchange);
    return spend(
        exchange,
        held,
        reservation -> {
          MessageIntake intake =
              new MessageIntake(
                  topic, key, deferMillis, metadata, splitter(binary, held), reservation);
          return exchange
              .read(intake::accept)
              .thenCompose(done -> intake.finish())
              .handleAsync((done, failure) -> answer(intake, failure), runtime.executor());
        });
  }

  private MessageSplitter splitter(boolean binary, long expectedBytes) {
    BodyBuffer messages = new BodyBuffer((int) Math.min(expectedBytes, MessageIntake.PIECE_BYTES));
    return binary
        ? new MessageSplitter.Binary(messages, limits.maxMsgSize(), limits.maxBodySize())
        : new MessageSplitter.Lines(messages, limits.maxMsgSize());
  }

  /**
   * Builds the response. If some chunks were published before an error, a header reports their
   * message count, so the client does not have to resend them.
   */
  private static HttpResponse answer(MessageIntake intake, Throwable failure) {
    if (failure == null) {
      return Optional.ofNullable(intake.first)
          .map(PublishRoutes::answer)
          .orElseGet(() -> Responses.text(OK));
    }
    HttpResponse refused = Responses.error(HttpError.of(failure));
    return intake.published == 0
        ? refused
        : refused.addHeader(
            RawHeader.create("X-Herald-Published", Long.toString(intake.published)));
  }

  /** The request's partition key. Messages with the same key go to the same partition. */
  private static String key(Exchange exchange) {
    return exchange.query().find("key").orElse("");
  }

  private long deferMillis(QueryParameters query) {
    HttpError invalid = new HttpError(400, "INVALID_DEFER");
    try {
      long millis = Long.parseLong(query.find("defer").orElse("0"));
      if (millis < 0 || millis > limits.maxDeferTimeout().toMillis()) {
        throw invalid;
      }
      return millis;
    } catch (NumberFormatException notANumber) {
      throw invalid;
    }
  }

  /**
   * Publishes the body of an /mpub request. Up to {@link #ATOMIC_BYTES} of messages are published
   * atomically. A larger body is split into consecutive publishes of about {@link #PIECE_BYTES} to
   * bound memory use. A text body is published as it arrives; if a later part is rejected, the
   * earlier parts stay published. Larger bodies with a deduplication key are rejected, because a
   * duplicate could not be detected.
   */
  private final class MessageIntake {
    /** Maximum size of an atomic publish: nsqd's default max-body-size. */
    static final int ATOMIC_BYTES = 5 << 20;

    static final int PIECE_BYTES = 1 << 20;

    private static final CompletionStage<Done> DONE =
        CompletableFuture.completedFuture(Done.getInstance());

    private final TopicName topic;
    private final String key;
    private final long deferMillis;
    private final PublishMetadata metadata;
    private final MessageSplitter splitter;
    private final HeapBudget.Reservation reservation;
    private long bodyBytes;
    private long published;
    private Published first; // null = nothing published yet
    private HttpError refusal;

    MessageIntake(
        TopicName topic,
        String key,
        long deferMillis,
        PublishMetadata metadata,
        MessageSplitter splitter,
        HeapBudget.Reservation reservation) {
      this.topic = topic;
      this.key = key;
      this.deferMillis = deferMillis;
      this.metadata = metadata;
      this.splitter = splitter;
      this.reservation = reservation;
    }

    /** Consumes a chunk of the body; after an error, the rest is discarded. */
    CompletionStage<Done> accept(ByteString chunk) {
      if (refusal != null) {
        return DONE;
      }
      byte[] bytes = chunk.toArrayUnsafe();
      int allowed = (int) Math.min(bytes.length, limits.maxBodySize() - bodyBytes);
      bodyBytes += bytes.length;
      try {
        splitter.feed(bytes, allowed);
        if (bodyBytes > limits.maxBodySize()) {
          throw new HttpError(413, "BODY_TOO_BIG");
        }
        refuseTooLarge();
        BodyBuffer messages = splitter.messages;
        if (!reservation.covers(ClientMemory.ofPublish(messages.closedBytes(), messages.count()))) {
          throw new HttpError(
              503, "NOT_AVAILABLE", "not enough memory for this many small messages");
        }
      } catch (HttpError broken) {
        refusal = broken;
        return DONE;
      }
      int limit = published == 0 ? ATOMIC_BYTES : PIECE_BYTES;
      return splitter instanceof MessageSplitter.Lines && splitter.messages.closedBytes() > limit
          ? publish(splitter.messages.take())
          : DONE;
    }

    /** Ends the body: publishes the rest, or fails with the earlier error. */
    CompletionStage<Done> finish() {
      if (refusal == null) {
        try {
          splitter.end();
          refuseTooLarge();
        } catch (HttpError early) {
          refusal = early;
        }
      }
      boolean whole = published == 0 && splitter.messages.closedBytes() <= ATOMIC_BYTES;
      CompletionStage<Done> rest =
          refusal != null ? DONE : publishRest(splitter.messages.take(), whole);
      return rest.thenCompose(
          done -> refusal == null ? DONE : CompletableFuture.failedStage(refusal));
    }

    private void refuseTooLarge() {
      if (splitter.messages.count() > ClientMemory.PUBLISH_MESSAGES_MAX) {
        throw new HttpError(413, "BODY_TOO_BIG - " + ClientMemory.TOO_MANY_MESSAGES);
      }
      if (metadata.key().isPresent() && splitter.messages.closedBytes() > ATOMIC_BYTES) {
        throw new HttpError(
            413,
            "BODY_TOO_BIG - with a deduplication key, the limit is "
                + ATOMIC_BYTES
                + " bytes of messages");
      }
    }

    private CompletionStage<Done> publishRest(List<byte[]> messages, boolean whole) {
      if (messages.isEmpty()) {
        return published == 0 ? broker.createTopic(topic, 0, false) : DONE;
      }
      if (whole) {
        return publish(messages);
      }
      int end = 0;
      for (int bytes = 0; end < messages.size() && bytes < PIECE_BYTES; end++) {
        bytes += messages.get(end).length;
      }
      List<byte[]> others = messages.subList(end, messages.size());
      return publish(messages.subList(0, end))
          .thenCompose(
              done -> refusal != null || others.isEmpty() ? DONE : publishRest(others, false));
    }

    private CompletionStage<Done> publish(List<byte[]> messages) {
      return broker
          .publish(topic, key, messages, deferMillis, metadata)
          .handleAsync(
              (stored, failure) -> {
                if (failure == null) {
                  first = first == null ? stored : first;
                  published += messages.size();
                } else {
                  refusal = HttpError.of(failure);
                }
                return Done.getInstance();
              },
              runtime.executor());
    }
  }
}
