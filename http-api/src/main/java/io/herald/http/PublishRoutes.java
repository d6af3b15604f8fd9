package io.herald.http;

import static io.herald.protocol.command.PublishParameters.SKIP_OVERSIZED;

import akka.Done;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.util.ByteString;
import io.herald.broker.Broker;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.Published;
import io.herald.config.BrokerSettings;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.BodyBuffer;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.EventHeaders;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.command.PublishParameters;
import io.herald.protocol.message.EventMessage;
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
import java.util.stream.Collectors;

/**
 * /pub and /mpub, with nsqd's checks in nsqd's order and the options of {@link PublishParameters};
 * and /pub_ext, which is Youzan's name for a /pub with headers.
 */
record PublishRoutes(HttpRuntime runtime, Broker broker, BrokerSettings limits) {
  private static final String OK = "OK";
  private static final String IDEMPOTENCY_KEY = "idempotency-key";

  /**
   * The message size that the reservation for an /mpub assumes, which is a short log line. A
   * reservation cannot grow while other requests wait, so too small a one would mean 503.
   */
  private static final int EXPECTED_MESSAGE_BYTES = 64;

  /** How far skipped messages may take a body beyond {@code --max-body-size}. */
  private static final long SKIPPED_BYTES_MAX = 64 << 20;

  private static final Set<String> TRACE = Set.of(FastPath.TRACEPARENT, "tracestate");

  CompletionStage<HttpResponse> pub(Exchange exchange) {
    HttpError tooBig = new HttpError(413, "MSG_TOO_BIG");
    long bytes = exchange.expectedBytes(upTo(limits.maxMsgSize()));
    if (bytes > limits.maxMsgSize()) {
      throw tooBig;
    }
    return spend(
        exchange,
        bytes,
        1,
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
      long messages,
      Function<HeapBudget.Reservation, CompletionStage<HttpResponse>> work) {
    if (bodyBytes > runtime.memory().bytesMax()) {
      throw HttpError.tooBigForMemory();
    }
    return exchange.spend(
        runtime.memory().publishes(), ClientMemory.ofPublish(bodyBytes, messages), work);
  }

  private CompletionStage<Published> publish(Exchange exchange, byte[] sent) {
    Optional<EventMessage> event = EventBinding.read(exchange.request(), sent);
    byte[] body = event.map(EventMessage::body).orElse(sent);
    if (body.length > limits.maxMsgSize()) { // an event without data consists of its attributes
      throw new HttpError(413, "MSG_TOO_BIG");
    }
    if (body.length == 0) {
      throw new HttpError(400, "MSG_EMPTY");
    }
    TopicName topic = exchange.topic("INVALID_TOPIC");
    return options(exchange, true, event.map(EventMessage::headers).orElse(Map.of()))
        .publish(broker, topic, List.of(body));
  }

  /**
   * What a request specifies for all its messages.
   *
   * @param key the partition key; empty = none
   * @param metadata the publisher's address and the deduplication key, if there is one
   * @param headers the message headers as JSON; empty = none
   * @param partition the partition that a Youzan client has chosen; negative = none
   */
  private record Options(
      String key,
      int partition,
      long deferMillis,
      PublishMetadata metadata,
      String headers,
      Cancellation cancellation) {
    CompletionStage<Published> publish(Broker broker, TopicName topic, List<byte[]> bodies) {
      PublishMetadata ofAll = metadata.with(Headers.ofAll(headers, bodies.size()));
      return partition < 0
          ? broker.publish(topic, key, bodies, deferMillis, ofAll, cancellation)
          : broker
              .ask(topic, new AwaitPartition(partition), cancellation) // fails if it does not exist
              .thenCompose(
                  exists -> broker.publishTo(topic, partition, bodies, ofAll, cancellation));
    }

    CompletionStage<Published> publishRest(Broker broker, TopicName topic, List<byte[]> bodies) {
      PublishMetadata ofAll = metadata.with(Headers.ofAll(headers, bodies.size()));
      return broker.publishRest(topic, key, partition, bodies, deferMillis, ofAll, cancellation);
    }
  }

  /**
   * Reads the query and the request headers.
   *
   * @param isTraced whether the request's trace context becomes message headers. An /mpub would
   *     store it once for each message, without being asked to
   * @param ofEvent the message headers of a CloudEvent; empty for any other message
   */
  private Options options(Exchange exchange, boolean isTraced, Map<String, String> ofEvent) {
    long deferMillis = deferMillis(exchange.query());
    try {
      PublishParameters parameters =
          PublishParameters.ofQuery(exchange.request().getUri().rawQueryString().orElse(""));
      String json = headers(exchange, parameters, isTraced, ofEvent);
      PublishOptions keys = parameters.options();
      PublishMetadata from = PublishMetadata.of(exchange.remoteAddress());
      int partition =
          (int) exchange.query().number("partition", 0, MessageId.OVERFLOW_PARTITION - 1, -1);
      if (partition >= 0 && (deferMillis > 0 || !keys.equals(PublishOptions.NONE))) {
        throw new HttpError(400, "BAD_OPTION - partition: not allowed with key, once or defer");
      }
      return new Options(
          keys.partitionKey().isEmpty() && partition < 0
              ? EventBinding.key(ofEvent)
              : keys.partitionKey(),
          partition,
          deferMillis,
          keys.once().map(from::once).orElse(from),
          json,
          exchange.cancellation());
    } catch (PublishParameters.Invalid option) {
      String code = option.code().name().substring("E_".length());
      throw new HttpError(400, code + " - " + option.getMessage());
    }
  }

  /** Reads the request headers, and returns the message headers from all sources as JSON. */
  private String headers(
      Exchange exchange,
      PublishParameters parameters,
      boolean isTraced,
      Map<String, String> ofEvent)
      throws PublishParameters.Invalid {
    Map<String, String> headers = new LinkedHashMap<>(ofEvent);
    headers.putAll(ext(exchange));
    Map<String, String> trace = new LinkedHashMap<>();
    for (HttpHeader header : exchange.request().getHeaders()) {
      String name = header.lowercaseName();
      if (name.equals(IDEMPOTENCY_KEY)) {
        parameters.addIdempotencyKey(intact(header, "BAD_KEY"));
      } else if (name.startsWith(FastPath.HEADER_PREFIX)) {
        headers.put(
            name.substring(FastPath.HEADER_PREFIX.length()), intact(header, "INVALID_JSON_HEADER"));
      } else if (isTraced && TRACE.contains(name) && EventHeaders.isIntact(header.value())) {
        trace.put(name, header.value());
      }
    }
    String json = parameters.headersJson(headers, limits.maxHeaderSize());
    if (!trace.isEmpty()) {
      trace.putAll(headers);
      String traced = parameters.headersJson(trace, Integer.MAX_VALUE);
      json = utf8Bytes(traced) <= limits.maxHeaderSize() ? traced : json; // it was not requested
    }
    EventBinding.requireUnchanged(ofEvent, json);
    return json;
  }

  private static String intact(HttpHeader header, String code) {
    if (!EventHeaders.isIntact(header.value())) {
      throw new HttpError(400, code + " - " + header.name() + ": must be UTF-8");
    }
    return header.value();
  }

  /** The message headers in Youzan's {@code ext} parameter. */
  private static Map<String, String> ext(Exchange exchange) {
    try {
      return Headers.parse(exchange.query().find("ext").orElse(""));
    } catch (IllegalArgumentException refused) {
      throw new HttpError(400, "INVALID_JSON_HEADER - " + refused.getMessage());
    }
  }

  private static int utf8Bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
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
    HttpError tooBig = new HttpError(413, "BODY_TOO_BIG");
    long bytes = exchange.expectedBytes(upTo(limits.maxBodySize()));
    boolean skips = // nsqd checks the size before it rejects a malformed query
        !exchange.queryOrEmpty("topic").isEmpty() && exchange.query().isTrue(SKIP_OVERSIZED);
    long extraBytes = skips ? SKIPPED_BYTES_MAX : 0;
    if (bytes > limits.maxBodySize() + extraBytes) {
      throw tooBig;
    }
    bytes = skips ? Math.min(bytes, upTo(limits.maxBodySize())) : bytes;
    TopicName topic = exchange.topic("INVALID_TOPIC");
    EventBinding.rejectInBatch(exchange.request());
    Options options = options(exchange, false, Map.of());
    boolean binary = exchange.query().flag("binary", false);
    long heldMax = MessageIntake.ATOMIC_BYTES + MessageIntake.PIECE_BYTES;
    long held = binary || exchange.isCompressed() ? bytes : Math.min(bytes, heldMax);
    return spend(
        exchange,
        held,
        held / EXPECTED_MESSAGE_BYTES,
        reservation -> {
          MessageIntake intake =
              new MessageIntake(topic, options, splitter(binary, skips, held), reservation);
          return exchange
              .read(limits.maxBodySize(), extraBytes, tooBig, intake::accept)
              .thenCompose(done -> intake.finish())
              .handleAsync(
                  (done, failure) -> withSkipped(answer(intake, failure), intake.splitter),
                  runtime.executor());
        });
  }

  private MessageSplitter splitter(boolean binary, boolean skips, long expectedBytes) {
    BodyBuffer messages = new BodyBuffer((int) Math.min(expectedBytes, MessageIntake.PIECE_BYTES));
    int bytesMax =
        skips ? Math.min(limits.maxMsgSize(), limits.maxBodySize()) : limits.maxMsgSize();
    return binary
        ? new MessageSplitter.Binary(messages, bytesMax, limits.maxBodySize(), skips)
        : new MessageSplitter.Lines(messages, bytesMax, skips);
  }

  /** Reports skipped messages to the client and, because shippers ignore that, as a rejection. */
  private static HttpResponse withSkipped(HttpResponse response, MessageSplitter splitter) {
    if (splitter.skippedCount == 0) {
      return response;
    }
    String positions =
        splitter.skippedPositions.stream().map(String::valueOf).collect(Collectors.joining(","));
    HttpResponse reported =
        response
            .addHeader(RawHeader.create("Herald-Skipped", Long.toString(splitter.skippedCount)))
            .addHeader(RawHeader.create("Herald-Skipped-Positions", positions));
    String why =
        "MSG_TOO_BIG - skipped %d of the messages for exceeding %d bytes; positions: %s"
            .formatted(splitter.skippedCount, splitter.messageBytesMax, positions);
    return response.status().isSuccess()
        ? reported.addAttribute(Responses.REJECTION, new HttpError(413, why))
        : reported;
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
        : refused.addHeader(RawHeader.create("Herald-Published", Long.toString(intake.published)));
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
    private final Options options;
    private final int headerBytes; // of each message
    private final MessageSplitter splitter;
    private final HeapBudget.Reservation reservation;
    private long bodyBytes;
    private long published;
    private Published first; // null = nothing published yet
    private HttpError refusal;

    MessageIntake(
        TopicName topic,
        Options options,
        MessageSplitter splitter,
        HeapBudget.Reservation reservation) {
      this.topic = topic;
      this.options = options;
      this.headerBytes = utf8Bytes(options.headers());
      this.splitter = splitter;
      this.reservation = reservation;
    }

    /** Consumes a chunk of the body; after an error, the rest is discarded. */
    CompletionStage<Done> accept(ByteString chunk) {
      if (refusal != null) {
        return DONE;
      }
      byte[] bytes = chunk.toArrayUnsafe();
      long sentMax = limits.maxBodySize() + (splitter.skipsOversized ? SKIPPED_BYTES_MAX : 0);
      int allowed = (int) Math.min(bytes.length, sentMax - bodyBytes);
      bodyBytes += bytes.length;
      try {
        splitter.feed(bytes, allowed);
        if (bodyBytes > sentMax) {
          throw new HttpError(413, "BODY_TOO_BIG");
        }
        refuseTooLarge();
        BodyBuffer messages = splitter.messages;
        long held = messages.closedBytes() + (long) headerBytes * messages.count();
        if (!reservation.covers(ClientMemory.ofPublish(held, weightedCount()))) {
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

    private long weightedCount() {
      return ClientMemory.weighted(splitter.messages.count(), headerBytes > 0);
    }

    private void refuseTooLarge() {
      // An incomplete line may yet be skipped.
      long kept =
          bodyBytes
              - (splitter.skipsOversized
                  ? splitter.skippedBytes + splitter.messages.openBytes()
                  : 0);
      if (kept > limits.maxBodySize()) {
        throw new HttpError(413, "BODY_TOO_BIG");
      }
      long total = kept + headerBytes * (published + splitter.messages.count());
      if (total > limits.maxBodySize()) {
        throw new HttpError(
            413,
            "BODY_TOO_BIG - %d > %d, counting the headers of each message"
                .formatted(total, limits.maxBodySize()));
      }
      if (weightedCount() > ClientMemory.PUBLISH_MESSAGES_MAX) {
        throw new HttpError(413, "BODY_TOO_BIG - " + ClientMemory.tooManyMessages(headerBytes > 0));
      }
      if (options.metadata().key().isPresent() && splitter.messages.closedBytes() > ATOMIC_BYTES) {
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
      CompletionStage<Published> outcome =
          published == 0
              ? options.publish(broker, topic, messages)
              : options.publishRest(broker, topic, messages);
      return outcome.handleAsync(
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
