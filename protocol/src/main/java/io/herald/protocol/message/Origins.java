package io.herald.protocol.message;

import static io.herald.protocol.message.OffsetRun.firstEndingAfter;

import java.util.ArrayList;
import java.util.List;

/**
 * What restored messages have brought along from the topic that they were first stored in. Their
 * frames have the time of the restore, because seeks and retention need times that rise with the
 * offsets. Offsets are partition offsets, or zero-based indexes until offsets have been assigned.
 * Immutable. Since data format 9.
 *
 * @param runs in ascending order and without overlaps; messages between them were not restored
 */
public record Origins(List<Run> runs) {
  public static final Origins NONE = new Origins(List.of());

  /** Approximate memory for one run. */
  private static final int RUN_BYTES = 72;

  /**
   * The past of one message.
   *
   * @param publishedNanos when a broker first stored it, in nanoseconds since the epoch; positive
   * @param ttlFromMillis when its TTL began, since the epoch; 0 = with the restore
   * @param attempts its deliveries so far, 0 to 65,535
   * @param failures how many of those count toward max-attempts
   */
  public record Origin(long publishedNanos, long ttlFromMillis, int attempts, int failures) {
    public Origin {
      if (publishedNanos <= 0
          || ttlFromMillis < 0
          || failures < 0
          || failures > attempts
          || attempts > MessageFrame.ATTEMPTS_MAX) {
        throw new IllegalArgumentException("invalid publish time or attempts");
      }
    }

    private Origin after(long messages) {
      return new Origin(publishedNanos + messages, ttlFromMillis, attempts, failures);
    }
  }

  /** The messages in {@code [from, to)}, which differ only by one nanosecond each. */
  public record Run(long from, long to, Origin first) implements OffsetRun {}

  public boolean isEmpty() {
    return runs.isEmpty();
  }

  /** The origin of a message; null if it was not restored. */
  public Origin of(long offset) {
    int found = firstEndingAfter(runs, offset);
    Run run = found < runs.size() ? runs.get(found) : null;
    return run == null || run.from() > offset ? null : run.first().after(offset - run.from());
  }

  /** The next offset at which a run begins or ends; Long.MAX_VALUE if there is none. */
  public long nextChange(long offset) {
    int found = firstEndingAfter(runs, offset);
    if (found == runs.size()) {
      return Long.MAX_VALUE;
    }
    return runs.get(found).from() > offset ? runs.get(found).from() : runs.get(found).to();
  }

  /** The origins of the messages in {@code [from, to)}. */
  Origins within(long from, long to) {
    if (isEmpty()) {
      return NONE;
    }
    Builder some = new Builder();
    for (int n = firstEndingAfter(runs, from); n < runs.size() && runs.get(n).from() < to; n++) {
      Run run = runs.get(n);
      long first = Math.max(from, run.from());
      some.add(first, Math.min(to, run.to()), run.first().after(first - run.from()));
    }
    return some.build();
  }

  /** Approximate memory usage. */
  public int sizeBytes() {
    return RUN_BYTES * runs.size();
  }

  /** Collects origins in the order of their messages. */
  public static final class Builder {
    private final List<Run> runs = new ArrayList<>();

    /**
     * Adds the messages in {@code [from, to)}.
     *
     * @throws IllegalArgumentException if the range is empty or begins before the end of the
     *     previous one, or if its times overflow
     */
    public void add(long from, long to, Origin first) {
      Run last = runs.isEmpty() ? null : runs.get(runs.size() - 1);
      if (to <= from
          || (last != null && from < last.to())
          || first.publishedNanos() > Long.MAX_VALUE - (to - from)) {
        throw new IllegalArgumentException("invalid origin of message " + from);
      }
      if (last != null
          && last.to() == from
          && last.first().after(from - last.from()).equals(first)) {
        runs.set(runs.size() - 1, new Run(last.from(), to, last.first()));
      } else {
        runs.add(new Run(from, to, first));
      }
    }

    int sizeBytes() {
      return RUN_BYTES * runs.size();
    }

    /** The collected origins; the builder must not be used afterward. */
    public Origins build() {
      return runs.isEmpty() ? NONE : new Origins(runs);
    }
  }
}
