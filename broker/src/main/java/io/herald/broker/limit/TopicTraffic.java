package io.herald.broker.limit;

import io.herald.broker.limit.BusiestPublishers.PublisherRate;
import io.herald.broker.limit.PublishLimiter.Rule;
import io.herald.broker.limit.Verdict.Kind;
import io.herald.cluster.membership.PublishUsage;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.config.TopicSettings;
import io.herald.config.TopicSettings.WhenLimited;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The publishes that this node receives for one topic. Thread-safe, and never blocks for long. */
public final class TopicTraffic {
  private static final Logger LOG = LoggerFactory.getLogger(TopicTraffic.class);

  /** In this interval, each topic logs at most one warning, and all topics together at most ten. */
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

  private static final LogLimit LOG_LIMIT = new LogLimit(10, LOG_INTERVAL);

  /** Counts the messages that have exceeded the rate limit since this node started, by outcome. */
  public record Counts(long delayedCount, long rejectedCount, long overflowedCount) {
    public Counts plus(Counts other) {
      return new Counts(
          delayedCount + other.delayedCount,
          rejectedCount + other.rejectedCount,
          overflowedCount + other.overflowedCount);
    }
  }

  private final TopicName name;
  private final HeapBudget budget;
  private final LongSupplier millis;
  private final BusiestPublishers busiest;
  private volatile PublishLimiter limiter; // null without a limit
  private boolean isClosed;
  private long delayed;
  private long rejected;
  private long overflowed;
  private final LogLimit topicLog = new LogLimit(LOG_INTERVAL);

  TopicTraffic(TopicName name, HeapBudget budget, LongSupplier millis) {
    this.name = name;
    this.budget = budget;
    this.millis = millis;
    this.busiest = new BusiestPublishers(budget);
  }

  public TopicName name() {
    return name;
  }

  /** Whether the topic has a limit. If not, {@link #admit} need not be called. */
  public boolean hasLimit() {
    return limiter != null;
  }

  /** Applies the topic's settings. A changed limit starts with full buckets. */
  synchronized void configure(TopicSettings settings) {
    Rule rule = Rule.of(settings);
    if (limiter != null && !limiter.rule().equals(rule)) {
      limiter.close();
      limiter = null;
    }
    if (limiter == null && rule.isSet()) {
      limiter = new PublishLimiter(rule, budget, millis.getAsLong());
    }
  }

  /** Applies the rate limit to a publish from the client at {@code address}. */
  public synchronized Verdict admit(Demand demand, String address, Waiting waiting) {
    long now = millis.getAsLong();
    long wait = limiter == null ? 0 : limiter.tryUse(demand, waiting, now);
    if (wait == 0) {
      return Verdict.ADMIT;
    }
    busiest.limited(demand.publisher(), address, now);
    log(demand.publisher(), now);
    Kind kind =
        switch (limiter.rule().whenLimited()) {
          case WAIT ->
              waiting == Waiting.POSSIBLE || waiting == Waiting.BEGUN ? Kind.WAIT : Kind.REJECT;
          case REJECT -> Kind.REJECT;
          case OVERFLOW -> Kind.OVERFLOW;
        };
    if (kind == Kind.REJECT) {
      rejected += demand.messages();
      busiest.add(demand.publisher(), address, demand.messages(), demand.bytes(), now);
      return new Verdict(kind, wait, reason(wait));
    }
    overflowed += kind == Kind.OVERFLOW ? demand.messages() : 0;
    delayed += kind == Kind.WAIT && waiting == Waiting.POSSIBLE ? demand.messages() : 0;
    return new Verdict(kind, wait, "");
  }

  /**
   * How many milliseconds the publisher needs to earn the tokens for this publish, at its share of
   * the rate limit. Returns 0 if tokens are left, or if {@code when-limited} is not {@code wait}.
   * Consumes no tokens.
   */
  public synchronized long turnMillis(Demand demand) {
    return limiter == null || limiter.rule().whenLimited() != WhenLimited.WAIT
        ? 0
        : limiter.turnMillis(demand, millis.getAsLong());
  }

  private String reason(long waitMillis) {
    return "topic "
        + name
        + " is over its publish limit ("
        + limiter.rule().describe()
        + "); nothing is stored, try again in "
        + Verdict.seconds(waitMillis)
        + " s";
  }

  private void log(String publisher, long now) {
    if (!topicLog.allows(TimeUnit.MILLISECONDS.toNanos(now))) {
      return;
    }
    String ending = LOG_LIMIT.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      LOG.warn(
          "topic {}: a publish from {} exceeds the limit ({}), so when-limited={} applies; see"
              + " herald topic publishers {}{}",
          name,
          Printable.of(publisher),
          limiter.rule().describe(),
          limiter.rule().whenLimited().name().toLowerCase(Locale.ROOT),
          name,
          ending);
    }
  }

  /**
   * Counts messages that are sent to a partition. Call it once per append.
   *
   * @param client the client's ID or, if it has none, its IP address
   * @param headers the messages' headers, by zero-based index in the append
   * @param bytes the size of the bodies
   */
  public void published(String client, String address, Headers headers, int messages, long bytes) {
    String publisher = Demand.publisherOf(client, headers);
    synchronized (this) {
      if (!isClosed) {
        busiest.add(publisher, address, messages, bytes, millis.getAsLong());
      }
    }
  }

  public synchronized Counts counts() {
    return new Counts(delayed, rejected, overflowed);
  }

  /** Whether the topic has a rate limit now, or has exceeded an earlier limit. */
  synchronized boolean hasCounts() {
    return limiter != null || delayed + rejected + overflowed > 0;
  }

  /** The top publishers, with the highest message rate first. */
  public synchronized List<PublisherRate> busiest() {
    return busiest.list(millis.getAsLong());
  }

  /** Reports each token bucket's usage since the previous call, with a weight for ranking it. */
  synchronized void takeUsage(BiConsumer<PublishUsage, Double> to) {
    if (limiter != null) {
      for (PublishUsage usage : limiter.takeUsage(name.value(), millis.getAsLong())) {
        to.accept(usage, limiter.weight(usage));
      }
    }
  }

  synchronized void usedElsewhere(List<PublishUsage> usages) {
    if (limiter != null) {
      limiter.usedElsewhere(usages, millis.getAsLong());
    }
  }

  synchronized void sweep() {
    long now = millis.getAsLong();
    busiest.sweep(now);
    if (limiter != null) {
      limiter.sweep(now);
    }
  }

  /** Releases the memory, because the topic has been deleted. */
  synchronized void close() {
    isClosed = true;
    configure(TopicSettings.DEFAULTS);
    busiest.clear();
  }
}
