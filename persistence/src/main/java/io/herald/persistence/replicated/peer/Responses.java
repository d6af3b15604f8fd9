package io.herald.persistence.replicated.peer;

import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/**
 * Encodes the outcome of a request in its response, so that the caller can tell a node that has
 * rejected the request from one that was not reached.
 */
public final class Responses {
  // The first byte of a response. It is followed by the result or by the error message.
  private static final byte SUCCEEDED = 0;
  private static final byte FAILED = 1;

  private Responses() {}

  /** The other node has handled the request, and has failed. */
  public static final class RejectedException extends IOException {
    private static final long serialVersionUID = 1L;

    RejectedException(String reason) {
      super(reason);
    }
  }

  /** Handles a request, and encodes its result or its failure. */
  public static ByteBuffer encode(IoCallable<ByteBuffer> handler) {
    try {
      return response(SUCCEEDED, handler.run());
    } catch (IOException | RuntimeException failure) {
      return response(
          FAILED,
          StandardCharsets.UTF_8.encode(
              Objects.toString(failure.getMessage(), failure.toString())));
    }
  }

  private static ByteBuffer response(byte outcome, ByteBuffer content) {
    return ByteBuffer.allocate(1 + content.remaining()).put(outcome).put(content).flip();
  }

  /** Returns the result in a node's response. */
  public static ByteBuffer decode(Endpoint node, ByteBuffer response) throws RejectedException {
    if (response.get() == FAILED) {
      throw new RejectedException(node + ": " + StandardCharsets.UTF_8.decode(response));
    }
    return response.slice();
  }
}
