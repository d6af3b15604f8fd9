package io.herald.http.diagnosis;

/**
 * Why a channel has a backlog. If its nodes have different causes, the first one here is reported.
 * In the texts, {@code CHANNEL} stands for {@code topic/channel}.
 */
public enum Cause {
  PARTITION_UNAVAILABLE(
      "Run herald cluster status. Unless the site is frozen, restart the missing nodes or repair the store."),
  TOPIC_PAUSED("To resume, run herald topic unpause TOPIC."),
  PAUSED("To resume, run herald channel unpause CHANNEL."),
  /** The channel stores dead letters until they are redriven. */
  DEAD_LETTERS("Fix the consumer, then run herald redrive for their original channel."),
  BLOCKED_KEYS("Fix the consumer, then run herald channel unblock CHANNEL with --retry or --skip."),
  NO_CONSUMER("Start a consumer, or delete the channel if it is unused."),
  UNREADABLE("Restore access to the archive or the disk; the node's log has the error."),
  READ_AHEAD_LIMIT("Find the longest queue with herald channel keys CHANNEL."),
  NOT_READY("Check their logs: go-nsq and pynsq back off after a handler fails."),
  TIMEOUTS("Check whether handlers hang. If they need more time, send TOUCH or raise msg_timeout."),
  REQUEUES(
      "Check their logs for errors, and set the channel's max-attempts to dead-letter messages"
          + " that always fail."),
  RATE_LIMIT(
      "Raise rate-limit, rate-limit-bytes or max-in-flight with herald channel config CHANNEL."),
  LOW_MEMORY("Look for consumers that do not read their connection, or raise HERALD_HEAP."),
  DEAD_LETTER_TOPIC(
      "Check whether that topic is full or unavailable; the node's log has the error."),
  BUSY_KEYS("More consumers do not help. Find the keys with herald channel keys CHANNEL."),
  FILTERED("Start a consumer for them, or set the channel's unwanted to finish."),
  IN_FLIGHT_LIMIT(
      "Check whether handlers hang. Otherwise, add consumers, raise their max-in-flight, or make"
          + " the handlers faster."),
  /** Consumers take every message at once, or poll over HTTP, but finish too few. */
  SLOW_CONSUMERS("Check whether handlers hang, make them faster, or add consumers."),
  UNKNOWN("Check the node's log and the load on its disk."),
  /** Other messages flow, but one has been in flight or retried for a long time. */
  OLD_MESSAGE("Find it with herald channel peek CHANNEL --state=inflight."),
  /** The backlog is old, but consumers are working it off. */
  CATCHING_UP("");

  private final String remedy;

  Cause(String remedy) {
    this.remedy = remedy;
  }

  String remedy(String topic, String channel) {
    // Only one word is replaced, because a name may contain the other.
    return remedy.contains("TOPIC")
        ? remedy.replace("TOPIC", topic)
        : remedy.replace("CHANNEL", topic + "/" + channel);
  }

  /** Whether this state may be intended, or ends without an operator. */
  boolean isExpected() {
    return this == TOPIC_PAUSED
        || this == PAUSED
        || this == DEAD_LETTERS
        || this == RATE_LIMIT
        || this == OLD_MESSAGE
        || this == CATCHING_UP;
  }
}
