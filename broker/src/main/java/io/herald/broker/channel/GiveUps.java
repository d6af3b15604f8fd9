package io.herald.broker.channel;

import static io.herald.broker.stats.Count.GAVE_UP;
import static io.herald.broker.stats.Count.GAVE_UP_AT;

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

/**
 * Counts and logs the FINs with which a client may have abandoned a message ({@link
 * ClientLibraries}). Runs in its {@link Channel}.
 */
final class GiveUps {
  /** What has become of such a message. */
  enum Fate {
    DEAD_LETTERED(
        "It is kept as a dead letter until you redrive or discard it; see"
            + " \"herald dead-letters %1$s %2$s\""),
    BLOCKED("It blocks its key until you run \"herald channel unblock %1$s %2$s\""),
    RETRIED(
        "It is delivered again as attempt 1, because the client may not publish to the dead-letter"
            + " topic. To get dead letters instead, run"
            + " \"herald channel config %1$s %2$s max-attempts=5\""),
    FINISHED("It is not kept, because its topic or channel is ephemeral");

    private final String explanation;

    Fate(String explanation) {
      this.explanation = explanation;
    }
  }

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

  void add(long offset, ClientStats client, Fate fate) {
    stats.add(GAVE_UP, 1);
    context.discarded(Discards.Reason.GAVE_UP, fate == Fate.FINISHED ? 1 : 0);
    stats.set(GAVE_UP_AT, NodeClock.nanos());
    if (latest.size() == LATEST_MAX) {
      latest.removeFirst();
    }
    latest.addLast(offset);
    String ending = LOG_LIMIT.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      warn(offset, client, fate, ending);
    }
  }

  private void warn(long offset, ClientStats client, Fate fate, String ending) {
    ChannelSpec spec = context.spec();
    context
        .log()
        .warn(
            "{}: the client \"{}\" at {} finished message {} after many attempts, and may have"
                + " abandoned it unprocessed. {}{}",
            spec,
            Printable.of(client.identity().userAgent(), TEXT_LENGTH_MAX),
            client.remoteAddress(),
            MessageId.toString(MessageId.of(spec.partition().index(), offset)),
            fate.explanation.formatted(spec.partition().topic(), spec.name()),
            ending);
  }

  /** The offsets of the latest messages that clients gave up on, in ascending order. */
  long[] latest() {
    return latest.stream().mapToLong(Long::longValue).sorted().distinct().toArray();
  }
}
