package io.herald.common.http;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.herald.common.net.Dialer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.apache.hc.client5.http.async.AsyncExecCallback;
import org.apache.hc.client5.http.async.AsyncExecChain;
import org.apache.hc.client5.http.config.RequestConfig;
import org.apache.hc.client5.http.protocol.HttpClientContext;
import org.apache.hc.core5.concurrent.Cancellable;
import org.apache.hc.core5.concurrent.CancellableDependency;
import org.apache.hc.core5.concurrent.FutureCallback;
import org.apache.hc.core5.http.ConnectionClosedException;
import org.apache.hc.core5.http.EntityDetails;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpException;
import org.apache.hc.core5.http.HttpRequest;
import org.apache.hc.core5.http.HttpResponse;
import org.apache.hc.core5.http.message.BasicHttpRequest;
import org.apache.hc.core5.http.nio.AsyncEntityProducer;
import org.apache.hc.core5.http.nio.AsyncResponseConsumer;
import org.apache.hc.core5.http.nio.CapacityChannel;
import org.apache.hc.core5.http.nio.entity.BasicAsyncEntityProducer;
import org.apache.hc.core5.http.nio.support.BasicRequestProducer;
import org.apache.hc.core5.http.protocol.HttpContext;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.reactor.ConnectionInitiator;
import org.apache.hc.core5.reactor.IOSession;
import org.apache.hc.core5.util.Timeout;

/** One request of a {@link WebClient}: its deadline, its cancellation and its response. */
final class WebExchange implements AsyncResponseConsumer<WebResponse>, CancellableDependency {
  /** Time after the timeout to try a host's next address, or to finish reading the body. */
  private static final Duration GRACE = Duration.ofSeconds(1);

  /** The size of the buffered parts, whether a server sends single bytes or megabytes. */
  private static final int PART_BYTES = 16 << 10;

  private static final String KEY = WebExchange.class.getName();

  private final CompletableFuture<WebResponse> result = new CompletableFuture<>();
  private final WebClient client;
  private final WebRequest request;
  private volatile boolean isSent;
  private volatile boolean isRepeated;
  private volatile HttpResponse head;
  private volatile Exception rejection;

  // Used by the I/O thread only.
  private final List<ByteBuffer> parts = new ArrayList<>();
  private long bodyBytes;
  private FutureCallback<WebResponse> onEnd;

  WebExchange(WebClient client, WebRequest request) {
    this.client = client;
    this.request = request;
  }

  static WebExchange of(HttpContext context) {
    return (WebExchange) context.getAttribute(KEY);
  }

  CompletableFuture<WebResponse> start(Executor executor) {
    after(
        request.timeout,
        () -> after(isSent && head == null ? Duration.ZERO : GRACE, () -> fail(timeout())));
    executor.execute(this::execute);
    return result;
  }

  private void after(Duration delay, Runnable action) {
    var timer =
        new CompletableFuture<Boolean>().completeOnTimeout(true, delay.toNanos(), NANOSECONDS);
    var unused = result.whenComplete((response, failure) -> timer.complete(false));
    var unusedToo =
        timer.thenAccept(
            isDue -> {
              if (isDue) {
                action.run();
              }
            });
  }

  private void execute() {
    isSent = false;
    HttpClientContext context = HttpClientContext.create();
    context.setAttribute(KEY, this);
    context.setRequestConfig(
        RequestConfig.custom()
            .setAuthenticationEnabled(false)
            .setProtocolUpgradeEnabled(false)
            // A response with an error status cannot be canceled, and its body may stall.
            .setResponseTimeout(Timeout.of(request.timeout.plus(GRACE)))
            .build());
    try {
      var message = new BasicHttpRequest(request.method, request.url.withoutCredentials());
      request.headers.forEach(message::setHeader);
      var body = request.body.length == 0 ? null : new BasicAsyncEntityProducer(request.body, null);
      var unused =
          client.http.execute(new BasicRequestProducer(message, body), this, context, new Ending());
    } catch (RuntimeException failure) {
      fail(failure);
    }
  }

  /** The library's future cancels only one step, and often not the one that is running. */
  static void cancelable(
      HttpRequest message,
      AsyncEntityProducer body,
      AsyncExecChain.Scope scope,
      AsyncExecChain chain,
      AsyncExecCallback callback)
      throws HttpException, IOException {
    HttpClientContext context = scope.clientContext;
    var own =
        new AsyncExecChain.Scope(
            scope.exchangeId,
            scope.route,
            message,
            of(context),
            context,
            scope.execRuntime,
            scope.scheduler,
            scope.execCount);
    chain.proceed(message, body, own, callback);
  }

  @Override
  public void setDependency(Cancellable step) {
    var unused =
        result.whenComplete(
            (response, failure) -> {
              if (failure != null) {
                step.cancel();
              }
            });
  }

  @Override
  public boolean isCancelled() {
    return result.isCompletedExceptionally();
  }

  @Override
  public boolean cancel() {
    return result.cancel(false);
  }

  /** Tells {@link Dialer} which addresses work, and makes the TLS handshake cancelable. */
  ConnectionInitiator observing(ConnectionInitiator sockets) {
    return (server, remote, local, timeout, attachment, callback) ->
        sockets.connect(
            server,
            remote,
            local,
            timeout,
            attachment,
            new FutureCallback<>() {
              @Override
              public void completed(IOSession session) {
                Dialer.reached((InetSocketAddress) remote);
                setDependency(
                    () -> {
                      if (!isSent) {
                        session.close(CloseMode.IMMEDIATE);
                      }
                      return true;
                    });
                callback.completed(session);
              }

              @Override
              public void failed(Exception failure) {
                Dialer.failed((InetSocketAddress) remote);
                callback.failed(failure);
              }

              @Override
              public void cancelled() {
                Dialer.failed((InetSocketAddress) remote);
                callback.cancelled();
              }
            });
  }

  void sent() throws IOException {
    requireWanted();
    isSent = true;
  }

  private void requireWanted() throws IOException {
    if (result.isDone()) {
      throw new IOException("the request was canceled");
    }
  }

  @Override
  public void consumeResponse(
      HttpResponse response,
      EntityDetails body,
      HttpContext context,
      FutureCallback<WebResponse> callback)
      throws IOException {
    if (!isSent) { // a proxy's response must not be taken for the server's
      rejection = new IOException("Tunnel failed, got: " + response.getCode());
      throw new IOException(rejection);
    }
    head = response;
    onEnd = callback;
    consume(ByteBuffer.allocate(0));
    if (body == null) {
      streamEnd(List.of());
    }
  }

  @Override
  public void consume(ByteBuffer input) throws IOException {
    requireWanted();
    int wanted = (int) Math.min(input.remaining(), request.keptBytesMax - bodyBytes);
    bodyBytes += wanted;
    try {
      request.limit.check(head.getCode(), bodyBytes);
    } catch (Exception tooMuch) {
      rejection = tooMuch;
      throw new IOException(tooMuch);
    }
    while (wanted > 0) {
      if (parts.isEmpty() || !parts.get(parts.size() - 1).hasRemaining()) {
        parts.add(ByteBuffer.allocate(PART_BYTES));
      }
      ByteBuffer last = parts.get(parts.size() - 1);
      int count = Math.min(last.remaining(), wanted);
      last.put(input.slice(input.position(), count));
      input.position(input.position() + count);
      wanted -= count;
    }
    input.position(input.limit());
  }

  @Override
  public void streamEnd(List<? extends Header> trailers) {
    ByteBuffer whole = ByteBuffer.allocate(Math.toIntExact(bodyBytes));
    parts.forEach(part -> whole.put(part.flip()));
    parts.clear();
    onEnd.completed(new WebResponse(request, head, whole.array()));
  }

  @Override
  public void updateCapacity(CapacityChannel channel) throws IOException {
    channel.update(Integer.MAX_VALUE);
  }

  @Override
  public void informationResponse(HttpResponse response, HttpContext context) {}

  @Override
  public void failed(Exception failure) {} // Ending gets it too

  @Override
  public void releaseResources() {}

  /** Like a success, a failure is reported on another thread, because callers may block. */
  private void fail(Exception failure) {
    ForkJoinPool.commonPool().execute(() -> result.completeExceptionally(failure));
  }

  private Exception timeout() {
    if (!isSent) {
      return new HttpConnectTimeoutException("HTTP connect timed out");
    }
    return head == null ? new HttpTimeoutException("request timed out") : new TimeoutException();
  }

  private final class Ending implements FutureCallback<WebResponse> {
    @Override
    public void completed(WebResponse response) {
      ForkJoinPool.commonPool().execute(() -> result.complete(response));
    }

    @Override
    public void failed(Exception failure) {
      if (rejection != null) {
        fail(rejection);
      } else if (failure instanceof SocketTimeoutException) {
        fail(timeout());
      } else if (failure instanceof SSLException) {
        fail(failure);
      } else if (!isSent
          && (failure instanceof SocketException || failure instanceof UnknownHostException)) {
        fail((ConnectException) new ConnectException().initCause(failure));
      } else if (mayRepeat(failure)) {
        isRepeated = true;
        client.executor.execute(WebExchange.this::execute);
      } else {
        fail(new IOException(failure.getMessage(), failure));
      }
    }

    /** A server may close an idle connection just as it is reused. A POST is never sent twice. */
    private boolean mayRepeat(Exception failure) {
      boolean isClosed =
          failure instanceof ConnectionClosedException || failure instanceof SocketException;
      return !isRepeated
          && !result.isDone()
          && (!isSent || (isClosed && head == null && request.method.equals("GET")));
    }

    @Override
    public void cancelled() {
      cancel();
    }
  }
}
