package io.herald.multijvm.raft;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.herald.persistence.journal.FileTask;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/** A fair lock for which tasks wait without a thread. A task runs at once if the lock is free. */
final class TaskLock {
  private final ModelNode node;
  private final Duration waitLimit;
  private final Queue<Runnable> waiting = new ArrayDeque<>();
  private boolean isHeld;

  TaskLock(ModelNode node, Duration waitLimit) {
    this.node = node;
    this.waitLimit = waitLimit;
  }

  <T> CompletableFuture<T> call(Callable<T> task) {
    return hold(() -> completedFuture(task.call()));
  }

  /** Ignores an IOException, as the threads of Ratis do that die of it. */
  void run(FileTask task) {
    var unused =
        call(
            () -> {
              task.run();
              return null;
            });
  }

  /** Keeps the lock until the task's future has completed. */
  <T> CompletableFuture<T> hold(Callable<CompletableFuture<T>> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Runnable turn =
        () ->
            node.then(
                node.attempt(task),
                (value, failure) -> {
                  isHeld = !waiting.isEmpty();
                  if (isHeld) {
                    node.soon(waiting.remove());
                  }
                  ModelNode.complete(result, value, failure);
                });
    if (isHeld) {
      waiting.add(turn);
      node.host.after(
          waitLimit.toNanos(),
          () -> {
            if (waiting.remove(turn)) {
              result.completeExceptionally(new IOException("an earlier request is still running"));
            }
          });
    } else {
      isHeld = true;
      turn.run();
    }
    return result;
  }
}
