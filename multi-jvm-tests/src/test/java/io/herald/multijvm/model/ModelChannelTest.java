package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.multijvm.model.Call.Outcome;
import io.herald.multijvm.model.Finding.Rule;
import io.herald.multijvm.model.History.Restore;
import io.herald.multijvm.model.ModelChannel.Delivery;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Shows each rule a broker that breaks it, and a similar history that it must accept. */
@Tag("fast")
class ModelChannelTest {
  private long now;
  private final History history = new History(() -> now, () -> false);
  private final ModelTopic topic = new ModelTopic(history, "t");
  private final ModelChannel channel = topic.channel("c");

  ModelChannelTest() {
    channel.create(call(Outcome.OK));
  }

  private Call call(Outcome outcome) {
    now += 10;
    Call call = history.begin().end(outcome);
    now += 10;
    return call;
  }

  private Message publish(Outcome outcome, String key, long delayMillis) {
    int number = topic.messages.size();
    Message message = new Message(number, call(outcome), key, delayMillis, false, "body");
    message.id = number;
    topic.messages.add(message);
    return message;
  }

  private Message publish() {
    return publish(Outcome.OK, "key", 0);
  }

  private Delivery deliver(Message message, long id) {
    Delivery delivery = new Delivery(message, id, now++, now++, null);
    channel.delivered(delivery);
    return delivery;
  }

  private Delivery deliver(Message message) {
    return deliver(message, message.id);
  }

  private void drain() {
    channel.drained(call(Outcome.OK));
  }

  private static void assertBreaks(Rule rule, Runnable events) {
    assertThatThrownBy(events::run)
        .isInstanceOfSatisfying(Finding.class, finding -> assertThat(finding.rule).isEqualTo(rule));
  }

  @Test
  void onlyAnAcknowledgedMessageMustBeDelivered() {
    publish(Outcome.UNKNOWN, "", 0);
    drain();
    publish();
    assertBreaks(Rule.LOST, this::drain);
  }

  @Test
  void aRejectedOrEmptiedMessageMustNotBeDelivered() {
    Message emptied = publish();
    channel.skip(call(Outcome.UNKNOWN), any -> Effect.CERTAIN);
    deliver(emptied);
    channel.skip(call(Outcome.OK), any -> Effect.CERTAIN);
    assertBreaks(Rule.UNEXPECTED, () -> deliver(emptied));
    assertBreaks(Rule.UNEXPECTED, () -> deliver(publish(Outcome.REJECTED, "", 0)));
  }

  @Test
  void aFinishedMessageReturnsOnlyAfterACrashAndUntilItsFinIsStored() {
    Message message = publish();
    channel.finished(deliver(message));
    assertBreaks(Rule.DUPLICATE, () -> deliver(message));
    history.crashes.add(call(Outcome.OK));
    channel.finished(deliver(message));
    drain();
    history.crashes.add(call(Outcome.OK));
    assertBreaks(Rule.UNEXPECTED, () -> deliver(message));
  }

  @Test
  void aDeadLetterIsRedrivenOnce() {
    Message message = publish();
    assertBreaks(Rule.DUPLICATE, () -> deliver(message, 100));
    channel.failed(deliver(message), true);
    channel.finished(deliver(message, 100));
    assertBreaks(Rule.DUPLICATE, () -> deliver(message, 101));
  }

  @Test
  void aRewindMustReplayAFinishedMessageUnlessRetentionMayHaveDeletedIt() {
    Message message = publish();
    channel.finished(deliver(message));
    channel.rewind(call(Outcome.OK), any -> Effect.CERTAIN);
    assertBreaks(Rule.LOST, this::drain);
    channel.finished(deliver(message));
    topic.settings.get("retention-age").write(call(Outcome.OK), "1s");
    channel.rewind(call(Outcome.OK), any -> Effect.CERTAIN);
    drain();
  }

  @Test
  void aRestoreBringsBackWhatWasUnfinishedInTheBackup() {
    Message before = publish();
    Call backup = call(Outcome.OK);
    Message after = publish();
    channel.finished(deliver(before));
    history.restores.add(new Restore(backup, call(Outcome.OK)));
    assertBreaks(Rule.UNEXPECTED, () -> deliver(after));
    assertBreaks(Rule.LOST, this::drain);
  }

  @Test
  void onlyMessagesWithAnotherKeyMayOvertake() {
    channel.settings.get("order-by").write(call(Outcome.OK), "key");
    publish();
    deliver(publish(Outcome.OK, "other", 0));
    assertBreaks(Rule.ORDER, () -> deliver(publish()));
  }

  @Test
  void pausesDelaysAndExpiryHoldMessagesBack() {
    assertBreaks(Rule.EARLY, () -> deliver(publish(Outcome.OK, "", 1000)));
    topic.settings.get("ttl").write(call(Outcome.OK), "1s");
    Message old = publish();
    now += 600_000;
    assertBreaks(Rule.EXPIRED, () -> deliver(old));
    channel.isPaused.write(call(Outcome.OK), true);
    assertBreaks(Rule.PAUSED, () -> deliver(publish()));
  }
}
