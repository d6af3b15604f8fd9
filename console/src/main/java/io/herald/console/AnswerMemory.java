package io.herald.console;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.HttpRequest;
import io.herald.config.HeapBudget;
import io.herald.http.answer.HttpError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * What the answers of nodes take of the clients' budget, until the request that needs them has been
 * answered. Anybody who reaches port 4160 can register as a node, and so decides how many answers
 * there are, how long they are and what they contain. Thread-safe.
 */
final class AnswerMemory implements AutoCloseable {
  static final AttributeKey<AnswerMemory> OF_REQUEST =
      AttributeKey.create("answer memory", AnswerMemory.class);

  /** Heap of a parsed JSON object or array, and of each further element in it. */
  private static final int CONTAINER_BYTES = 160;

  private static final int ELEMENT_BYTES = 64;

  /** An HTML character is written again as six bytes, into a buffer and then into an array. */
  private static final int ESCAPE_BYTES = 10;

  private final HeapBudget budget;
  private final HeapBudget share; // of the budget, charged as well; null = none
  private AnswerMemory inShare;
  private long bytes;
  private boolean isClosed;

  AnswerMemory(HeapBudget budget) {
    this(budget, null);
  }

  private AnswerMemory(HeapBudget budget, HeapBudget share) {
    this.budget = budget;
    this.share = share;
  }

  /**
   * The account for answers that must also fit into a share of the budget. It is closed with this
   * one.
   *
   * @param limited the same in all calls
   */
  synchronized AnswerMemory within(HeapBudget limited) {
    if (inShare == null) {
      inShare = new AnswerMemory(budget, limited);
      if (isClosed) {
        inShare.close();
      }
    }
    return inShare;
  }

  /** Runs the work for a request, which finds its memory with {@link #of}. */
  static <T> CompletionStage<T> during(
      HttpRequest request, HeapBudget budget, Function<HttpRequest, CompletionStage<T>> work) {
    AnswerMemory memory = new AnswerMemory(budget);
    return CompletableFuture.completedFuture(request.addAttribute(OF_REQUEST, memory))
        .thenCompose(work)
        .whenComplete((done, failure) -> memory.close());
  }

  /** The memory of a request that {@link #during} has passed on. */
  static AnswerMemory of(HttpRequest request) {
    return request.getAttribute(OF_REQUEST).orElseThrow();
  }

  /** The longest answer that is read from another server. */
  static long bodyBytesMax(HeapBudget budget) {
    return budget.bytesMax() / 8;
  }

  /**
   * An estimate of the heap that JSON takes as a tree; {@code [{},{}]} takes far more than text.
   */
  static long treeBytes(byte[] json) {
    long escapes = count(json, '<') + count(json, '>') + count(json, '&');
    return containers(json) * CONTAINER_BYTES
        + count(json, ',') * ELEMENT_BYTES
        + escapes * ESCAPE_BYTES
        + json.length;
  }

  /** An upper bound of the number of values in JSON. */
  static long elements(byte[] json) {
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
   * Reserves memory. For work that outlives its request, it only checks that there is some.
   *
   * @throws HttpError 503 if there is not enough
   */
  synchronized void take(long more) {
    if (bytes + more <= HeapBudget.BLOCK_BYTES) {
      add(more); // a short answer may confirm a change, which must not look refused
    } else if (bytes + more > budget.bytesMax() / 4 * 3 || !tryTake(more)) {
      throw HttpError.shortOfMemory();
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
  AnswerMemory another() {
    return new AnswerMemory(budget);
  }

  /** Reserves what is missing of {@code total}; see {@link #take}. */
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
