package io.herald.tools.pipe;

import akka.stream.Attributes;
import akka.stream.Outlet;
import akka.stream.SourceShape;
import akka.stream.stage.AbstractOutHandler;
import akka.stream.stage.AsyncCallback;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;

/**
 * The queue between inputs and steps. Any thread may offer items; items are emitted in priority
 * order. Its size is limited, because inputs limit their unacknowledged items.
 */
public final class Feed extends GraphStage<SourceShape<List<Item>>> {
  private final Outlet<List<Item>> out = Outlet.create("items");
  private final SourceShape<List<Item>> shape = SourceShape.of(out);
  private final LongAdder rejected = new LongAdder();

  // Guarded by this.
  private final Map<Integer, ArrayDeque<List<Item>>> waiting = new TreeMap<>();
  private int inputs = 1;
  private boolean isComplete;
  private boolean isDeclined;
  private Exception failure;
  private AsyncCallback<Feed> callback;

  /** Adds items, which take priority over all items with a higher {@code rank}. */
  public synchronized void offer(int rank, List<Item> items) {
    waiting.computeIfAbsent(rank, any -> new ArrayDeque<>()).add(items);
    signal();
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
    signal();
  }

  private void signal() {
    if (callback != null) {
      callback.invoke(this);
    }
  }

  @Override
  public SourceShape<List<Item>> shape() {
    return shape;
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new GraphStageLogic(shape) {
      {
        setHandler(
            out,
            new AbstractOutHandler() {
              @Override
              public void onPull() {
                next();
              }
            });
      }

      @Override
      public void preStart() {
        synchronized (Feed.this) {
          callback = createAsyncCallback(feed -> next());
        }
        next();
      }

      private void next() {
        if (!isAvailable(out)) {
          return;
        }
        List<Item> first;
        boolean isOver;
        synchronized (Feed.this) {
          first = poll();
          isOver = first == null && isComplete;
        }
        if (first != null) {
          push(out, first);
        } else if (isOver) {
          complete(out);
        }
      }
    };
  }

  private List<Item> poll() {
    for (ArrayDeque<List<Item>> rank : waiting.values()) {
      if (!rank.isEmpty()) {
        return rank.remove();
      }
    }
    return null;
  }
}
