package io.herald.common.http;

import java.io.IOException;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/**
 * Reads the body of an HTTP response up to a limit, and closes the connection if it is larger. The
 * JDK handlers buffer whatever a server sends.
 */
public final class BoundedBody implements BodySubscriber<byte[]> {
  /**
   * The size of the buffered parts, which is fixed whether a server sends single bytes or
   * megabytes.
   */
  private static final int PART_BYTES = 16 << 10;

  private final CompletableFuture<byte[]> body = new CompletableFuture<>();
  private final List<ByteBuffer> parts = new ArrayList<>();
  private final Limit limit;
  private Flow.Subscription subscription;
  private long bytes;

  /** Decides whether a body may grow. */
  @FunctionalInterface
  public interface Limit {
    /**
     * Called with 0 before the body, and with its new size in bytes before each part is buffered.
     *
     * @throws Exception to reject the body; the response then fails with this exception
     */
    void check(long bodyBytes) throws Exception;
  }

  public BoundedBody(Limit limit) {
    this.limit = limit;
  }

  /** Fails a response with an {@link IOException} if its body is larger than {@code bytesMax}. */
  public static BodyHandler<byte[]> upTo(long bytesMax) {
    return response -> new BoundedBody(bodyBytes -> require(bodyBytes, bytesMax));
  }

  /** Throws an {@link IOException} if a body is too large. */
  public static void require(long bodyBytes, long bytesMax) throws IOException {
    if (bodyBytes > bytesMax) {
      throw new IOException("the response is larger than " + bytesMax + " bytes");
    }
  }

  @Override
  public CompletionStage<byte[]> getBody() {
    return body;
  }

  @Override
  public void onSubscribe(Flow.Subscription toBody) {
    subscription = toBody;
    if (isAllowed()) {
      toBody.request(Long.MAX_VALUE);
    }
  }

  @Override
  public void onNext(List<ByteBuffer> buffers) {
    bytes += buffers.stream().mapToLong(ByteBuffer::remaining).sum();
    if (!body.isDone() && isAllowed()) {
      buffers.forEach(this::keep);
    }
  }

  private void keep(ByteBuffer input) {
    while (input.hasRemaining()) {
      if (parts.isEmpty() || !parts.get(parts.size() - 1).hasRemaining()) {
        parts.add(ByteBuffer.allocate(PART_BYTES));
      }
      ByteBuffer last = parts.get(parts.size() - 1);
      int count = Math.min(last.remaining(), input.remaining());
      last.put(input.slice(input.position(), count));
      input.position(input.position() + count);
    }
  }

  private boolean isAllowed() {
    try {
      limit.check(bytes);
      return true;
    } catch (Exception rejection) {
      onError(rejection);
      subscription.cancel();
      return false;
    }
  }

  @Override
  public void onError(Throwable failure) {
    parts.clear();
    body.completeExceptionally(failure);
  }

  @Override
  public void onComplete() {
    if (!body.isDone()) {
      ByteBuffer whole = ByteBuffer.allocate(Math.toIntExact(bytes));
      parts.forEach(part -> whole.put(part.flip()));
      parts.clear();
      body.complete(whole.array());
    }
  }
}
