package io.herald.multijvm.faults.history;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * I11: a trace says how a retained message has ended in a channel, also after restarts and
 * failovers. The states are those of docs/reference/message-states.md. Thread-safe.
 */
public final class Outcomes {
  private record Cause(Call call, String state) {}

  private final ChannelHistory channel;
  private final TopicHistory topic;
  private final List<Cause> causes = new CopyOnWriteArrayList<>();

  Outcomes(ChannelHistory channel) {
    this.channel = channel;
    this.topic = channel.topic;
  }

  /** Records a request that may leave unfinished messages in this state. */
  public void mayCause(Call call, String state) {
    causes.add(new Cause(call, state));
  }

  /** Checks the state that a query has returned, which began at some time and has just ended. */
  public void check(Message message, String state, long askedAt, Limits limits) {
    if (!isPossible(message, state, topic.history.knownAt(askedAt), limits)) {
      throw new Finding(
          Invariant.I11_REMEMBERED,
          "%s is traced as %s on %s: %s"
              .formatted(message, state, channel, channel.receiptsOf(message)));
    }
  }

  boolean isPossible(Message message, String state, long from, Limits limits) {
    long now = topic.history.now();
    long published = message.publish.begin;
    return switch (state) {
      case "ended" -> // a crash may have interrupted the request, or lost a cursor write
          topic.mayLoseStoredFins
              || causes.stream()
                  .anyMatch(each -> !each.call().isOk() && each.call().overlaps(published, now));
      case "finished" ->
          channel.receiptsOf(message).stream().anyMatch(it -> it.isOriginal() && it.hasFin());
      case "emptied" -> isCaused(message, state, limits);
      case "skipped" ->
          isCaused(message, state, limits)
              || channel.settings.between("skip", published, now).contains("true");
      case "canceled" ->
          isCaused(message, state, limits) || topic.cancellations.mayCover(message, now);
      case "dropped", "lost" ->
          isCaused(message, "emptied", limits) || topic.mayHaveRemoved(message, now);
      case "expired" -> topic.mayHaveExpired(message, now);
      case "filtered" -> !channel.settings.isUnset("unwanted", published, now);
      case "dead_lettered", "redriven" -> channel.mayBeDeadLetter(message, now);
      case "other_channel" -> !channel.isAudienceOf(message);
      case "before_start" -> !channel.isOwed(message, from, now);
      default -> channel.mayBeUnfinished(message, from, now) || topic.mayLoseStoredFins;
    };
  }

  /** A request explains nothing if the message was finished before it, or delivered after it. */
  private boolean isCaused(Message message, String state, Limits limits) {
    History history = topic.history;
    List<Receipt> receipts =
        channel.receiptsOf(message).stream().filter(Receipt::isOriginal).toList();
    boolean areReceiptsBinding =
        !receipts.isEmpty()
            && history.restores.isEmpty()
            && !history.wasDiskSmall
            && !topic.mayLoseStoredFins
            && !channel.mayBeCopied(message, history.now());
    for (Cause cause : causes) {
      Call call = cause.call();
      if (cause.state().equals(state)
          && call.overlaps(message.publish.begin, history.now())
          && !(areReceiptsBinding && isRefuted(call, receipts.get(receipts.size() - 1), limits))) {
        return true;
      }
    }
    return false;
  }

  private boolean isRefuted(Call call, Receipt last, Limits limits) {
    return call.end() < Math.min(last.sentAfter(), topic.history.knownAt(last.receivedAt))
        || (last.hasFin() && channel.hasFinished(last.message, call.begin, call.end(), limits));
  }
}
