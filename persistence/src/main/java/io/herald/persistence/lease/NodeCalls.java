package io.herald.persistence.lease;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * Calls between nodes over the connections of their store, for the broker. A call passes through
 * fewer threads than an Akka message and its answer, but it occupies one thread on each node.
 */
public interface NodeCalls {
  /**
   * Sends a request, never twice; does not block.
   *
   * @param node its cluster address
   * @param limit how long to wait for the answer, once there is a connection
   * @return fails with {@link NotSentException} if the request has certainly not arrived
   */
  CompletionStage<byte[]> callOnce(String node, byte[] request, Duration limit);

  /** Sets what answers the calls of other nodes; until then, they fail. */
  void answerWith(Handler handler);

  /** Answers a request; may block. */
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
