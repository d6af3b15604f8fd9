package io.herald.cluster.lease;

import java.util.PriorityQueue;
import java.util.Random;

/** A discrete-event clock for simulating nodes and a table on one thread. */
public final class LeaseWorld {
  private record Event(long at, long order, Runnable task) implements Comparable<Event> {
    @Override
    public int compareTo(Event other) {
      return at == other.at ? Long.compare(order, other.order) : Long.compare(at, other.at);
    }
  }

  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final Random random;
  private long now;
  private long order;

  public LeaseWorld(Random random) {
    this.random = random;
  }

  /** True time in nanoseconds. */
  public long now() {
    return now;
  }

  public Random random() {
    return random;
  }

  public void at(long time, Runnable task) {
    events.add(new Event(Math.max(now, time), order++, task));
  }

  /** A random duration, in nanoseconds. */
  public long span(long mostMillis) {
    return (long) (random.nextDouble() * mostMillis * 1e6);
  }

  /** Runs all events up to a time, calling {@code check} after each. */
  public void runTo(long end, Runnable check) {
    while (!events.isEmpty() && events.peek().at() <= end) {
      Event next = events.remove();
      now = next.at();
      next.task().run();
      check.run();
    }
    now = end;
  }
}
