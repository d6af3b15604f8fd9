package io.herald.broker.request;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * The FIN, REQ, TOUCH and RDY commands of one read from a socket, in order. They are stored in
 * arrays, so that a thousand FINs become a single message to the channel.
 */
public final class Settlement {
  public static final byte FINISH = 0;

  /** A REQ, whose {@link #argument} is the delay in milliseconds, or {@link #NEVER}. */
  public static final byte REQUEUE = 1;

  /** A special REQ delay that dead-letters the message. */
  public static final long NEVER = -1;

  public static final byte TOUCH = 2;

  /** A RDY, whose {@link #argument} is the count. */
  public static final byte READY = 3;

  /** A RDY that the channel must confirm, so that the connection knows when it has taken effect. */
  public static final byte READY_ANSWERED = 4;

  /**
   * Confirms that the client has nothing in flight from other partitions, and gets nothing from
   * them. Its {@link #argument} is the number of the channel's reservation.
   */
  public static final byte ALONE = 5;

  /** A REQ that is no failure. This kind and the following ones need data format 10. */
  public static final byte POSTPONE = 6;

  /** A REQ whose delay is only the default of the client library. */
  public static final byte RETRY = 7;

  /** Its {@link #argument} is 1 if the client owes answers to other partitions, and otherwise 0. */
  public static final byte BUSY_ELSEWHERE = 8;

  /** A RDY count that acts like 0: the client is ready, but only for other partitions. */
  public static final int ELSEWHERE = -1;

  private byte[] kinds = new byte[16];
  private long[] offsets = new long[16];
  private long[] arguments;
  private Map<Integer, String> whys = Map.of();
  private int size;

  /** Whether a kind stands for a REQ. */
  public static boolean isRequeue(byte kind) {
    return kind == REQUEUE || kind == POSTPONE || kind == RETRY;
  }

  /** Adds a command; {@code offset} is −1 if the client's message ID is not in Herald's format. */
  public void add(byte kind, long offset, long argument) {
    if (size == kinds.length) {
      kinds = Arrays.copyOf(kinds, 2 * size);
      offsets = Arrays.copyOf(offsets, 2 * size);
    }
    kinds[size] = kind;
    offsets[size] = offset;
    if (argument != 0) {
      if (arguments == null || arguments.length <= size) {
        arguments =
            arguments == null ? new long[kinds.length] : Arrays.copyOf(arguments, kinds.length);
      }
      arguments[size] = argument;
    }
    size++;
  }

  /** Sets the reason for the last command; empty = none. */
  public void because(String why) {
    if (!why.isEmpty()) {
      whys = whys.isEmpty() ? new HashMap<>() : whys;
      whys.put(size - 1, why);
    }
  }

  public int size() {
    return size;
  }

  public byte kind(int n) {
    return kinds[n];
  }

  public long offset(int n) {
    return offsets[n];
  }

  /** The reason for the {@code n}th command; empty if none was given. */
  public String why(int n) {
    return whys.getOrDefault(n, "");
  }

  /** The delay of a REQ in milliseconds, a ready count or a reservation; otherwise 0. */
  public long argument(int n) {
    return arguments == null || n >= arguments.length ? 0 : arguments[n];
  }
}
