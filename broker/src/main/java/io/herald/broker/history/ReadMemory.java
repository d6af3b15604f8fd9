package io.herald.broker.history;

import io.herald.config.HeapBudget;
import io.herald.config.HeapBudget.Line;
import io.herald.config.HeapBudget.Place;
import io.herald.persistence.journal.DaemonThread;
import io.herald.protocol.message.MessageFrame;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Limits how many streams read from the store at once, for all partitions, channels and requests.
 * Others wait for their turn. A stream that is open and not being read is closed for them, so a
 * stalled consumer holds nothing. Thread-safe.
 */
final class ReadMemory {
  /** The buffers of a stream. They hold about five events, so this is sized for 1 MiB messages. */
  static final long STREAM_BYTES = 6 << 20;

  private static final int STREAM_EVENTS = 5;

  static final ReadMemory OF_THIS_PROCESS = new ReadMemory(HeapBudget.READS);

  /** Heap of a read that waits. */
  private static final int WAITING_BYTES = 1 << 10;

  private final HeapBudget budget;
  private final Line line;

  /** A concurrency limit, not memory: a client's scan passes it before it joins {@link #line}. */
  private final Line clientScans;

  private final Executor starter = new DaemonThread("herald-reads").pool(1);
  private final Set<Runnable> idle = ConcurrentHashMap.newKeySet();

  ReadMemory(HeapBudget budget) {
    this.budget = budget;
    this.line = budget.line(budget.bytesMax());
    long half = budget.bytesMax() / 2; // a line admits at least one
    this.clientScans = new HeapBudget("client scans", half).line(half);
  }

  /** Completes with the memory for one stream, which the caller must close. */
  CompletionStage<Place> reserve(ReadReply.Stored stored) {
    // Frame headers make an event of short messages many times as large as its publish.
    long headerBytes = stored.eventMessagesMax() * MessageFrame.HEADER_BYTES;
    return enter(line, Math.max(STREAM_BYTES, STREAM_EVENTS * headerBytes));
  }

  private CompletionStage<Place> enter(Line queue, long bytes) {
    if (queue.waiting() > budget.bytesMax() / WAITING_BYTES) {
      return CompletableFuture.failedStage(
          new IllegalStateException("too many reads from the store are waiting for memory"));
    }
    CompletableFuture<Void> turn = new CompletableFuture<>();
    Place place = queue.enter(bytes, () -> starter.execute(() -> turn.complete(null)));
    if (place.isAdmitted()) {
      turn.complete(null);
    } else if (budget.isCrowded()) {
      closeIdle();
    }
    return turn.thenApply(go -> place);
  }

  /** Runs a read that ends by itself, as soon as there is memory for it. */
  <T> CompletionStage<T> run(ReadReply.Stored stored, Supplier<CompletionStage<T>> read) {
    return holding(reserve(stored), read);
  }

  /** Runs a client's scan. These can be long, so they get at most half of the streams, or one. */
  <T> CompletionStage<T> runForClient(Supplier<CompletionStage<T>> scan) {
    return holding(enter(clientScans, STREAM_BYTES), scan);
  }

  private static <T> CompletionStage<T> holding(
      CompletionStage<Place> reserved, Supplier<CompletionStage<T>> read) {
    return reserved.thenCompose(
        place ->
            CompletableFuture.completedStage(place)
                .thenCompose(any -> read.get())
                .whenComplete((done, failure) -> place.close()));
  }

  /** Notes that a stream is not being read; {@code closer} runs when its memory is needed. */
  void idle(Runnable closer) {
    idle.add(closer);
    if (budget.isCrowded()) {
      closeIdle();
    }
  }

  void notIdle(Runnable closer) {
    idle.remove(closer);
  }

  private void closeIdle() {
    for (Runnable closer : List.copyOf(idle)) {
      if (idle.remove(closer)) {
        closer.run();
      }
    }
  }
}
