package io.herald.broker.inspect;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.delivery.Limits;
import io.herald.broker.delivery.Outcomes.Ending;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.persistence.timeline.MessageEvent;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * The state of a message in one channel.
 *
 * @param attempts number of deliveries, 0 to 65,535; also 0 if no longer known
 * @param clientId the ID of the client that has it in flight, as in /stats; otherwise empty
 * @param hostname that client's hostname, as in /stats
 * @param remoteAddress that client's address, {@code host:port}
 * @param sinceMillis in flight: when it was delivered; finished: when it ended, if that is known;
 *     in epoch milliseconds, otherwise 0
 * @param untilMillis in flight: when it times out; deferred: when it is due; in epoch milliseconds,
 *     otherwise 0
 * @param timeline recorded events, oldest first
 * @param outcome how a message in the state {@link State#FINISHED} has ended
 * @param reason why it is blocked or being dead-lettered
 * @param mayBeDeadLettered whether the channel no longer knows if it has dead-lettered the message
 * @param isWithheld whether it seems past its TTL while the clock is in doubt. This is not a state,
 *     because a node of an earlier release must be able to read the trace
 */
public record ChannelTrace(
    ChannelName channel,
    State state,
    int attempts,
    String clientId,
    String hostname,
    String remoteAddress,
    long sinceMillis,
    long untilMillis,
    List<TraceEvent> timeline,
    Optional<Outcome> outcome,
    Optional<String> reason,
    boolean mayBeDeadLettered,
    boolean isWithheld) {

  private static final Set<State> UNDELIVERED =
      Set.of(
          State.HELD,
          State.UNREAD,
          State.DEFERRED,
          State.WAITING,
          State.WAITING_FOR_KEY,
          State.FETCHING);

  /** The trace of a message about which only the state and any due time are known. */
  static ChannelTrace of(ChannelName channel, State state, long dueMillis) {
    return of(channel, state, 0, dueMillis, List.of());
  }

  private static ChannelTrace of(
      ChannelName channel, State state, int attempts, long dueMillis, List<TraceEvent> timeline) {
    return new ChannelTrace(
        channel,
        state,
        attempts,
        "",
        "",
        "",
        0,
        dueMillis,
        timeline,
        Optional.empty(),
        Optional.empty(),
        false,
        false);
  }

  /**
   * The state as users see it. A message is {@code finished} only if a consumer is known to have
   * finished it, either from the channel's cursor or from the timeline.
   */
  public String word() {
    if (isWithheld) {
      return "withheld";
    } else if (state != State.FINISHED) {
      return state.name().toLowerCase(Locale.ROOT);
    }
    Outcome known = outcome.orElse(Outcome.ENDED);
    if (known != Outcome.ENDED || timeline.isEmpty()) {
      return known.word();
    }
    TraceEvent last = timeline.get(timeline.size() - 1);
    // The last recorded event is the outcome, unless it is a FIN past the attempt limit of common
    // client libraries. They also send that FIN when they discard a message unprocessed.
    return last.isFinal() && !(last.isFinish() && last.attempts() > Limits.CLIENT_ATTEMPTS)
        ? last.what()
        : known.word();
  }

  ChannelTrace with(List<TimelineEntry> happened) {
    return with(happened.stream().map(TraceEvent::of).toList(), isWithheld);
  }

  private ChannelTrace with(List<TraceEvent> events, boolean withheld) {
    return new ChannelTrace(
        channel,
        state,
        attempts,
        clientId,
        hostname,
        remoteAddress,
        sinceMillis,
        untilMillis,
        events,
        outcome,
        reason,
        mayBeDeadLettered,
        withheld);
  }

  /** Shows a waiting message as withheld if its TTL began at or before {@code withheldTo}. */
  ChannelTrace withheldIfOld(long bornMillis, long withheldTo) {
    boolean isWaiting =
        UNDELIVERED.contains(state) && state != State.HELD && state != State.DEFERRED;
    return isWaiting && bornMillis <= withheldTo ? with(timeline, true) : this;
  }

  /** Adds what only the log knows about an unread message: its due time and earlier attempts. */
  ChannelTrace completedBy(StoredMessage message, long nowMillis) {
    boolean isDeferred = message.dueMillis() > nowMillis;
    if (state != State.UNREAD || (!isDeferred && message.originAttempts() == 0)) {
      return this;
    }
    return isDeferred
        ? of(channel, State.DEFERRED, message.originAttempts(), message.dueMillis(), timeline)
        : of(channel, State.WAITING, message.originAttempts(), 0, timeline);
  }

  /** Shows a message as canceled if the channel will drop it as soon as it reads it. */
  ChannelTrace checkedAgainst(CanceledKeys markers, StoredMessage message) {
    boolean isCanceled =
        UNDELIVERED.contains(state)
            && attempts == 0
            && message.dueMillis() > 0
            && markers.cancels(message.key(), MessageId.offset(message.id()));
    return isCanceled ? ended(channel, new Ending(Outcome.CANCELED, 0), false) : this;
  }

  static ChannelTrace ended(ChannelName channel, Ending ending, boolean mayBeDeadLettered) {
    return new ChannelTrace(
        channel,
        State.FINISHED,
        0,
        "",
        "",
        "",
        ending.atMillis(),
        0,
        List.of(),
        Optional.of(ending.outcome()),
        Optional.empty(),
        mayBeDeadLettered,
        false);
  }

  /** The trace of a message that is for another channel. */
  static ChannelTrace notFor(ChannelName channel) {
    return of(channel, State.OTHER_CHANNEL, 0);
  }

  public enum State {
    /** The channel started after this message and never receives it. */
    BEFORE_START,
    /** Not yet passed to the channel, because the topic is paused. */
    HELD,
    /** Not read yet, because earlier messages come first. */
    UNREAD,
    /** Ready for delivery: requeued, timed out, or deferred and now due. */
    WAITING,
    /** Waiting for an earlier message with the same ordering key. */
    WAITING_FOR_KEY,
    /** Has failed, and blocks its ordering key until an operator retries or skips it. */
    BLOCKED,
    /** Being fetched from the log, to be delivered next. */
    FETCHING,
    IN_FLIGHT,
    DEFERRED,
    /** Published for another channel only. */
    OTHER_CHANNEL,
    /** Has exhausted its attempts and is being moved to the dead-letter topic. */
    DEAD_LETTERING,
    /** Will not be delivered again; {@link ChannelTrace#word} tells why. */
    FINISHED,
    DEAD_LETTERED,
    EXPIRED
  }

  /**
   * An event in the timeline of a traced message in a channel.
   *
   * @param atMillis the time, in epoch milliseconds
   * @param what the event as one word, such as {@code delivered}
   * @param attempts number of deliveries so far
   * @param clientId the ID of the client that had it in flight, as in /stats; may be empty
   * @param remoteAddress that client's address, {@code host:port}
   */
  public record TraceEvent(
      long atMillis, String what, int attempts, String clientId, String remoteAddress) {
    private static final String FINISHED = word(MessageEvent.FINISHED);

    static TraceEvent of(TimelineEntry entry) {
      return new TraceEvent(
          entry.atMillis(),
          word(entry.event()),
          entry.attempts(),
          entry.clientId(),
          entry.remoteAddress());
    }

    private static String word(MessageEvent event) {
      return event.name().toLowerCase(Locale.ROOT);
    }

    private boolean isFinal() {
      return isFinish()
          || what.equals(word(MessageEvent.EXPIRED))
          || what.equals(word(MessageEvent.DEAD_LETTERED));
    }

    public boolean isFinish() {
      return what.equals(FINISHED);
    }
  }
}
