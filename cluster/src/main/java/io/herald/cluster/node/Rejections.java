package io.herald.cluster.node;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.config.Secrets;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the requests and connections that a node rejects, and logs a sample of them with their
 * senders. Any client can cause rejections and choose topic names, so the numbers of metric series
 * and log lines are both limited. At debug level, every rejection is logged. Thread-safe.
 */
public final class Rejections {
  private static final Logger LOG = LoggerFactory.getLogger(Rejections.class);

  /** Maximum number of series with a topic label. Beyond it, rejections are counted without one. */
  static final int SERIES_MAX = 2000;

  /** Maximum number of series for nonexistent topics, which must not crowd out real ones. */
  static final int UNKNOWN_SERIES_MAX = 100;

  /** How long a series with a topic label is retained after its last rejection. */
  static final Duration RETENTION = Duration.ofHours(1);

  /** In this interval, at most one line is logged per series, and {@link #LINES_MAX} per reason. */
  static final Duration LOG_INTERVAL = Duration.ofSeconds(10);

  static final int LINES_MAX = 5;
  private static final int TEXT_LENGTH_MAX = 500;

  /**
   * Matches the client input in an "invalid command" error, so that it can be omitted from the log.
   * After an AUTH with the wrong length, that input is the rest of the secret.
   */
  private static final Pattern UNKNOWN_INPUT =
      Pattern.compile("(?s)(invalid command )(?![A-Z_]{0,12}$).*");

  public enum Port {
    TCP,
    HTTP,
    HTTPS,
    LOOKUP_TCP,
    LOOKUP_HTTP,
    CONSOLE,
    CLUSTER;

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Why a request was rejected, or a connection closed. The metrics reference describes each. */
  public enum Reason {
    INVALID,
    TOO_LARGE,
    UNAUTHORIZED,
    NOT_FOUND,
    NOT_IN_FLIGHT,
    RATE_LIMITED,
    UNAVAILABLE,
    OUTCOME_UNKNOWN,
    INTERNAL_ERROR,
    TLS_HANDSHAKE,
    CONNECTION_LIMIT,
    ADDRESS_LIMIT,
    SLOW_REQUEST,
    UNRESPONSIVE,
    MEMORY;

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** The labels of a counter. The topic is a valid name, or empty. */
  public record Series(Port port, Reason reason, String topic) {}

  private static final class Counter {
    final LogLimit lines = new LogLimit(LOG_INTERVAL);
    boolean isOfUnknownTopic;
    long count;
    long latestNanos;
  }

  private final Predicate<TopicName> exists;
  private final LongSupplier nanos;
  private final Map<Reason, LogLimit> lines = new EnumMap<>(Reason.class);

  // The following fields are guarded by this object's lock.
  private final Map<Series, Counter> counters = new LinkedHashMap<>();
  private final Map<Series, Long> totals = new LinkedHashMap<>();
  private int unknownSeries;

  /** Creates the counters of a server that has no topics. */
  public Rejections() {
    this(topic -> false, NodeClock::monotonicNanos);
  }

  /** {@code exists} must not block, and {@code nanos} is a monotonic clock. */
  public Rejections(Predicate<TopicName> exists, LongSupplier nanos) {
    this.exists = exists;
    this.nanos = nanos;
    for (Reason reason : Reason.values()) {
      lines.put(reason, new LogLimit(LINES_MAX, LOG_INTERVAL));
      for (Port port : Port.values()) { // start at 0, so Prometheus sees the first increase
        counters.put(new Series(port, reason, ""), new Counter());
        totals.put(new Series(port, reason, ""), 0L);
      }
    }
  }

  /**
   * Counts a rejection, and may log it. All strings may come from the client.
   *
   * @param topic the topic that the request names; ignored if it is empty or invalid
   * @param client the sender's address, with anything else that identifies it
   * @param why the request and its error
   */
  public void record(Port port, Reason reason, String topic, String client, String why) {
    boolean isName = TopicName.isValid(topic) && Secrets.maskCredentials(topic).equals(topic);
    long now = nanos.getAsLong();
    String ending = increment(new Series(port, reason, isName ? topic : ""), now).lines.suffix(now);
    boolean isSampled = ending != null && lines.get(reason).allows(now);
    if (isSampled || LOG.isDebugEnabled()) {
      String line =
          "client %s rejected (port=%s reason=%s%s): %s"
              .formatted(
                  safe(client),
                  port.label(),
                  reason.label(),
                  isName ? " topic=" + topic : "",
                  safe(UNKNOWN_INPUT.matcher(why).replaceFirst("$1...")));
      if (isSampled) {
        LOG.warn("{}{}", line, ending);
      } else {
        LOG.debug("{}", line);
      }
    }
  }

  /** Counts a rejection that has no topic and no known sender. The caller logs it. */
  public void count(Port port, Reason reason) {
    var unused = increment(new Series(port, reason, ""), nanos.getAsLong());
  }

  private static String safe(String text) {
    return Printable.of(Secrets.maskCredentials(text), TEXT_LENGTH_MAX);
  }

  private synchronized Counter increment(Series series, long now) {
    Series withoutTopic = new Series(series.port, series.reason, "");
    Counter counter =
        counters.get(counters.containsKey(series) || tryAdd(series) ? series : withoutTopic);
    counter.count++;
    counter.latestNanos = now;
    totals.merge(withoutTopic, 1L, Long::sum);
    return counter;
  }

  private boolean tryAdd(Series series) {
    boolean isUnknown = !exists.test(new TopicName(series.topic));
    if (counters.size() - totals.size() == SERIES_MAX
        || (isUnknown && unknownSeries == UNKNOWN_SERIES_MAX)) {
      return false;
    }
    Counter counter = new Counter();
    counter.isOfUnknownTopic = isUnknown;
    unknownSeries += isUnknown ? 1 : 0;
    counters.put(series, counter);
    return true;
  }

  /** Drops the series that have expired, and returns the others. */
  public synchronized Map<Series, Long> byTopic() {
    long oldest = nanos.getAsLong() - RETENTION.toNanos();
    counters
        .entrySet()
        .removeIf(
            each -> !each.getKey().topic.isEmpty() && each.getValue().latestNanos - oldest < 0);
    unknownSeries = (int) counters.values().stream().filter(each -> each.isOfUnknownTopic).count();
    Map<Series, Long> counts = new LinkedHashMap<>();
    counters.forEach((series, counter) -> counts.put(series, counter.count));
    return counts;
  }

  /** The sums over all topics since the node started. */
  public synchronized Map<Series, Long> totals() {
    return new LinkedHashMap<>(totals);
  }

  /** The sum over all ports and topics since the node started. */
  public synchronized long total(Reason reason) {
    return Stream.of(Port.values())
        .mapToLong(port -> totals.get(new Series(port, reason, "")))
        .sum();
  }
}
