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

/**
 * The queue between inputs and steps. Any thread may offer items; the most urgent ones go first.
 * Its size is limited, because inputs limit their items without a receipt.
 */
public final class Feed extends GraphStage<SourceShape<List<Item>>> {
  private final Outlet<List<Item>> out = Outlet.create("items");
  private final SourceShape<List<Item>> shape = SourceShape.of(out);
  private final Map<Integer, ArrayDeque<List<Item>>> waiting = new TreeMap<>(); // guarded by itself
  private int inputs = 1; // guarded by waiting
  private boolean isComplete; // guarded by waiting
  private Exception failure; // guarded by waiting
  private AsyncCallback<Feed> callback; // guarded by waiting

  /** Adds items, which pass before all of a larger {@code rank}. */
  public void offer(int rank, List<Item> items) {
    synchronized (waiting) {
      waiting.computeIfAbsent(rank, any -> new ArrayDeque<>()).add(items);
      signal();
    }
  }

  /** Sets the number of inputs; the feed completes when all of them have. */
  void expect(int count) {
    synchronized (waiting) {
      inputs = count;
    }
  }

  /**
   * Signals the end of an input, which calls this once. The pipe ends when all items are stored.
   */
  public void complete() {
    synchronized (waiting) {
      inputs--;
      if (inputs <= 0) {
        close();
      }
    }
  }

  /**
   * Reports that items could not be read or kept. The pipe goes on, but fails with the first such
   * reason when it ends.
   */
  public void fail(Exception reason) {
    synchronized (waiting) {
      failure = failure == null ? reason : failure;
    }
  }

  Exception failure() {
    synchronized (waiting) {
      return failure;
    }
  }

  /** Ends the feed, even if inputs have not completed. */
  void close() {
    synchronized (waiting) {
      isComplete = true;
      signal();
    }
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
        synchronized (waiting) {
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
        synchronized (waiting) {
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
