package io.herald.client;

import static io.herald.client.ClientSettings.LOOKUPD_POLL_INTERVAL;
import static io.herald.client.ClientSettings.LOOKUPD_POLL_JITTER;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls the lookups for brokers, on its own thread. While no broker is known, it asks more often,
 * so that a new topic is found quickly.
 */
final class Discovery {
  private static final Logger LOG = LoggerFactory.getLogger(Discovery.class);
  private static final Duration SOON = Duration.ofSeconds(1);

  interface Question {
    Set<String> ask(Lookup lookup) throws IOException;
  }

  interface Listener {
    /**
     * The brokers that were found, as host:port.
     *
     * @param isComplete whether all lookups have answered; if not, others may exist
     */
    void found(Set<String> addresses, boolean isComplete);
  }

  private final List<Lookup> lookups;
  private final Question question;
  private final ClientSettings settings;
  private final Listener listener;
  private final Map<Lookup, String> problems = new ConcurrentHashMap<>(); // as last logged
  private final Semaphore isWanted = new Semaphore(0);
  private final CountDownLatch stopped = new CountDownLatch(1);

  /** {@code addresses}: of nsqlookupds or Herald nodes: host:port, or a URL. */
  Discovery(List<String> addresses, Question question, ClientSettings settings, Listener listener) {
    this.lookups = addresses.stream().map(address -> new Lookup(address, settings)).toList();
    this.question = question;
    this.settings = settings;
    this.listener = listener;
    Link.daemon("herald-client-lookup", this::run).start();
  }

  /** Asks the lookups again after a connection was lost, at most once a second. */
  void recheck() {
    if (isWanted.availablePermits() == 0) {
      isWanted.release();
    }
  }

  /** The reason why no broker is known. */
  String problem() {
    return problems.isEmpty()
        ? "no lookup lists a broker"
        : problems.entrySet().stream()
            .map(entry -> "lookup " + entry.getKey() + ": " + entry.getValue())
            .collect(Collectors.joining("; "));
  }

  void stop() {
    stopped.countDown();
    isWanted.release();
  }

  private boolean isStopped() {
    return stopped.getCount() == 0;
  }

  private void run() {
    try {
      while (!isStopped()) {
        long start = System.nanoTime();
        boolean someFound = poll();
        if (isWanted.tryAcquire(pause(someFound).toNanos(), TimeUnit.NANOSECONDS)) {
          long rest = SOON.toNanos() - (System.nanoTime() - start);
          if (stopped.await(rest, TimeUnit.NANOSECONDS)) {
            return;
          }
        }
      }
    } catch (InterruptedException e) {
      stopped.countDown();
    }
  }

  private Duration pause(boolean someFound) {
    Duration interval = settings.value(LOOKUPD_POLL_INTERVAL);
    if (!someFound && interval.compareTo(SOON) > 0) {
      return SOON;
    }
    double share = settings.value(LOOKUPD_POLL_JITTER) * ThreadLocalRandom.current().nextDouble();
    return interval.plusNanos((long) (interval.toNanos() * share));
  }

  private boolean poll() {
    Set<String> addresses = new TreeSet<>();
    boolean isComplete = true;
    for (Lookup lookup : lookups) {
      try {
        addresses.addAll(question.ask(lookup));
        if (problems.remove(lookup) != null) {
          LOG.info("lookup {} is reachable again", lookup);
        }
      } catch (IOException e) {
        isComplete = false;
        String problem = String.valueOf(e.getMessage());
        if (!problem.equals(problems.put(lookup, problem))) {
          LOG.warn("cannot get brokers from lookup {}; retrying: {}", lookup, problem);
        }
      }
    }
    if (!isStopped()) {
      listener.found(addresses, isComplete);
    }
    return !addresses.isEmpty();
  }
}
