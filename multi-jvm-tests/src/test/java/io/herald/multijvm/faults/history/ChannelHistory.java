package io.herald.multijvm.faults.history;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * What a channel has delivered, and what it may contain. For each message, a {@link Register} says
 * whether it is unfinished.
 *
 * <p>A dead letter counts as unfinished until a consumer has finished its redriven copy, which has
 * the same body and a new ID. Thread-safe.
 */
public final class ChannelHistory {
  /**
   * How long a leader may keep delivering to a consumer that has left during a fault. Nodes compare
   * their subscriptions every 5 s, and the fault can lose one comparison.
   */
  private static final long LOST_CONSUMER_MILLIS = 10_000;

  /** A request that makes some messages unfinished or finished. */
  private record Change(Call call, boolean isUnfinished, Function<Message, Effect> effect) {}

  /** The messages that were unfinished when an administrator began to discard all of them. */
  private record Backlog(Call discard, Set<Message> messages) {}

  public final TopicHistory topic;
  public final String name;
  public final Settings settings;
  public final Register<Boolean> exists;
  public final Register<Boolean> isPaused;
  public final Replays replays;
  public final Outcomes outcomes;

  /** In the order of their arrival. */
  final List<Receipt> receipts = new ArrayList<>();

  final List<ConsumerSession> sessions = new CopyOnWriteArrayList<>();

  /** The calls during which it and its dead-letter topic were empty. */
  final List<Call> drains = new CopyOnWriteArrayList<>();

  private final History history;
  private final Map<Message, List<Receipt>> byMessage = new HashMap<>();
  private final List<Change> changes = new CopyOnWriteArrayList<>();
  private final List<Call> rewinds = new CopyOnWriteArrayList<>();

  private final List<Backlog> backlogs = new CopyOnWriteArrayList<>();

  /** Calls other than faults that can take a message away from its consumer or bring it back. */
  private final List<Call> interruptions = new CopyOnWriteArrayList<>();

  /** Consumers that may have left with messages that they had not even read. */
  private final List<Call> departures = new CopyOnWriteArrayList<>();

  /** Consumers that filter, or whose deliveries are not recorded. */
  private final List<Call> hiddenConsumers = new CopyOnWriteArrayList<>();

  private volatile boolean mayHaveSkippedBlocked;

  ChannelHistory(TopicHistory topic, String name) {
    this.topic = topic;
    this.name = name;
    this.history = topic.history;
    this.settings = new Settings(history, true);
    this.exists = new Register<>(history, false);
    this.isPaused = new Register<>(history, false);
    this.replays = new Replays(this);
    this.outcomes = new Outcomes(this);
  }

  // Recording

  /** A topic's first channel receives the messages that are waiting. */
  public void create(Call call) {
    exists.write(call, true);
    changes.add(new Change(call, true, message -> inherits(message, call)));
  }

  private Effect inherits(Message message, Call creation) {
    if (exists.is(true, creation.begin, creation.end())
        || !topic.mayWithhold(message, creation)
        || !topic.mayRetain(message, creation)) {
      return Effect.NONE;
    }
    boolean isFirst =
        topic.channels.stream()
            .allMatch(
                each ->
                    each.exists.is(
                        false,
                        message.publish.begin,
                        each == this ? creation.begin - 1 : creation.end()));
    return Effect.CERTAIN.certainIf(isFirst && topic.keepsForFirstChannel(message, creation));
  }

  public void delete(Call call, boolean isCertain) {
    exists.write(call, false, isCertain);
    isPaused.write(call, false, isCertain);
    settings.reset(call, isCertain);
    discard(call, message -> Effect.CERTAIN.certainIf(isCertain));
  }

  /** Finishes the selected messages, but not those that the topic withholds. */
  public void skip(Call call, Function<Message, Effect> selected) {
    discard(call, each -> selected.apply(each).certainIf(!topic.mayWithhold(each, call)));
  }

  /** Finishes only the messages that the topic withholds. A rewind may have replayed those. */
  void dropHeld(Call call) {
    Function<Message, Effect> held =
        each ->
            topic.mayWithhold(each, call)
                ? Effect.CERTAIN.certainIf(
                    rewinds.isEmpty() && topic.isPaused.is(true, each.publish.begin, call.end()))
                : Effect.NONE;
    changes.add(new Change(call, false, held));
  }

  public void discard(Call call, Function<Message, Effect> selected) {
    interrupt(call);
    changes.add(new Change(call, false, selected));
  }

  /** Starts the retention of all unfinished messages again. Call this before their discard. */
  public void retainBacklog(Call discard) {
    long now = history.now();
    Set<Message> owed =
        topic.messages.stream()
            .filter(each -> !topic.mayWithhold(each, history.between(now, now)))
            .filter(each -> isOwed(each, now, now))
            .collect(Collectors.toSet());
    backlogs.add(new Backlog(discard, owed));
  }

  /** Makes the selected messages unfinished again. A rewind never finishes a message. */
  public void rewind(Call call, Function<Message, Effect> selected) {
    interrupt(call);
    rewinds.add(call);
    Function<Message, Effect> retained =
        each ->
            topic.mayRetain(each, call)
                ? selected.apply(each).certainIf(topic.retains(each, call))
                : Effect.NONE;
    changes.add(new Change(call, true, retained));
  }

  public void unblock(Call call, boolean isSkipping) {
    if (isSkipping) {
      mayHaveSkippedBlocked = true;
    }
    interrupt(call);
  }

  public void interrupt(Call call) {
    interruptions.add(call);
  }

  public void depart(Call call) {
    departures.add(call);
  }

  public void hideConsumer(Call call) {
    hiddenConsumers.add(call);
  }

  /** It and its dead-letter topic were empty during a call, and its cursors were stored. */
  public void drained(Call call) {
    drains.add(call);
    Call after = history.between(call.end() + 1, call.end() + 1);
    changes.add(
        new Change(
            after,
            false,
            any ->
                Effect.CERTAIN.certainIf(
                    !Call.anyOverlaps(topic.powerCuts, after.begin, after.begin))));
  }

  synchronized Receipt add(ConsumerSession session, Message message, long id, int attempt) {
    List<Receipt> same = byMessage.computeIfAbsent(message, any -> new ArrayList<>(1));
    Receipt previous = null;
    for (Receipt each : same) {
      previous = each.session == session && each.id == id ? each : previous;
    }
    Receipt receipt = new Receipt(session, message, id, attempt, history.now(), previous);
    same.add(receipt);
    receipts.add(receipt);
    return receipt;
  }

  // Queries

  /** A message's deliveries, in the order of their arrival. */
  synchronized List<Receipt> receiptsOf(Message message) {
    return List.copyOf(byMessage.getOrDefault(message, List.of()));
  }

  /** The number of distinct messages delivered. */
  synchronized int size() {
    return byMessage.size();
  }

  /** Whether it has consumers, and they have not received a message yet. */
  synchronized boolean isAwaiting(Message message) {
    return !sessions.isEmpty() && !byMessage.containsKey(message);
  }

  /** Whether a new consumer has a reason to wait for a message. */
  public boolean mayDeliverSoon() {
    long now = history.now();
    return isPaused.mayBe(false, now, now)
        && topic.messages.stream().anyMatch(each -> isOwed(each, now, now));
  }

  /** The number of messages that consumers have finished at least once. */
  public synchronized long finishedCount() {
    return byMessage.values().stream()
        .filter(same -> same.stream().anyMatch(Receipt::hasFin))
        .count();
  }

  /** The size of the messages that consumers have failed to process. */
  public long failedBytes() {
    return topic.messages.stream()
        .filter(each -> !receiptsOf(each).stream().allMatch(Receipt::hasFin))
        .mapToLong(each -> each.bytes)
        .sum();
  }

  /** The messages that may be unfinished, or have a replayed copy. */
  public List<Message> mayBeUnfinished() {
    long now = history.now();
    return topic.messages.stream()
        .filter(each -> mayBeUnfinished(each, now, now) || replays.mayHaveCopied(each, now))
        .toList();
  }

  boolean mayBeUnfinished(Message message, long from, long to) {
    return state(message, message.publish).mayBe(true, from, to);
  }

  /** Whether a message was certainly not unfinished between two instants. */
  boolean hasFinished(Message message, long from, long to, Limits limits) {
    List<Receipt> same = receiptsOf(message).stream().filter(it -> it.receivedAt <= to).toList();
    Receipt last = same.isEmpty() ? null : same.get(same.size() - 1);
    if (last == null || last.state != Receipt.State.FINISHED) {
      return !mayBeUnfinished(message, from, to);
    }
    long storedBy = last.finishedAt + limits.late().plus(limits.settle()).toMillis();
    return !mayBeUnfinished(message, from, to)
        || (storedBy < from
            && last.session.brokenAt() > storedBy
            && !history.isDisrupted(topic, last.sentAfter(), storedBy)
            && changes.stream()
                .filter(each -> each.isUnfinished() && each.call().overlaps(last.receivedAt, to))
                .allMatch(each -> each.effect().apply(message) == Effect.NONE));
  }

  /** When an administrator has last discarded a message before some time; 0 if that is unsure. */
  long discardedAt(Message message, long before) {
    long latest = 0;
    for (Backlog each : backlogs) {
      Call call = each.discard();
      if (call.isOk()
          && call.end() < before
          && each.messages().contains(message)
          && receiptsOf(message).stream().allMatch(it -> it.finishedAt > call.end())
          && !topic.mayHaveRemoved(message, call.end())
          && !mayBeDeadLetter(message, call.end())
          && history.restores.stream().noneMatch(it -> it.call().overlaps(call.begin, before))) {
        latest = Math.max(latest, call.begin);
      }
    }
    return latest;
  }

  synchronized long lastRequeuedUntil() {
    return receipts.stream().mapToLong(each -> each.requeuedUntil).max().orElse(0);
  }

  /** Whether a message was unfinished all the time between two instants. */
  boolean isOwed(Message message, long from, long to) {
    return isOwed(message, message.publish, from, to);
  }

  /** The same, if the message was stored during some call. */
  boolean isOwed(Message message, Call stored, long from, long to) {
    return state(message, stored).is(true, from, to)
        && !topic.mayHaveRemoved(message, to)
        && !mayBeCanceled(message, to)
        && !mayDiscardBySetting(stored.begin, to);
  }

  private boolean mayDiscardBySetting(long from, long to) {
    return settings.between("skip", from, to).contains("true")
        || !settings.isUnset("unwanted", from, to);
  }

  /** A cancellation by key spares a delivered message, unless the delivery is forgotten. */
  private boolean mayBeCanceled(Message message, long at) {
    if (!topic.cancellations.mayCover(message, at)) {
      return false;
    }
    return receiptsOf(message).stream()
        .filter(each -> each.receivedAt <= at && isUndisturbed(each.sentAfter(), at))
        .allMatch(each -> topic.cancellations.mayCover(message, each.receivedAt));
  }

  /** Whether it has existed between two instants, and nothing may have discarded its messages. */
  boolean keepsAll(long from, long to) {
    return exists.is(true, from, to)
        && !isInterrupted(from, to)
        && !mayDiscardBySetting(from, to)
        && !Call.anyOverlaps(topic.emptyings, from, to);
  }

  boolean isAudienceOf(Message message) {
    return message.publish.audience.isEmpty() || message.publish.audience.equals(name);
  }

  private Register<Boolean> state(Message message, Call stored) {
    Register<Boolean> state = new Register<>(history, false);
    if (!isAudienceOf(message)) {
      return state;
    }
    if (exists.mayBe(true, stored.begin, stored.end())) {
      state.write(stored, true, exists.is(true, stored.begin, stored.end()));
    }
    for (Change change : changes) {
      boolean isLater = change.call().overlaps(stored.begin, Long.MAX_VALUE);
      Effect effect = isLater ? change.effect().apply(message) : Effect.NONE;
      if (effect != Effect.NONE) {
        state.write(change.call(), change.isUnfinished(), effect == Effect.CERTAIN);
      }
    }
    for (Receipt receipt : receiptsOf(message)) {
      if (receipt.hasFin()) { // it has no response, so only a drain shows that it is stored
        state.write(history.between(receipt.finishedAt, receipt.finishedAt), false, false);
      }
    }
    return state;
  }

  /** Whether a message may have moved to the dead-letter topic by some time. */
  public boolean mayBeDeadLetter(Message message, long at) {
    long since = message.publish.begin;
    boolean isReported = false;
    boolean hasFailed = false;
    for (Receipt receipt : receiptsOf(message)) {
      isReported |= receipt.receivedAt <= at && receipt.isReportedDead;
      hasFailed |= receipt.receivedAt <= at && receipt.state != Receipt.State.FINISHED;
    }
    boolean isBlocking =
        settings.constant("order-on-failure", since, at).equals("block")
            && !settings.constant("order-by", since, at).isEmpty()
            && !message.publish.key.isEmpty()
            && !mayHaveSkippedBlocked;
    return !isBlocking
        && (isReported
            || (!settings.isUnset("max-attempts", since, at)
                && (hasFailed
                    || Call.anyOverlaps(departures, since, at)
                    || mayHaveTimeouts(since, at)
                    || history.isDisrupted(topic, since, at))));
  }

  /** Whether a redrive or a replay may have appended a message again by some time. */
  public boolean mayBeCopied(Message message, long at) {
    return mayBeDeadLetter(message, at) || replays.mayHaveCopied(message, at);
  }

  /** Whether its own timeouts may have applied, so that even a prompt answer may come too late. */
  public boolean mayHaveTimeouts(long from, long to) {
    return !settings.isUnset("msg-timeout", from, to)
        || !settings.isUnset("max-msg-timeout", from, to);
  }

  boolean mayBeRewound(long from, long to) {
    return Call.anyOverlaps(rewinds, from, to);
  }

  /** A paused topic no longer holds a message that it has discarded, so a rewind can replay it. */
  boolean mayReplayDiscarded(Message message, long at) {
    long since = message.publish.begin;
    return mayBeRewound(since, at)
        && (Call.anyOverlaps(topic.emptyings, since, at) || topic.mayHaveRemoved(message, at));
  }

  boolean mayBeOrdered(long from, long to) {
    return topic.isOrdered.mayBe(true, from, to) || !settings.isUnset("order-by", from, to);
  }

  boolean isInterrupted(long from, long to) {
    return Call.anyOverlaps(interruptions, from, to);
  }

  /** Whether no request, fault or move can have interfered with its deliveries. */
  boolean isUndisturbed(long from, long to) {
    return !isInterrupted(from, to) && !history.isDisrupted(topic, from, to);
  }

  /**
   * Whether a consumer has seen everything that the channel has delivered between two instants. A
   * node may notice late that another one has left.
   */
  boolean isOnlyConsumer(ConsumerSession session, long from, long to, Limits limits) {
    return areOtherConsumers(any -> false, session, from, to, limits);
  }

  /** Whether a condition holds for all other consumers that may have got messages in a period. */
  boolean areOtherConsumers(
      Predicate<ConsumerSession> condition,
      ConsumerSession session,
      long from,
      long to,
      Limits limits) {
    long since = from - limits.late().toMillis();
    for (ConsumerSession other : sessions) {
      if (other != session && mayBeSubscribed(other, since, to) && !condition.test(other)) {
        return false;
      }
    }
    return !Call.anyOverlaps(hiddenConsumers, since, to);
  }

  boolean mayHaveConsumer(long from, long to, Limits limits) {
    long since = from - limits.late().toMillis();
    return sessions.stream().anyMatch(each -> mayBeSubscribed(each, since, to));
  }

  private boolean mayBeSubscribed(ConsumerSession session, long from, long to) {
    boolean mayLinger =
        session.closedAt >= from - LOST_CONSUMER_MILLIS
            && history.isUpset(session.closedAt, session.closedAt);
    return session.openedAt <= to && (session.closedAt >= from || mayLinger);
  }

  @Override
  public String toString() {
    return topic + "/" + name;
  }
}
