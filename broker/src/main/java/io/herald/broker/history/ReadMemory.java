package io.herald.broker.history;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.HeapBudget.Reservation;
import io.herald.cluster.runtime.HeapBudget.WaitQueue;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Limits the number of concurrent read streams from the store, across all partitions, channels and
 * requests. Further reads are queued. Idle streams are closed to admit queued reads, so a stalled
 * consumer ties up no memory. Thread-safe.
 */
final class ReadMemory {
  /** Buffer memory per read stream: enough for about five batches of 1 MiB each. */
  static final long STREAM_BYTES = 6 << 20;

  private static final int STREAM_EVENTS = 5;

  static final NodeRuntime.Local<ReadMemory> OF_THIS_PROCESS =
      new NodeRuntime.Local<>(() -> new ReadMemory(HeapBudget.READS));

  /** Heap size of a queued read. */
  private static final int WAITING_BYTES = 1 << 10;

  private final HeapBudget budget;
  private final WaitQueue line;

  // API scans are slow and archive reads may hang, so each kind may use at most half of the read
  // streams. Such a read first waits in one of these queues, and then for memory.
  private final WaitQueue clientScans;
  private final WaitQueue archiveReads;

  private final Executor starter;
  private final Set<Runnable> idle;

  /** The permission to run one stream. */
  interface Permit {
    /** Releases the stream's memory. Idempotent. */
    void close();
  }

  ReadMemory(HeapBudget budget) {
    this.budget = budget;
    this.line = budget.line(budget.bytesMax());
    long half = budget.bytesMax() / 2; // even if this is tiny, one read is admitted
    this.archiveReads = new HeapBudget("archive reads", half).line(half);
    this.clientScans = new HeapBudget("client scans", half).line(half);
    this.starter = NodeRuntime.current().pool("herald-reads", 1);
    this.idle = ConcurrentHashMap.newKeySet();
  }

  private ReadMemory(ReadMemory all, TopicName topic) {
    this.budget = all.budget.of(topic);
    this.line = all.line.of(budget.owner());
    this.archiveReads = all.archiveReads.of(budget.owner());
    this.clientScans = all.clientScans.of(budget.owner());
    this.starter = all.starter;
    this.idle = all.idle;
  }

  /** A view for the reads of one topic. Topics take turns in all queues. */
  ReadMemory of(TopicName topic) {
    return new ReadMemory(this, topic);
  }

  /** Completes with a permit for one stream, which the caller must close. */
  CompletionStage<Permit> reserve(ReadReply.Stored stored) {
    // With small messages, the frame headers can make a stored batch many times its payload size.
    long headerBytes = stored.eventMessagesMax() * MessageFrame.HEADER_BYTES;
    // Allow two streams even on a small heap. Otherwise, one that hangs on the archive would
    // block all reads from the disk.
    long bytes =
        Math.max(Math.min(STREAM_BYTES, budget.bytesMax() / 2), STREAM_EVENTS * headerBytes);
    return stored.isEvicted()
        ? enter(archiveReads, bytes).thenCompose(archivePermit -> enterWith(archivePermit, bytes))
        : enter(line, bytes);
  }

  /** Reserves memory for an admitted archive read. Closing the result releases both permits. */
  private CompletionStage<Permit> enterWith(Permit archivePermit, long bytes) {
    return enter(line, bytes)
        .whenComplete(
            (memory, failure) -> {
              if (failure != null) {
                archivePermit.close();
              }
            })
        .thenApply(
            memory ->
                () -> {
                  memory.close();
                  archivePermit.close();
                });
  }

  private CompletionStage<Permit> enter(WaitQueue queue, long bytes) {
    if (queue.isFull(budget.bytesMax() / WAITING_BYTES)) {
      return CompletableFuture.failedStage(
          new IllegalStateException("too many reads from the store are waiting for memory"));
    }
    CompletableFuture<Void> turn = new CompletableFuture<>();
    Reservation reservation = queue.enter(bytes, () -> starter.execute(() -> turn.complete(null)));
    if (reservation.isAdmitted()) {
      turn.complete(null);
    } else if (hasWaiters()) {
      closeIdle();
    }
    return turn.thenApply(go -> reservation::close);
  }

  /** Runs a read as soon as memory is available. The read must close the stream that it opens. */
  <T> CompletionStage<T> run(ReadReply.Stored stored, Supplier<CompletionStage<T>> read) {
    return withPermit(reserve(stored), read);
  }

  /** Runs a scan for an API request. Scans are slow, so they may use only half the read memory. */
  <T> CompletionStage<T> runForClient(Supplier<CompletionStage<T>> scan) {
    return withPermit(enter(clientScans, STREAM_BYTES), scan);
  }

  private static <T> CompletionStage<T> withPermit(
      CompletionStage<Permit> reserved, Supplier<CompletionStage<T>> read) {
    return reserved.thenCompose(
        permit ->
            CompletableFuture.completedStage(permit)
                .thenCompose(any -> read.get())
                .whenComplete((done, failure) -> permit.close()));
  }

  /** Marks a stream as idle; {@code closer} runs when its memory is needed. */
  void idle(Runnable closer) {
    idle.add(closer);
    if (hasWaiters()) {
      closeIdle();
    }
  }

  void notIdle(Runnable closer) {
    idle.remove(closer);
  }

  private boolean hasWaiters() {
    return budget.hasWaiters() || archiveReads.waiting() > 0;
  }

  private void closeIdle() {
    for (Runnable closer : List.copyOf(idle)) {
      if (idle.remove(closer)) {
        closer.run();
      }
    }
  }
}
