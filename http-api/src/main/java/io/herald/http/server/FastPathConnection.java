package io.herald.http.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.DateTime;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.util.ByteString;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SingleThreadEventLoop;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.concurrent.Future;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves an HTTP connection for as long as it only sends the requests of a {@link FastPath}. At the
 * first request that is different or malformed, or that is slow to arrive, the connection and all
 * unhandled input are handed off permanently to Akka HTTP. This class therefore never has to reject
 * an invalid request.
 *
 * <pre>
 *   socket ─► PublishRun ─► Broker.publish ─────────┬─► FastPathResponse ─► socket
 *                 ├─ DirectRoutes ─► routes ────────┘
 *                 └─ other requests ─► SocketStage ─► Akka HTTP ─► routes
 * </pre>
 *
 * <p>Runs on the event loop of its socket. Only one {@link PublishRun} or routed request is handled
 * at a time, which preserves publish order. In the meantime, only a little more input is read; see
 * {@link RequestWatch}.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class FastPathConnection extends ChannelInboundHandlerAdapter
    implements RequestWatch.Transport {
  private static final Logger LOG = LoggerFactory.getLogger(FastPathConnection.class);

  /**
   * The maximum body size on the fast path. Larger bodies are left to Akka HTTP, which handles them
   * just as fast.
   */
  private static final int BODY_BYTES_MAX = 1 << 20;

  /** How often a connection checks its timeouts. */
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private static final int CHECKS_PER_TIMEOUT = 4;

  /**
   * Timeouts in nanoseconds.
   *
   * @param firstRequest the time allowed until the first request, and for pauses within a body
   * @param idle the time allowed between a response and the next request
   * @param answer the time allowed for a response; after that, the client gets a 504
   */
  record Timeouts(long firstRequest, long idle, long answer) {}

  private final FastPath fastPath;
  private final DirectRoutes routes;
  private final HttpConnection connection;
  private final Timeouts timeouts;
  private final PublishMetadata metadata;
  private final PublishRun run;
  private Runnable fallback; // starts Akka HTTP
  private ChannelHandlerContext context;
  private ByteBuf unread = Unpooled.EMPTY_BUFFER;
  private ClientMemory reservedFrom; // null until the first reservation
  private long reservedBytes; // from the client memory budget
  private Cancellation cancellation = Cancellation.NONE; // of the latest run
  private boolean isAnswering;
  private boolean isInputEnded;
  private boolean isStopping;

  /** Whether the connection is closing or belongs to Akka HTTP. */
  private boolean hasEnded;

  private Future<?> checks;
  private long turns; // counts publishes and responses
  private long turnsSeen; // at the previous check
  private long sinceNanos = System.nanoTime(); // time of the first check that saw this count
  private boolean wasIncomplete; // at the previous check
  private long incompleteNanos; // time of the first check that may have seen a partial request
  private int newBytes; // body bytes received since the last report to the connection

  FastPathConnection(
      FastPath fastPath, DirectRoutes routes, HttpConnection connection, Timeouts timeouts) {
    this.fastPath = fastPath;
    this.routes = routes;
    this.connection = connection;
    this.newBytes = connection.bodyRateMin(); // the first bytes get one second
    this.timeouts = timeouts;
    this.metadata = PublishMetadata.of(connection.peerName());
    this.run =
        new PublishRun(
            new RequestHead(fastPath.routedPaths(), fastPath.isOpen()),
            fastPath.settings().maxMsgSize(),
            Math.min(fastPath.settings().maxBodySize(), BODY_BYTES_MAX));
  }

  /** Sets the action that starts Akka HTTP, which then calls {@link #leave}. */
  void fallBackTo(Runnable start) {
    fallback = start;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    connection.watch().servedBy(this);
    long interval = Math.min(CHECK_INTERVAL.toNanos(), timeouts.firstRequest / CHECKS_PER_TIMEOUT);
    checks =
        context
            .executor()
            .scheduleWithFixedDelay(this::checkTimeouts, interval, interval, TimeUnit.NANOSECONDS);
    connection.stoppedBy(() -> context.executor().execute(this::stop));
  }

  @Override
  public void channelActive(ChannelHandlerContext active) {
    context.read();
  }

  @Override
  public void channelRead(ChannelHandlerContext from, Object chunk) {
    newBytes += ((ByteBuf) chunk).readableBytes();
    unread =
        ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(context.alloc(), unread, (ByteBuf) chunk);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext from) {
    connection.watch().readCompleted();
    serve();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext from, Object event) {
    if (SocketStage.isInputEnd(event)) {
      isInputEnded = true;
      connection.watch().inputEnded();
      serve();
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext from) {
    connection.writes(0);
    serve();
  }

  /**
   * Handles the input, unless a request is still being handled or the client is not reading its
   * responses.
   */
  private void serve() {
    if (hasEnded || isAnswering || !context.channel().isWritable()) {
      return;
    }
    run.find(unread);
    if (connection.isPending() && connection.hasAsked()) {
      handOver(); // ConnectionGuard enforces the deadline for authentication
    } else if (run.isRouted() && run.wantedBytes() == 0) {
      route();
    } else if (!run.isEmpty() && run.fitsOnePublish() && reserve(run.heapBytes())) {
      publish();
    } else if (!run.isEmpty()
        || run.needsFallback()
        || !reserve(ClientMemory.ofPublish(run.wantedBytes(), 1))) {
      handOver();
    } else if (!isInputEnded) {
      if (run.wantedBytes() > 0) {
        connection.awaitBody(newBytes);
        newBytes = 0;
      }
      context.read();
    } else if (unread.isReadable()) {
      handOver();
    } else {
      close();
    }
  }

  private void publish() {
    TopicName topic = run.topic();
    FramedMessages messages = run.layOut(unread, metadata);
    connection.client(fastPath.broker().stats()).published(topic, messages.count());
    unread.skipBytes(run.bytes());
    begin(() -> send(topic, messages));
  }

  private void route() {
    String path = run.routedPath();
    HttpRequest request = run.takeRouted(unread);
    release(); // the routes reserve memory themselves
    begin(() -> send(path, request));
  }

  /** Starts to handle the requests that have just been removed from the input. */
  private void begin(Runnable handle) {
    connection.onRequestHead();
    cancellation = connection.watch().begin(true);
    isAnswering = true;
    turns++;
    newBytes = connection.bodyRateMin();
    if (!unread.isReadable()) {
      forgetUnread(); // an idle connection has no buffer
    }
    // Wait until the event loop has read all its sockets, so that their messages are stored
    // together.
    ((SingleThreadEventLoop) context.channel().eventLoop()).executeAfterEventLoopIteration(handle);
    if (!unread.isReadable() && !isInputEnded) {
      context.read(); // also notices when the client closes the connection
    }
  }

  private void send(TopicName topic, FramedMessages messages) {
    fastPath
        .broker()
        .publish(topic, messages, cancellation)
        .whenComplete(
            (published, failure) -> context.executor().execute(() -> answer(published, failure)));
  }

  private void send(String path, HttpRequest request) {
    routes
        .handle(path, request, cancellation)
        .exceptionally(
            bug -> {
              LOG.error("POST {} for {} failed", path, metadata.publisher(), HttpError.rootOf(bug));
              return Responses.error(HttpError.of(bug));
            })
        .thenAccept(response -> context.executor().execute(() -> answer(response)));
  }

  private void answer(Published published, Throwable failure) {
    respond(
        header -> {
          ByteBuf out = context.alloc().ioBuffer(run.requests() * FastPathResponse.OK_BYTES_MAX);
          for (int n = 0; n < run.requests(); n++) {
            String own = n == run.requests() - 1 ? header : "";
            if (failure == null) {
              FastPathResponse.writeOk(out, published.firstId() + run.first(n), own);
            } else {
              FastPathResponse.write(out, errorResponse(failure), own);
            }
          }
          run.forget();
          write(out);
        });
  }

  private void answer(HttpResponse response) {
    routes.responded(response);
    respond(header -> write(response, header));
  }

  /** Ends the current requests; {@code write} gets the Connection header of the last response. */
  private void respond(Consumer<String> write) {
    release();
    connection.watch().responding();
    connection.watch().end(cancellation);
    connection.answered();
    turns++;
    boolean hasAskedAll = isInputEnded && !unread.isReadable();
    boolean isLast = isStopping || hasAskedAll || !run.keepAlive();
    if (!hasEnded) {
      String open = run.isHttp10() ? FastPathResponse.KEEP_ALIVE : "";
      write.accept(isLast ? FastPathResponse.CLOSE : open);
    }
    isAnswering = false; // only now, because a large write causes calls to serve()
    if (isLast && !hasEnded) {
      close();
    } else {
      serve();
    }
  }

  /** Writes a response, which is charged to the client memory budget until it has been sent. */
  private void write(HttpResponse response, String connectionHeader) {
    int bodyBytes = (int) response.entity().getContentLengthOption().orElseThrow();
    ByteBuf out = context.alloc().ioBuffer(FastPathResponse.OK_BYTES_MAX + bodyBytes);
    FastPathResponse.write(out, response, connectionHeader);
    connection.addUnread(bodyBytes);
    write(out);
    connection.writes(bodyBytes);
  }

  private void write(ByteBuf responses) {
    context.writeAndFlush(
        responses.skipBytes(connection.watch().takeProbedBytes()), context.voidPromise());
  }

  @Override
  public long bufferedBytes() {
    return unread.readableBytes();
  }

  @Override
  public void betweenResponses(Runnable probe) {
    probe.run();
  }

  private HttpResponse errorResponse(Throwable failure) {
    HttpError error = HttpError.of(failure);
    if (error.status() == 500) {
      LOG.error(
          "publishing to {} for {} failed",
          run.topic(),
          metadata.publisher(),
          HttpError.rootOf(failure));
    }
    connection.rejected(run.topic().value(), "", "publish", error);
    return Responses.error(error);
  }

  /** Closes the connection after everything written has been sent. */
  private void close() {
    hasEnded = true;
    connection.close();
  }

  private void stop() {
    isStopping = true;
    if (!isAnswering && !hasEnded) {
      close();
    }
  }

  /**
   * Checks the timeouts. Called periodically, so that a request needs neither a timer nor a clock
   * read.
   */
  private void checkTimeouts() {
    boolean isIncomplete =
        !isAnswering && !hasEnded && unread.isReadable() && context.channel().isWritable();
    long now = System.nanoTime();
    long stillNanos = now - sinceNanos;
    if (turns != turnsSeen) {
      turnsSeen = turns;
      sinceNanos = now;
      incompleteNanos = now;
    } else if (isAnswering) {
      if (stillNanos > timeouts.answer && !hasEnded) {
        answerLate();
      }
    } else if (isIncomplete && !wasIncomplete) {
      incompleteNanos = now;
    } else if (isIncomplete && (run.wantedBytes() == 0 || run.isRouted())) {
      handOver(); // Akka HTTP limits how slowly these may arrive
    } else if (isIncomplete) {
      long waited = now - incompleteNanos;
      if (connection.isTooSlow(waited, unread.readableBytes(), timeouts.firstRequest())) {
        connection.evict(Reason.SLOW_REQUEST);
      }
    } else if (!connection.hasAsked()) {
      if (stillNanos > timeouts.firstRequest) {
        connection.evict(Reason.SLOW_REQUEST);
      }
    } else if (isStalled(stillNanos) && connection.isLowOnMemory()) {
      connection.evict(Reason.MEMORY);
    } else if (stillNanos > timeouts.idle) {
      connection.abort(); // immediately, because the client may not be reading its responses
    }
    wasIncomplete = isIncomplete;
  }

  private boolean isStalled(long stillNanos) {
    return stillNanos > ConnectionGuard.READ_TIME.toNanos() && connection.hasUnreadResponse();
  }

  private void answerLate() {
    HttpResponse late =
        routes.isAnswering() ? routes.timedOut() : errorResponse(HttpError.timedOut(false));
    connection.watch().responding();
    write(late, "");
    close();
  }

  private void handOver() {
    hasEnded = true;
    checks.cancel(false);
    release();
    fallback.run();
  }

  /** Hands the connection off to Akka HTTP and returns the unhandled input. */
  ByteString leave() {
    ByteString rest = ByteString.fromArrayUnsafe(ByteBufUtil.getBytes(unread));
    if (!context.isRemoved()) {
      context.pipeline().remove(this);
    }
    return rest;
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext removed) {
    hasEnded = true;
    checks.cancel(false);
    forgetUnread();
    if (!isAnswering) {
      release();
    }
  }

  private void forgetUnread() {
    unread.release();
    unread = Unpooled.EMPTY_BUFFER;
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    context.close();
  }

  private boolean reserve(long bytes) {
    long more = bytes - reservedBytes;
    if (more <= 0 || bytes <= ClientMemory.SMALL_BYTES) {
      return true;
    } else if (connection.isPending()) {
      return false; // the routes reject an unknown caller before its body takes memory
    }
    if (reservedBytes == 0) {
      TopicName topic = run.chargedTopic();
      reservedFrom = topic == null ? fastPath.memory() : fastPath.memory().of(topic);
    }
    boolean isReserved = reservedFrom.publishes().tryTake(more);
    reservedBytes += isReserved ? more : 0;
    return isReserved;
  }

  private void release() {
    if (reservedBytes > 0) {
      reservedFrom.publishes().release(reservedBytes);
      reservedBytes = 0;
    }
  }

  /**
   * Writes the responses of a {@link FastPathConnection}. They are byte-for-byte identical to those
   * of the routes, so a client cannot tell which path handled its request.
   */
  private static final class FastPathResponse {
    private static final long MILLIS_PER_SECOND = 1000;
    private static final byte[] OK = "HTTP/1.1 200 OK\r\nHerald-Message-Id: ".getBytes(US_ASCII);
    private static final byte[] DATE =
        "\r\nX-NSQ-Content-Type: nsq; version=1.0\r\nDate: ".getBytes(US_ASCII);
    private static final byte[] TEXT =
        "Content-Type: text/plain; charset=utf-8\r\nContent-Length: 2\r\n\r\nOK".getBytes(US_ASCII);

    /** Maximum size of the response to a successful publish. */
    static final int OK_BYTES_MAX = 256;

    /** The header that HTTP/1.0 clients need in order to keep the connection open. */
    static final String KEEP_ALIVE = "Connection: Keep-Alive\r\n";

    static final String CLOSE = "Connection: close\r\n";

    /** The value of the Date header, which is formatted only once a second. */
    private record Now(long second, String text, byte[] line) {
      static Now of(long second) {
        String text = DateTime.create(second * MILLIS_PER_SECOND).toRfc1123DateTimeString();
        return new Now(second, text, (text + "\r\n").getBytes(US_ASCII));
      }
    }

    private static volatile Now now = Now.of(0);

    private FastPathResponse() {}

    private static Now now() {
      long second = System.currentTimeMillis() / MILLIS_PER_SECOND;
      Now last = now;
      if (last.second != second) {
        last = Now.of(second);
        now = last;
      }
      return last;
    }

    /** Writes 200 OK with the ID of the first message. */
    static void writeOk(ByteBuf out, long firstId, String connectionHeader) {
      byte[] id = new byte[MessageId.LENGTH];
      MessageId.encode(firstId, id, 0);
      out.writeBytes(OK).writeBytes(id).writeBytes(DATE).writeBytes(now().line);
      ByteBufUtil.writeAscii(out, connectionHeader);
      out.writeBytes(TEXT);
    }

    /** Writes any response that has a body and is not streamed. */
    static void write(ByteBuf out, HttpResponse answer, String connectionHeader) {
      HttpEntity.Strict body = (HttpEntity.Strict) answer.entity();
      StringBuilder text = new StringBuilder(OK_BYTES_MAX).append("HTTP/1.1 ");
      text.append(answer.status().intValue()).append(' ').append(answer.status().reason());
      text.append("\r\n");
      for (HttpHeader header : answer.getHeaders()) {
        text.append(header.name()).append(": ").append(header.value()).append("\r\n");
      }
      text.append("Date: ").append(now().text).append("\r\n").append(connectionHeader);
      text.append("Content-Type: ").append(body.getContentType()).append("\r\n");
      text.append("Content-Length: ").append(body.getData().size()).append("\r\n\r\n");
      out.writeBytes(text.toString().getBytes(UTF_8)).writeBytes(body.getData().toArrayUnsafe());
    }
  }
}
