package io.herald.http.server;

import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.RemoteAddress;
import io.herald.http.response.HttpError;
import java.net.InetAddress;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Limits the time that the HTTP threads spend on each caller's slow work. Otherwise, a burst of
 * expensive queries would occupy them long after its clients have left, and lookups and HTTP
 * consumers would starve. Slow work builds up a debt of its caller. Half a second is repaid every
 * second, in equal parts for all debtors. Thread-safe.
 */
public final class QueryTime {
  /** Shorter work is not counted, because the connection limit bounds its backlog. */
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** The maximum charge at once; anything longer is assumed to be a process pause. */
  private static final long CHARGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);

  private static final long DEBT_NANOS_MAX = TimeUnit.SECONDS.toNanos(15);

  /** Beyond this number of debtors, the smallest debt is forgotten. */
  private static final int DEBTORS_MAX = 1000;

  private final Executor threads;
  private final LongSupplier nanoTime;
  private final Map<String, Long> debts = new HashMap<>(); // in nanoseconds
  private long repaidAt;

  QueryTime(Executor threads, LongSupplier nanoTime) {
    this.threads = threads;
    this.nanoTime = nanoTime;
    this.repaidAt = nanoTime.getAsLong();
  }

  /**
   * The account of a request's caller or, if that has no name, of its IP address. Scrapes have a
   * separate one, so that monitoring continues during a flood of other queries.
   */
  public Account of(String caller, HttpRequest request) {
    String who =
        caller.isEmpty()
            ? request
                .getAttribute(AttributeKeys.remoteAddress)
                .flatMap(RemoteAddress::getAddress)
                .map(InetAddress::getHostAddress)
                .orElse("")
            : caller;
    return new Account(
        request.getUri().getPathString().equals("/metrics") ? who + " scrapes" : who);
  }

  /**
   * One caller's use of the HTTP threads. As an executor, it counts the tasks that it runs there.
   */
  public final class Account implements Executor {
    private final String name;

    private Account(String name) {
      this.name = name;
    }

    /** Runs work on this thread, and counts its duration if it is slow. */
    public <T> T count(Supplier<T> work) {
      long start = nanoTime.getAsLong();
      try {
        return work.get();
      } finally {
        long nanos = nanoTime.getAsLong() - start;
        if (nanos >= SLOW_NANOS) {
          charge(name, Math.min(nanos, CHARGE_NANOS_MAX));
        }
      }
    }

    @Override
    public void execute(Runnable task) {
      threads.execute(
          () ->
              count(
                  () -> {
                    task.run();
                    return null;
                  }));
    }

    /**
     * Admits a query that may be expensive.
     *
     * @throws HttpError 503 while the debt exceeds 15 s, divided by the number of debtors
     */
    public void admit() {
      if (isOverdrawn(name)) {
        throw new HttpError(
            503,
            "NOT_AVAILABLE",
            "your queries have used their share of this node's time; try again later");
      }
    }
  }

  private synchronized void charge(String name, long nanos) {
    repay();
    debts.merge(name, nanos, Long::sum);
    if (debts.size() > DEBTORS_MAX) {
      debts.remove(Collections.min(debts.entrySet(), Map.Entry.comparingByValue()).getKey());
    }
  }

  private synchronized boolean isOverdrawn(String name) {
    repay();
    long debt = debts.getOrDefault(name, 0L);
    return debt > CHARGE_NANOS_MAX && debt * debts.size() > DEBT_NANOS_MAX; // never for one query
  }

  private void repay() {
    long now = nanoTime.getAsLong();
    long left = (now - repaidAt) / 2;
    repaidAt = now;
    while (!debts.isEmpty() && left >= debts.size()) {
      long each = Math.min(left / debts.size(), Collections.min(debts.values()));
      left -= each * debts.size();
      debts.replaceAll((name, debt) -> debt - each);
      debts.values().removeIf(debt -> debt == 0);
    }
  }
}
