package io.herald.broker.channel;

import java.util.Arrays;

/** The list of a channel's parts. Each is added where it is created, and is not listed again. */
final class ChannelParts {
  /** A component of a {@link Channel} that needs its timer, or holds state or memory. */
  interface Part {
    /** When the channel must run again without an event, in epoch ms; Long.MAX_VALUE = never. */
    default long nextWakeMillis() {
      return Long.MAX_VALUE;
    }

    /** Whether a channel without consumers must not be passivated. */
    default boolean mustStayInMemory() {
      return false;
    }

    /** Returns all memory to its budget. The channel calls this when it stops. */
    default void release() {}
  }

  private Part[] parts = {};

  <T extends Part> T add(T part) {
    parts = Arrays.copyOf(parts, parts.length + 1);
    parts[parts.length - 1] = part;
    return part;
  }

  long nextWakeMillis() {
    long next = Long.MAX_VALUE;
    for (Part part : parts) {
      next = Math.min(next, part.nextWakeMillis());
    }
    return next;
  }

  boolean mustStayInMemory() {
    return Arrays.stream(parts).anyMatch(Part::mustStayInMemory);
  }

  void release() {
    Arrays.stream(parts).forEach(Part::release);
  }
}
