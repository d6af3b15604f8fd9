package io.herald.persistence.lease;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * RPC between brokers over the store's connections. A call passes through fewer threads than an
 * Akka message and its reply, but occupies one thread on each node.
 */
public interface NodeCalls {
  /**
   * Sends a request at most once, without blocking.
   *
   * @param node the target's cluster address
   * @param limit how long to wait for the response once connected
   * @return fails with {@link NotSentException} if the request definitely did not arrive
   */
  CompletionStage<byte[]> callOnce(String node, byte[] request, Duration limit);

  /** Sets the handler for calls from other nodes. Calls fail until it is set. */
  void setHandler(Handler handler);

  /** Handles a request; may block. */
  interface Handler {
    byte[] answer(byte[] request) throws IOException;
  }

  /** There was no connection to the other node. */
  final class NotSentException extends IOException {
    private static final long serialVersionUID = 1L;

    public NotSentException(Throwable cause) {
      super(cause.toString(), cause);
    }
  }
}
