package io.herald.broker.stats;

import io.herald.cluster.node.Rejections;
import java.util.concurrent.atomic.LongAdder;

/** Counts the open connections and the rejections of all of a node's ports. */
public final class ConnectionCounters {
  private final LongAdder open = new LongAdder();
  private final Rejections rejections;

  public ConnectionCounters(Rejections rejections) {
    this.rejections = rejections;
  }

  public void opened() {
    open.increment();
  }

  public void closed() {
    open.decrement();
  }

  public long open() {
    return open.sum();
  }

  public Rejections rejections() {
    return rejections;
  }
}
