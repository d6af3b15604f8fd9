package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I1_KEPT;
import static io.herald.multijvm.faults.history.Invariant.I3_SETTLED;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/**
 * A channel's filtered replays. I1 and I3: each gives the channel one copy of every selected
 * message that it would not deliver otherwise. A copy has the same body and a new ID. Thread-safe.
 */
public final class Replays {
  private record Replay(Call call, Function<Message, Effect> selected) {
    boolean mayCopy(Message message, long at) {
      return call.overlaps(message.publish.begin, at) && selected.apply(message) != Effect.NONE;
    }
  }

  private final ChannelHistory channel;
  private final List<Replay> all = new CopyOnWriteArrayList<>();

  Replays(ChannelHistory channel) {
    this.channel = channel;
  }

  public void add(Call call, Function<Message, Effect> selected) {
    all.add(new Replay(call, selected));
  }

  int count() {
    return all.size();
  }

  boolean mayHaveCopied(Message message, long at) {
    return !all.isEmpty()
        && channel.isAudienceOf(message)
        && all.stream().anyMatch(each -> each.mayCopy(message, at));
  }

  void check(Limits limits, Violations violations) {
    for (Message message : all.isEmpty() ? List.<Message>of() : channel.topic.messages) {
      if (!message.publish.isOk() || message.isDoubtful) {
        continue;
      }
      List<Receipt> copies =
          channel.receiptsOf(message).stream().filter(each -> !each.isOriginal()).toList();
      if (copies.stream().map(each -> each.id).distinct().count() > copiesMax(message)) {
        violations.add(I3_SETTLED, "replayed too often, or while unfinished: " + copies);
      }
      for (Replay replay : all) {
        if (isDeliveryDue(replay, message, limits)
            && copies.stream().noneMatch(each -> each.receivedAt >= replay.call().begin)) {
          violations.add(
              I1_KEPT,
              "the replay at %d has left out %s on %s"
                  .formatted(replay.call().begin, message, channel));
        }
      }
    }
  }

  private long copiesMax(Message message) {
    long now = channel.topic.history.now();
    if (channel.mayBeDeadLetter(message, now)) {
      return Long.MAX_VALUE;
    }
    return all.stream()
        .filter(each -> each.mayCopy(message, now))
        .filter(
            each ->
                !channel.isOwed(
                    message, channel.topic.history.knownAt(each.call().begin), each.call().end()))
        .count();
  }

  /** Whether a replay has copied a message, and the channel has then drained without a discard. */
  private boolean isDeliveryDue(Replay replay, Message message, Limits limits) {
    Call call = replay.call();
    TopicHistory topic = channel.topic;
    long drainedAt =
        channel.drains.stream()
            .filter(each -> each.begin > call.end())
            .mapToLong(Call::end)
            .min()
            .orElse(0);
    return call.isOk()
        && drainedAt > 0
        && message.publish.end() < call.begin
        && replay.selected().apply(message) == Effect.CERTAIN
        && channel.isAudienceOf(message)
        && topic.retains(message, call)
        && !topic.mayLoseStoredFins
        && channel.hasFinished(message, call.begin, call.end(), limits)
        && !channel.mayBeCopied(message, call.begin - 1)
        && !topic.mayHaveRemoved(message, drainedAt)
        && !channel.outcomes.isPossible(message, "canceled", call.begin, limits)
        && channel.keepsAll(call.begin, drainedAt);
  }
}
