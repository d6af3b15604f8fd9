package io.herald.tools.pipe;

import io.herald.tools.pipe.Step.Concealment;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;

/**
 * The queue between inputs and steps. Any thread may offer items; items are taken in priority
 * order. Its size is limited, because inputs limit their unacknowledged items.
 */
public final class Feed {
  private final Runnable onChange;
  private final Concealment concealment;
  private final LongAdder rejected = new LongAdder();

  // Guarded by this.
  private final Map<Integer, ArrayDeque<List<Item>>> waiting = new TreeMap<>();
  private int inputs = 1;
  private boolean isComplete;
  private boolean isDeclined;
  private Exception failure;

  /** {@code onChange} is called when items arrive or the feed ends; it must not block. */
  public Feed(Runnable onChange, Concealment concealment) {
    this.onChange = onChange;
    this.concealment = concealment;
  }

  public Concealment concealment() {
    return concealment;
  }

  /** Adds items, which take priority over all items with a higher {@code rank}. */
  public synchronized void offer(int rank, List<Item> items) {
    waiting.computeIfAbsent(rank, any -> new ArrayDeque<>()).add(items);
    onChange.run();
  }

  /** Sets the number of inputs. The feed completes when all inputs have completed. */
  synchronized void expect(int count) {
    inputs = count;
  }

  /** Called once by each input when it ends. The pipe ends when all items are stored. */
  public synchronized void complete() {
    inputs--;
    if (inputs <= 0) {
      close();
    }
  }

  /**
   * Reports that items could not be read or saved. The pipe keeps running, but fails with the first
   * reported reason when it ends.
   */
  public synchronized void fail(Exception reason) {
    failure = failure == null ? reason : failure;
  }

  /** Counts a line that an input has rejected itself, such as one that is too long. */
  public void countRejected() {
    rejected.increment();
  }

  long rejectedCount() {
    return rejected.sum();
  }

  /** Whether the reader of the output, such as "head", wants no more items, which is no loss. */
  public synchronized boolean isDeclined() {
    return isDeclined;
  }

  synchronized void decline() {
    isDeclined = true;
  }

  synchronized Exception failure() {
    return failure;
  }

  /** Ends the feed, even if inputs have not completed. */
  synchronized void close() {
    isComplete = true;
    onChange.run();
  }

  /** Whether the feed has ended, and all items have been taken. */
  synchronized boolean isExhausted() {
    return isComplete && waiting.values().stream().allMatch(ArrayDeque::isEmpty);
  }

  /** Takes the most urgent items; null if none wait. */
  synchronized List<Item> poll() {
    for (ArrayDeque<List<Item>> rank : waiting.values()) {
      if (!rank.isEmpty()) {
        return rank.remove();
      }
    }
    return null;
  }
}
