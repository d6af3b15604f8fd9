package io.herald.tools.pipe;

import akka.Done;
import akka.actor.ActorSystem;
import akka.actor.Cancellable;
import akka.pattern.Patterns;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.common.tls.CertificateExpiry;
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
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves items from an input through steps to an output. An item is acknowledged only after the
 * output has stored it. Failed items are retried later; permanently rejected items are returned to
 * the input, which saves them. While the output is unreachable or denies access, the pipe keeps its
 * items and retries. Items with the same key are written in the order in which the input offers
 * them.
 */
public final class Pipe implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Pipe.class);
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(30));
  private static final Duration GOODBYE = Duration.ofSeconds(30);

  /** A warning is logged if the output does not respond for this long. */
  private static final Duration STALL_WARNING_AFTER = Duration.ofSeconds(30);

  /** How long a closing pipe waits for the output's last response. */
  private static final Duration LAST_RESPONSE_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final Backoff REDELIVERY = new Backoff(BACKOFF.min(), Duration.ofMinutes(15));

  /** How long suspects are retried after the last item of a finite input has been written. */
  private static final Duration LAST_RETRIES = Duration.ofSeconds(10);

  /** Inputs limit the bytes they read, but decompression can expand them. */
  private static final long BATCH_BYTES = 8 << 20;

  /** Items delayed by a step are released in batches at this interval. */
  private static final long PORTION_NANOS = Duration.ofMillis(50).toNanos();

  /** The maximum time before delayed items are checked again in case the pipe is closing. */
  private static final long LONGEST_WAIT_NANOS = Duration.ofMillis(250).toNanos();

  private final ActorSystem system;
  private final Input input;
  private final List<Step> steps;
  private final Output output;
  private List<CertificateExpiry> certificates = List.of();
  private final Feed feed = new Feed();

  /** The newest unfinished write of each key. */
  private final Map<String, CompletableFuture<Done>> writes = new ConcurrentHashMap<>();

  /** The retries of items that were set aside. One that has failed stays, and fails the pipe. */
  private final Set<CompletableFuture<Done>> setAside = ConcurrentHashMap.newKeySet();

  private final Suspects suspects;

  /**
   * Suspects are retried in sequence, in as many queues as the output has concurrent writes,
   * because an outage makes every item a suspect. Holds the end of each queue; guarded by itself.
   */
  private final Queue<CompletionStage<Done>> suspectQueues = new ArrayDeque<>();

  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final LongAdder received = new LongAdder();
  private final LongAdder stored = new LongAdder();
  private final LongAdder dropped = new LongAdder();
  private final LongAdder skipped = new LongAdder();
  private final LongAdder failedAttempts = new LongAdder();
  private final LongAdder rejected = new LongAdder();
  private final LongAdder givenBack = new LongAdder();
  private final AtomicLong newestNanos = new AtomicLong();
  private final AtomicLong reachedNanos = new AtomicLong(); // decreases during a replay
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private final StallDetector stallDetector = new StallDetector();
  private final AtomicBoolean isUnreachable =
      new AtomicBoolean(); // the output's state, as last logged
  private volatile long failingSince; // System.nanoTime(); 0 = the output accepts items
  private volatile long drainedAt; // System.nanoTime(); 0 = the input may offer more items
  private volatile boolean isStopping; // no new items are accepted
  private volatile boolean isClosing; // pending items are no longer awaited

  /** Items that are released together at a {@link System#nanoTime} deadline. */
  private record Portion(List<Item> items, long dueNanos) {}

  /**
   * Statistics of a pipe since it started.
   *
   * @param received items received from the input
   * @param stored items stored by the output
   * @param dropped items dropped by steps
   * @param skipped items that were not sampled, or not returned to a site that they had passed
   *     through
   * @param failedAttempts failed attempts, which are retried
   * @param rejected items rejected permanently
   * @param lost see {@link Output#lostCount}
   * @param newestNanos when the newest stored item was published, in nanoseconds since the epoch; 0
   *     = none yet
   * @param lagNanos the age of the items being stored; 0 if none are waiting
   */
  public record Stats(
      long received,
      long stored,
      long dropped,
      long skipped,
      long failedAttempts,
      long rejected,
      long lost,
      long newestNanos,
      long lagNanos) {

    public static final Stats NONE = new Stats(0, 0, 0, 0, 0, 0, 0, 0, 0);

    public Stats plus(Stats other) {
      return new Stats(
          received + other.received,
          stored + other.stored,
          dropped + other.dropped,
          skipped + other.skipped,
          failedAttempts + other.failedAttempts,
          rejected + other.rejected,
          lost + other.lost,
          Math.max(newestNanos, other.newestNanos),
          Math.max(lagNanos, other.lagNanos));
    }
  }

  private Pipe(ActorSystem system, Input input, List<Step> steps, Output output) {
    this.system = system;
    this.input = input;
    this.steps = List.copyOf(steps);
    this.output = output;
    this.suspects = new Suspects(output::target);
  }

  /**
   * Starts a pipe.
   *
   * @throws Exception if the output, a step or the input cannot start; the output is then closed
   */
  public static Pipe start(ActorSystem system, Input input, List<Step> steps, Output output)
      throws Exception {
    for (Step step : steps) {
      step.start();
    }
    try {
      output.open();
    } catch (Exception e) {
      output.close();
      throw e;
    }
    Pipe pipe = new Pipe(system, input, steps, output);
    pipe.run();
    try {
      input.start(pipe.feed);
    } catch (Exception e) {
      pipe.close();
      throw e;
    }
    return pipe;
  }

  private void run() {
    Cancellable checks =
        system
            .scheduler()
            .scheduleWithFixedDelay(
                CHECK_INTERVAL, CHECK_INTERVAL, this::checkOutput, system.dispatcher());
    ended().whenComplete((done, failure) -> checks.cancel());
    Source.fromGraph(feed)
        .mapConcat(this::passed)
        .mapAsync(1, this::whenDue)
        .filter(items -> !items.isEmpty())
        .mapConcat(this::inBatches)
        .batchWeighted(output.batchMax(), this::weight, ArrayList<Item>::new, Pipe::joined)
        .mapAsyncUnordered(output.parallelism(), this::writeInKeyOrder)
        .runWith(Sink.ignore(), system)
        .thenRun(() -> drainedAt = System.nanoTime())
        .thenCompose(done -> afterRetries())
        .whenComplete(this::end);
  }

  private CompletionStage<Done> afterRetries() {
    return setAside.isEmpty()
        ? CompletableFuture.completedStage(Done.getInstance())
        : CompletableFuture.allOf(setAside.toArray(CompletableFuture<?>[]::new))
            .thenCompose(
                done -> {
                  setAside.removeIf(Pipe::hasSucceeded);
                  return afterRetries();
                });
  }

  private static boolean hasSucceeded(CompletableFuture<Done> retry) {
    return retry.isDone() && !retry.isCompletedExceptionally();
  }

  private void end(Done done, Throwable broken) {
    Throwable failure = broken == null ? feed.failure() : broken;
    stallDetector.requestSent(System.nanoTime());
    try {
      output.close();
    } catch (Exception e) {
      LOG.error("cannot close {}: {}", output, explained(e));
      ended.completeExceptionally(e);
      return;
    }
    if (failure == null) {
      ended.complete(null);
    } else {
      ended.completeExceptionally(failure);
    }
  }

  /**
   * Runs the steps on items until the results reach {@link #BATCH_BYTES}; the remaining items wait
   * in the feed.
   */
  private List<Portion> passed(List<Item> items) {
    reachedNanos.compareAndSet(0, items.get(0).timestampNanos());
    long now = System.nanoTime();
    if (steps.isEmpty()) {
      received.add(items.size());
      return List.of(new Portion(items, now));
    }
    List<Portion> portions = new ArrayList<>(1);
    List<Item> together = new ArrayList<>(items.size());
    long bytes = 0;
    long first = 0;
    long last = 0;
    int count = 0;
    while (count < items.size() && bytes < BATCH_BYTES) {
      Optional<Item> passed = pass(items.get(count++));
      if (passed.isEmpty()) {
        continue;
      }
      long delay = delay();
      if (delay - first > PORTION_NANOS && !together.isEmpty()) {
        portions.add(new Portion(together, now + last));
        together = new ArrayList<>();
      }
      first = together.isEmpty() ? delay : first;
      last = Math.max(last, delay);
      together.add(passed.get());
      bytes += passed.get().body().length;
    }
    received.add(count);
    if (count < items.size()) {
      feed.offer(Integer.MIN_VALUE, items.subList(count, items.size())); // highest priority
    }
    portions.add(new Portion(together, now + last));
    return portions;
  }

  private long delay() {
    long longest = 0;
    for (Step step : steps) {
      longest = Math.max(longest, step.delay().toNanos());
    }
    return longest;
  }

  private CompletionStage<List<Item>> whenDue(Portion portion) {
    long wait = portion.dueNanos() - System.nanoTime();
    if (wait <= 0 || portion.items().isEmpty()) {
      return CompletableFuture.completedStage(portion.items());
    }
    if (isStopping) { // return items to the input; write the rest immediately
      return CompletableFuture.completedStage(
          portion.items().stream().filter(item -> !item.receipt().retry(Duration.ZERO)).toList());
    }
    return Patterns.after(
        Duration.ofNanos(Math.min(wait, LONGEST_WAIT_NANOS)), system, () -> whenDue(portion));
  }

  private Optional<Item> pass(Item item) {
    Optional<Item> changed = Optional.of(item);
    for (Step step : steps) {
      try {
        changed = step.apply(changed.get());
      } catch (Step.RejectedException e) {
        giveUp(item, e.getMessage());
        return Optional.empty();
      } catch (LinkageError e) {
        throw e; // it would reject every message
      } catch (RuntimeException | Error e) {
        giveUp(item, Fault.reason(step, e));
        return Optional.empty();
      }
      if (changed.isEmpty()) {
        dropped.increment();
        item.receipt().stored();
        break;
      }
    }
    return changed;
  }

  private List<List<Item>> inBatches(List<Item> items) {
    int most = output.batchMax();
    if (items.size() <= most) {
      return List.of(items);
    }
    List<List<Item>> batches = new ArrayList<>();
    for (int from = 0; from < items.size(); from += most) {
      batches.add(items.subList(from, Math.min(items.size(), from + most)));
    }
    return batches;
  }

  /** A batch is full when it reaches the output's item limit or {@link #BATCH_BYTES}. */
  private long weight(List<Item> items) {
    long bytes = 0;
    for (Item item : items) {
      bytes += item.body().length;
    }
    return Math.max(items.size(), bytes * output.batchMax() / BATCH_BYTES);
  }

  private static List<Item> joined(List<Item> items, List<Item> more) {
    items.addAll(more);
    return items;
  }

  /** Writes items once the earlier writes of their keys have ended, including any retries. */
  private CompletionStage<Done> writeInKeyOrder(List<Item> items) {
    if (!output.needsKeyOrder()) {
      return write(items, 0);
    }
    CompletableFuture<Done> own = new CompletableFuture<>();
    Set<CompletableFuture<Done>> earlier = new HashSet<>();
    for (Item item : items) {
      CompletableFuture<Done> previous = item.key().isEmpty() ? null : writes.put(item.key(), own);
      if (previous != null && !previous.equals(own)) {
        earlier.add(previous);
      }
    }
    return CompletableFuture.allOf(earlier.toArray(CompletableFuture<?>[]::new))
        .thenCompose(done -> write(items, 0))
        .thenApply(
            done -> { // a failure ends the pipe, and the later writes never start
              items.forEach(item -> writes.remove(item.key(), own));
              own.complete(done);
              return done;
            });
  }

  private CompletionStage<Done> write(List<Item> items, int retries) {
    List<Output.Failure> failed = new ArrayList<>();
    return write(items, retries, failed).thenCompose(done -> setAside(items, failed, retries));
  }

  /** Adds to {@code failed} the items that may have caused their failure. */
  private CompletionStage<Done> write(List<Item> items, int retries, List<Output.Failure> failed) {
    stallDetector.requestSent(System.nanoTime());
    long number = suspects.writeStarted(items);
    return written(items)
        .handle(
            (failures, failure) -> {
              stallDetector.responseReceived(System.nanoTime());
              return failure == null
                  ? settled(items, failures, number, retries, failed)
                  : failedAsAWhole(items, failure, retries, failed);
            })
        .thenCompose(next -> next);
  }

  private CompletionStage<List<Output.Failure>> written(List<Item> items) {
    try {
      return output.write(items);
    } catch (RuntimeException | Error e) {
      return CompletableFuture.failedStage(e);
    }
  }

  /** Bisects a failed batch to find the items that cause the failure. */
  private CompletionStage<Done> isolate(
      List<Item> items, Throwable failure, List<Output.Failure> failed) {
    if (items.size() == 1) {
      Output.Failure only = new Output.Failure(items.get(0), described(failure), Fault.of(failure));
      settleUnstored(List.of(only), failed);
      return CompletableFuture.completedStage(Done.getInstance());
    }
    if (Fault.of(failure) == Fault.SUSPECT) {
      items.forEach(suspects::failed);
    }
    int middle = items.size() / 2;
    return write(items.subList(0, middle), 0, failed)
        .thenCompose(done -> write(items.subList(middle, items.size()), 0, failed));
  }

  private String described(Throwable failure) {
    if (Fault.of(failure) == Fault.DESTINATION) {
      return explained(failure);
    }
    return failure instanceof Output.RejectedException
            || failure instanceof Output.ServerErrorException
            || failure instanceof Output.BadRequestException
        ? failure.getMessage()
        : Fault.reason(output, failure);
  }

  /**
   * Retries the failed items of a batch later, without delaying the others. Only new items can
   * begin an outage; otherwise, the retries of a few bad ones would pause the pipe again and again.
   */
  private CompletionStage<Done> setAside(
      List<Item> batch, List<Output.Failure> failed, int retries) {
    List<Item> either =
        failed.stream()
            .filter(each -> each.fault() == Fault.EITHER)
            .map(Output.Failure::item)
            .toList();
    List<Item> toRetry = either.stream().filter(item -> !giveBack(item)).toList();
    if (!toRetry.isEmpty()) {
      track(again(toRetry, retries, Duration.ZERO));
    }
    if (either.size() < failed.size()) {
      enqueue(failed.stream().filter(each -> each.fault() == Fault.SUSPECT).toList(), retries);
    }
    boolean isOutage =
        retries == 0
            && either.size() == batch.size()
            && (failingSince != 0 || either.stream().anyMatch(item -> item.attempts() <= 1));
    return isOutage ? rest() : CompletableFuture.completedStage(Done.getInstance());
  }

  private void track(CompletionStage<Done> retry) {
    CompletableFuture<Done> tracked = retry.toCompletableFuture();
    setAside.add(tracked);
    retry.thenRun(() -> setAside.remove(tracked));
  }

  private void enqueue(List<Output.Failure> failed, int retries) {
    synchronized (suspectQueues) {
      CompletionStage<Done> previous =
          suspectQueues.size() < output.parallelism()
              ? CompletableFuture.completedStage(Done.getInstance())
              : suspectQueues.remove();
      CompletionStage<Done> retry =
          previous.thenComposeAsync(done -> retrySuspects(failed, retries), system.dispatcher());
      suspectQueues.add(retry);
      track(retry);
    }
  }

  /** Retries as soon as another item is accepted, before a new outage can begin. */
  private CompletionStage<Done> retrySuspects(List<Output.Failure> failed, int retries) {
    List<Item> items = failed.stream().map(Output.Failure::item).toList();
    BooleanSupplier isOvertaken = () -> items.stream().anyMatch(suspects::isOvertaken);
    return pause(
            System.nanoTime() + BACKOFF.delay(retries).toNanos(),
            () -> isOutOfTime() || isOvertaken.getAsBoolean())
        .thenCompose(
            done -> {
              if (!isClosing && (!isOutOfTime() || isOvertaken.getAsBoolean())) {
                return write(items, retries + 1);
              }
              failed.forEach(this::abandon);
              return CompletableFuture.completedStage(done);
            });
  }

  private boolean isOutOfTime() {
    return isStopping || (drainedAt != 0 && System.nanoTime() - drainedAt > LAST_RETRIES.toNanos());
  }

  private void abandon(Output.Failure failure) {
    suspects.forget(failure.item());
    if (!giveBack(failure.item())) {
      feed.fail(
          new IOException(
              "%s did not accept all messages, and the cause may be either the messages or the destination: %s"
                  .formatted(output, failure.reason())));
      failure.item().receipt().abandoned(failure.reason());
    }
  }

  /** Returns whether the input will offer the item again. */
  private boolean giveBack(Item item) {
    // Jitter would scatter and reorder the items of a batch.
    boolean isTaken = item.receipt().retry(REDELIVERY.exactDelay(item.attempts() - 1L));
    if (isTaken) {
      givenBack.increment();
    }
    return isTaken;
  }

  /**
   * Warns if the output has accepted nothing for a while, for example a syslog server that stopped
   * reading.
   */
  private void checkOutput() {
    Duration lasts = stallDetector.stalledFor(System.nanoTime());
    if (lasts.compareTo(STALL_WARNING_AFTER) >= 0
        && warn("has accepted no messages for " + lasts.toSeconds() + " s; still waiting")) {
      isUnreachable.set(true);
    }
  }

  private CompletionStage<Done> failedAsAWhole(
      List<Item> items, Throwable failure, int retries, List<Output.Failure> failed) {
    Throwable reason = failure instanceof CompletionException ? failure.getCause() : failure;
    if (reason instanceof Output.GoneException) {
      return CompletableFuture.failedStage(reason);
    }
    Fault fault = Fault.of(reason);
    if (fault == Fault.MESSAGE || (fault != Fault.DESTINATION && !isStopping)) {
      return isolate(items, reason, failed);
    }
    if (fault == Fault.SUSPECT) { // a stopping pipe has no time to isolate the item
      items.forEach(item -> failed.add(new Output.Failure(item, described(reason), fault)));
      items.forEach(suspects::forget);
      return CompletableFuture.completedStage(Done.getInstance());
    }
    items.forEach(suspects::forget);
    failedAttempts.add(items.size());
    if (warn(described(reason) + "; retrying")) {
      isUnreachable.set(true);
    }
    return again(
        items,
        retries,
        reason instanceof Output.RetryLaterException later ? later.delay() : Duration.ZERO);
  }

  private CompletionStage<Done> settled(
      List<Item> items,
      List<Output.Failure> failures,
      long writeNumber,
      int retries,
      List<Output.Failure> failed) {
    List<Item> toRetry = settleUnstored(failures, failed);
    confirm(items, failures, writeNumber);
    return toRetry.isEmpty()
        ? CompletableFuture.completedStage(Done.getInstance())
        : again(toRetry, retries, Duration.ZERO);
  }

  /** Returns the items to retry in place, and adds those to set aside to {@code failed}. */
  private List<Item> settleUnstored(List<Output.Failure> failures, List<Output.Failure> failed) {
    List<Item> toRetry = new ArrayList<>();
    for (Output.Failure unstored : failures) {
      Item item = unstored.item();
      Fault fault =
          unstored.fault() == Fault.SUSPECT && suspects.failed(item)
              ? Fault.MESSAGE
              : unstored.fault();
      if (fault != Fault.SUSPECT) {
        suspects.forget(item);
      }
      if (fault == Fault.NONE) {
        skipped.increment();
        item.receipt().stored();
      } else if (fault == Fault.MESSAGE) {
        giveUp(item, unstored.reason());
      } else {
        failedAttempts.increment();
        if (fault != Fault.DESTINATION) {
          failed.add(unstored);
        } else if (!isStopping || !giveBack(item)) {
          toRetry.add(item);
        }
      }
    }
    failures.stream()
        .filter(unstored -> unstored.fault() != Fault.NONE)
        .findFirst()
        .ifPresent(first -> warn("did not store some messages: " + first.reason() + advice(first)));
    return toRetry;
  }

  private static String advice(Output.Failure failure) {
    return failure.fault() == Fault.SUSPECT
        ? "; if all fail, check the credentials and the URL, which may need https://"
        : "";
  }

  /**
   * Backs off while the output fails every item. Otherwise, all of a topic's messages would be
   * attempted in vain and redelivered much later.
   */
  private CompletionStage<Done> rest() {
    long now = System.nanoTime();
    long since = failingSince;
    if (since == 0) {
      failingSince = now;
      return CompletableFuture.completedStage(Done.getInstance());
    }
    long pause = Math.min(now - since, BACKOFF.max().toNanos());
    return pause(now + pause, () -> isStopping || failingSince == 0);
  }

  /**
   * A plain IOException has a readable message; for other exceptions, the class name is more
   * informative.
   */
  private static String explained(Throwable failure) {
    return failure.getClass() == IOException.class || failure instanceof Output.RetryLaterException
        ? failure.getMessage()
        : failure.toString();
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

  private CompletionStage<Done> again(List<Item> items, int retries, Duration delayMin) {
    Duration pause = Collections.max(List.of(BACKOFF.delay(retries), delayMin));
    boolean wasStopping = isStopping;
    return pause(System.nanoTime() + pause.toNanos(), () -> isClosing || isStopping != wasStopping)
        .thenCompose(
            done ->
                isClosing
                    ? CompletableFuture.failedStage(
                        new IOException(output + " did not accept all messages"))
                    : write(items, isStopping ? 0 : retries + 1));
  }

  /** Ends early if {@code isOver} returns true, for example when the pipe is closing. */
  private CompletionStage<Done> pause(long end, BooleanSupplier isOver) {
    long wait = end - System.nanoTime();
    if (wait <= 0 || isOver.getAsBoolean()) {
      return CompletableFuture.completedStage(Done.getInstance());
    }
    return Patterns.after(
        Duration.ofNanos(Math.min(wait, LONGEST_WAIT_NANOS)), system, () -> pause(end, isOver));
  }

  private void confirm(List<Item> items, List<Output.Failure> failures, long writeNumber) {
    List<Item> safe = items;
    if (!failures.isEmpty()) {
      Set<Item> unsafe = Collections.newSetFromMap(new IdentityHashMap<>());
      failures.forEach(unstored -> unsafe.add(unstored.item()));
      safe = items.stream().filter(item -> !unsafe.contains(item)).toList();
    }
    suspects.accepted(safe, writeNumber);
    long newest = 0;
    for (Item item : safe) {
      item.receipt().stored();
      newest = Math.max(newest, item.timestampNanos());
    }
    stored.add(safe.size());
    newestNanos.accumulateAndGet(newest, Math::max);
    if (!safe.isEmpty()) {
      reachedNanos.set(newest);
      failingSince = 0;
      if (isUnreachable.get() && isUnreachable.getAndSet(false)) {
        LOG.info("{}: recovered", output);
      }
    }
  }

  private void giveUp(Item item, String reason) {
    rejected.increment();
    item.receipt().rejected(reason);
  }

  public Stats stats() {
    return new Stats(
        received.sum(),
        stored.sum(),
        dropped.sum(),
        skipped.sum(),
        failedAttempts.sum(),
        rejected.sum(),
        output.lostCount(),
        newestNanos.get(),
        lagNanos());
  }

  /** When the certificates of the input and the output expire. Reads files; not thread-safe. */
  public List<CertificateExpiry> certificates() {
    try {
      certificates =
          Stream.concat(input.certificates().stream(), output.certificates().stream()).toList();
    } catch (IOException unusable) { // the next connection logs a warning
      LOG.debug("cannot read a certificate, reporting the previous one: {}", unusable.getMessage());
    }
    return certificates;
  }

  private long lagNanos() {
    long settled = stored.sum() + dropped.sum() + skipped.sum() + rejected.sum() + givenBack.sum();
    return received.sum() <= settled
        ? 0
        : Math.max(
            0, Duration.between(Instant.EPOCH, Instant.now()).toNanos() - reachedNanos.get());
  }

  /** Completes when the input has ended and everything is stored; fails if that is not possible. */
  public CompletionStage<Void> ended() {
    return ended;
  }

  /** Stops reading, and returns when all items are stored or returned to the input. */
  @Override
  public void close() {
    isStopping = true;
    input.close(ended.isDone() ? Duration.ZERO : GOODBYE);
    isClosing = true;
    feed.close();
    Cancellable limit =
        system
            .scheduler()
            .scheduleOnce(LAST_RESPONSE_TIMEOUT, output::abandon, system.dispatcher());
    try {
      ended.join();
    } catch (CompletionException e) {
      LOG.warn("the pipe to {} ended early: {}", output, explained(e.getCause()));
    }
    limit.cancel();
  }
}
