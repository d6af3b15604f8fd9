package io.herald.protocol.message;

import static io.herald.protocol.message.OffsetRun.firstEndingAfter;

import java.util.ArrayList;
import java.util.List;

/**
 * The timestamps that publishers supplied for some messages, which consumers receive instead of the
 * time at which the broker stored them. The stored frames keep the broker's time, so seeks, expiry,
 * retention and metrics never depend on a client's values.
 *
 * <p>A broker stamps the messages of a batch one nanosecond apart, so a copied batch is a single
 * run. Offsets are partition offsets, or zero-based indexes until offsets have been assigned.
 * Immutable.
 *
 * @param runs in ascending order and without overlaps; messages between them have the broker's time
 */
public record Timestamps(List<Run> runs) {
  public static final Timestamps NONE = new Timestamps(List.of());

  /** The number of runs that fit in a command line together with the longest keys. */
  public static final int RUNS_PER_COMMAND = 400;

  /** Approximate memory for one run. */
  private static final int RUN_BYTES = 48;

  /**
   * The messages in {@code [from, to)}, which are one nanosecond apart.
   *
   * @param firstNanos the timestamp of the first, in nanoseconds since the epoch; positive
   */
  public record Run(long from, long to, long firstNanos) implements OffsetRun {
    long nanosOf(long offset) {
      return firstNanos + (offset - from);
    }
  }

  public boolean isEmpty() {
    return runs.isEmpty();
  }

  /** The timestamp of a message, or {@code otherwise} if its publisher supplied none. */
  public long of(long offset, long otherwise) {
    int found = firstEndingAfter(runs, offset);
    return found < runs.size() && runs.get(found).from() <= offset
        ? runs.get(found).nanosOf(offset)
        : otherwise;
  }

  /** Whether any message in {@code [from, to)} has a timestamp. */
  public boolean isAnyWithin(long from, long to) {
    int found = firstEndingAfter(runs, from);
    return found < runs.size() && runs.get(found).from() < to;
  }

  /**
   * Writes the timestamps into an array of frames.
   *
   * @param firstOffset the offset of the first frame
   */
  public void applyTo(byte[] frames, long firstOffset) {
    int run = firstEndingAfter(runs, firstOffset);
    long offset = firstOffset;
    for (int at = 0; at < frames.length && run < runs.size(); at = MessageFrame.next(frames, at)) {
      Run current = runs.get(run);
      if (offset >= current.from()) {
        MessageFrame.restamp(frames, at, current.nanosOf(offset));
      }
      offset++;
      run += offset == current.to() ? 1 : 0;
    }
  }

  /** The timestamps of the messages in {@code [from, to)}. */
  Timestamps within(long from, long to) {
    if (isEmpty()) {
      return NONE;
    }
    Builder some = new Builder();
    for (int n = firstEndingAfter(runs, from); n < runs.size() && runs.get(n).from() < to; n++) {
      Run run = runs.get(n);
      long first = Math.max(from, run.from());
      some.add(first, Math.min(to, run.to()), run.nanosOf(first));
    }
    return some.build();
  }

  /** Approximate memory usage. */
  int sizeBytes() {
    return RUN_BYTES * runs.size();
  }

  /**
   * The value of the publish option {@code timestamps}, for runs that start at 0 and have no gaps.
   * Each run is the difference between its first timestamp and that of the previous run and, unless
   * it has one message, the number of its messages: {@code 1795685400000000000*500,-1200,80411*2}.
   */
  public String toOption() {
    StringBuilder text = new StringBuilder();
    long previous = 0;
    for (Run run : runs) {
      text.append(text.isEmpty() ? "" : ",").append(run.firstNanos() - previous);
      if (run.to() - run.from() > 1) {
        text.append('*').append(run.to() - run.from());
      }
      previous = run.firstNanos();
    }
    return text.toString();
  }

  /**
   * Parses the output of {@link #toOption}.
   *
   * @param count the number of messages in the command
   * @throws IllegalArgumentException unless each message gets a positive timestamp
   */
  public static Timestamps ofOption(String text, int count) {
    Builder all = new Builder();
    long nanos = 0;
    long from = 0;
    try {
      for (String run : text.split(",", -1)) {
        int star = run.indexOf('*');
        int messages = star < 0 ? 1 : Integer.parseInt(run.substring(star + 1));
        nanos = Math.addExact(nanos, Long.parseLong(star < 0 ? run : run.substring(0, star)));
        all.add(from, from + messages, nanos);
        from += messages;
      }
    } catch (IllegalArgumentException | ArithmeticException malformed) {
      throw new IllegalArgumentException(
          "must have the form NANOS[*COUNT],DIFFERENCE[*COUNT]... and be after 1970", malformed);
    }
    if (from != count) {
      throw new IllegalArgumentException("has %d values for %d messages".formatted(from, count));
    }
    return all.build();
  }

  /** Collects timestamps in the order of their messages. */
  public static final class Builder {
    private final List<Run> runs = new ArrayList<>();
    private long from;
    private long to; // equal to from until there is a run
    private long firstNanos;

    /**
     * Gives the messages in {@code [first, end)} consecutive timestamps.
     *
     * @throws IllegalArgumentException if the range is empty or begins before the end of the
     *     previous one, or if a timestamp is not positive
     */
    public void add(long first, long end, long nanos) {
      if (end <= first || first < to || nanos <= 0 || nanos + (end - first - 1) <= 0) {
        throw new IllegalArgumentException("invalid timestamp of message " + first);
      }
      if (first != to || nanos != firstNanos + (to - from)) {
        endRun();
        from = first;
        firstNanos = nanos;
      }
      to = end;
    }

    private void endRun() {
      if (to > from) {
        runs.add(new Run(from, to, firstNanos));
      }
    }

    public int runCount() {
      return runs.size() + (to > from ? 1 : 0);
    }

    int sizeBytes() {
      return RUN_BYTES * runCount();
    }

    /** The collected timestamps; the builder must not be used afterward. */
    public Timestamps build() {
      endRun();
      return runs.isEmpty() ? NONE : new Timestamps(runs);
    }
  }
}
