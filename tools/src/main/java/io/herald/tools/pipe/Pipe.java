package io.herald.tools.pipe;

import io.herald.common.concurrent.DaemonThread;
import io.herald.common.tls.CertificateExpiry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves items from an input through steps to an output. An item is acknowledged only after the
 * output has stored it. {@link OutputWriter} decides what happens to the others. Items with the
 * same key are written in the order in which the input offers them.
 *
 * <p>One thread runs the steps and starts the writes. It prepares the next batch while the output
 * is busy, but never waits for a batch to fill.
 */
public final class Pipe implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Pipe.class);
  private static final Duration GOODBYE = Duration.ofSeconds(30);

  /** How long a closing pipe waits for the output's last response. */
  private static final Duration LAST_RESPONSE_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /** Items delayed by a step are released in batches at this interval. */
  private static final long PORTION_NANOS = Duration.ofMillis(50).toNanos();

  private final Input input;
  private final List<Step> steps;
  private final Output output;
  private List<CertificateExpiry> certificates = List.of();
  private final Thread thread = new DaemonThread("herald-pipe").newThread(this::run);
  private final Feed feed;
  private final AtomicInteger writing = new AtomicInteger();
  private final AtomicReference<Throwable> fatal = new AtomicReference<>();
  private final OutputWriter writer;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final LongAdder received = new LongAdder();
  private final LongAdder dropped = new LongAdder();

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
      long newestNanos,
      long lagNanos) {

    public static final Stats NONE = new Stats(0, 0, 0, 0, 0, 0, 0, 0);

    public Stats plus(Stats other) {
      return new Stats(
          received + other.received,
          stored + other.stored,
          dropped + other.dropped,
          skipped + other.skipped,
          failedAttempts + other.failedAttempts,
          rejected + other.rejected,
          Math.max(newestNanos, other.newestNanos),
          Math.max(lagNanos, other.lagNanos));
    }
  }

  private Pipe(Input input, List<Step> steps, Output output) {
    this.input = input;
    this.steps = List.copyOf(steps);
    this.output = output;
    var concealment = Step.Concealment.NONE;
    for (int i = steps.size() - 1; i >= 0; i--) {
      concealment = steps.get(i).concealment(concealment);
    }
    this.feed = new Feed(this::wake, concealment);
    this.writer = new OutputWriter(output, feed::fail);
  }

  /**
   * Starts a pipe.
   *
   * @throws Exception if the output, a step or the input cannot start; the output is then closed
   */
  public static Pipe start(Input input, List<Step> steps, Output output) throws Exception {
    for (Step step : steps) {
      step.start();
    }
    try {
      output.open();
    } catch (Exception e) {
      output.close();
      throw e;
    }
    Pipe pipe = new Pipe(input, steps, output);
    pipe.thread.start();
    pipe.watchForStalls();
    try {
      input.start(pipe.feed);
    } catch (Exception e) {
      pipe.close();
      throw e;
    }
    return pipe;
  }

  private void watchForStalls() {
    if (!ended.isDone()) {
      writer.warnIfStalled();
      OutputWriter.after(CHECK_INTERVAL).execute(this::watchForStalls);
    }
  }

  private void wake() {
    LockSupport.unpark(thread);
  }

  private void run() {
    try {
      moveAll();
      if (fatal.get() == null) {
        writer.drain().toCompletableFuture().join();
      }
    } catch (RuntimeException | Error e) {
      fatal.compareAndSet(null, e);
    }
    end(fatal.get());
  }

  /** Returns when all items of the feed have been written, or a write has failed the pipe. */
  private void moveAll() {
    Queue<Portion> delayed = new ArrayDeque<>();
    Batches batches = new Batches(output.batchMax());
    while (fatal.get() == null) {
      if (!batches.isEmpty() && writing.get() < output.parallelism()) {
        write(batches.remove());
      } else if (batches.hasFullBatch()) {
        LockSupport.park();
      } else if (!delayed.isEmpty()) {
        release(delayed, batches);
      } else {
        List<Item> items = feed.poll();
        if (items != null) {
          delayed.addAll(passed(items));
        } else if (batches.isEmpty() && writing.get() == 0 && feed.isExhausted()) {
          return;
        } else {
          LockSupport.park();
        }
      }
    }
  }

  private void write(List<Item> batch) {
    writing.incrementAndGet();
    writer
        .write(batch)
        .whenComplete(
            (done, failure) -> {
              if (failure == null) {
                writing.decrementAndGet();
              } else { // it stays counted, so that no further write starts
                fatal.compareAndSet(null, failure);
              }
              wake();
            });
  }

  /** Moves the first portion to the batches if it is due, and otherwise waits for a while. */
  private void release(Queue<Portion> delayed, Batches batches) {
    List<Item> items = delayed.element().items();
    long wait = delayed.element().dueNanos() - System.nanoTime();
    if (wait <= 0 || items.isEmpty()) {
      batches.add(items);
    } else if (writer.isStopping()) { // return items to the input; write the rest immediately
      batches.add(items.stream().filter(item -> !item.receipt().postpone(Duration.ZERO)).toList());
    } else {
      LockSupport.parkNanos(wait);
      return;
    }
    delayed.remove();
  }

  private void end(Throwable broken) {
    Throwable failure = broken == null ? feed.failure() : broken;
    if (Output.GoneException.isNormal(failure)) {
      feed.decline();
    }
    steps.forEach(Step::end);
    writer.outputClosing();
    try {
      output.close();
    } catch (Exception | Error e) {
      LOG.error("cannot close {}: {}", output, OutputWriter.explained(e));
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
   * Runs the steps on items until the results reach {@link OutputWriter#BATCH_BYTES}; the remaining
   * items wait in the feed.
   */
  private List<Portion> passed(List<Item> items) {
    writer.reached(items.get(0));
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
    while (count < items.size() && bytes < OutputWriter.BATCH_BYTES) {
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

  private Optional<Item> pass(Item item) {
    Optional<Item> changed = Optional.of(item);
    for (Step step : steps) {
      try {
        changed = step.apply(changed.get());
      } catch (Step.RejectedException e) {
        writer.reject(item, e.getMessage());
        return Optional.empty();
      } catch (LinkageError e) {
        throw e; // it would reject every message
      } catch (RuntimeException | Error e) {
        writer.reject(item, Fault.reason(step, e));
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

  public Stats stats() {
    long rejectedByInput = feed.rejectedCount();
    return writer
        .stats(received.sum(), dropped.sum())
        .plus(new Stats(rejectedByInput, 0, 0, 0, 0, rejectedByInput, 0, 0));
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

  /** Completes when the input has ended and everything is stored; fails if that is not possible. */
  public CompletionStage<Void> ended() {
    return ended;
  }

  /** Stops reading, and returns when all items are stored or returned to the input. */
  @Override
  public void close() {
    writer.stop();
    wake();
    input.close(ended.isDone() ? Duration.ZERO : GOODBYE);
    writer.close();
    feed.close();
    OutputWriter.after(LAST_RESPONSE_TIMEOUT)
        .execute(
            () -> {
              if (!ended.isDone()) {
                output.abandon();
              }
            });
    try {
      ended.join();
    } catch (CompletionException e) {
      LOG.warn("the pipe to {} ended early: {}", output, OutputWriter.explained(e.getCause()));
    }
  }
}
