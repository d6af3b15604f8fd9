package io.herald.http.cluster;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.HttpRequest;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.http.response.HttpError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Charges responses from nodes to the client budget until the request that needs them completes.
 * Anyone who can reach port 4160 can register as a node, and can therefore control the number, size
 * and content of these responses. Thread-safe.
 */
public final class ResponseMemory implements AutoCloseable {
  static final AttributeKey<ResponseMemory> OF_REQUEST =
      AttributeKey.create("response memory", ResponseMemory.class);

  /** Heap for a parsed JSON object or array, and for each further element in it. */
  private static final int CONTAINER_BYTES = 160;

  private static final int ELEMENT_BYTES = 64;

  /**
   * Extra memory per HTML special character. Each is escaped as six bytes, which are written to a
   * buffer and then copied to an array.
   */
  private static final int ESCAPE_BYTES = 10;

  private final HeapBudget budget;
  private final HeapBudget share; // a share of the budget that is also charged; null = none
  private ResponseMemory inShare;
  private long bytes;
  private boolean isClosed;

  ResponseMemory(HeapBudget budget) {
    this(budget, null);
  }

  private ResponseMemory(HeapBudget budget, HeapBudget share) {
    this.budget = budget;
    this.share = share;
  }

  /**
   * The account for responses that must also fit into a share of the budget. It is closed with this
   * one.
   *
   * @param limited the share of the budget, which must be the same in all calls
   */
  public synchronized ResponseMemory within(HeapBudget limited) {
    if (inShare == null) {
      inShare = new ResponseMemory(budget, limited);
      if (isClosed) {
        inShare.close();
      }
    }
    return inShare;
  }

  /** Runs {@code work} with a memory account for the request, available through {@link #of}. */
  static <T> CompletionStage<T> during(
      HttpRequest request, HeapBudget budget, Function<HttpRequest, CompletionStage<T>> work) {
    ResponseMemory memory = new ResponseMemory(budget);
    return CompletableFuture.completedFuture(request.addAttribute(OF_REQUEST, memory))
        .thenCompose(work)
        .whenComplete((done, failure) -> memory.close());
  }

  /** The account of a request that was passed through {@link #during}. */
  public static ResponseMemory of(HttpRequest request) {
    return request.getAttribute(OF_REQUEST).orElseThrow();
  }

  /** The largest response that is read from another server. */
  public static long bodyBytesMax(HeapBudget budget) {
    return budget.bytesMax() / 8;
  }

  /**
   * Estimates the heap used by parsed JSON; {@code [{},{}]} is far larger as a tree than as text.
   */
  public static long treeBytes(byte[] json) {
    long escapes = count(json, '<') + count(json, '>') + count(json, '&');
    return containers(json) * CONTAINER_BYTES
        + count(json, ',') * ELEMENT_BYTES
        + escapes * ESCAPE_BYTES
        + json.length;
  }

  /** An upper bound on the number of values in JSON. */
  public static long elements(byte[] json) {
    return containers(json) + count(json, ',');
  }

  private static long containers(byte[] json) {
    return count(json, '{') + count(json, '[');
  }

  private static long count(byte[] json, char wanted) {
    long count = 0;
    for (byte each : json) {
      count += each == wanted ? 1 : 0;
    }
    return count;
  }

  /**
   * Reserves memory. For work that outlives its request, this only checks that memory is available.
   *
   * @throws HttpError 503 if there is not enough
   */
  public synchronized void take(long more) {
    if (bytes + more <= HeapBudget.BLOCK_BYTES) {
      add(more); // a small response may confirm a change, which must not appear to have failed
    } else if (bytes + more > budget.bytesMax() / 4 * 3 || !tryTake(more)) {
      throw HttpError.lowOnMemory();
    }
    bytes += more;
    if (isClosed) {
      close();
    }
  }

  private boolean tryTake(long more) {
    if (share != null && !share.tryTake(more)) {
      return false;
    }
    boolean isTaken = budget.tryTake(more);
    if (share != null && !isTaken) {
      share.add(-more);
    }
    return isTaken;
  }

  private void add(long more) {
    budget.add(more);
    if (share != null) {
      share.add(more);
    }
  }

  /** An empty account in the same budget, for memory that is needed for a shorter time. */
  public ResponseMemory another() {
    return new ResponseMemory(budget);
  }

  /** Grows the reservation to {@code total}; see {@link #take}. */
  synchronized void growTo(long total) {
    if (total > bytes) {
      take(total - bytes);
    }
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    add(-bytes);
    bytes = 0;
    if (inShare != null) {
      inShare.close();
    }
  }
}
