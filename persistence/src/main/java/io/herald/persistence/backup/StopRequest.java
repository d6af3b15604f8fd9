package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeRuntime;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Ends a loop, also while it waits. Any thread may request that, and one may wait. */
public final class StopRequest {
  private volatile boolean isRequested;
  private volatile CompletableFuture<Void> woken = new CompletableFuture<>();

  public void request() {
    isRequested = true;
    woken.complete(null);
  }

  boolean isRequested() {
    return isRequested;
  }

  /** Passes progress on, and aborts the operation after the request. */
  PointSink.Progress aborting(PointSink.Progress shown) {
    return (bytes, total) -> {
      if (isRequested) {
        throw new IOException("stopped");
      }
      shown.advanced(bytes, total);
    };
  }

  /** Waits for the request, and returns false on timeout. */
  boolean await(Duration limit) {
    woken = new CompletableFuture<>();
    if (!isRequested) {
      NodeRuntime.current().await(NodeRuntime.current().completeAfter(limit, woken, null));
    }
    return isRequested;
  }
}
