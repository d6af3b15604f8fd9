package io.herald.broker.inspect;

import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Searches one partition for the next messages to replay to a channel; returns {@link Selection}.
 *
 * @param search must name a partition, and search oldest first
 * @param max the maximum number of messages to select
 */
public record SelectForReplay(ChannelName channel, SearchMessages search, int max)
    implements PartitionRequest, Retryable {
  /** The publisher of a replay's copies. */
  public static final String PUBLISHER = "replay";

  /**
   * The numbers of matching messages that are not replayed.
   *
   * @param unfinished the channel has yet to deliver or finish them, so a copy would be a duplicate
   * @param expired older than the topic's TTL
   * @param copies made by an earlier replay or redrive. With their originals, they would multiply
   * @param canceled deferred messages that were canceled or replaced, as far as the channel knows
   */
  public record Omitted(long unfinished, long expired, long copies, long canceled) {
    public static final Omitted NONE = new Omitted(0, 0, 0, 0);

    public Omitted plus(Omitted more) {
      return new Omitted(
          unfinished + more.unfinished,
          expired + more.expired,
          copies + more.copies,
          canceled + more.canceled);
    }
  }

  /**
   * The messages to replay, oldest first.
   *
   * @param fromOffset where the search has started
   * @param nextOffset where to continue
   * @param isComplete whether the range has no more messages in this partition
   */
  public record Selection(
      List<StoredMessage> messages,
      Omitted omitted,
      long fromOffset,
      long nextOffset,
      boolean isComplete)
      implements PartitionResult {}

  @Override
  public int partition() {
    return search.partition();
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    long ttl = access.topic().settings().ttl().toMillis();
    long expiredTo = ttl > 0 ? NodeClock.millis() - ttl : 0;
    access.when(
        search.run(access, replyTo.cancellation()),
        replyTo,
        found ->
            access.when(
                access.<Selection>visit(
                    channel, replyTo, (of, seen) -> seen.complete(select(found, of, expiredTo))),
                replyTo,
                replyTo::answer));
  }

  private Selection select(SearchFound found, ChannelAccess of, long expiredToMillis) {
    ChannelView view = new ChannelView(channel, of);
    List<StoredMessage> selected = new ArrayList<>();
    long unfinished = 0;
    long expired = 0;
    long copies = 0;
    long canceled = 0;
    long next = found.range().nextOffset();
    boolean isComplete = found.range().isComplete();
    for (StoredMessage hit : found.hits()) {
      ChannelTrace trace =
          view.trace(MessageId.offset(hit.id()), hit.dueMillis())
              .checkedAgainst(of.ledger().reminders().markers(), hit);
      if (!hit.isFor(channel)) {
        continue;
      } else if (isCopy(hit)) {
        copies++;
      } else if (trace.outcome().equals(Optional.of(Outcome.CANCELED))) {
        canceled++;
      } else if (isUnfinished(trace)) {
        unfinished++;
      } else if (ttlStartMillis(hit) < expiredToMillis) {
        expired++;
      } else if (selected.size() < max) {
        selected.add(hit);
      } else {
        next = MessageId.offset(hit.id());
        isComplete = false;
        break;
      }
    }
    Omitted omitted = new Omitted(unfinished, expired, copies, canceled);
    return new Selection(selected, omitted, found.range().fromOffset(), next, isComplete);
  }

  /** Imported messages are also for one channel, but they have no original in the log. */
  private static boolean isCopy(StoredMessage message) {
    return message.audience().isPresent()
        && (message.publishedBy().isEmpty() || message.publishedBy().equals(PUBLISHER));
  }

  private static boolean isUnfinished(ChannelTrace trace) {
    return switch (trace.state()) {
      case HELD, UNREAD, WAITING, WAITING_FOR_KEY, BLOCKED, FETCHING, IN_FLIGHT, DEFERRED -> true;
      case BEFORE_START, OTHER_CHANNEL, DEAD_LETTERING, FINISHED, DEAD_LETTERED, EXPIRED -> false;
    };
  }

  private static long ttlStartMillis(StoredMessage message) {
    return Math.max(TimeUnit.NANOSECONDS.toMillis(message.publishedNanos()), message.dueMillis());
  }
}
