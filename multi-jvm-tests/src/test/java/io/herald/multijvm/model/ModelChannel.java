package io.herald.multijvm.model;

import io.herald.multijvm.model.Call.Outcome;
import io.herald.multijvm.model.Finding.Rule;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/**
 * What a channel must deliver, must not deliver, and in which order: the rules of
 * docs/guarantees.md. For each message, a {@link Register} says whether it is unfinished.
 *
 * <p>A dead letter counts as unfinished until a consumer has finished its redriven copy, which has
 * the same body and a new ID. Thread-safe.
 */
final class ModelChannel {
  /** How late a message may be delivered after its TTL, on an idle machine. */
  private static final Duration EXPIRY_DELAY = Duration.ofMillis(2500);

  /** The difference between the clocks of the test and of a node. */
  static final long CLOCK_ERROR_MILLIS = 100;

  /**
   * A message as a consumer received it.
   *
   * @param notBefore an instant before the channel sent it, such as the consumer's subscription
   * @param previous what the same consumer received with this ID before; null if nothing
   */
  record Delivery(Message message, long id, long notBefore, long at, Delivery previous) {
    boolean isOriginal() {
      return id == message.id;
    }

    int count() {
      return previous == null ? 1 : previous.count() + 1;
    }
  }

  /** A request that makes some messages unfinished or finished. */
  private record Change(Call call, boolean isUnfinished, Function<Message, Effect> effect) {}

  /** What consumers have done with one message. */
  private static final class Progress {
    final List<Change> finishes = new ArrayList<>();
    Delivery finished;
    boolean isFinishUnconfirmed;
    Delivery requeued;
    long requeuedUntil;
    boolean hasFailed;
    boolean isReportedDead;
  }

  final ModelTopic topic;
  final String name;
  final Settings settings;
  final Register<Boolean> exists;
  final Register<Boolean> isPaused;
  private final History history;
  private final List<Change> changes = new CopyOnWriteArrayList<>();

  /** Calls other than crashes that can take a message in flight away from its consumer. */
  private final List<Call> interruptions = new CopyOnWriteArrayList<>();

  /** Consumers that may have left with messages that they had not even read. */
  private final List<Call> departures = new CopyOnWriteArrayList<>();

  private final Map<Message, Progress> progress = new HashMap<>();
  private volatile boolean mayHaveSkippedBlocked;

  ModelChannel(ModelTopic topic, String name) {
    this.topic = topic;
    this.name = name;
    this.history = topic.history;
    this.settings = new Settings(history);
    this.exists = new Register<>(history, false);
    this.isPaused = new Register<>(history, false);
  }

  // Administrative requests

  /** A topic's first channel receives the messages that are waiting. */
  void create(Call call) {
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
    return Effect.CERTAIN.certainIf(
        isFirst && !topic.hadEphemeralChannel && topic.holds(message, creation));
  }

  void delete(Call call, boolean isCertain) {
    exists.write(call, false, isCertain);
    isPaused.write(call, false, isCertain);
    settings.reset(call, isCertain);
    discard(call, message -> Effect.CERTAIN.certainIf(isCertain));
  }

  /** Finishes the selected messages, but not those that the topic withholds. */
  void skip(Call call, Function<Message, Effect> selected) {
    discard(call, each -> selected.apply(each).certainIf(!topic.mayWithhold(each, call)));
  }

  void discard(Call call, Function<Message, Effect> selected) {
    interrupt(call);
    changes.add(new Change(call, false, selected));
  }

  /** Makes the selected messages unfinished again. A rewind never finishes a message. */
  void rewind(Call call, Function<Message, Effect> selected) {
    interrupt(call);
    Function<Message, Effect> retained =
        each ->
            topic.mayRetain(each, call)
                ? selected.apply(each).certainIf(topic.retains(each, call))
                : Effect.NONE;
    changes.add(new Change(call, true, retained));
  }

  void unblock(Call call, boolean isSkipping) {
    mayHaveSkippedBlocked |= isSkipping;
    interrupt(call);
  }

  void interrupt(Call call) {
    interruptions.add(call);
  }

  void depart(Call call) {
    departures.add(call);
  }

  // Consumers

  synchronized void finished(Delivery delivery) {
    Progress state = progressOf(delivery.message());
    state.finished = delivery;
    state.isFinishUnconfirmed = true;
    // A FIN has no response. It is known to be stored only once the channel has drained.
    state.finishes.add(new Change(history.begin().end(Outcome.OK), false, any -> Effect.POSSIBLE));
  }

  synchronized void requeued(Delivery delivery, long delayMillis) {
    failed(delivery, false);
    Progress state = progressOf(delivery.message());
    state.requeued = delivery;
    state.requeuedUntil = history.now() + delayMillis;
  }

  /** Records a delivery that is not finished. */
  synchronized void failed(Delivery delivery, boolean isReportedDead) {
    Progress state = progressOf(delivery.message());
    state.hasFailed = true;
    state.isReportedDead |= isReportedDead;
  }

  /**
   * Checks a delivery.
   *
   * @throws Finding if the channel must not have sent it
   */
  synchronized void delivered(Delivery delivery) {
    Message message = delivery.message();
    if (message.id == MessageId.NONE && !mayBeDeadLetter(message)) {
      message.id = delivery.id();
    }
    checkUnfinished(delivery);
    checkNotRepeated(delivery);
    checkNotPaused(delivery);
    checkTime(delivery);
    if (delivery.isOriginal()) {
      checkOrder(delivery);
    }
  }

  private void checkUnfinished(Delivery delivery) {
    Message message = delivery.message();
    require(!message.publish.isRejected(), Rule.UNEXPECTED, delivery, "its publish was rejected");
    if (!delivery.isOriginal()) {
      require(mayBeDeadLetter(message), Rule.DUPLICATE, delivery, "it was never a dead letter");
      return;
    }
    require(
        state(message).mayBe(true, delivery.notBefore(), delivery.at()),
        Rule.UNEXPECTED,
        delivery,
        "it is finished, removed or was published before the channel existed");
    require(
        !settings.constantSince("skip", message.publish.begin).equals("true"),
        Rule.UNEXPECTED,
        delivery,
        "the channel skips all messages");
  }

  private void checkNotRepeated(Delivery delivery) {
    Message message = delivery.message();
    Delivery finished = progressOf(message).finished;
    if (finished != null) {
      long since = mayBeDeadLetter(message) ? message.publish.begin : finished.notBefore();
      require(mayBeInterruptedSince(since), Rule.DUPLICATE, delivery, "it is finished");
    }
    String limit = settings.constantSince("max-attempts", delivery.notBefore());
    // A message returns to its channel if a full disk rejects its dead letter.
    if (!limit.isEmpty() && !history.wasDiskSmall && delivery.count() > Integer.parseInt(limit)) {
      require(
          mayBeInterruptedSince(delivery.notBefore()),
          Rule.DUPLICATE,
          delivery,
          "it has reached max-attempts");
    }
  }

  private void checkNotPaused(Delivery delivery) {
    require(
        isPaused.mayBe(false, delivery.notBefore(), delivery.at()),
        Rule.PAUSED,
        delivery,
        "the channel is paused");
    require(
        topic.isPaused.mayBe(false, delivery.message().publish.begin, delivery.at()),
        Rule.PAUSED,
        delivery,
        "the topic has been paused since its publish");
  }

  private void checkTime(Delivery delivery) {
    Message message = delivery.message();
    long at = delivery.at() + CLOCK_ERROR_MILLIS;
    require(
        at >= message.publish.begin + message.delayMillis, Rule.EARLY, delivery, "it is deferred");
    Progress state = progressOf(message);
    if (state.requeued != null
        && state.requeued.id() == delivery.id()
        && at < state.requeuedUntil) {
      require(
          mayBeInterruptedSince(state.requeued.notBefore()),
          Rule.EARLY,
          delivery,
          "it was requeued with a delay");
    }
    String ttl = topic.settings.constantSince("ttl", message.publish.begin);
    if (!ttl.isEmpty() && delivery.isOriginal() && message.publish.isOk()) {
      long sent = delivery.previous() == null ? delivery.notBefore() : delivery.previous().at();
      long expiry = message.publish.end() + message.delayMillis + ModelTopic.millis(ttl);
      long latest = expiry + Await.scaled(EXPIRY_DELAY).toMillis();
      // A node suspends expiry for one TTL after some starts, and a paused channel expires nothing.
      long calm = sent - (latest - expiry) - ModelTopic.millis(ttl);
      require(
          sent <= latest || history.mayHaveCrashedSince(calm) || isPaused.mayBe(true, calm, at),
          Rule.EXPIRED,
          delivery,
          "its TTL ended " + (sent - expiry) + " ms ago");
    }
  }

  private void checkOrder(Delivery delivery) {
    Message message = delivery.message();
    for (Message earlier : topic.messages) {
      if (earlier.publish.isOk() && earlier.precedes(message) && sharesKey(earlier, message)) {
        checkNotOvertaken(earlier, delivery);
      }
    }
  }

  private void checkNotOvertaken(Message earlier, Delivery delivery) {
    if (mayBeDeadLetter(earlier)) {
      return;
    }
    require(
        !isOwed(earlier, delivery.notBefore()), Rule.ORDER, delivery, earlier + " is unfinished");
    Progress state = progressOf(earlier);
    boolean waitsForStore = !settings.isUnsetSince("order-by", earlier.publish.begin);
    if (waitsForStore && state.isFinishUnconfirmed) {
      state.isFinishUnconfirmed = false;
      // The channel stores a FIN before it delivers the key's next message.
      Call stored = history.begin(delivery.notBefore()).end(Outcome.OK);
      state.finishes.add(new Change(stored, false, any -> Effect.CERTAIN));
    }
  }

  /** Whether two messages have had the same ordering key ever since the first was published. */
  private boolean sharesKey(Message first, Message second) {
    Set<String> orders = settings.since("order-by", first.publish.begin);
    boolean isSamePartition = first.partition() == second.partition();
    if (orders.equals(Set.of(""))) {
      return isSamePartition && topic.isOrdered.is(true, first.publish.begin, history.now());
    } else if (orders.equals(Set.of("partition"))) {
      return isSamePartition;
    }
    return orders.size() == 1
        && !first.key.isEmpty()
        && first.key.equals(second.key)
        && (isSamePartition || !topic.mayBeRemapped);
  }

  // Queries

  /** Whether a new consumer has a reason to wait for a message. */
  synchronized boolean mayDeliverSoon() {
    long now = history.now();
    return isPaused.mayBe(false, now, now)
        && topic.messages.stream().anyMatch(each -> isOwed(each, now));
  }

  /** The number of messages that consumers have finished at least once. */
  synchronized long finishedCount() {
    return progress.values().stream().filter(each -> each.finished != null).count();
  }

  /** The size of the messages that consumers have failed to process. */
  synchronized long failedBytes() {
    return topic.messages.stream()
        .filter(each -> progressOf(each).hasFailed)
        .mapToLong(each -> each.payload().length())
        .sum();
  }

  /** The messages that may be unfinished. */
  synchronized List<Message> mayBeUnfinished() {
    long now = history.now();
    return topic.messages.stream().filter(each -> state(each).mayBe(true, now, now)).toList();
  }

  /**
   * Records that the channel and its dead-letter topic were empty during a call.
   *
   * @throws Finding if the channel should have delivered more
   */
  synchronized void drained(Call call) {
    List<Message> lost = topic.messages.stream().filter(each -> isOwed(each, call.begin)).toList();
    if (!lost.isEmpty()) {
      throw new Finding(
          Rule.LOST,
          "%s is empty, but never delivered %d messages: %s"
              .formatted(this, lost.size(), lost.subList(0, Math.min(5, lost.size()))));
    }
    changes.add(new Change(call, false, any -> Effect.CERTAIN));
  }

  private boolean isOwed(Message message, long since) {
    boolean mayBeUnwanted = !settings.isUnsetSince("unwanted", message.publish.begin);
    return state(message).is(true, since, history.now())
        && !topic.mayHaveRemoved(message)
        && !settings.since("skip", message.publish.begin).contains("true")
        && !mayBeUnwanted;
  }

  /** Whether a message is unfinished. */
  private Register<Boolean> state(Message message) {
    Register<Boolean> state = new Register<>(history, false);
    Call publish = message.publish;
    if (exists.mayBe(true, publish.begin, publish.end())) {
      state.write(publish, true, exists.is(true, publish.begin, publish.end()));
    }
    for (List<Change> source : List.of(changes, progressOf(message).finishes)) {
      for (Change change : source) {
        boolean isLater = change.call().overlaps(publish.begin, Long.MAX_VALUE);
        Effect effect = isLater ? change.effect().apply(message) : Effect.NONE;
        if (effect != Effect.NONE) {
          state.write(change.call(), change.isUnfinished(), effect == Effect.CERTAIN);
        }
      }
    }
    return state;
  }

  /** Whether a message may have moved to the dead-letter topic. */
  synchronized boolean mayBeDeadLetter(Message message) {
    long since = message.publish.begin;
    Progress state = progressOf(message);
    boolean mayHaveFailed =
        state.hasFailed
            || departures.stream().anyMatch(each -> each.overlaps(since, history.now()))
            || history.mayHaveCrashedSince(since);
    boolean isBlocking =
        settings.constantSince("order-on-failure", since).equals("block")
            && !settings.constantSince("order-by", since).isEmpty()
            && !message.key.isEmpty()
            && !mayHaveSkippedBlocked;
    return !isBlocking
        && (state.isReportedDead
            || (!settings.isUnsetSince("max-attempts", since) && mayHaveFailed));
  }

  private boolean mayBeInterruptedSince(long time) {
    return interruptions.stream().anyMatch(each -> each.overlaps(time, history.now()))
        || history.mayHaveCrashedSince(time);
  }

  private Progress progressOf(Message message) {
    return progress.computeIfAbsent(message, any -> new Progress());
  }

  private void require(boolean condition, Rule rule, Delivery delivery, String reason) {
    if (!condition) {
      throw new Finding(
          rule,
          "%s delivered %s with ID %016x, but %s"
              .formatted(this, delivery.message(), delivery.id(), reason));
    }
  }

  @Override
  public String toString() {
    return topic + "/" + name;
  }
}
