package io.herald.broker.inspect;

import io.herald.persistence.timeline.MessageEvent;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Locale;

/**
 * The state of a message in one channel.
 *
 * @param attempts number of deliveries, 0 to 65,535; 0 also if no longer known
 * @param clientId of the client that holds it, as in /stats; empty unless it is in flight
 * @param hostname of that client, as in /stats
 * @param remoteAddress of that client, {@code host:port}
 * @param sinceMillis when it was delivered, in milliseconds since 1970; 0 unless it is in flight
 * @param untilMillis in flight: when it times out; deferred: when it is due; in milliseconds since
 *     1970, else 0
 * @param timeline recorded events, oldest first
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
    List<TraceEvent> timeline) {

  ChannelTrace with(List<TimelineEntry> happened) {
    return new ChannelTrace(
        channel,
        state,
        attempts,
        clientId,
        hostname,
        remoteAddress,
        sinceMillis,
        untilMillis,
        happened.stream().map(TraceEvent::of).toList());
  }

  /** The same trace for an unread message that, according to the log, is deferred. */
  ChannelTrace publishedFor(long dueMillis, long nowMillis) {
    return state == State.UNREAD && dueMillis > nowMillis
        ? new ChannelTrace(channel, State.DEFERRED, 0, "", "", "", 0, dueMillis, timeline)
        : this;
  }

  /** The trace of a message that is for another channel. */
  static ChannelTrace notFor(ChannelName channel) {
    return new ChannelTrace(channel, State.NOT_FOR_IT, 0, "", "", "", 0, 0, List.of());
  }

  public enum State {
    /** The channel began after this message and never gets it. */
    BEFORE_START,
    /** Held at the topic, which is paused. */
    HELD,
    /** Not read yet, because earlier messages come first. */
    UNREAD,
    /** Ready for delivery: requeued, timed out, or deferred and now due. */
    WAITING,
    /** Being fetched from the log, to be delivered next. */
    FETCHING,
    IN_FLIGHT,
    DEFERRED,
    /** Published for another channel only. */
    NOT_FOR_IT,
    /** Has used up its attempts and is being moved to the dead-letter topic. */
    BURYING,
    /** Finished by a client, removed by emptying the channel, or skipped by sampling. */
    FINISHED,
    DEAD_LETTERED,
    EXPIRED
  }

  /**
   * One thing that happened to a traced message in a channel.
   *
   * @param atMillis when, in milliseconds since 1970
   * @param what happened, in one word such as {@code delivered}
   * @param attempts number of deliveries so far
   * @param clientId of the client that had it in flight, as in /stats; may be empty
   * @param remoteAddress of that client, {@code host:port}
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

    /** Whether a client finished the message. */
    public boolean isFinish() {
      return what.equals(FINISHED);
    }
  }
}
