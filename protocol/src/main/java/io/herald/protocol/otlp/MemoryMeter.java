package io.herald.protocol.otlp;

import java.util.function.LongConsumer;

/** Adds up the heap that a conversion uses, and reports each new maximum before it is reached. */
final class MemoryMeter {
  /** A report may take a lock, so each one covers this much more. */
  private static final int STEP_BYTES = 8 << 10;

  private final LongConsumer onGrowth;
  private long held;
  private long reported;

  MemoryMeter(LongConsumer onGrowth) {
    this.onGrowth = onGrowth;
  }

  /** Counts memory that stays in use. */
  void hold(long bytes) {
    held += bytes;
    borrow(0);
  }

  /** Counts memory that is needed only for the next step. */
  void borrow(long bytes) {
    if (held + bytes > reported) {
      reported = held + bytes + STEP_BYTES;
      onGrowth.accept(reported);
    }
  }
}
