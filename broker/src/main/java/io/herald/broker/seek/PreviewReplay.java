package io.herald.broker.seek;

import io.herald.broker.delivery.Seek;
import io.herald.broker.history.LogExtent;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.request.SeekResult;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.GoDuration;
import io.herald.config.ChannelSettings;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Asks which messages a channel would not deliver if it continued at the destinations; returns
 * {@link Undelivered}.
 *
 * @param channel empty = a channel that is about to be created
 */
public record PreviewReplay(Optional<ChannelName> channel, List<Destination> destinations)
    implements PartitionRequest, Retryable {
  private static final String EXPIRY =
      "messages older than the topic's ttl of %s %s instead of being delivered, unless a delay"
          + " has made them due later; to replay them, raise the ttl before you rewind";

  /**
   * The part of a replay that will not reach a consumer.
   *
   * @param count the number of finished messages that would be read again, but not delivered
   * @param warnings why, and what else may not be delivered
   */
  public record Undelivered(long count, List<String> warnings) implements PartitionResult {}

  @Override
  public int[] partitionsIn(TopicSpec topic) {
    return destinations.stream().mapToInt(Destination::partition).toArray();
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    long offset = Destination.in(destinations, access.id().index()).offset();
    Duration ttl = access.topic().settings().ttl();
    access.when(
        expiredTo(access, offset, ttl),
        replyTo,
        found -> {
          long expiredTo = found.orElse(offset);
          List<String> warnings = new ArrayList<>();
          if (found.isEmpty() || expiredTo > offset) {
            warnings.add(
                EXPIRY.formatted(
                    GoDuration.format(ttl), found.isEmpty() ? "may expire" : "expire"));
          }
          if (channel.isEmpty()) {
            replyTo.answer(new Undelivered(0, warnings));
            return;
          }
          ChannelSettings settings = access.topic().settings(channel.get());
          LogExtent extent = access.extent();
          CompletableFuture<Undelivered> inChannel =
              access.visit(
                  channel.get(),
                  replyTo,
                  (of, seen) ->
                      seen.complete(in(of, settings, extent, offset, expiredTo, warnings)));
          access.when(inChannel, replyTo, replyTo::answer);
        });
  }

  /** The end of the expired messages from an offset on; empty if it is unknown. */
  private static CompletionStage<OptionalLong> expiredTo(
      PartitionAccess access, long offset, Duration ttl) {
    long cutoffNanos = NodeClock.nanos() - ttl.toNanos();
    return ttl.isZero() || offset >= access.tail()
        ? CompletableFuture.completedFuture(OptionalLong.of(offset))
        : access.history().firstFromIfAvailable(offset, cutoffNanos);
  }

  private static Undelivered in(
      ChannelAccess channel,
      ChannelSettings settings,
      LogExtent extent,
      long offset,
      long expiredTo,
      List<String> ofTtl) {
    long replayed = replayed(channel, offset);
    if (replayed == 0) {
      return new Undelivered(0, List.of());
    } else if (settings.skip()) {
      return new Undelivered(
          replayed, List.of("the channel has skip=true, so it delivers none of the messages"));
    }
    List<String> warnings = new ArrayList<>(ofTtl);
    if (channel.clients().values().stream().anyMatch(each -> each.identity().sampleRate() > 0)) {
      warnings.add("a consumer has a sample rate, so fewer messages may be delivered");
    }
    if (settings.unwanted() == ChannelSettings.Unwanted.FINISH) {
      warnings.add("the channel has unwanted=finish, so it delivers only what the filters match");
    }
    OffsetRanges ignored = channel.restores().gaps().union(channel.foreign());
    long removed = extent.compactedAway(expiredTo, channel.ledger().readOffset(), ignored);
    return new Undelivered(replayed - replayed(channel, expiredTo) + removed, warnings);
  }

  private static long replayed(ChannelAccess channel, long offset) {
    return SeekResult.from(channel, Seek.skipTo(offset)).replayed();
  }
}
