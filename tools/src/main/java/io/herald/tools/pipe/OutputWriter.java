package io.herald.tools.pipe;

import io.herald.common.concurrent.Failures;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.tools.pipe.Output.Failure;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a pipe's batches to its output, and gives each item its outcome. Retries, backoff and
 * rejections are decided here for all outputs, which only name the {@link Fault} of an error.
 * Thread-safe.
 *
 * <p>A failed item waits in one of three ways:
 *
 * <ul>
 *   <li>in place, which stops the pipe, if the whole destination is unavailable;
 *   <li>in {@link BlockedTargets}, if only its target is;
 *   <li>set aside or returned to the input, if it may have caused the error itself.
 * </ul>
 */
final class OutputWriter {
  /** Inputs limit the bytes they read, but decompression can expand them. */
  static final long BATCH_BYTES = 8 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(Pipe.class);
  private static final CompletionStage<Void> DONE = CompletableFuture.completedStage(null);
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(30));
  private static final Backoff REDELIVERY = new Backoff(BACKOFF.min(), Duration.ofMinutes(15));

  /** A warning is logged if the output does not respond for this long. */
  private static final Duration STALL_WARNING_AFTER = Duration.ofSeconds(30);

  /** How long suspects are retried after the last item of a finite input has been written. */
  private static final Duration LAST_RETRIES = Duration.ofSeconds(10);

  /** The maximum time before a pause checks whether it can end early. */
  private static final long LONGEST_WAIT_NANOS = Duration.ofMillis(250).toNanos();

  /** A failure that outlasts this many retries is not a glitch, so the next retry differs. */
  private static final int PLAIN_RETRIES = 2;

  /** If half of all writes fail at random, one good item in a million gets this many strikes. */
  private static final int STRIKES_MAX = 20;

  /** Even the oldest syslog servers accept this size. */
  private static final int SMALL_BYTES = 1 << 10;

  /** What counts as large until the output has accepted an item. */
  private static final int LARGE_BYTES = 32 << 10;

  private final Output output;
  private final Consumer<Exception> onAbandon;
  private final Suspects suspects;
  private final BlockedTargets blocked;

  /** The newest unfinished write of each key. */
  private final Map<String, CompletableFuture<Void>> writes = new ConcurrentHashMap<>();

  /** The retries that do not stop the pipe. One that has failed stays, and fails the pipe. */
  private final Set<CompletableFuture<Void>> setAside = ConcurrentHashMap.newKeySet();

  /**
   * Suspects are retried in sequence, in as many queues as the output has concurrent writes,
   * because an outage makes every item a suspect. Holds the end of each queue; guarded by itself.
   */
  private final Queue<CompletionStage<Void>> suspectQueues = new ArrayDeque<>();

  private final LongAdder stored = new LongAdder();
  private final LongAdder skipped = new LongAdder();
  private final LongAdder failedAttempts = new LongAdder();
  private final LongAdder rejected = new LongAdder();
  private final LongAdder givenBack = new LongAdder();
  private final AtomicLong newestNanos = new AtomicLong();
  private final AtomicLong reachedNanos = new AtomicLong(); // decreases during a replay
  private final AtomicInteger largestStored = new AtomicInteger();
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private final StallDetector stallDetector = new StallDetector();
  private final AtomicBoolean isUnreachable = new AtomicBoolean(); // as last logged
  private volatile long failingSince; // System.nanoTime(); 0 = the output accepts items
  private volatile long drainedAt; // System.nanoTime(); 0 = the input may offer more items
  private volatile boolean isStopping; // no new items are accepted
  private volatile boolean isClosing; // pending items are no longer awaited

  /** {@code onAbandon} learns why the pipe will end without having stored an item. */
  OutputWriter(Output output, Consumer<Exception> onAbandon) {
    this.output = output;
    this.onAbandon = onAbandon;
    this.suspects = new Suspects(this::target);
    this.blocked = new BlockedTargets(this::target);
  }

  private String target(Item item) {
    try {
      return output.target(item);
    } catch (RuntimeException invalid) { // writing the item fails too, and reports why
      return "";
    }
  }

  /** Writes items once the earlier writes of their keys have ended, including retries in place. */
  CompletionStage<Void> write(List<Item> items) {
    if (!output.needsKeyOrder()) {
      return write(items, 0);
    }
    CompletableFuture<Void> own = new CompletableFuture<>();
    Set<CompletableFuture<Void>> earlier = new HashSet<>();
    for (Item item : items) {
      CompletableFuture<Void> previous = item.key().isEmpty() ? null : writes.put(item.key(), own);
      if (previous != null && !previous.equals(own)) {
        earlier.add(previous);
      }
    }
    return CompletableFuture.allOf(earlier.toArray(CompletableFuture<?>[]::new))
        .thenCompose(done -> write(items, 0))
        .thenRun(
            () -> { // a failure ends the pipe, and the later writes never start
              items.forEach(item -> writes.remove(item.key(), own));
              own.complete(null);
            });
  }

  private CompletionStage<Void> write(List<Item> items, int retries) {
    List<Failure> failed = new ArrayList<>();
    return write(items, retries, failed).thenCompose(done -> setAside(items, failed, retries));
  }

  /** Adds to {@code failed} the items that may have caused their failure. */
  private CompletionStage<Void> write(List<Item> all, int retries, List<Failure> failed) {
    List<Item> items = blocked.admit(all);
    if (items.isEmpty()) {
      return DONE;
    }
    stallDetector.requestSent(System.nanoTime());
    long number = suspects.writeStarted(items);
    return written(items)
        .handle(
            (failures, failure) -> {
              stallDetector.responseReceived(System.nanoTime());
              if (failure != null) {
                return failedAsAWhole(items, failure, retries, failed);
              }
              confirm(items, failures, number);
              return settle(failures, retries, failed);
            })
        .thenCompose(next -> next);
  }

  private CompletionStage<List<Failure>> written(List<Item> items) {
    try {
      return output.write(items);
    } catch (RuntimeException | Error e) {
      return CompletableFuture.failedStage(e);
    }
  }

  private void confirm(List<Item> items, List<Failure> failures, long writeNumber) {
    List<Item> safe = items;
    if (!failures.isEmpty()) {
      Set<Item> unsafe = Collections.newSetFromMap(new IdentityHashMap<>());
      failures.forEach(unstored -> unsafe.add(unstored.item()));
      safe = items.stream().filter(item -> !unsafe.contains(item)).toList();
    }
    if (safe.isEmpty()) {
      return;
    }
    suspects.accepted(safe, writeNumber);
    blocked.accepted(safe);
    long newest = 0;
    int largest = 0;
    for (Item item : safe) {
      item.receipt().stored();
      newest = Math.max(newest, item.timestampNanos());
      largest = Math.max(largest, item.body().length);
    }
    stored.add(safe.size());
    largestStored.accumulateAndGet(largest, Math::max);
    newestNanos.accumulateAndGet(newest, Math::max);
    reachedNanos.set(newest);
    failingSince = 0;
    if (isUnreachable.get() && isUnreachable.getAndSet(false)) {
      LOG.info("{}: recovered", output);
    }
  }

  private CompletionStage<Void> failedAsAWhole(
      List<Item> items, Throwable failure, int retries, List<Failure> failed) {
    Throwable reason = Failures.unwrap(failure);
    if (reason instanceof Output.GoneException) {
      return CompletableFuture.failedStage(reason);
    }
    Fault fault = Fault.of(reason);
    if (fault == Fault.MESSAGE || (fault != Fault.DESTINATION && !isStopping)) {
      return isolate(items, reason, retries, failed);
    }
    items.forEach(suspects::forget);
    if (fault == Fault.SUSPECT) { // a stopping pipe has no time to isolate the item
      items.forEach(item -> failed.add(new Failure(item, described(reason), fault)));
      return DONE;
    }
    failedAttempts.add(items.size());
    warnOfOutage(described(reason));
    if (reason instanceof Output.RetryLaterException later) {
      return again(kept(items), retries, later.delay());
    }
    return again(items, retries, Duration.ZERO);
  }

  /** Bisects a failed batch to find the items that cause the failure. */
  private CompletionStage<Void> isolate(
      List<Item> items, Throwable failure, int retries, List<Failure> failed) {
    Fault fault = Fault.of(failure);
    if (items.size() == 1) {
      return settle(List.of(new Failure(items.get(0), described(failure), fault)), retries, failed);
    }
    if (fault == Fault.SUSPECT) {
      items.forEach(suspects::failed);
    }
    return inHalves(items, half -> write(half, 0, failed), half -> write(half, 0, failed));
  }

  private static CompletionStage<Void> inHalves(
      List<Item> items,
      Function<List<Item>, CompletionStage<Void>> first,
      Function<List<Item>, CompletionStage<Void>> second) {
    int middle = items.size() / 2;
    return first
        .apply(items.subList(0, middle))
        .thenCompose(done -> second.apply(items.subList(middle, items.size())));
  }

  /** Completes after the retries in place. Adds the items to set aside to {@code failed}. */
  private CompletionStage<Void> settle(List<Failure> failures, int retries, List<Failure> failed) {
    if (failures.isEmpty()) {
      return DONE;
    }
    List<Item> inPlace = new ArrayList<>();
    List<Failure> unanswered = new ArrayList<>();
    for (Failure failure : failures) {
      Item item = failure.item();
      Fault fault = verdict(failure, retries);
      if (fault == Fault.NONE) {
        skipped.increment();
        item.receipt().stored();
      } else if (fault == Fault.MESSAGE) {
        reject(item, failure.reason());
      } else {
        failedAttempts.increment();
        if (fault == Fault.SUSPECT || fault == Fault.EITHER) {
          failed.add(failure);
        } else if (fault == Fault.UNANSWERED && mayBeOvertaken(item, retries)) {
          unanswered.add(failure);
        } else if (fault == Fault.UNANSWERED || !waitsForTarget(item)) {
          inPlace.add(item);
        }
      }
    }
    failures.stream().filter(each -> each.fault() != Fault.NONE).findFirst().ifPresent(this::warn);
    if (!unanswered.isEmpty()) {
      enqueue(unanswered, retries);
    }
    boolean mayBeOutage =
        retries == PLAIN_RETRIES && unanswered.stream().anyMatch(each -> !isLarge(each.item()));
    return again(kept(inPlace), retries, Duration.ZERO)
        .thenCompose(done -> mayBeOutage ? rest() : DONE);
  }

  /** Returns {@link Fault#MESSAGE} once an ambiguous error is known to be about its item. */
  private Fault verdict(Failure failure, int retries) {
    Item item = failure.item();
    boolean isAboutItem =
        switch (failure.fault()) {
          case SUSPECT -> suspects.failed(item) > 0;
          case EITHER -> suspects.failed(item) >= STRIKES_MAX;
          case UNANSWERED ->
              suspects.failed(item) >= (isLarge(item) && retries > PLAIN_RETRIES ? 1 : STRIKES_MAX);
          case MESSAGE, DESTINATION, NONE -> {
            suspects.forget(item);
            yield false;
          }
        };
    if (isAboutItem) {
      suspects.forget(item);
    }
    return isAboutItem ? Fault.MESSAGE : failure.fault();
  }

  /** Whether the item may exceed a size limit of the destination. */
  private boolean isLarge(Item item) {
    int largest = largestStored.get();
    return item.body().length > (largest == 0 ? LARGE_BYTES : Math.max(largest, SMALL_BYTES));
  }

  /** An outage must not reorder a key, so an item with a key needs a sign that it is the cause. */
  private boolean mayBeOvertaken(Item item, int retries) {
    if (retries < PLAIN_RETRIES) {
      return item.key().isEmpty() && isLarge(item);
    }
    return item.key().isEmpty() || isLarge(item) || suspects.strikes(item) > 0;
  }

  /** Queues the item for its target; returns false if the destination has no targets. */
  private boolean waitsForTarget(Item item) {
    String target = target(item);
    if (!target.isEmpty() && blocked.block(target, item)) {
      CompletableFuture<Void> recovered = new CompletableFuture<>();
      track(recovered);
      retryTarget(target, 0, backOff(0, Duration.ZERO), recovered);
    }
    return !target.isEmpty();
  }

  /** Writes a blocked target's queue, one batch after each {@code pause}. */
  private void retryTarget(
      String target, int retries, CompletionStage<Void> pause, CompletableFuture<Void> recovered) {
    pause
        .thenComposeAsync(done -> retryBatch(target, retries, recovered))
        .exceptionally(
            failure -> {
              recovered.completeExceptionally(failure);
              return null;
            });
  }

  private CompletionStage<Void> retryBatch(
      String target, int retries, CompletableFuture<Void> recovered) {
    if (isClosing) {
      blocked.release(target, item -> abandon(item, target + " is unavailable"));
    } else if (isStopping) {
      blocked.release(target, this::postpone);
    } else if (retries >= PLAIN_RETRIES) { // they would fill the buffer that their topic shares
      blocked.releaseShared(target, item -> item.key().isEmpty() && postpone(item, BACKOFF.max()));
    }
    List<Item> batch = blocked.beginRetry(target, output.batchMax(), BATCH_BYTES);
    if (batch.isEmpty()) {
      recovered.complete(null);
      return DONE;
    }
    return write(batch, 0)
        .thenRun(
            () -> {
              int failedAgain = blocked.endRetry(target);
              int next = failedAgain == batch.size() && !isStopping ? retries + 1 : 0;
              CompletionStage<Void> pause = failedAgain == 0 ? DONE : backOff(next, Duration.ZERO);
              retryTarget(target, next, pause, recovered);
            });
  }

  /**
   * Retries the failed items of a batch later, without delaying the others. Only new items can
   * begin an outage; otherwise, the retries of a few bad ones would pause the pipe again and again.
   */
  private CompletionStage<Void> setAside(List<Item> batch, List<Failure> failed, int retries) {
    if (failed.isEmpty()) {
      return DONE;
    }
    List<Failure> either = failed.stream().filter(each -> each.fault() == Fault.EITHER).toList();
    List<Item> toRetry = new ArrayList<>();
    for (Failure each : either) {
      if (isOutOfTime(each)) {
        abandon(each.item(), each.reason());
      } else if (!requeue(each.item())) {
        toRetry.add(each.item());
      }
    }
    track(again(toRetry, retries, Duration.ZERO));
    if (either.size() < failed.size()) {
      enqueue(failed.stream().filter(each -> each.fault() == Fault.SUSPECT).toList(), retries);
    }
    boolean isOutage =
        retries == 0
            && either.size() == batch.size()
            && (failingSince != 0 || batch.stream().anyMatch(item -> item.attempts() <= 1));
    return isOutage ? rest() : DONE;
  }

  private void track(CompletionStage<Void> retry) {
    CompletableFuture<Void> tracked = retry.toCompletableFuture();
    setAside.add(tracked);
    retry.thenRun(() -> setAside.remove(tracked));
  }

  private void enqueue(List<Failure> failed, int retries) {
    synchronized (suspectQueues) {
      CompletionStage<Void> previous =
          suspectQueues.size() < output.parallelism() ? DONE : suspectQueues.remove();
      CompletionStage<Void> retry =
          previous.thenComposeAsync(done -> retrySuspects(failed, retries));
      suspectQueues.add(retry);
      track(retry);
    }
  }

  /** Retries as soon as another item is accepted, before a new outage can begin. */
  private CompletionStage<Void> retrySuspects(List<Failure> failed, int retries) {
    List<Item> items = failed.stream().map(Failure::item).toList();
    BooleanSupplier isOvertaken = () -> items.stream().anyMatch(suspects::isOvertaken);
    BooleanSupplier isOver = () -> isStopping || failed.stream().allMatch(this::isOutOfTime);
    return pause(
            System.nanoTime() + BACKOFF.delay(retries).toNanos(),
            () -> isOver.getAsBoolean() || isOvertaken.getAsBoolean())
        .thenCompose(
            done -> {
              if (!isClosing && (!isOver.getAsBoolean() || isOvertaken.getAsBoolean())) {
                return write(items, retries + 1);
              }
              failed.forEach(each -> abandon(each.item(), each.reason()));
              return DONE;
            });
  }

  /**
   * Whether a finite input has ended, so that no later item can show whose fault an error is. What
   * looks like nothing but an outage is retried without a limit.
   */
  private boolean isOutOfTime(Failure failure) {
    if (drainedAt == 0 || System.nanoTime() - drainedAt <= LAST_RETRIES.toNanos()) {
      return false;
    }
    Item item = failure.item();
    return failure.fault() == Fault.SUSPECT
        || suspects.strikes(item) > 0
        || (largestStored.get() > 0 && isLarge(item));
  }

  /** Returns the item to the input, or else lets the input save it and fails the pipe. */
  private boolean abandon(Item item, String reason) {
    if (!postpone(item)) {
      suspects.forget(item);
      onAbandon.accept(
          new IOException("%s did not accept all messages: %s".formatted(output, reason)));
      item.receipt().abandoned(reason);
    }
    return true;
  }

  /** The items that remain after a stopping pipe has returned what its input takes back. */
  private List<Item> kept(List<Item> items) {
    return isStopping ? items.stream().filter(item -> !postpone(item)).toList() : items;
  }

  private boolean postpone(Item item) {
    return postpone(item, BACKOFF.min());
  }

  private boolean postpone(Item item, Duration delay) {
    return countIfTaken(item, item.receipt().postpone(delay));
  }

  /** Uses one of the item's attempts. Jitter would scatter and reorder the items of a batch. */
  private boolean requeue(Item item) {
    return countIfTaken(item, item.receipt().retry(REDELIVERY.exactDelay(item.attempts() - 1L)));
  }

  /** Returns {@code isTaken}: whether the input will offer the item again. */
  private boolean countIfTaken(Item item, boolean isTaken) {
    if (isTaken) {
      suspects.forget(item);
      givenBack.increment();
    }
    return isTaken;
  }

  void reject(Item item, String reason) {
    rejected.increment();
    item.receipt().rejected(reason);
  }

  /** Retries after a backoff. A batch that keeps failing is halved, in case it is too large. */
  private CompletionStage<Void> again(List<Item> items, int retries, Duration delayMin) {
    if (items.isEmpty()) {
      return DONE;
    }
    return backOff(retries, delayMin)
        .thenCompose(
            done -> {
              if (isClosing) {
                return CompletableFuture.failedStage(
                    new IOException(output + " did not accept all messages"));
              }
              int next = isStopping ? 0 : retries + 1;
              return items.size() > 1 && next > PLAIN_RETRIES
                  ? inHalves(items, first -> write(first, next), second -> write(second, 0))
                  : write(items, next);
            });
  }

  private CompletionStage<Void> backOff(int retries, Duration delayMin) {
    Duration pause = Collections.max(List.of(BACKOFF.delay(retries), delayMin));
    boolean wasStopping = isStopping;
    return pause(System.nanoTime() + pause.toNanos(), () -> isClosing || isStopping != wasStopping);
  }

  /**
   * Backs off while the output fails every item. Otherwise, all of a topic's messages would be
   * attempted in vain and redelivered much later.
   */
  private CompletionStage<Void> rest() {
    long now = System.nanoTime();
    long since = failingSince;
    if (since == 0) {
      failingSince = now;
      return DONE;
    }
    long pause = Math.min(now - since, BACKOFF.max().toNanos());
    return pause(now + pause, () -> isStopping || failingSince == 0);
  }

  /** Ends early if {@code isOver} returns true, for example when the pipe is closing. */
  private CompletionStage<Void> pause(long end, BooleanSupplier isOver) {
    long wait = end - System.nanoTime();
    if (wait <= 0 || isOver.getAsBoolean()) {
      return DONE;
    }
    Executor later = after(Duration.ofNanos(Math.min(wait, LONGEST_WAIT_NANOS)));
    return DONE.thenComposeAsync(done -> pause(end, isOver), later);
  }

  static Executor after(Duration delay) {
    return CompletableFuture.delayedExecutor(delay.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Called after the last {@link #write}; completes when no item waits for a retry. */
  CompletionStage<Void> drain() {
    drainedAt = System.nanoTime();
    return afterRetries();
  }

  private CompletionStage<Void> afterRetries() {
    return setAside.isEmpty()
        ? DONE
        : CompletableFuture.allOf(setAside.toArray(CompletableFuture<?>[]::new))
            .thenCompose(
                done -> {
                  setAside.removeIf(retry -> retry.isDone() && !retry.isCompletedExceptionally());
                  return afterRetries();
                });
  }

  /** From now on, failed items are returned to the input if it takes them. */
  void stop() {
    isStopping = true;
  }

  boolean isStopping() {
    return isStopping;
  }

  /** From now on, nothing is retried. */
  void close() {
    isClosing = true;
  }

  /** Closing the output can stall like a write. */
  void outputClosing() {
    stallDetector.requestSent(System.nanoTime());
  }

  /** Warns if the output does not respond, for example a syslog server that stopped reading. */
  void warnIfStalled() {
    Duration lasts = stallDetector.stalledFor(System.nanoTime());
    if (lasts.compareTo(STALL_WARNING_AFTER) >= 0
        && warn("has accepted no messages for " + lasts.toSeconds() + " s; still waiting")) {
      isUnreachable.set(true);
    }
  }

  private void warnOfOutage(String problem) {
    if (warn(problem + "; retrying")) {
      isUnreachable.set(true);
    }
  }

  private void warn(Failure failure) {
    if (failure.fault() == Fault.UNANSWERED) {
      warnOfOutage(failure.reason());
      return;
    }
    String advice =
        failure.fault() == Fault.SUSPECT
            ? "; if all fail, check the credentials and the URL, which may need https://"
            : "";
    warn("did not store some messages: " + failure.reason() + advice);
  }

  /** Logs a problem, subject to rate limiting; returns whether it was logged. */
  private boolean warn(String problem) {
    boolean isDue = warnings.allows(System.nanoTime());
    if (isDue) {
      String where = problem.startsWith(output + ": ") ? "" : output + ": ";
      long count = failedAttempts.sum();
      LOG.warn(
          "{}{}{}", where, problem, count == 0 ? "" : " (" + count + " failed attempts so far)");
    }
    return isDue;
  }

  private String described(Throwable failure) {
    if (Fault.of(failure) == Fault.DESTINATION) {
      return explained(failure);
    }
    return failure instanceof Output.RejectedException || failure instanceof IOException
        ? failure.getMessage()
        : Fault.reason(output, failure);
  }

  /**
   * A plain IOException has a readable message; for other exceptions, the class name is more
   * informative.
   */
  static String explained(Throwable failure) {
    return failure.getClass() == IOException.class || failure instanceof Output.RetryLaterException
        ? failure.getMessage()
        : failure.toString();
  }

  /** Until an item is stored, the lag is the age of the first one. */
  void reached(Item item) {
    reachedNanos.compareAndSet(0, item.timestampNanos());
  }

  Pipe.Stats stats(long received, long dropped) {
    long settled = stored.sum() + dropped + skipped.sum() + rejected.sum() + givenBack.sum();
    long now = Duration.between(Instant.EPOCH, Instant.now()).toNanos();
    return new Pipe.Stats(
        received,
        stored.sum(),
        dropped,
        skipped.sum(),
        failedAttempts.sum(),
        rejected.sum(),
        newestNanos.get(),
        received <= settled ? 0 : Math.max(0, now - reachedNanos.get()));
  }
}
