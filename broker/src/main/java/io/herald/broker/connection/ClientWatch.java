package io.herald.broker.connection;

import io.herald.broker.request.Cancellation;
import io.herald.cluster.runtime.ClientMemory;
import java.time.Duration;

/**
 * Detects whether the client of a waiting request is still connected, over TCP and HTTP. The
 * connection reads ahead so that it notices the end of the input. However, a close and a half-close
 * look the same, and the end may come after more input than the node can buffer. In both cases, the
 * connection writes a probe, to which a closed socket responds with a TCP reset. Not thread-safe.
 */
public final class ClientWatch {
  /** The interval of {@link #tick}. */
  public static final Duration TICK = Duration.ofMillis(100);

  private static final int GRACE_TICKS = 10;

  /** A request must wait this long before the node checks whether its client is still connected. */
  public static final Duration GRACE = TICK.multipliedBy(GRACE_TICKS);

  private static final long TOPIC_TICKS = Cancellation.TOPIC_GRACE.dividedBy(TICK);
  private static final int READ_AHEAD_BYTES = 64 << 10;

  /** Whether the client's input has ended, as far as the connection can tell. */
  public enum Input {
    /** The socket is being read, so a disconnect would be noticed. */
    OPEN,
    /** The socket is not being read, because the read-ahead buffer is full. */
    UNREAD,
    /** The client has closed or half-closed the connection. */
    ENDED;

    /** The input state; {@code bufferedBytes} is the input that follows the waiting request. */
    public static Input of(boolean isEnded, long bufferedBytes, ClientMemory memory) {
      if (isEnded) {
        return ENDED;
      }
      boolean hasRoom =
          bufferedBytes == 0
              || (bufferedBytes < READ_AHEAD_BYTES && memory.bytes() < memory.bytesMax() / 4);
      return hasRoom ? OPEN : UNREAD;
    }
  }

  private int ticks;
  private int topicTicks;
  private int endedTicks;

  /** Restarts the waiting time, because the request no longer waits or a reply was sent. */
  public void reset() {
    ticks = 0;
    topicTicks = 0;
    endedTicks = 0;
  }

  /** Counts one tick of waiting, and returns whether the wait has lasted for {@link #GRACE}. */
  public boolean tick() {
    return ++ticks >= GRACE_TICKS;
  }

  /** Like {@link #tick}, but ignores the first {@link Cancellation#TOPIC_GRACE} of the wait. */
  boolean tickForTopic() {
    return ++topicTicks > TOPIC_TICKS && tick();
  }

  /**
   * Whether to write a probe to test if the client is still connected; call once after each {@link
   * #tick} that returns true. A TCP reset shows up only as the failure of a later write, so probes
   * are repeated at doubling intervals until an interval exceeds the round-trip time.
   */
  public boolean isProbeDue(Input input) {
    return switch (input) {
      case OPEN -> false;
      case UNREAD -> ticks % GRACE_TICKS == 0;
      case ENDED -> Integer.bitCount(++endedTicks) == 1;
    };
  }
}
