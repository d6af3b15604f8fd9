package io.herald.http.server;

import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpEntity.ChunkStreamPart;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.MediaTypes;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.RequestEntity;
import akka.http.javadsl.model.ResponseEntity;
import akka.http.javadsl.model.headers.Connection;
import akka.http.scaladsl.model.EntityStreamException;
import akka.stream.Attributes;
import akka.stream.BidiShape;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.javadsl.Source;
import akka.stream.stage.AbstractInOutHandler;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import akka.stream.stage.TimerGraphStageLogic;
import akka.util.ByteString;
import io.herald.broker.request.Cancellation;
import io.herald.cluster.node.Rejections.Reason;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.function.UnaryOperator;

/**
 * Sits between Akka HTTP and the endpoints on each connection. Closes connections that send their
 * first request or a body too slowly or that do not authenticate, adds the peer's address to each
 * request, and lets an in-flight request finish when the node stops.
 *
 * <pre>
 * requestIn  ─► remote address, minimum body rate ─► requestOut
 * responseOut ◄─ Connection: close, if stopping ◄─ responseIn
 * </pre>
 */
final class ConnectionGuard
    extends GraphStage<BidiShape<HttpResponse, HttpResponse, HttpRequest, HttpRequest>> {
  /** How long a client may leave a large response unread while the node is low on memory. */
  static final Duration READ_TIME = Duration.ofSeconds(10);

  private final Inlet<HttpRequest> requestIn = Inlet.create("requestIn");
  private final Outlet<HttpRequest> requestOut = Outlet.create("requestOut");
  private final Inlet<HttpResponse> responseIn = Inlet.create("responseIn");
  private final Outlet<HttpResponse> responseOut = Outlet.create("responseOut");
  private final HttpConnection connection;
  private final RejectedRequests rejected;
  private final Duration firstRequestTimeout;

  private final RemoteAddress peer;

  /**
   * Creates the guard of one connection.
   *
   * @param firstRequestTimeout time after which the connection is closed if the head of its first
   *     request is not complete, or if a body arrives more slowly than the minimum rate
   */
  ConnectionGuard(
      HttpConnection connection, RejectedRequests rejected, Duration firstRequestTimeout) {
    this.rejected = rejected;
    this.connection = connection;
    this.firstRequestTimeout = firstRequestTimeout;

    this.peer = RemoteAddress.create(connection.peer());
  }

  @Override
  public BidiShape<HttpResponse, HttpResponse, HttpRequest, HttpRequest> shape() {
    return BidiShape.of(responseIn, responseOut, requestIn, requestOut);
  }

  @Override
  public GraphStageLogic createLogic(Attributes inherited) {
    return new Logic();
  }

  private HttpRequest prepared(HttpRequest request) {
    return paced(request)
        .addAttribute(AttributeKeys.remoteAddress, peer)
        .addAttribute(HttpConnection.OF_REQUEST, connection);
  }

  /**
   * Enforces the minimum rate on a request's body, except for small bodies that arrived with their
   * head.
   */
  private HttpRequest paced(HttpRequest request) {
    RequestEntity body = request.entity();
    if (body.isStrict()) {
      return request;
    }
    Source<ChunkStreamPart, Object> parts =
        body instanceof HttpEntity.Chunked chunked
            ? chunked.getChunks()
            : body.getDataBytes().map(ChunkStreamPart::create);
    Source<ByteString, Object> bytes = parts.via(new BodyPace(firstRequestTimeout, connection));
    OptionalLong length = body.getContentLengthOption();
    return request.withEntity(
        length.isPresent()
            ? HttpEntities.create(body.getContentType(), length.getAsLong(), bytes)
            : HttpEntities.createChunked(body.getContentType(), bytes));
  }

  /**
   * Tracks a response. A streamed response, such as the one for an open console page, is in
   * progress until the stream ends.
   */
  private HttpResponse watched(HttpResponse response, Cancellation request) {
    connection.watch().responding();
    ResponseEntity body = response.entity();
    if (body.isStrict()) {
      connection.watch().end(request);
      connection.answered();
      connection.addUnread(body.getContentLengthOption().orElse(0));
      return response;
    }
    // Events are generated one at a time, and a page stays open for hours.
    connection.streams(!body.getContentType().mediaType().equals(MediaTypes.TEXT_EVENT_STREAM));
    Source<ByteString, Object> bytes =
        body.getDataBytes()
            .watchTermination(
                (source, end) -> {
                  end.whenComplete(
                      (done, failure) -> {
                        connection.streams(false);
                        connection.watch().end(request);
                        connection.answered();
                      });
                  return source;
                });
    return response.withEntity(HttpEntities.createChunked(body.getContentType(), bytes));
  }

  private final class Logic extends TimerGraphStageLogic {
    private static final String FIRST_REQUEST = "first request";
    private static final String LAST_RESPONSE = "last response";
    private static final String UNREAD = "unread response";

    private Cancellation cancellation = Cancellation.NONE; // of the latest request
    private boolean answering;
    private boolean stopping;
    private boolean isStreaming; // whether the latest response is a stream
    private long writes; // at the previous check

    Logic() {
      super(ConnectionGuard.this.shape());
      setHandlers(requestIn, requestOut, new Passing<>(requestIn, requestOut, this::begin));
      setHandlers(responseIn, responseOut, new Passing<>(responseIn, responseOut, this::end));
    }

    /**
     * Pulls the next request. A pipelined request is delayed until its response can be forwarded.
     * Otherwise, the response would be queued after an unread one without being charged to the
     * memory budget.
     */
    private void pullRequest() {
      if (isAvailable(requestOut) && isAvailable(responseOut) && !hasBeenPulled(requestIn)) {
        tryPull(requestIn);
      }
    }

    @Override
    public void preStart() {
      var stop = this.<Object>createAsyncCallback(unused -> stop());
      connection.stoppedBy(() -> stop.invoke(this));
      if (!connection.hasAsked() || connection.isPending()) {
        Duration left =
            firstRequestTimeout.minus(connection.age()); // the fast path may have used part of it
        scheduleOnce(FIRST_REQUEST, left.isNegative() ? Duration.ZERO : left);
      }
    }

    @Override
    public void onTimer(Object timer) {
      if (timer.equals(FIRST_REQUEST)) {
        onDeadline();
      } else if (timer.equals(LAST_RESPONSE)) {
        if (connection.isPending()) {
          connection.evict(Reason.SLOW_REQUEST);
        }
      } else if (isStalled() && connection.isLowOnMemory()) {
        connection.evict(Reason.MEMORY);
      } else {
        checkLater();
      }
    }

    /**
     * Health probes never authenticate, and a request may be waiting for an auth server, so a
     * client that has sent its request still gets the response.
     */
    private void onDeadline() {
      if (!connection.hasAsked() || (connection.isPending() && connection.awaitsBody())) {
        connection.evict(Reason.SLOW_REQUEST);
      } else if (connection.isPending()) {
        stop();
        scheduleOnce(LAST_RESPONSE, READ_TIME);
      }
    }

    /**
     * Whether a stream has stopped making progress. As long as it makes progress, it may stay open
     * indefinitely.
     */
    private boolean isStalled() {
      return connection.hasUnreadResponse() && (!isStreaming || connection.writeCount() == writes);
    }

    private void checkLater() {
      writes = connection.writeCount();
      if (isStreaming || connection.hasUnreadResponse()) {
        scheduleOnce(UNREAD, READ_TIME);
      }
    }

    private void stop() {
      stopping = true;
      if (!answering) {
        connection.close();
      }
    }

    private HttpRequest begin(HttpRequest request) {
      connection.onRequestHead();
      rejected.received(request);
      answering = true;
      cancellation = connection.watch().begin(request.entity().isStrict());
      return prepared(request).addAttribute(HttpConnection.CANCELLATION, cancellation);
    }

    private HttpResponse end(HttpResponse made) {
      rejected.responded(made);
      answering = false;
      HttpResponse response = watched(made, cancellation);
      isStreaming = !made.entity().isStrict();
      checkLater();
      return stopping ? response.addHeader(Connection.create("close")) : response;
    }

    /** Forwards elements without closing the other direction when this one completes. */
    private final class Passing<T> extends AbstractInOutHandler {
      private final Inlet<T> in;
      private final Outlet<T> out;
      private final UnaryOperator<T> change;

      Passing(Inlet<T> in, Outlet<T> out, UnaryOperator<T> change) {
        this.in = in;
        this.out = out;
        this.change = change;
      }

      @Override
      public void onPush() {
        push(out, change.apply(grab(in)));
      }

      @Override
      public void onPull() {
        if (in.equals(responseIn)) {
          pull(in);
        }
        pullRequest();
      }

      @Override
      public void onUpstreamFinish() {
        complete(out);
      }

      @Override
      public void onUpstreamFailure(Throwable failure) {
        fail(out, failure);
      }

      @Override
      public void onDownstreamFinish(Throwable cause) {
        cancel(in, cause);
      }
    }
  }

  /**
   * Forwards a body and detects clients that send too slowly: the time spent waiting for their
   * bytes exceeds a grace period plus the time needed at the minimum rate. Time in which the server
   * is not reading does not count. While other clients are queued, any pause is too long.
   *
   * <p>Fails a body that {@link RequestFraming} has found malformed. The failure and the unread
   * remainder are hidden from Akka HTTP, which might otherwise close the connection before the
   * response is sent.
   */
  private static final class BodyPace extends GraphStage<FlowShape<ChunkStreamPart, ByteString>> {
    private static final int CHECKS_PER_GRACE = 4;
    private static final Duration CHECK_INTERVAL_MAX = Duration.ofSeconds(1);

    private final Inlet<ChunkStreamPart> in = Inlet.create("body");
    private final Outlet<ByteString> out = Outlet.create("paced");
    private final Duration grace;
    private final HttpConnection connection;

    BodyPace(Duration grace, HttpConnection connection) {
      this.grace = grace;
      this.connection = connection;
    }

    @Override
    public FlowShape<ChunkStreamPart, ByteString> shape() {
      return FlowShape.of(in, out);
    }

    @Override
    public GraphStageLogic createLogic(Attributes inherited) {
      return new Timing();
    }

    private final class Timing extends TimerGraphStageLogic implements InHandler, OutHandler {
      private long bytes;
      private long newBytes =
          connection.bodyRateMin(); // since the last pull; the first bytes get one second
      private long waitedNanos;
      private long askedAt;
      private boolean asked;

      Timing() {
        super(BodyPace.this.shape());
        setHandler(in, this);
        setHandler(out, this);
      }

      @Override
      public void preStart() {
        Duration part = grace.dividedBy(CHECKS_PER_GRACE);
        Duration pause = part.compareTo(CHECK_INTERVAL_MAX) < 0 ? part : CHECK_INTERVAL_MAX;
        scheduleWithFixedDelay("check", pause, pause);
      }

      @Override
      public void onTimer(Object check) {
        if (connection.isTooSlow(waitedNanos(), bytes, grace.toNanos())) {
          cancelTimer(check);
          connection.evict(Reason.SLOW_REQUEST);
        }
      }

      private long waitedNanos() {
        return waitedNanos + (asked ? System.nanoTime() - askedAt : 0);
      }

      @Override
      public void onPush() {
        waitedNanos = waitedNanos();
        asked = false;
        ChunkStreamPart part = grab(in);
        bytes += part.data().size();
        newBytes += part.data().size();
        connection.onBodyChunk();
        if (isClosed(out)) {
          return;
        }
        if (!part.isLastChunk()) {
          push(out, part.data());
        } else if (part.extension().isEmpty()) {
          // Akka HTTP ends the body slightly later, and the response must not precede that.
          pull(in);
        } else {
          fail(out, EntityStreamException.apply("malformed chunk", ""));
        }
      }

      @Override
      public void onUpstreamFinish() {
        connection.onBodyChunk();
        connection.watch().bodyEnded();
        complete(out);
      }

      @Override
      public void onPull() {
        asked = true;
        askedAt = System.nanoTime();
        connection.awaitBody(newBytes);
        newBytes = 0;
        pull(in);
      }

      @Override
      public void onDownstreamFinish(Throwable cause) {
        asked = false;
        connection.onBodyChunk();
      }
    }
  }
}
