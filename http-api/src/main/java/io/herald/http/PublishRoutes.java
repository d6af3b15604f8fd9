package io.herald.http;

import static io.herald.protocol.command.PublishParameters.SKIP_OVERSIZED;

import akka.Done;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.util.ByteString;
import io.herald.broker.Broker;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.FindKeys;
import io.herald.broker.request.FindKeys.KeysFound;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.Published;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.Printable;
import io.herald.config.BrokerSettings;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.BodyBuffer;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.EventHeaders;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpClientStats;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.command.PublishParameters;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.EventMessage;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * /pub and /mpub, with nsqd's checks in nsqd's order and the options of {@link PublishParameters};
 * /pub_ext, which is Youzan's name for a /pub with headers; and /message/cancel.
 */
record PublishRoutes(HttpRuntime runtime, Broker broker, BrokerSettings limits) {
  private static final HttpResponse OK = Responses.text("OK");
  private static final String IDEMPOTENCY_KEY = "idempotency-key";

  /** The message size that the reservation for an /mpub assumes, which is a short log line. */
  private static final int EXPECTED_MESSAGE_BYTES = 64;

  /** The same for a batch of events, which are larger and have headers. */
  private static final int EXPECTED_EVENT_BYTES = 128;

  /** How far skipped messages may take a body beyond {@code --max-body-size}. */
  private static final long SKIPPED_BYTES_MAX = 64 << 20;

  private static final int NAME_LENGTH_SHOWN = 64;

  private static final Set<String> TRACE = Set.of(FastPath.TRACEPARENT, "tracestate");

  CompletionStage<HttpResponse> pub(Exchange exchange) {
    if (EventBinding.isBatch(exchange.request())) {
      return mpub(exchange);
    }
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
                .thenApplyAsync(PublishRoutes::answer, exchange.quickSteps()));
  }

  record KeyCanceled(TopicName topic, String key) {}

  CompletionStage<KeyCanceled> cancel(Exchange exchange) {
    TopicName topic = exchange.topic();
    Map<String, String> others = exchange.query().toMap();
    others.keySet().removeAll(Set.of("topic", "key"));
    others.remove("cluster", "false");
    if (!others.isEmpty()) { // ignoring a condition would widen the cancellation
      throw HttpError.invalid(
          Printable.of(others.keySet().iterator().next(), NAME_LENGTH_SHOWN)
              + ": unknown parameter; this endpoint accepts topic and key, and /channel/cancel"
              + " cancels by channel and ID");
    }
    String key;
    try { // decoded as for a publish, which rejects what is not UTF-8
      key = PublishParameters.ofQuery(rawQuery(exchange)).options().partitionKey();
    } catch (PublishParameters.Invalid option) {
      throw HttpError.invalid(option.getMessage());
    }
    if (key.isEmpty()) {
      throw HttpError.invalid("key: must be " + DedupKey.RULE);
    }
    KeyCanceled canceled = new KeyCanceled(topic, key);
    return broker
        .cancel(topic, key, exchange.publisher(""), exchange.cancellation())
        .thenApply(done -> canceled);
  }

  private static String rawQuery(Exchange exchange) {
    return exchange.request().getUri().rawQueryString().orElse("");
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
    if (sent.length == 0 && event.isEmpty()) {
      throw new HttpError(400, "MSG_EMPTY");
    }
    TopicName topic = exchange.topic("INVALID_TOPIC");
    Options options = options(exchange);
    byte[] body = sent;
    String key = options.key();
    String headers = options.headers();
    if (event.isPresent()) {
      EventMessage.Stored stored = store(event.get(), headers);
      body = stored.body();
      key = options.isRouted() ? key : event.get().key();
      headers = stored.headers();
    }
    if (body.length > limits.maxMsgSize()) { // it may now include the attributes
      throw new HttpError(413, "MSG_TOO_BIG");
    }
    return options
        .with(key, options.metadata(), traced(exchange, headers))
        .publish(broker, topic, List.of(body));
  }

  private EventMessage.Stored store(EventMessage event, String headers) {
    try {
      return event.store(Headers.parse(headers), limits.maxHeaderSize());
    } catch (EventMessage.Invalid problem) {
      throw EventBinding.invalid(problem.getMessage());
    }
  }

  /**
   * What a request specifies for all its messages.
   *
   * @param key the partition key; empty = none
   * @param metadata the publisher and the deduplication key, if there is one
   * @param headers the message headers as JSON; empty = none
   * @param partition the partition that a Youzan client has chosen; negative = none
   */
  private record Options(
      String key,
      int partition,
      long deferMillis,
      PublishMetadata metadata,
      String headers,
      HttpClientStats client,
      Cancellation cancellation) {
    /** Whether the query chooses the partition, so that the keys of events do not apply. */
    boolean isRouted() {
      return !key.isEmpty() || partition >= 0;
    }

    boolean replaces() {
      return !metadata.marks().isEmpty();
    }

    Options with(String otherKey, PublishMetadata otherMetadata, String otherHeaders) {
      return new Options(
          otherKey, partition, deferMillis, otherMetadata, otherHeaders, client, cancellation);
    }

    CompletionStage<Published> publish(Broker broker, TopicName topic, List<byte[]> bodies) {
      client.published(topic, bodies.size());
      PublishMetadata ofAll = metadata.with(Headers.ofAll(headers, bodies.size()));
      return partition < 0
          ? broker.publish(topic, key, bodies, deferMillis, ofAll, cancellation)
          : broker
              .ask(topic, new AwaitPartition(partition), cancellation) // fails if it does not exist
              .thenCompose(
                  exists -> broker.publishTo(topic, partition, bodies, ofAll, cancellation));
    }

    CompletionStage<Published> publishRest(Broker broker, TopicName topic, List<byte[]> bodies) {
      client.published(topic, bodies.size());
      PublishMetadata ofAll = metadata.with(Headers.ofAll(headers, bodies.size()));
      return broker.publishRest(
          topic, key, partition, bodies, deferMillis, ofAll, true, cancellation);
    }
  }

  /** Reads the query and the request headers. */
  private Options options(Exchange exchange) {
    long deferMillis = deferMillis(exchange.query());
    try {
      PublishParameters parameters = PublishParameters.ofQuery(rawQuery(exchange));
      String json = headers(exchange, parameters);
      parameters.check(
          exchange.query().find("defer").isPresent(),
          NodeClock.millis(),
          limits.maxDeferTimeout().toMillis());
      PublishOptions keys = parameters.options();
      HttpClientStats client = exchange.client(broker.stats());
      PublishMetadata from = exchange.publisher("");
      int partition =
          (int) exchange.query().number("partition", 0, MessageId.OVERFLOW_PARTITION - 1, -1);
      if (partition >= 0 && (deferMillis > 0 || !keys.equals(PublishOptions.NONE))) {
        throw new HttpError(400, "BAD_OPTION - partition: not allowed with key, once, defer or at");
      }
      PublishMetadata once = keys.once().map(from::once).orElse(from);
      return new Options(
          keys.partitionKey(),
          partition,
          keys.delayMillis(deferMillis),
          keys.replaces() ? once.replacing(keys.partitionKey()) : once,
          json,
          client,
          exchange.cancellation());
    } catch (PublishParameters.Invalid option) {
      String code = option.code().name().substring("E_".length());
      throw new HttpError(400, code + " - " + option.getMessage());
    }
  }

  /** Reads the request headers, and returns the message headers from all sources as JSON. */
  private String headers(Exchange exchange, PublishParameters parameters)
      throws PublishParameters.Invalid {
    Map<String, String> headers = ext(exchange);
    for (HttpHeader header : exchange.request().getHeaders()) {
      String name = header.lowercaseName();
      if (name.equals(IDEMPOTENCY_KEY)) {
        parameters.addIdempotencyKey(intact(header, "BAD_KEY"));
      } else if (name.equalsIgnoreCase(PublishParameters.KEY_HEADER)) {
        if (exchange.query().find("partition").isEmpty()) { // the query chooses the partition
          parameters.addKeyHeader(intact(header, "BAD_KEY"));
        }
      } else if (name.startsWith(FastPath.HEADER_PREFIX)) {
        headers.put(
            name.substring(FastPath.HEADER_PREFIX.length()), intact(header, "INVALID_JSON_HEADER"));
      }
    }
    return parameters.headersJson(headers, limits.maxHeaderSize());
  }

  /**
   * Adds the request's trace context to message headers, if it fits. An /mpub omits it, because it
   * would be stored once for each message without being requested.
   */
  private String traced(Exchange exchange, String json) {
    Map<String, String> all = new LinkedHashMap<>();
    for (HttpHeader header : exchange.request().getHeaders()) {
      if (TRACE.contains(header.lowercaseName()) && EventHeaders.isIntact(header.value())) {
        all.put(header.lowercaseName(), header.value());
      }
    }
    if (all.isEmpty()) {
      return json;
    }
    all.putAll(Headers.parse(json));
    String traced = Headers.toJson(all);
    return utf8Bytes(traced) <= limits.maxHeaderSize() ? traced : json;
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
    } catch (IllegalArgumentException rejected) {
      throw new HttpError(400, "INVALID_JSON_HEADER - " + rejected.getMessage());
    }
  }

  private static int utf8Bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }

  private static HttpResponse answer(Published published) {
    HttpResponse ok =
        OK.addHeader(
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
    EventBinding.rejectUnlessBatch(exchange.request());
    Options options = options(exchange);
    boolean isEvents = EventBinding.isBatch(exchange.request());
    boolean binary = exchange.query().flag("binary", false);
    long bufferedMax = MessageIntake.ATOMIC_BYTES + MessageIntake.PIECE_BYTES;
    long buffered =
        isEvents || binary || exchange.isCompressed() ? bytes : Math.min(bytes, bufferedMax);
    return spend(
        exchange,
        buffered,
        ClientMemory.weighted(
            buffered / (isEvents ? EXPECTED_EVENT_BYTES : EXPECTED_MESSAGE_BYTES), isEvents),
        reservation -> {
          MessageIntake intake =
              new MessageIntake(
                  exchange,
                  topic,
                  options,
                  splitter(options, isEvents, binary, skips, buffered),
                  reservation);
          return exchange
              .read(limits.maxBodySize(), extraBytes, tooBig, intake::accept)
              .thenCompose(done -> intake.finish())
              .handleAsync(
                  (done, failure) -> withSkipped(answer(intake, failure), intake.splitter),
                  exchange.quickSteps());
        });
  }

  private MessageSplitter splitter(
      Options options, boolean isEvents, boolean binary, boolean skips, long expectedBytes) {
    BodyBuffer messages = new BodyBuffer((int) Math.min(expectedBytes, MessageIntake.PIECE_BYTES));
    int bytesMax =
        skips ? Math.min(limits.maxMsgSize(), limits.maxBodySize()) : limits.maxMsgSize();
    if (isEvents) {
      return new MessageSplitter.Events(
          messages, bytesMax, skips, options.headers(), limits.maxHeaderSize());
    }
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
      return Optional.ofNullable(intake.first).map(PublishRoutes::answer).orElse(OK);
    }
    HttpResponse failed = Responses.error(HttpError.of(failure));
    return intake.published == 0 || intake.isReordered
        ? failed
        : failed.addHeader(RawHeader.create("Herald-Published", Long.toString(intake.published)));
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

    private final Exchange exchange;
    private final TopicName topic;
    private Options options; // of the next publish
    private final int headerBytes; // of each message
    private final MessageSplitter splitter;
    private final HeapBudget.Reservation reservation;
    private long bodyBytes;
    private long published;
    private Published first; // null = nothing published yet
    private HttpError error;
    private boolean isReordered; // the published messages may not be the first ones

    MessageIntake(
        Exchange exchange,
        TopicName topic,
        Options options,
        MessageSplitter splitter,
        HeapBudget.Reservation reservation) {
      this.exchange = exchange;
      this.topic = topic;
      this.options = options;
      this.headerBytes = utf8Bytes(options.headers());
      this.splitter = splitter;
      this.reservation = reservation;
    }

    /** Consumes a chunk of the body; after an error, the rest is discarded. */
    CompletionStage<Done> accept(ByteString chunk) {
      if (error != null) {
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
        rejectTooLarge();

      } catch (HttpError broken) {
        error = broken;
        return DONE;
      }
      int limit = published == 0 ? ATOMIC_BYTES : PIECE_BYTES;
      return reserve()
          .thenCompose(
              done ->
                  error == null
                          && splitter instanceof MessageSplitter.Lines
                          && splitter.messages.closedBytes() > limit
                      ? publish(splitter.messages.take())
                      : DONE);
    }

    /** Extends a reservation that is too small by enough for the rest of the body. */
    private CompletionStage<Done> reserve() {
      BodyBuffer messages = splitter.messages;
      long read = (long) messages.closedBytes() + messages.openBytes();
      long buffered = read + (long) headerBytes * messages.count() + splitter.headerBytes;
      if (reservation.covers(ClientMemory.ofPublish(buffered, weightedCount()))) {
        return DONE;
      }
      long rest = Math.max(0, exchange.bodyBytes().orElse(limits.maxBodySize()) - bodyBytes);
      long total =
          read + (splitter instanceof MessageSplitter.Lines ? Math.min(rest, ATOMIC_BYTES) : rest);
      double scale = (double) total / Math.max(1, read);
      return exchange
          .grow(
              ClientMemory.ofPublish((long) (scale * buffered), (long) (scale * weightedCount())),
              buffered)
          .exceptionally(
              failure -> {
                error = HttpError.of(failure);
                return Done.getInstance();
              });
    }

    /** Ends the body: publishes the rest, or fails with the earlier error. */
    CompletionStage<Done> finish() {
      if (error == null) {
        try {
          splitter.end();
          rejectTooLarge();
        } catch (HttpError early) {
          error = early;
        }
      }
      boolean whole = published == 0 && splitter.messages.closedBytes() <= ATOMIC_BYTES;
      CompletionStage<Done> rest = DONE;
      if (error == null) {
        rest =
            splitter instanceof MessageSplitter.Events events && !events.keys.isEmpty()
                ? publishEvents(events, whole)
                : publishRest(splitter.messages.take(), whole);
      }
      return rest.thenCompose(done -> error == null ? DONE : CompletableFuture.failedStage(error));
    }

    private long weightedCount() {
      return ClientMemory.weighted(splitter.messages.count(), hasHeaders());
    }

    private boolean hasHeaders() {
      return headerBytes + splitter.headerBytes > 0;
    }

    private void rejectTooLarge() {
      // An incomplete line may yet be skipped.
      long kept =
          bodyBytes
              - (splitter.skipsOversized
                  ? splitter.skippedBytes + splitter.messages.openBytes()
                  : 0);
      if (kept > limits.maxBodySize()) {
        throw new HttpError(413, "BODY_TOO_BIG");
      }
      long total =
          kept + splitter.headerBytes + headerBytes * (published + splitter.messages.count());
      if (total > limits.maxBodySize()) {
        throw new HttpError(
            413,
            "BODY_TOO_BIG - %d > %d, counting the headers of each message"
                .formatted(total, limits.maxBodySize()));
      }
      if (weightedCount() > ClientMemory.PUBLISH_MESSAGES_MAX) {
        throw new HttpError(413, "BODY_TOO_BIG - " + ClientMemory.tooManyMessages(hasHeaders()));
      }
      boolean hasKey = options.metadata().key().isPresent();
      if ((hasKey || options.replaces()) && splitter.messages.closedBytes() > ATOMIC_BYTES) {
        throw new HttpError(
            413,
            "BODY_TOO_BIG - with %s, the limit is %d bytes of messages"
                .formatted(hasKey ? "a deduplication key" : "replace=true", ATOMIC_BYTES));
      }
    }

    /** Publishes a batch of events. Only different keys can put them in different partitions. */
    private CompletionStage<Done> publishEvents(MessageSplitter.Events events, boolean whole) {
      EventParts parts = new EventParts(events.keys, events.messages.take());
      if (options.isRouted()
          || events.keys.stream().filter(key -> !key.isEmpty()).distinct().count() < 2) {
        return publishParts(events, parts, 1, whole);
      }
      return broker
          .createTopic(topic, 0, false)
          .thenCompose(done -> broker.ask(topic, new ShowConfig(), options.cancellation()))
          .thenApply(results -> results.as(ConfigShown.class).get(0))
          .thenComposeAsync(
              shown ->
                  findStored(parts, shown)
                      .thenCompose(
                          done -> publishParts(events, parts, shown.keyPartitions(), whole)),
              runtime.executor());
    }

    private CompletionStage<?> findStored(EventParts parts, ConfigShown shown) {
      Optional<DedupKey> once = options.metadata().key();
      return once.isPresent() && shown.hasMovedKeys()
          ? parts.findStored(shown.keyPartitions(), once.get(), this::firstKnown)
          : DONE;
    }

    /** A key counts as known while it is being stored, because its partition decides the retry. */
    private CompletionStage<Integer> firstKnown(List<DedupKey> keys) {
      return broker
          .ask(topic, new FindKeys(keys), options.cancellation())
          .thenApplyAsync(
              results -> {
                Collection<KeysFound> all = results.as(KeysFound.class).values();
                return IntStream.range(0, keys.size())
                    .filter(n -> all.stream().anyMatch(in -> in.ids().get(n) != MessageId.NONE))
                    .findFirst()
                    .orElse(-1);
              },
              runtime.executor());
    }

    private CompletionStage<Done> publishParts(
        MessageSplitter.Events events, EventParts parts, int keyPartitions, boolean whole) {
      List<byte[]> bodies = parts.bodies();
      List<List<Integer>> split = parts.split(keyPartitions);
      isReordered = split.size() > 1;
      Options ofRequest = options;
      CompletionStage<Done> all = DONE;
      for (List<Integer> indexes : split) {
        for (List<Integer> part : whole ? List.of(indexes) : pieces(indexes, bodies)) {
          all =
              all.thenCompose(
                  done -> {
                    options = ofPart(ofRequest, events, parts, part);
                    first = part.get(0) == 0 ? null : first; // the response has this part's ID
                    return error != null ? DONE : publish(part.stream().map(bodies::get).toList());
                  });
        }
      }
      return all;
    }

    private static List<List<Integer>> pieces(List<Integer> indexes, List<byte[]> bodies) {
      List<List<Integer>> pieces = new ArrayList<>();
      for (int from = 0, to = 0; from < indexes.size(); from = to) {
        for (int bytes = 0; to < indexes.size() && bytes < PIECE_BYTES; to++) {
          bytes += bodies.get(indexes.get(to)).length;
        }
        pieces.add(indexes.subList(from, to));
      }
      return pieces;
    }

    /** The options for some events of one partition. */
    private Options ofPart(
        Options ofRequest, MessageSplitter.Events events, EventParts parts, List<Integer> part) {
      Headers.Builder headers = new Headers.Builder();
      for (int n = 0; n < part.size(); n++) {
        String own = ofRequest.isRouted() ? "" : events.keys.get(part.get(n));
        headers.add(Headers.ofFirst(events.headers.get(part.get(n))).withKey(own, 1), n);
      }
      PublishMetadata metadata = ofRequest.metadata().with(headers.build());
      if (metadata.key().isPresent()) {
        metadata = metadata.once(parts.keyOf(part, metadata.key().get()));
      }
      String key = ofRequest.isRouted() ? ofRequest.key() : parts.keyAt(part.get(0));
      return ofRequest.with(key, metadata, "");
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
              done -> error != null || others.isEmpty() ? DONE : publishRest(others, false));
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
              error = HttpError.of(failure);
            }
            return Done.getInstance();
          },
          runtime.executor());
    }
  }
}
