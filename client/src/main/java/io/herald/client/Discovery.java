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
 * Polls the lookups for brokers on a dedicated thread. It polls more often while no broker is
 * known, to find new topics quickly.
 */
final class Discovery {
  private static final Logger LOG = LoggerFactory.getLogger(Discovery.class);
  private static final Duration SOON = Duration.ofSeconds(1);

  interface Query {
    Set<String> ask(Lookup lookup) throws IOException;
  }

  interface Listener {
    /**
     * Called with the discovered brokers, as host:port.
     *
     * @param isComplete whether all lookups responded; if not, there may be more brokers
     */
    void found(Set<String> addresses, boolean isComplete);
  }

  private final List<Lookup> lookups;
  private final Query query;
  private final ClientSettings settings;
  private final Listener listener;
  private final Map<Lookup, String> problems = new ConcurrentHashMap<>(); // as last logged
  private final Semaphore isWanted = new Semaphore(0);
  private final CountDownLatch stopped = new CountDownLatch(1);

  /**
   * Creates an instance that polls {@code addresses}, each of which is the host:port or URL of an
   * nsqlookupd or Herald node.
   */
  Discovery(List<String> addresses, Query query, ClientSettings settings, Listener listener) {
    this.lookups = addresses.stream().map(address -> new Lookup(address, settings)).toList();
    this.query = query;
    this.settings = settings;
    this.listener = listener;
    Link.daemon("herald-client-lookup", this::run).start();
  }

  /** Polls the lookups again after a lost connection, at most once a second. */
  void recheck() {
    if (isWanted.availablePermits() == 0) {
      isWanted.release();
    }
  }

  /** Explains why no broker is known. */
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
        addresses.addAll(query.ask(lookup));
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
