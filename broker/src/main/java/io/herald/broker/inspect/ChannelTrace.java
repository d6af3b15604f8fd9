package io.herald.broker.inspect;

import io.herald.persistence.timeline.MessageEvent;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Locale;

/**
 * The state of a message in one channel.
 *
 * @param attempts number of deliveries, 0 to 65,535; also 0 if no longer known
 * @param clientId the ID of the client that holds it, as in /stats; empty unless it is in flight
 * @param hostname that client's hostname, as in /stats
 * @param remoteAddress that client's address, {@code host:port}
 * @param sinceMillis when it was delivered, in epoch milliseconds; 0 unless it is in flight
 * @param untilMillis in flight: when it times out; deferred: when it is due; in epoch milliseconds,
 *     otherwise 0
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

  /** A copy of this trace for an unread message that the log shows as deferred. */
  ChannelTrace publishedFor(long dueMillis, long nowMillis) {
    return state == State.UNREAD && dueMillis > nowMillis
        ? new ChannelTrace(channel, State.DEFERRED, 0, "", "", "", 0, dueMillis, timeline)
        : this;
  }

  /** The trace of a message that is for another channel. */
  static ChannelTrace notFor(ChannelName channel) {
    return new ChannelTrace(channel, State.OTHER_CHANNEL, 0, "", "", "", 0, 0, List.of());
  }

  public enum State {
    /** The channel started after this message and never receives it. */
    BEFORE_START,
    /** Held at the topic, which is paused. */
    HELD,
    /** Not read yet, because earlier messages come first. */
    UNREAD,
    /** Ready for delivery: requeued, timed out, or deferred and now due. */
    WAITING,
    /** Waiting for an earlier message with the same ordering key. */
    WAITING_FOR_KEY,
    /** Has failed, and holds its ordering key until an operator retries or skips it. */
    BLOCKED,
    /** Being fetched from the log, to be delivered next. */
    FETCHING,
    IN_FLIGHT,
    DEFERRED,
    /** Published for another channel only. */
    OTHER_CHANNEL,
    /** Has exhausted its attempts and is being moved to the dead-letter topic. */
    DEAD_LETTERING,
    /** Finished by a client, removed by emptying the channel, or skipped by sampling. */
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

    /** Whether a client finished the message. */
    public boolean isFinish() {
      return what.equals(FINISHED);
    }
  }
}
