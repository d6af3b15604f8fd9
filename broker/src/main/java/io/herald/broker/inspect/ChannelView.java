package io.herald.broker.inspect;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.Outcomes.Ending;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.name.ChannelName;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Describes the states of a channel's messages, including which clients have them in flight. */
public final class ChannelView {
  private static final Comparator<Deferral> BY_DUE_TIME =
      Comparator.comparingLong(Deferral::dueMillis).thenComparing(Deferral::offset);

  private final ChannelName name;
  private final ChannelAccess channel;
  private final LedgerView view;
  private final Map<Long, ClientStats> clients;

  public ChannelView(ChannelName name, ChannelAccess channel) {
    this.name = name;
    this.channel = channel;
    this.view = channel.ledger().view();
    this.clients = channel.clients();
  }

  /** The state of a message in this channel; {@code dueMillis} is its due time in the log, or 0. */
  ChannelTrace trace(long offset, long dueMillis) {
    if (!channel.ledger().parked().contains(offset, dueMillis)) {
      return trace(offset);
    }
    return dueMillis > NodeClock.millis()
        ? ChannelTrace.of(name, State.DEFERRED, dueMillis)
        : ChannelTrace.of(name, State.WAITING, 0);
  }

  /** The state of a message. For a deferred message that is not in memory, use the overload. */
  public ChannelTrace trace(long offset) {
    MessageState seen = view.at(offset);
    if (seen.place() == Place.FINISHED) {
      return ended(offset);
    }
    State state =
        seen.place() == Place.UNREAD && offset >= channel.readableTo()
            ? State.HELD
            : State.valueOf(seen.place().name());
    ClientStats client = clients.get(seen.consumer());
    return new ChannelTrace(
        name,
        state,
        seen.attempts(),
        client == null ? "" : client.identity().clientId(),
        client == null ? "" : client.identity().hostname(),
        client == null ? "" : client.remoteAddress(),
        seen.sinceMillis(),
        seen.untilMillis(),
        List.of(),
        Optional.empty(),
        Optional.of(view.failureReason(offset)).filter(why -> !why.isEmpty()),
        false,
        false);
  }

  private ChannelTrace ended(long offset) {
    Ending ending = view.ending(offset);
    boolean isUnknown = ending.outcome() == Outcome.ENDED;
    if (isUnknown && offset < channel.startOffset()) {
      return ChannelTrace.of(name, State.BEFORE_START, 0);
    }
    return ChannelTrace.ended(name, ending, isUnknown && view.mayBeDeadLettered(offset));
  }

  /** Up to {@code limit} messages in a state, after skipping the first {@code passed}. */
  Listed peek(PeekState state, int passed, int limit) {
    int end = passed + limit;
    long total =
        switch (state) {
          case READY -> channel.depth();
          case INFLIGHT -> channel.ledger().inFlightCount();
          case DEFERRED -> channel.deferred();
          case WAITING_FOR_KEY -> view.ordering().waitingForKey();
          case BLOCKED -> view.ordering().blockedKeys();
          case GAVE_UP -> channel.gaveUp().length;
        };
    Stream<Peeked> messages =
        switch (state) {
          case READY -> traced(ready(end));
          case INFLIGHT -> traced(view.inFlight(end));
          case DEFERRED -> deferred(end);
          case WAITING_FOR_KEY -> traced(view.waitingForKey((int) Math.min(end, total)));
          case BLOCKED -> traced(view.blocked(end));
          case GAVE_UP -> traced(channel.gaveUp());
        };
    boolean isPartial = state == PeekState.DEFERRED && spans().anyMatch(span -> span.count() > 1);
    return new Listed(
        messages.skip(passed).limit(limit).toList(),
        total,
        isPartial,
        channel.ledger().reminders().markers(),
        channel.ledger().order().withholdsTo());
  }

  private Stream<Peeked> traced(long[] offsets) {
    return Arrays.stream(offsets).mapToObj(offset -> new Peeked(offset, trace(offset)));
  }

  private long[] ready(int limit) {
    long[] waiting =
        Stream.of(view.waiting(limit), view.blocked(limit), view.waitingForKey(limit))
            .flatMapToLong(Arrays::stream)
            .limit(limit)
            .toArray();
    long[] ready = Arrays.copyOf(waiting, limit);
    int count = waiting.length;
    OffsetRanges unread = channel.unreadReady();
    for (int range = 0; range < unread.rangeCount() && count < limit; range++) {
      for (long at = unread.start(range); at < unread.end(range) && count < limit; at++) {
        ready[count++] = at;
      }
    }
    return Arrays.copyOf(ready, count);
  }

  /** Whether a message is unread. Returns false if it was cancelled before it was read. */
  private boolean isUnread(long offset) {
    return view.at(offset).place() == Place.UNREAD;
  }

  /**
   * Lists deferred messages, earliest due time first. Deferred messages that are not in memory are
   * tracked as offset ranges, and only the earliest message of each range is listed.
   */
  private Stream<Peeked> deferred(int limit) {
    long now = NodeClock.millis();
    Stream<Deferral> single =
        Arrays.stream(view.deferred(limit))
            .mapToObj(offset -> new Deferral(offset, view.at(offset).untilMillis()));
    Stream<Deferral> firstOfSpans =
        spans()
            .filter(span -> span.dueMillis() > now)
            .filter(span -> span.contains(span.dueOffset(), span.dueMillis()))
            .filter(
                span -> span.from() < channel.ledger().readOffset() || isUnread(span.dueOffset()))
            .map(span -> new Deferral(span.dueOffset(), span.dueMillis()));
    return Stream.concat(single, firstOfSpans)
        .sorted(BY_DUE_TIME)
        .map(each -> new Peeked(each.offset(), traceOf(each)));
  }

  private ChannelTrace traceOf(Deferral message) {
    boolean isInMemory = view.at(message.offset()).place() == Place.DEFERRED;
    return trace(message.offset(), isInMemory ? 0 : message.dueMillis());
  }

  private Stream<DeferredSpan> spans() {
    return Stream.concat(
        channel.ledger().parked().spans().stream(), channel.unreadDeferred().stream());
  }

  private record Deferral(long offset, long dueMillis) {}

  /** A page of messages and their total count. If {@code isPartial}, the page may have gaps. */
  record Listed(
      List<Peeked> messages,
      long total,
      boolean isPartial,
      CanceledKeys markers,
      long withheldTo) {}

  /** A message whose body has not been read yet. */
  record Peeked(long offset, ChannelTrace trace) {}
}
