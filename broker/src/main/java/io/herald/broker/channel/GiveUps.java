package io.herald.broker.channel;

import static io.herald.broker.stats.Count.GAVE_UP;
import static io.herald.broker.stats.Count.GAVE_UP_AT;

import io.herald.broker.request.ChannelAccess;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.Discards;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.protocol.message.MessageId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Records the messages that a consumer has probably discarded. By default, go-nsq and pynsq finish
 * a message at its sixth attempt without calling the handler. That cannot be distinguished from a
 * success, so the message stays finished. Runs in its {@link Channel}.
 */
final class GiveUps {
  /** The attempt at which go-nsq and pynsq discard a message by default. */
  static final int ATTEMPT = ChannelAccess.GIVE_UP_ATTEMPT;

  private static final int LATEST_MAX = 100;
  private static final int TEXT_LENGTH_MAX = 100;
  private static final LogLimit LOG_LIMIT = new LogLimit(10, Duration.ofMinutes(1));

  private final ChannelContext context;
  private final Counts stats;
  private final Deque<Long> latest = new ArrayDeque<>(0); // offsets, oldest first

  GiveUps(ChannelContext context, Counts stats) {
    this.context = context;
    this.stats = stats;
  }

  /** How to turn off a client library's attempt limit; empty if it is not known to have one. */
  static Optional<String> remedy(String userAgent) {
    if (userAgent.contains("go-nsq/")) {
      return Optional.of("MaxAttempts = 0 (in NSQ's tools, --consumer-opt=max_attempts,0)");
    }
    return userAgent.contains("pynsq/") ? Optional.of("max_tries=0") : Optional.empty();
  }

  /** Records that go-nsq or pynsq has finished a message at the attempt where it gives up. */
  void add(long offset, ClientStats client) {
    stats.add(GAVE_UP, 1);
    context.discarded(Discards.Reason.GAVE_UP, 1);
    stats.set(GAVE_UP_AT, NodeClock.nanos());
    if (latest.size() == LATEST_MAX) {
      latest.removeFirst();
    }
    latest.addLast(offset);
    String ending = LOG_LIMIT.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      warn(offset, client, ending);
    }
  }

  private void warn(long offset, ClientStats client, String ending) {
    ChannelSpec spec = context.spec();
    String id = MessageId.toString(MessageId.of(spec.partition().index(), offset));
    String userAgent = client.identity().userAgent();
    context
        .log()
        .warn(
            "{}: {} at {} finished message {} at its sixth attempt, and has probably discarded it"
                + " unprocessed, because this client gives up after five attempts by default. Set"
                + " {} in the client, and max-attempts on the channel to get dead letters instead."
                + " Show the message with \"herald trace {} {}\", and the latest such messages with"
                + " \"herald channel peek {} {} --state=gave_up\"{}",
            spec,
            Printable.of(userAgent, TEXT_LENGTH_MAX),
            client.remoteAddress(),
            id,
            remedy(userAgent).orElseThrow(),
            spec.partition().topic(),
            id,
            spec.partition().topic(),
            spec.name(),
            ending);
  }

  /** The offsets of the latest messages that clients gave up on, in ascending order. */
  long[] latest() {
    return latest.stream().mapToLong(Long::longValue).sorted().distinct().toArray();
  }
}
