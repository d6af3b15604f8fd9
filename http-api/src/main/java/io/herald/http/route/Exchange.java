package io.herald.http.route;

import akka.Done;
import akka.actor.Cancellable;
import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.RequestEntity;
import akka.http.scaladsl.model.EntityStreamSizeException;
import akka.stream.javadsl.Sink;
import akka.util.ByteString;
import io.herald.broker.auth.Caller;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.config.Secrets;
import io.herald.http.operation.Operation;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.server.HttpClientStats;
import io.herald.http.server.HttpConnection;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.QueryTime;
import io.herald.http.server.RoutedRequest;
import io.herald.lookup.tcp.SocketName;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.otlp.OtlpEncoding;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import scala.concurrent.duration.FiniteDuration;

/** An HTTP request that is being handled. */
public final class Exchange {
  /**
   * Set on a request that a node sends to itself: the memory that was reserved when its body
   * arrived. A second reservation would queue behind requests that are waiting for the first to be
   * released.
   */
  public static final AttributeKey<HeapBudget.Reservation> BODY_MEMORY =
      AttributeKey.create("body memory", HeapBudget.Reservation.class);

  /**
   * The maximum size of an unwanted body that is read and discarded. A larger one closes the
   * connection.
   */
  private static final long UNWANTED_BYTES_MAX = 8L << 20;

  private static final FiniteDuration MEMORY_WAIT_MAX =
      FiniteDuration.create(Timeouts.HTTP_STEP.toSeconds(), TimeUnit.SECONDS);

  /**
   * The compression ratio that a reservation assumes. It is about twice that of typical logs,
   * because a body that exceeds its reservation may be decoded twice.
   */
  private static final int EXPECTED_RATIO = 20;

  /** The size that a reservation assumes for a chunked body, until more has arrived. */
  public static final int EXPECTED_CHUNKED_BYTES = 256 << 10;

  private static final CompletionStage<Done> DONE =
      CompletableFuture.completedFuture(Done.getInstance());

  private final HttpRequest request;
  private final HttpRuntime runtime;
  private final String path;
  private final String parameter;
  private ClientMemory memory;
  private Operation operation; // null until the request is routed
  private QueryParameters query;
  private boolean bodyTaken;
  private volatile boolean isBodyDelayed; // it has had to wait for memory
  private HeapBudget.Reservation reservation; // null = none yet
  private boolean hasResponseMemory; // reserved from the response queue
  private long decodedBytes; // 0 unless the body has been decompressed
  private long fanOutBytes;
  private volatile Caller caller;
  private Optional<HttpGate.Admission> admission = Optional.empty();
  private String remark = "";
  private boolean isOwn;
  private boolean isRestricted;

  public Exchange(HttpRequest request, HttpRuntime runtime, String parameter) {
    this(request, runtime, request.getUri().getPathString(), parameter);
  }

  /** Creates the exchange of a request whose path is known, because it is slow to get. */
  Exchange(HttpRequest request, HttpRuntime runtime, String path, String parameter) {
    this.request = request;
    this.path = path;
    this.runtime = runtime;
    this.memory = runtime.memory();
    this.parameter = parameter;
  }

  public HttpRuntime runtime() {
    return runtime;
  }

  /** The HTTP threads, with slow work charged to the caller. */
  public QueryTime.Account account() {
    return runtime.queryTime().of(caller == null ? "" : caller.name(), request);
  }

  /** Runs a step that takes only microseconds. On the fast path, it saves a thread switch. */
  public Executor quickSteps() {
    return routed().map(RoutedRequest::executor).orElseGet(runtime::executor);
  }

  /** Present if the request has arrived on the fast path. */
  Optional<RoutedRequest> routed() {
    return request.getAttribute(RoutedRequest.KEY);
  }

  /** A thread for decoding the body, with the time charged to the request's topic. */
  public Executor decoder() {
    return Decoders.forTopic(queryOrEmpty("topic"));
  }

  public HttpRequest request() {
    return request;
  }

  public String method() {
    return request.method().value();
  }

  public String path() {
    return path;
  }

  /** Lets the query be read with the ranges and defaults that an operation declares. */
  void serve(Operation routed) {
    operation = routed;
    query = null;
  }

  /** Marks the endpoint as Herald's own, which determines the error format. */
  void markOwn() {
    isOwn = true;
  }

  boolean isOwn() {
    return isOwn;
  }

  /** Whether the path is one of OTLP's, which determines the error format. */
  boolean isOtlp() {
    return path().startsWith("/v1/");
  }

  /** The OTLP encoding that the {@code Content-Type} names, if any. */
  public Optional<OtlpEncoding> otlpEncoding() {
    return OtlpEncoding.of(request.entity().getContentType().toString());
  }

  public HttpResponse rejection(HttpError error) {
    if (isOtlp()) {
      HttpError shown =
          isRestricted && error.status() >= 500
              ? error.withMessage(Secrets.maskPaths(error.sentence()))
              : error;
      return Responses.otlp(otlpEncoding().orElse(OtlpEncoding.JSON), shown)
          .addAttribute(Responses.TOPIC, queryOrEmpty("topic"));
    }
    return isOwn ? Responses.problem(error) : Responses.error(error);
  }

  /** The 403 response to a request that must be repeated over HTTPS, on the given port. */
  HttpResponse tlsRequired(int httpsPort) {
    String message = "this request requires HTTPS";
    return isOwn || isOtlp()
        ? rejection(new HttpError(403, "TLS_REQUIRED", message).with(new Redirection(httpsPort)))
        : Responses.tlsRequired(httpsPort);
  }

  private record Redirection(int httpsPort) {}

  public void caller(Caller known) {
    caller = known;
    isRestricted = known.isLimited();
  }

  /** Records how the request was admitted, so that a long request can be checked again. */
  void admittedBy(HttpGate.Admission admitted) {
    admission = Optional.of(admitted);
  }

  /** See {@link HttpGate.Admission#whileAuthorized}. */
  public <T> CompletionStage<T> whileAuthorized(CompletionStage<T> work, Runnable cancel) {
    return admission.map(each -> each.whileAuthorized(work, cancel)).orElse(work);
  }

  /** See {@link HttpGate.Admission#whileAuthorized(HttpResponse)}. */
  public HttpResponse whileAuthorized(HttpResponse streamed) {
    return admission.map(each -> each.whileAuthorized(streamed)).orElse(streamed);
  }

  /** The authenticated caller; empty if callers are not authenticated. */
  public Optional<Caller> caller() {
    return Optional.ofNullable(caller);
  }

  /** Marks the sender of a health probe as one that may not see all topics. */
  void restrict() {
    isRestricted = true;
  }

  /** Whether the sender must not learn anything about the topics of others. */
  public boolean isRestricted() {
    return isRestricted;
  }

  /** What the sender may learn about a problem of the whole node. */
  public String disclosed(String problem) {
    return isRestricted ? Secrets.HIDDEN_REASON : problem;
  }

  /** The statistics of the client, for a request that publishes or consumes. */
  public HttpClientStats client(BrokerStats node) {
    return request
        .getAttribute(HttpConnection.OF_REQUEST)
        .map(connection -> connection.client(node))
        .orElseGet(
            () ->
                new HttpClientStats(
                    new ClientStats(
                        remoteAddress(), ClientIdentity.unknown(peer()), NodeClock.instant())))
        .identified(
            caller().map(Caller::name).orElse(""),
            request.getHeader("user-agent").map(HttpHeader::value).orElse(""));
  }

  /**
   * What is stored about the publisher of this request's messages.
   *
   * @param clientId the name that the messages give their publisher; may be empty
   */
  public PublishMetadata publisher(String clientId) {
    return PublishMetadata.of(remoteAddress(), clientId, caller().map(Caller::name).orElse(""));
  }

  /** Adds a remark to the request's line in the audit log. */
  public void remark(String text) {
    remark = text;
  }

  public String remark() {
    return remark;
  }

  /** Charges the request and its response to the owner of this view. */
  public void chargeTo(ClientMemory view) {
    memory = view;
    request
        .getAttribute(HttpConnection.OF_REQUEST)
        .ifPresent(connection -> connection.chargeTo(view));
  }

  void fanOutBytes(long bytes) {
    fanOutBytes = bytes;
  }

  /**
   * The heap needed to query all partitions and channels of the request's topic; 0 if the request
   * does not fan out.
   */
  public long fanOutBytes() {
    return fanOutBytes;
  }

  /** A header with 16 hexadecimal digits. */
  public Optional<String> idHeader(String name) {
    Optional<String> id = request.getHeader(name).map(HttpHeader::value);
    if (id.filter(digits -> !digits.matches("\\p{XDigit}{16}")).isPresent()) {
      throw HttpError.invalid(name + ": must be 16 hexadecimal digits");
    }
    return id;
  }

  public String parameter() {
    return parameter;
  }

  /**
   * The query, or 400 INVALID_REQUEST. For OTLP, the header {@code Herald-Topic} counts as a last
   * {@code topic} parameter, so that authorization and memory budgets apply to it.
   */
  public QueryParameters query() {
    if (query == null) {
      String ofHeader =
          (isOtlp() ? request.getHeader("herald-topic") : Optional.<HttpHeader>empty())
              .map(header -> "&topic=" + URLEncoder.encode(header.value(), StandardCharsets.UTF_8))
              .orElse("");
      query =
          QueryParameters.parse(request.getUri().rawQueryString().orElse("") + ofHeader, operation);
    }
    return query;
  }

  /** A query parameter; empty if it is absent or the query is malformed. */
  public String queryOrEmpty(String key) {
    try {
      return query().find(key).orElse("");
    } catch (HttpError spoilt) {
      return "";
    }
  }

  /** The raw query without the first topic and channel; the whole query if it is malformed. */
  String otherQuery() {
    Set<String> shown = new HashSet<>(Set.of("topic", "channel"));
    shown.removeIf(key -> queryOrEmpty(key).isEmpty());
    return Stream.of(request.getUri().rawQueryString().orElse("").split("&", -1))
        .filter(pair -> !pair.isEmpty() && !shown.remove(pair.split("=", 2)[0]))
        .collect(Collectors.joining("&"));
  }

  public TopicName topic() {
    return topic("INVALID_ARG_TOPIC");
  }

  /** The topic parameter. Fails with 400 if it is missing or invalid. */
  public TopicName topic(String codeIfInvalid) {
    String name = query().require("topic", "MISSING_ARG_TOPIC");
    if (!TopicName.isValid(name)) {
      throw new HttpError(400, codeIfInvalid);
    }
    return new TopicName(name);
  }

  public ChannelName channel() {
    String name = query().require("channel", "MISSING_ARG_CHANNEL");
    if (!ChannelName.isValid(name)) {
      throw new HttpError(400, "INVALID_ARG_CHANNEL");
    }
    return new ChannelName(name);
  }

  /** The declared length of the body; empty if it is chunked. */
  public OptionalLong contentLength() {
    return request.entity().getContentLengthOption();
  }

  /**
   * Whether the body is compressed.
   *
   * @throws HttpError 415 if its {@code Content-Encoding} is not supported
   */
  public boolean isCompressed() {
    return ContentCoding.of(request) != ContentCoding.IDENTITY;
  }

  /**
   * The body size for which to reserve memory: the declared length, {@code bytesMax} for a chunked
   * body, or an estimate of at most that for a compressed one.
   *
   * @throws HttpError as for {@link #isCompressed}
   */
  public long expectedBytes(long bytesMax) {
    return expectedBytes(bytesMax, bytesMax);
  }

  /**
   * Like {@link #expectedBytes(long)}, with an estimate for a chunked body. A request that may have
   * to {@link #grow} must reserve over four times what it uses by then, or it can be rejected.
   */
  public long expectedBytes(long bytesMax, long chunkedBytes) {
    long sent = contentLength().orElse(Math.min(bytesMax, chunkedBytes));
    return isCompressed() ? Math.min(bytesMax, EXPECTED_RATIO * Math.min(sent, bytesMax)) : sent;
  }

  /** The size of the body that is being read, after decompression; empty if it is not known. */
  public OptionalLong bodyBytes() {
    return isCompressed() ? OptionalLong.of(decodedBytes) : contentLength();
  }

  /**
   * Reads and decompresses a small body, and rejects a larger one with {@code tooLong}. The body is
   * charged only while it arrives, so a route that retains it or its parsed form must use {@link
   * #withMemory}.
   */
  public CompletionStage<byte[]> body(long bytesMax, HttpError tooLong) {
    return body(bytesMax, tooLong, Exchange::asPublish);
  }

  /**
   * Like {@link #body(long, HttpError)}, and extends the request's reservation if {@link
   * #expectedBytes} was too low.
   *
   * @param heapBytes the memory that the request needs for a body of the given size
   */
  public CompletionStage<byte[]> body(
      long bytesMax, HttpError tooLong, LongUnaryOperator heapBytes) {
    if (!isCompressed()) {
      return bodyAsSent(bytesMax, tooLong, heapBytes);
    }
    return decompress(bytesMax, 0, tooLong, heapBytes)
        .thenApply(
            chunks -> chunks.stream().reduce(ByteString.emptyByteString(), ByteString::concat))
        .thenApply(ByteString::toArrayUnsafe);
  }

  private static long asPublish(long bodyBytes) {
    return ClientMemory.ofPublish(bodyBytes, 1);
  }

  private CompletionStage<byte[]> bodyAsSent(
      long bytesMax, HttpError tooLong, LongUnaryOperator heapBytes) {
    if (request.entity() instanceof HttpEntity.Strict strict) {
      bodyTaken = true;
      return strict.getData().size() > bytesMax
          ? CompletableFuture.failedStage(tooLong)
          : CompletableFuture.completedFuture(strict.getData().toArrayUnsafe());
    }
    long expected = Math.min(contentLength().orElse(EXPECTED_CHUNKED_BYTES), bytesMax);
    if (reservation == null) {
      return spend(
          runtime.memory().publishes(),
          heapBytes.applyAsLong(Math.min(contentLength().orElse(bytesMax), bytesMax)),
          place -> bodyAsSent(bytesMax, tooLong, heapBytes));
    }
    BodyBuffer buffer = new BodyBuffer(contentLength().isPresent() ? (int) expected : 0);
    return readAsSent(
            chunk -> {
              if (buffer.openBytes() <= bytesMax) {
                byte[] bytes = chunk.toArrayUnsafe();
                long room = bytesMax + 1 - buffer.openBytes();
                buffer.append(bytes, 0, (int) Math.min(bytes.length, room));
              }
              return buffer.openBytes() <= expected || buffer.openBytes() > bytesMax
                  ? DONE
                  : grow(heapBytes.applyAsLong(bytesMax), 2L * buffer.openBytes());
            })
        .thenApply(
            done -> {
              if (buffer.openBytes() > bytesMax) {
                throw tooLong;
              }
              return buffer.openToArray();
            });
  }

  /**
   * Receives the whole body and then decompresses it, so that a slow client never occupies a
   * decoder, and no part of a damaged body is used. If the output exceeds the reservation, it is
   * only measured, and decoded again when there is memory for it.
   */
  private CompletionStage<Queue<ByteString>> decompress(
      long bytesMax, long extraBytes, HttpError tooLong, LongUnaryOperator heapBytes) {
    if (reservation == null) {
      return spend(
          runtime.memory().publishes(),
          heapBytes.applyAsLong(expectedBytes(bytesMax)),
          place -> decompress(bytesMax, extraBytes, tooLong, heapBytes));
    }
    long limit =
        Math.min(bytesMax + extraBytes, runtime.memory().bytesMax() / 2); // it is buffered twice
    HttpError overLimit = limit < bytesMax + extraBytes ? HttpError.tooBigForMemory() : tooLong;
    long sentMax = ContentCoding.encodedBytesMax(Math.min(limit, bytesMax));
    if (contentLength().orElse(0) > sentMax) {
      return CompletableFuture.failedStage(overLimit);
    }
    return bodyAsSent(sentMax, overLimit, heapBytes)
        .thenCompose(
            sent ->
                decodeIfSmall(sent, limit, heapBytes)
                    .orElseGet(() -> decodeElsewhere(sent, limit, overLimit, heapBytes)));
  }

  /** Decodes a body on this thread, if that takes less time than switching to another. */
  private Optional<CompletionStage<Queue<ByteString>>> decodeIfSmall(
      byte[] sent, long limit, LongUnaryOperator heapBytes) {
    return ContentCoding.of(request)
        .decodeIfSmall(sent)
        .filter(body -> body.size() <= limit)
        .filter(body -> reservation.covers(heapBytes.applyAsLong(body.size())))
        .map(
            body -> {
              decodedBytes = body.size();
              return CompletableFuture.completedFuture(new ArrayDeque<>(List.of(body)));
            });
  }

  private CompletionStage<Queue<ByteString>> decodeElsewhere(
      byte[] sent, long limit, HttpError overLimit, LongUnaryOperator heapBytes) {
    return CompletableFuture.completedFuture(sent)
        .thenComposeAsync(body -> decode(body, limit, overLimit, heapBytes), decoder())
        .whenCompleteAsync((chunks, failure) -> {}, runtime.executor()); // frees the decoder
  }

  private CompletionStage<Queue<ByteString>> decode(
      byte[] sent, long limit, HttpError overLimit, LongUnaryOperator heapBytes) {
    Queue<ByteString> chunks = new ArrayDeque<>();
    long total =
        ContentCoding.of(request)
            .decode(
                sent,
                (chunk, bytes) -> {
                  if (bytes > limit) {
                    throw overLimit;
                  }
                  if (!reservation.covers(heapBytes.applyAsLong(bytes))) {
                    chunks.clear();
                  } else {
                    chunks.add(chunk);
                  }
                });
    if (chunks.stream().mapToLong(ByteString::size).sum() == total) {
      decodedBytes = total;
      return CompletableFuture.completedFuture(chunks);
    }
    return grow(heapBytes.applyAsLong(total), sent.length)
        .thenComposeAsync(done -> decode(sent, limit, overLimit, heapBytes), decoder());
  }

  /**
   * Extends the request's reservation to this size, waiting if necessary.
   *
   * @param usedBytes the bytes that the request uses meanwhile
   */
  public CompletionStage<Done> grow(long bytes, long usedBytes) {
    if (reservation.covers(bytes)) {
      return DONE;
    }
    CompletableFuture<Done> grown = new CompletableFuture<>();
    Runnable onAdmitted =
        () -> runtime.executor().execute(() -> grown.complete(Done.getInstance()));
    if (!reservation.awaitGrowth(bytes, Math.max(usedBytes, decodedBytes), onAdmitted)) {
      return CompletableFuture.failedStage(HttpError.lowOnMemory());
    }
    limitWait(runtime.memory().publishes(), () -> {}, new AtomicBoolean(true), grown);
    return grown;
  }

  /**
   * Passes the body to the sink in chunks, each after the previous chunk's stage has completed. A
   * compressed body is first decompressed completely, and rejected with {@code tooLong} if it
   * exceeds {@code bytesMax}. The sink must enforce that limit for other bodies.
   *
   * @param extraBytes how far the decompressed body may exceed {@code bytesMax}
   */
  public CompletionStage<Done> read(
      long bytesMax,
      long extraBytes,
      HttpError tooLong,
      Function<ByteString, CompletionStage<Done>> sink) {
    return isCompressed()
        ? decompress(bytesMax, extraBytes, tooLong, Exchange::asPublish)
            .thenCompose(chunks -> feed(chunks, sink))
        : readAsSent(sink);
  }

  private CompletionStage<Done> feed(
      Queue<ByteString> chunks, Function<ByteString, CompletionStage<Done>> sink) {
    return chunks.isEmpty()
        ? DONE
        : sink.apply(chunks.remove())
            .thenComposeAsync(done -> feed(chunks, sink), runtime.executor());
  }

  private CompletionStage<Done> readAsSent(Function<ByteString, CompletionStage<Done>> sink) {
    bodyTaken = true;
    RequestEntity entity = request.entity();
    if (entity instanceof HttpEntity.Strict strict) {
      return sink.apply(strict.getData());
    }
    return entity
        .withoutSizeLimit()
        .getDataBytes()
        .runFoldAsync(
            Done.getInstance(),
            (done, chunk) -> {
              admission.ifPresent(HttpGate.Admission::require); // a slow body must not outlast it
              return sink.apply(chunk);
            },
            runtime.materializer())
        .exceptionallyComposeAsync(
            broken ->
                CompletableFuture.failedStage(
                    HttpError.rootOf(broken) instanceof HttpError ofSink
                        ? ofSink
                        : new HttpError(400, "INVALID_REQUEST")),
            Runnable::run) // otherwise later stages run in the common pool, as with any Akka stage
        .thenApply(
            done -> {
              if (isBodyDelayed && cancellation().has(Signal.INPUT_ENDED)) {
                throw HttpError.lowOnMemory(); // the end of the input was hidden behind the body
              }
              return done;
            });
  }

  /** Reads and discards an unwanted body so that the connection can be reused. */
  public CompletionStage<Done> drain() {
    bodyTaken = true;
    RequestEntity entity = request.entity();
    if (entity.isStrict()) {
      return DONE;
    }
    return entity
        .withSizeLimit(UNWANTED_BYTES_MAX)
        .getDataBytes()
        .runWith(Sink.ignore(), runtime.materializer())
        .exceptionallyComposeAsync(
            failure ->
                CompletableFuture.failedStage(
                    failure instanceof EntityStreamSizeException
                        ? new HttpError(413, "BODY_TOO_BIG")
                        : new HttpError(400, "INVALID_REQUEST")),
            Runnable::run);
  }

  /**
   * Reads and discards the rest of a rejected request's body, so that a client that is still
   * sending can read the response. Does nothing if the client is waiting for 100 Continue.
   */
  CompletionStage<Done> drainRest() {
    boolean isLeft = !bodyTaken && request.getHeader("expect").isEmpty();
    return isLeft ? drain() : DONE;
  }

  /**
   * Runs the work of this request once its memory is reserved.
   *
   * @throws HttpError if too many requests are already waiting; the result fails after a long wait
   */
  public <T> CompletionStage<T> spend(
      HeapBudget.WaitQueue line,
      long bytes,
      Function<HeapBudget.Reservation, CompletionStage<T>> work) {
    Optional<HeapBudget.Reservation> reserved = request.getAttribute(BODY_MEMORY);
    if (reserved.isPresent() && line.equals(runtime.memory().publishes())) {
      return runWith(reserved.get(), work);
    }
    HeapBudget.WaitQueue queue = line.of(memory.budget().owner());
    if (queue.rejects(bytes)) {
      throw HttpError.lowOnMemory();
    }
    hasResponseMemory |=
        bytes > ClientMemory.SMALL_BYTES && line.equals(runtime.memory().responses());
    CompletableFuture<T> answer = new CompletableFuture<>();
    AtomicBoolean isWaiting = new AtomicBoolean(true);
    var unused =
        queue
            .spend(
                bytes,
                runtime.executor(),
                stop -> limitWait(line, stop, isWaiting, answer),
                place ->
                    isWaiting.getAndSet(false)
                        ? runWith(place, work)
                        : CompletableFuture.<T>failedStage(HttpError.lowOnMemory()))
            .whenComplete(
                (done, failure) -> {
                  if (failure == null) {
                    answer.complete(done);
                  } else {
                    answer.completeExceptionally(failure);
                  }
                });
    return answer;
  }

  private <T> CompletionStage<T> runWith(
      HeapBudget.Reservation place, Function<HeapBudget.Reservation, CompletionStage<T>> work) {
    reservation = place;
    return work.apply(place);
  }

  /**
   * Runs work that expands the request and then waits, and keeps memory reserved until it is done.
   * It shares the queue for large responses, which leaves a quarter of the budget for publishes.
   *
   * @param bytes the heap that the parsed request and the operations it starts will use
   * @param work parses the request; whatever it captures is not counted while it is queued
   * @throws HttpError as for {@link #spend}
   */
  public <T> CompletionStage<T> withMemory(long bytes, Supplier<CompletionStage<T>> work) {
    if (bytes <= ClientMemory.SMALL_BYTES) {
      return work.get();
    }
    if (!hasResponseMemory && request.getAttribute(BODY_MEMORY).isEmpty()) {
      return spend(runtime.memory().responses(), bytes, place -> work.get());
    }
    HeapBudget budget = memory.budget();
    if (!budget.tryTake(bytes)) { // waiting for more memory while keeping some could deadlock
      throw HttpError.lowOnMemory();
    }
    return CompletableFuture.completedFuture(work)
        .thenCompose(Supplier::get)
        .whenComplete((done, failure) -> budget.add(-bytes));
  }

  /** Stops waiting when the client disconnects or the wait times out. */
  private void limitWait(
      HeapBudget.WaitQueue line,
      Runnable stop,
      AtomicBoolean isWaiting,
      CompletableFuture<?> answer) {
    Runnable late =
        () -> {
          if (isWaiting.getAndSet(false)) {
            stop.run();
            answer.completeExceptionally(HttpError.lowOnMemory());
          }
        };
    Cancellable timer = runtime.materializer().scheduleOnce(MEMORY_WAIT_MAX, late);
    var unused = answer.whenComplete((done, failure) -> timer.cancel());
    isBodyDelayed = line.equals(runtime.memory().publishes());
    cancellation().during(answer, isBodyDelayed ? Signal.INPUT_ENDED : Signal.CLOSED, late);
  }

  /** Charges the bytes of heap that a streamed response retains, until it has been sent. */
  public void chargeStream(long bytes) {
    request
        .getAttribute(HttpConnection.OF_REQUEST)
        .ifPresent(connection -> connection.chargeStream(bytes));
  }

  /** Signals that the client has left before its response was complete. */
  public Cancellation cancellation() {
    return request.getAttribute(HttpConnection.CANCELLATION).orElse(Cancellation.NONE);
  }

  /** Whether this request's connection is closed; false if the request has no connection. */
  public boolean isDisconnected() {
    return request
        .getAttribute(HttpConnection.OF_REQUEST)
        .filter(HttpConnection::isClosed)
        .isPresent();
  }

  /** The peer's address and port; empty if unknown. */
  public String remoteAddress() {
    Optional<HttpConnection> connection = request.getAttribute(HttpConnection.OF_REQUEST);
    if (connection.isPresent()) {
      return connection.get().peerName();
    }
    return request
        .getAttribute(AttributeKeys.remoteAddress)
        .filter(remote -> remote.getAddress().isPresent())
        .map(remote -> new Endpoint(peer(), remote.getPort()).toString())
        .orElse("");
  }

  public String peer() {
    return request
        .getAttribute(AttributeKeys.remoteAddress)
        .flatMap(RemoteAddress::getAddress)
        .map(SocketName::of)
        .orElse("?");
  }

  /** Describes the request for the log: method, path, query, peer. */
  @Override
  public String toString() {
    String query =
        request.getUri().rawQueryString().map(raw -> "?" + QueryParameters.masked(raw)).orElse("");
    return "%s %s%s (%s)".formatted(method(), Secrets.maskCredentials(path()), query, peer());
  }
}
