package io.herald.http.diagnosis;

import static io.herald.http.diagnosis.ChannelWarning.count;
import static io.herald.http.diagnosis.ChannelWarning.grouped;

import io.herald.broker.stats.Backlog.Trend;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Obstacle;
import io.herald.config.OrderBy;
import io.herald.http.diagnosis.ChannelState.Coverage;
import io.herald.protocol.deadletter.DeadLetterTopic;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/**
 * Computes a {@link Diagnosis}. Each node's part is examined separately, because it can be stuck
 * while the others flow. The numbers in the result are those of the whole channel.
 */
record BacklogRules(ChannelState state, Instant now) {
  /** The age from which a backlog is old. */
  private static final Duration OLD = Duration.ofSeconds(30);

  /** The age from which a single message is reported. */
  private static final Duration VERY_OLD = Duration.ofMinutes(10);

  /** A queue that consumers can finish in this time is no backlog. */
  private static final int SHORT_QUEUE_SECONDS = 10;

  /** The number of messages in flight varies this much in a quiet channel with long jobs. */
  private static final double NOISE_PER_SECOND = 0.5;

  /** A backlog is shrinking if consumers spend at least this share of their rate on it. */
  private static final double SHRINKING_SHARE = 0.02;

  Optional<Diagnosis> diagnose() {
    Map<Cause, List<String>> nodes = new EnumMap<>(Cause.class);
    if (hasUnavailablePartitions()) {
      nodes.put(Cause.PARTITION_UNAVAILABLE, new ArrayList<>());
    }
    state
        .parts()
        .forEach(
            (node, part) ->
                stopped(part)
                    .or(() -> lagging(part))
                    .ifPresent(
                        cause -> nodes.computeIfAbsent(cause, any -> new ArrayList<>()).add(node)));
    return nodes.entrySet().stream().findFirst().map(it -> describe(it.getKey(), it.getValue()));
  }

  private boolean hasUnavailablePartitions() {
    return state.missingPartitions() > 0 && state.coverage() != Coverage.ONE_NODE;
  }

  /** The causes that are certain without watching the backlog for a while. */
  private static Optional<Cause> stopped(ChannelPart part) {
    if (part.waiting() == 0) {
      return Optional.empty();
    } else if (part.heldByTopic() > 0) {
      return Optional.of(Cause.TOPIC_PAUSED);
    } else if (part.isPaused()) {
      return Optional.of(Cause.PAUSED);
    } else if (part.channel().equals(DeadLetterTopic.REDRIVE.value())) {
      return Optional.of(Cause.DEAD_LETTERS);
    } else if (part.counts().value(Count.BLOCKED_KEYS) > 0) {
      return Optional.of(Cause.BLOCKED_KEYS);
    } else if (part.consumers() == 0 && !part.isPolled()) {
      return Optional.of(Cause.NO_CONSUMER);
    } else if (part.counts().value(Count.ORDER_LIMIT) > 0) {
      return Optional.of(Cause.READ_AHEAD_LIMIT);
    }
    return Optional.empty();
  }

  /** The cause of a backlog that is growing or old. */
  private Optional<Cause> lagging(ChannelPart part) {
    if (!isOlderThan(OLD, part) && !isGrowing(part)) {
      return Optional.empty();
    } else if (part.has(Obstacle.SUSPENDED)) {
      return Optional.of(Cause.PARTITION_UNAVAILABLE);
    } else if (part.has(Obstacle.UNREADABLE)) {
      return Optional.of(Cause.UNREADABLE);
    }
    boolean isBehind = isBehind(part);
    if (isBehind && part.backlog().isEmpty()) {
      return Optional.of(Cause.UNKNOWN);
    } else if (isBehind && isNoConsumerReady(part)) {
      // The ready count may be at a partition that has not been reported.
      return Optional.of(state.missingPartitions() == 0 ? Cause.NOT_READY : Cause.UNKNOWN);
    } else if (isBehind && part.has(Obstacle.DEAD_LETTERS) && outRate(part) == 0) {
      // Rejected dead letters are delivered again, which would look like ordinary requeues.
      return Optional.of(Cause.DEAD_LETTER_TOPIC);
    }
    Optional<Cause> failing = part.trend().flatMap(BacklogRules::failing);
    if (failing.isPresent()) {
      return failing;
    } else if (isBehind) {
      return Optional.of(limit(part));
    }
    return isOlderThan(VERY_OLD, part) && part.waiting() <= part.inFlight()
        ? Optional.of(Cause.OLD_MESSAGE)
        : Optional.empty();
  }

  private boolean isOlderThan(Duration limit, ChannelPart part) {
    return age(part.counts().value(Count.OLDEST)).compareTo(limit) >= 0;
  }

  private static double outRate(ChannelPart part) {
    return part.trend().map(Trend::outRate).orElse(0.0);
  }

  private static boolean isGrowing(ChannelPart part) {
    return part.trend().filter(Trend::isGrowing).isPresent();
  }

  /** Tells a backlog from the short queue and the long-running handlers of a healthy channel. */
  private boolean isBehind(ChannelPart part) {
    boolean isOld = isOlderThan(OLD, part);
    if (part.waiting() > 0 && part.trend().filter(Trend::wasEmpty).isEmpty()) {
      // A few messages can be stuck while all others pass them.
      boolean mayBePassed =
          hasBusyKeys(part) || part.has(Obstacle.FILTERS) || part.has(Obstacle.DEAD_LETTERS);
      if (part.waiting() > outRate(part) * SHORT_QUEUE_SECONDS || (isOld && mayBePassed)) {
        return true;
      }
    }
    // With a large ready count, the backlog builds up in the consumers.
    return isOld
        && isGrowing(part)
        && part.trend()
            .filter(trend -> trend.growthRate() > Math.max(trend.outRate(), NOISE_PER_SECOND))
            .isPresent();
  }

  /** With a shared store, a consumer's ready count moves between the partitions of all nodes. */
  private boolean isNoConsumerReady(ChannelPart part) {
    return state.totalPartitions() > 0
        ? state.parts().values().stream().noneMatch(ChannelPart::hasActiveConsumer)
        : !part.hasActiveConsumer();
  }

  private static Optional<Cause> failing(Trend trend) {
    if (trend.requeueRate() > 0 && trend.requeueRate() >= trend.outRate()) {
      return Optional.of(Cause.REQUEUES);
    }
    return trend.isTimingOut() ? Optional.of(Cause.TIMEOUTS) : Optional.empty();
  }

  /** What limits the rate of a channel whose consumers are working. */
  private Cause limit(ChannelPart part) {
    if (part.has(Obstacle.RATE_LIMIT)) {
      return Cause.RATE_LIMIT;
    } else if (part.has(Obstacle.MEMORY)) {
      return Cause.LOW_MEMORY;
    } else if (secondsLeft().isPresent()) {
      return Cause.CATCHING_UP;
    } else if (part.waiting() == 0) {
      return Cause.SLOW_CONSUMERS;
    } else if (part.has(Obstacle.NO_CAPACITY) && !isWaitingForKeys(part)) {
      return part.isPolled() ? Cause.SLOW_CONSUMERS : Cause.IN_FLIGHT_LIMIT;
    } else if (part.has(Obstacle.DEAD_LETTERS)) {
      return Cause.DEAD_LETTER_TOPIC;
    } else if (hasBusyKeys(part)) {
      return Cause.BUSY_KEYS;
    }
    return part.has(Obstacle.FILTERS) ? Cause.FILTERED : Cause.UNKNOWN;
  }

  private static boolean hasBusyKeys(ChannelPart part) {
    return isByPartition(part) || part.counts().value(Count.WAITING_FOR_KEY) > 0;
  }

  /** Whether a higher ready count would deliver few of the waiting messages. */
  private static boolean isWaitingForKeys(ChannelPart part) {
    return isByPartition(part)
        ? part.inFlight() >= part.partitions()
        : part.counts().value(Count.WAITING_FOR_KEY) * 2 > part.waiting();
  }

  private static boolean isByPartition(ChannelPart part) {
    return part.orderBy().equals(OrderBy.PARTITION.toString());
  }

  private Duration age(long epochNanos) {
    return epochNanos == 0
        ? Duration.ZERO
        : Duration.between(Instant.ofEpochSecond(0, epochNanos), now);
  }

  /** The sum over all nodes; empty if one that has a backlog has not measured it. */
  private Optional<Double> rate(ToDoubleFunction<Trend> rate) {
    double sum = 0;
    for (ChannelPart part : state.parts().values()) {
      if (part.trend().isPresent()) {
        sum += rate.applyAsDouble(part.trend().get());
      } else if (part.backlog().isPresent() || part.waiting() + part.inFlight() > 0) {
        return Optional.empty();
      }
    }
    return Optional.of(Math.round(sum * 100) / 100.0);
  }

  /** Empty unless the whole backlog is known, and is shrinking because messages are finished. */
  private Optional<Long> secondsLeft() {
    if (!state.isComplete() || state.parts().values().stream().anyMatch(this::isFallingBehind)) {
      return Optional.empty();
    }
    long backlog = state.sum(part -> part.waiting() + part.inFlight());
    double outRate = rate(Trend::outRate).orElse(0.0);
    boolean isFinishing = outRate > rate(Trend::requeueRate).orElse(0.0);
    return rate(Trend::growthRate)
        .filter(growth -> isFinishing && -growth > outRate * SHRINKING_SHARE)
        .map(growth -> (long) Math.ceil(backlog / -growth));
  }

  /** Such a part never catches up, even if the sum of all parts shrinks. */
  private boolean isFallingBehind(ChannelPart part) {
    return isBehind(part)
        && part.trend().filter(trend -> trend.outRate() > 0 && !trend.isGrowing()).isEmpty();
  }

  private Diagnosis describe(Cause cause, List<String> nodes) {
    Optional<Long> secondsLeft =
        isDelivering(cause) && cause != Cause.NOT_READY ? secondsLeft() : Optional.empty();
    boolean isOnSomeNodes =
        !nodes.isEmpty() && nodes.size() < partsWithMessages() && cause != Cause.CATCHING_UP;
    List<String> sentences = new ArrayList<>();
    sentences.add("%s/%s %s.".formatted(state.topic(), state.channel(), finding(cause)));
    if (isOnSomeNodes) {
      sentences.add("The affected messages are on " + String.join(" and ", nodes) + ".");
    }
    if (!state.isComplete()) {
      sentences.add("Parts of the channel may be missing from these numbers.");
    } else if (isDelivering(cause)) {
      sentences.add(trend(secondsLeft));
    }
    Duration oldest = age(state.value(Count.OLDEST));
    if (oldest.compareTo(OLD) >= 0) {
      sentences.add("The oldest message is %s old.".formatted(duration(oldest.toSeconds())));
    }
    return new Diagnosis(
        state.topic(),
        state.channel(),
        cause,
        !cause.isExpected() && secondsLeft.isEmpty(),
        String.join(" ", sentences),
        cause.remedy(state.topic(), state.channel()),
        nodes,
        state.sum(ChannelPart::waiting),
        rate(Trend::inRate),
        rate(Trend::outRate),
        secondsLeft,
        state.isComplete());
  }

  private long partsWithMessages() {
    return state.sum(part -> part.waiting() > 0 || part.consumers() > 0 ? 1 : 0);
  }

  /** Whether the rates matter. Otherwise, those of the last seconds would only mislead. */
  private static boolean isDelivering(Cause cause) {
    return cause.compareTo(Cause.UNREADABLE) > 0;
  }

  private String finding(Cause cause) {
    long waiting = state.sum(ChannelPart::waiting);
    String messages = count(waiting, "message");
    String has = "has " + messages + " waiting";
    String hasInFlight = has + " and " + grouped(state.sum(ChannelPart::inFlight)) + " in flight";
    return switch (cause) {
      case PARTITION_UNAVAILABLE ->
          hasUnavailablePartitions()
              ? "is unavailable in %d of its %d partitions, which no responding node leads"
                  .formatted(state.missingPartitions(), state.totalPartitions())
              : has + ", because a partition is frozen, is not ready or cannot write to the store";
      case TOPIC_PAUSED -> has + ", because its topic is paused";
      case PAUSED -> "is paused, with " + messages + " waiting";
      case DEAD_LETTERS -> "has " + count(waiting, "dead letter");
      case BLOCKED_KEYS ->
          "has %s and %s waiting"
              .formatted(count(state.value(Count.BLOCKED_KEYS), "blocked " + unit()), messages);
      case NO_CONSUMER -> "has " + messages + " and no consumer";
      case UNREADABLE -> has + ", and cannot read some of them from the archive or the store";
      case READ_AHEAD_LIMIT ->
          "has stopped reading ahead, because too many of its " + messages + " wait for their keys";
      case NOT_READY -> has + ", because its consumers are not ready (RDY 0) or are backing off";
      case TIMEOUTS -> hasInFlight + ", and its messages are timing out";
      case REQUEUES ->
          "%s and %s deferred, and its consumers requeue at least as many as they finish"
              .formatted(has, grouped(state.value(Count.DEFERRED)));
      case RATE_LIMIT -> has + ", because it has reached its rate limit or max-in-flight";
      case LOW_MEMORY -> has + ", because memory for deliveries is low";
      case DEAD_LETTER_TOPIC -> has + ", and its dead-letter topic has not accepted some of them";
      case BUSY_KEYS -> has + " behind earlier ones of the same " + unit();
      case FILTERED -> has + " that the filters of its ready consumers do not match";
      case IN_FLIGHT_LIMIT -> hasInFlight + ", and its consumers are at their in-flight limit";
      case SLOW_CONSUMERS -> hasInFlight + ", and its consumers are not keeping up";
      case OLD_MESSAGE -> "is keeping up, but its consumers have left a message unfinished";
      case UNKNOWN -> has + ", and the statistics do not show why";
      case CATCHING_UP -> has + " and is catching up";
    };
  }

  private String unit() {
    return state.parts().values().stream().anyMatch(BacklogRules::isByPartition)
        ? "partition"
        : "key";
  }

  private String trend(Optional<Long> secondsLeft) {
    Optional<Double> in = rate(Trend::inRate);
    if (in.isEmpty()) {
      return "Its rates are not known yet.";
    }
    return "It receives %s and finishes %s per second%s."
        .formatted(
            number(in.get()),
            number(rate(Trend::outRate).orElseThrow()),
            secondsLeft
                .map(left -> ", so the backlog will be gone in about " + duration(left))
                .orElse(""));
  }

  private static String number(double rate) {
    return String.format(Locale.ROOT, rate < 10 ? "%.1f" : "%,.0f", rate).replace(".0", "");
  }

  /** A duration in the largest unit of which it has at least two. */
  private static String duration(long seconds) {
    Duration time = Duration.ofSeconds(seconds);
    if (time.toHours() >= 2) {
      return time.toDays() >= 2 ? count(time.toDays(), "day") : count(time.toHours(), "hour");
    }
    return time.toMinutes() >= 2 ? count(time.toMinutes(), "minute") : count(seconds, "second");
  }
}
