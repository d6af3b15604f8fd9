package io.herald.multijvm.faults.history;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.FinalCounts.Account;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Shows each rule a history that breaks it, and a similar one that it must accept. */
class CheckerTest {
  private static final ChannelKey CHANNEL = new ChannelKey("topic", "channel");
  private static final Duration MESSAGE_TIMEOUT = Duration.ofMinutes(1);
  private static final int READY = 10;
  private static final String ID = "0000000000000009";
  private static final Limits LIMITS =
      new Limits(
          Duration.ofMillis(1500),
          Duration.ofSeconds(10),
          Duration.ofSeconds(30),
          0.01,
          1L << 30,
          Duration.ZERO);

  @TempDir Path directory;
  private final Random random = new Random(1);
  private long now = 1_000_000;
  private History history;
  private TopicHistory topic;
  private ChannelHistory channel;
  private ConsumerSession session;
  private int published;
  private String key = "";

  @BeforeEach
  void begin() throws IOException {
    history = new History(directory.resolve("history.log"), () -> now);
    history.channelExists(CHANNEL);
    channel = history.channel(CHANNEL);
    topic = channel.topic;
    session = open(channel);
    for (int i = 0; i < 200; i++) {
      finish(receive(publish()));
    }
  }

  @AfterEach
  void end() throws IOException {
    history.close();
  }

  @Test
  void aValidHistoryHasNoViolations() {
    Receipt requeued = receive(publish());
    history.requeued(requeued, 100);
    now += 100;
    finish(again(requeued, 2));
    Send batch = publish(3, 0);
    batch.messages.forEach(message -> finish(receive(message, message.number, 1)));
    Send rejected = invoke(1, 0);
    history.failed(rejected, "E_PUB_FAILED disk full");

    Report report = check();
    assertThat(report.violations()).isEmpty();
    assertThat(report.acknowledged()).isEqualTo(204);
    assertThat(report.failed()).isEqualTo(1);
    assertThat(report.consumed()).isEqualTo(204);
    assertThat(report.duplicates()).isZero();
  }

  @Test
  void aLostMessageIsFound() {
    Send lost = publish();
    assertThat(history.isAllFinished()).isFalse();
    assertViolation("I1_KEPT: " + StampedMessage.text(lost.firstId()));
  }

  @Test
  void aMessageLostOnOneOfTwoChannelsIsFound() {
    history.channelExists(new ChannelKey("topic", "second"));
    finish(receive(publish()));
    assertViolation("is lost on topic/second");
  }

  @Test
  void messagesSentBeforeAChannelExistedAreNotExpectedOnIt() {
    now++;
    history.channelExists(new ChannelKey("topic", "later"));
    assertThat(check().violations()).isEmpty();
  }

  @Test
  void anUnconfirmedMessageMayBeMissing() {
    history.unknown(invoke(1, 0), "reset");
    assertThat(check().violations()).isEmpty();
    assertThat(check().unknown()).isEqualTo(1);
  }

  @Test
  void aRejectedMessageMustNotBeStoredUnlessTheErrorAllowsIt() {
    Send unknown = invoke(1, 0);
    finish(receive(unknown));
    history.failed(unknown, "E_PUB_FAILED it is unknown whether this is stored: it broke");
    assertThat(check().violations()).isEmpty();
    Send rejected = invoke(1, 0);
    finish(receive(rejected));
    history.failed(rejected, "E_PUB_FAILED disk full");
    assertViolation("rejected, but came");
  }

  @Test
  void anUnsentMessageIsFound() {
    byte[] body = new StampedMessage(StampedMessage.id(9, 9), 0, "topic").body(random);
    assertThat(history.received(session, ID, 1, body)).isEmpty();
    assertViolation("I2_EXPECTED");
  }

  @Test
  void aFlippedBitIsFound() {
    Send send = publish();
    byte[] body = body(send.firstId());
    body[body.length - 1] ^= 1;
    history.received(session, ID, 1, body);
    assertViolation("I2_EXPECTED");
  }

  @Test
  void aMessageOfAnotherTopicIsFound() {
    Send send = publish();
    byte[] body = new StampedMessage(send.firstId(), 0, "other").body(random);
    history.received(session, ID, 1, body);
    assertViolation("I2_EXPECTED");
  }

  @Test
  void aDuplicateAfterASettledFinIsFound() {
    Receipt finished = finish(receive(publish()));
    now += 2000;
    finish(again(finished, 2));
    assertViolation("I3_SETTLED: came again after FIN");
  }

  @Test
  void aFaultExcusesADuplicateAndCountsIt() {
    Receipt finished = finish(receive(publish()));
    kill();
    session = open(channel);
    finish(again(finished, 2));
    assertThat(check().violations()).isEmpty();
    assertThat(check().duplicates()).isEqualTo(1);
  }

  @Test
  void aFaultDoesNotExcuseWhatWasFinishedLongBefore() {
    Receipt finished = finish(receive(publish()));
    now += 10_001;
    kill();
    session = open(channel);
    finish(again(finished, 2));
    assertViolation("I3_SETTLED: came again after FIN");
  }

  @Test
  void aFaultDoesNotExcuseAFinThatWorkingNodesHadTimeToStore() {
    Receipt finished = finish(receive(publish()));
    work(1600);
    kill();
    session = open(channel);
    finish(again(finished, 2));

    assertViolation("I3_SETTLED: came again after FIN");
  }

  @Test
  void finsSentDuringAStallBeforeAKillAreNeitherSettledNorCountedAsExcess() {
    List<Receipt> received = List.of(receive(publish()), receive(publish()), receive(publish()));
    received.forEach(this::finish);
    now += 3000;
    kill();
    session = open(channel);
    received.forEach(before -> finish(again(before, 2)));

    assertThat(check().violations()).isEmpty();
    assertThat(check().duplicates()).isEqualTo(3);
  }

  @Test
  void aFinMayRaceWithATimeoutUnlessItWasProcessed() {
    session = history.opened(channel, Duration.ofSeconds(1), READY);
    Send slow = publish();
    now += 1000;
    Receipt crossing = finish(receive(slow));
    finish(again(crossing, 2));
    assertThat(check().violations()).isEmpty();

    work(10);
    finish(again(crossing, 3));
    assertViolation("I3_SETTLED: came again after FIN");
  }

  @Test
  void aFinMayRaceWithAMoveUnlessItWasProcessed() {
    Receipt heard = finish(receive(publish()));
    work(10);
    Receipt crossing = finish(receive(publish()));
    history.moved(now, now + 100);
    finish(again(crossing, 2));
    assertThat(check().violations()).isEmpty();

    finish(again(heard, 2));
    assertViolation("I3_SETTLED: came again after FIN");
  }

  @Test
  void anUnplannedDisruptionExcusesADuplicateButNotALateMessage() {
    Send deferred = publish(1, now + 1000);
    Receipt finished = finish(receive(publish()));
    history.troubled(now, now + 20_000, "lease expired");
    now += 20_000;
    finish(again(finished, 2));
    finish(receive(deferred));

    assertThat(check().violations()).singleElement().asString().contains("ms late");
  }

  @Test
  void aDeferredMessageIsNotLateBeforeItsChannelHasAConsumer() {
    ChannelKey unread = new ChannelKey("topic", "unread");
    now++;
    history.channelExists(unread);
    Send deferred = publish(1, now);
    finish(receive(deferred));
    now += 60_000;
    session = open(history.channel(unread));
    finish(receive(deferred));

    assertThat(check().violations()).isEmpty();
  }

  @Test
  void tooManyDuplicatesAreFoundEvenInAFault() {
    List<Receipt> finished =
        List.of(finish(receive(publish())), finish(receive(publish())), finish(receive(publish())));
    work(10);
    kill();
    session = open(channel);
    finished.forEach(before -> finish(again(before, 2)));
    assertViolation("I3_SETTLED: 3 of 208");
  }

  @Test
  void anInFlightMessageMustNotBeRedelivered() {
    Receipt inFlight = receive(publish());
    now += 1000;
    finish(again(inFlight, 2));
    assertViolation("I3_SETTLED: came again while in flight");
  }

  @Test
  void anInFlightMessageMayBeRedeliveredWhenItsPartitionHasMoved() {
    Receipt inFlight = receive(publish());
    Fencing fencing = new Fencing(history);
    fencing.leaderEpoch("partition|another/0", 1, now);
    fencing.leaderEpoch("partition|another/0", 2, now + 500);
    now += 1000;
    Receipt tooEarly = again(inFlight, 2);
    now += 1000;
    fencing.leaderEpoch("partition|topic/0", 1, now);
    now += 1000;
    fencing.leaderEpoch("partition|topic/0", 2, now);
    finish(again(inFlight, 3));
    assertThat(check().violations()).singleElement().asString().contains("then " + tooEarly);
  }

  @Test
  void aTimedOutMessageMayBeRedelivered() {
    Receipt inFlight = receive(publish());
    now += MESSAGE_TIMEOUT.toMillis();
    finish(again(inFlight, 2));
    assertThat(check().violations()).isEmpty();
  }

  @Test
  void anEarlyDeferredMessageIsFound() {
    Send deferred = publish(1, now + 5000);
    now += 4000;
    finish(receive(deferred));
    assertViolation("I6_TIMELY: 998 ms early");
  }

  @Test
  void aLateDeferredMessageIsFoundUnlessAFaultExcusesIt() {
    Send deferred = publish(1, now + 1000);
    now += 500;
    FaultWindow window = history.fault("kill");
    now += 20_000;
    finish(receive(deferred));
    window.close();
    assertThat(check().violations()).isEmpty();

    Send late = publish(1, now + 1000);
    now += 40_000;
    finish(receive(late));
    assertViolation("I6_TIMELY: 39002 ms late");
  }

  @Test
  void aRequeuedMessageThatArrivesTooEarlyIsFound() {
    Receipt requeued = receive(publish());
    history.requeued(requeued, 1000);
    now += 900;
    finish(again(requeued, 2));
    assertViolation("I6_TIMELY: came again too early");
  }

  @Test
  void attemptsThatDoNotIncreaseAreFound() {
    Receipt requeued = receive(publish());
    history.requeued(requeued, 0);
    finish(again(requeued, 1));
    assertViolation("I6_TIMELY: attempts do not rise");

    history.moved(now, now);
    assertThat(check().violations()).isEmpty();
  }

  @Test
  void aMessageLeftAtTheEndIsFound() {
    Account account = new Account("node0", "topic", "channel", 0, 0, 1, 200);
    Report report = check(new FinalCounts(List.of(account, counted(200)), true));
    assertThat(report.violations()).anyMatch(text -> text.startsWith("I7_BALANCED: not empty"));
  }

  @Test
  void aWrongCounterIsFound() {
    Report report = check(new FinalCounts(List.of(counted(150), counted(51)), true));
    assertThat(report.violations())
        .containsExactly("I7_BALANCED: topic counts 201, stored are 200");
    assertThat(check(new FinalCounts(List.of(counted(51)), false)).violations()).isEmpty();
  }

  @Test
  void publishingThatDoesNotResumeIsFound() {
    kill();
    for (int i = 0; i < 70; i++) {
      now += 500;
      history.unknown(invoke(1, 0), "rejected");
    }
    assertViolation("I9_RECOVERED: an OK came first at null");
  }

  @Test
  void aFaultThatIsNotHealedIsFound() {
    FaultWindow open = history.fault("never ends");
    assertThat(open.isHealed()).isFalse();
    assertViolation("I9_RECOVERED: never healed");
  }

  @Test
  void anErrorThatIsNotDocumentedIsFound() {
    history.failed(invoke(1, 0), "E_OOPS NullPointerException");
    assertViolation("I10_ORDERLY: not documented: E_OOPS");
  }

  @Test
  void tooMuchMemoryIsFound() {
    history.resident((1L << 30) + 1);
    assertViolation("I10_ORDERLY: a node occupied");
  }

  @Test
  void aViolationFoundByAFaultIsReported() {
    history.found(Invariant.I11_REMEMBERED, "t1 is there again");
    assertViolation("I11_REMEMBERED: t1 is there again");
  }

  @Test
  void aMessageThatIsStoredTwiceIsFound() {
    Receipt first = finish(receive(publish()));
    finish(receive(first.message, 9999, 1));
    assertViolation("I12_ATOMIC: also stored as");
  }

  @Test
  void halfABatchIsFound() {
    Send batch = invoke(4, 0);
    history.unknown(batch, "reset");
    assertThat(check().violations()).isEmpty();
    finish(receive(batch));
    assertViolation("is missing from its batch");
  }

  @Test
  void aMessageThatIsRequeuedAndNeverReturnsIsLost() {
    history.requeued(receive(publish()), 0);
    assertViolation("I1_KEPT");
  }

  @Test
  void anEmptiedMessageMustNotBeDelivered() {
    Send emptied = publish();
    channel.skip(call(Outcome.UNKNOWN), any -> Effect.CERTAIN);
    Receipt first = receive(emptied);
    channel.skip(call(Outcome.OK), any -> Effect.CERTAIN);
    assertValid();
    reconnect();
    again(first, 2);
    assertFinding("I2_EXPECTED: finished, removed");
  }

  @ParameterizedTest
  @ValueSource(strings = {"200", "404", "503", "another request"})
  void aDefiniteAnswerEndsTheEarlierAttempts(String answer) {
    Call first = call(Outcome.UNKNOWN);
    channel.skip(first, any -> Effect.CERTAIN);
    history.answered("empty", first, false);
    Call retry = call(answer.matches("404|503") ? Outcome.REJECTED : Outcome.OK);
    history.answered(answer.matches("\\d+") ? "empty" : answer, retry, answer.equals("404"));
    publish();
    now++;
    channel.drained(call(Outcome.OK));
    assertFindingUnless(!answer.matches("200|404"), "I1_KEPT");
  }

  @Test
  void withoutOtherTrafficACrashExcusesOnlyARecentFin() {
    Receipt old = finish(receive(publish()));
    reconnect();
    now += LIMITS.late().toMillis();
    Receipt recent = finish(receive(publish()));
    history.trouble("kill").end(Outcome.OK);
    now += 5000;
    reconnect();
    finish(again(recent, 1));
    assertValid();
    finish(again(old, 1));
    assertFinding("I3_SETTLED: came again after FIN");
  }

  @Test
  void aFinIsStoredOnceItsChannelHasDrained() {
    Receipt finished = finish(receive(publish()));
    channel.drained(call(Outcome.OK));
    kill();
    reconnect();
    assertValid();
    finish(again(finished, 1));
    assertFinding("I2_EXPECTED: finished, removed");
  }

  @Test
  void aDeadLetterIsRedrivenOnce() {
    Receipt dead = receive(publish());
    history.reportedDead(dead);
    finish(receive(dead.message, 9000, 1));
    assertValid();
    finish(receive(dead.message, 9001, 1));
    assertFinding("I3_SETTLED: came again after FIN");
  }

  @Test
  void maxAttemptsLimitsTheDeliveries() {
    channel.settings.get("max-attempts").write(call(Outcome.OK), "1");
    Receipt first = receive(publish());
    history.requeued(first, 0);
    assertValid();
    again(first, 2);
    assertFinding("I3_SETTLED: exceeds max-attempts");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRewindMustReplayUnlessRetentionMayHaveDeletedTheMessages(boolean hasRetention) {
    topic.settings.get("retention-age").write(call(Outcome.OK), hasRetention ? "0s" : "");
    channel.rewind(call(Outcome.OK), any -> Effect.CERTAIN);
    channel.drained(call(Outcome.OK));
    assertFindingUnless(hasRetention, "I1_KEPT");
  }

  @Test
  void aRestoreBringsBackWhatWasUnfinishedInTheBackup() {
    Send before = publish();
    Call backup = call(Outcome.OK);
    Send after = publish();
    finish(receive(before));
    history.restore(backup, call(Outcome.OK));
    reconnect();
    assertValid();
    receive(after);
    assertFinding("I2_EXPECTED: finished, removed");
    channel.drained(call(Outcome.OK));
    assertFinding("I1_KEPT: 0:200");
  }

  @Test
  void aRecoveryMayLoseOnlyTheNewestMessages() {
    Send older = publish();
    now++;
    long safe = now;
    publish();
    topic.allowLoss(safe);
    assertViolation("I1_KEPT");
    finish(receive(older));
    assertThat(check().violations()).isEmpty();
  }

  @Test
  void anIdIsIssuedOnce() {
    finish(receive(publish().messages.get(0), 7, 1));
    assertFinding("have the same ID");
    history.areNodesIndependent = true;
    assertValid();
  }

  @Test
  void aBatchIsStoredInOnePiece() {
    Send batch = publish(2, 0);
    finish(receive(batch));
    finish(receive(batch.messages.get(1), 9000, 1));
    assertFinding("is stored apart from its batch");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void pipelinedPublishesAreStoredAndDeliveredInOrder(boolean hasTwoConnections) {
    Send first = invoke(1, 0);
    Send second = invoke(1, 0);
    first.follow(1);
    second.follow(hasTwoConnections ? 2 : 1);
    List.of(first, second).forEach(history::ok);
    finish(receive(second.messages.get(0), 9000, 1));
    finish(receive(first.messages.get(0), 9001, 1));
    assertFindingUnless(hasTwoConnections, "is stored before");
    assertFindingUnless(hasTwoConnections, "passed over");
  }

  @Test
  void onlyMessagesWithAnotherKeyMayOvertake() {
    channel.settings.get("order-by").write(call(Outcome.OK), "key");
    key = "one";
    receive(publish());
    key = "another";
    finish(receive(publish()));
    assertValid();
    key = "one";
    receive(publish());
    assertFinding("overtook");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anOrderedTopicHasOneMessageOfABatchInFlight(boolean isFinished) {
    topic.isOrdered.write(call(Outcome.OK), true);
    Send batch = publish(2, 0);
    Receipt first = receive(batch);
    if (isFinished) {
      finish(first);
    }
    receive(batch.messages.get(1), first.id + 1, 1);
    assertFindingUnless(isFinished, "overtook");
  }

  @Test
  void aCrashRepeatsOnlyTheLatestMessageOfAKey() {
    channel.settings.get("order-by").write(call(Outcome.OK), "key");
    key = "one";
    Receipt older = finish(receive(publish()));
    Receipt latest = finish(receive(publish()));
    kill();
    reconnect();
    finish(again(latest, 2));
    assertValid();
    finish(again(older, 2));
    assertFinding("I4_ORDERED");
  }

  @Test
  void aConsumerReceivesNoMoreThanItsReadyCount() {
    Receipt first = receive(publish());
    for (int inFlight = 1; inFlight < READY; inFlight++) {
      receive(publish());
    }
    finish(first);
    receive(publish());
    assertValid();
    receive(publish());
    assertFinding("I5_WITHHELD: exceeds RDY");
  }

  @Test
  void attemptsAreSkippedOnlyIfAnotherConsumerMayHaveHadTheMessage() {
    Receipt first = receive(publish());
    history.requeued(first, 0);
    finish(again(first, 3));
    assertFinding("I6_TIMELY: attempts are skipped");
    channel.hideConsumer(history.begin());
    assertValid();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCrashUndoesOnlyRecentAttempts(boolean isRecent) {
    Receipt first = receive(publish());
    history.requeued(first, 0);
    history.requeued(again(first, 2), 5000);
    work(isRecent ? 10 : 1600);
    kill();
    reconnect();
    finish(again(first, 1));
    assertFindingUnless(isRecent, "I6_TIMELY: a fault undid an old attempt");
  }

  @Test
  void aMessageThatDoesNotTimeOutIsFound() {
    Receipt inFlight = receive(publish());
    now += MESSAGE_TIMEOUT.plus(LIMITS.late()).toMillis();
    finish(again(inFlight, 2));
    assertViolation("I6_TIMELY: did not time out");
  }

  @Test
  void aPauseAndATtlPreventDelivery() {
    topic.settings.get("ttl").write(call(Outcome.OK), "1s");
    Send old = publish();
    finish(receive(publish(1, now)));
    assertValid();
    now += 600_000;
    reconnect();
    receive(old);
    assertFinding("I5_WITHHELD: expired");
    channel.isPaused.write(call(Outcome.OK), true);
    receive(publish());
    assertFinding("I5_WITHHELD: delivered during a pause");
  }

  @ParameterizedTest
  @ValueSource(ints = {6_000, 11_000})
  void aTtlExcusesOnlyALossAfterTheEndOfTheDelayAndTheTtl(int age) {
    topic.settings.get("ttl").write(call(Outcome.OK), "5s");
    publish(1, now + 5000);
    now += age;
    channel.drained(call(Outcome.OK));
    assertFindingUnless(age > 10_000, "I1_KEPT");
  }

  @ParameterizedTest
  @ValueSource(ints = {1_000, 6_000})
  void aTtlDoesNotExcuseAMessageThatWasPassedOverBeforeItExpired(int age) {
    topic.settings.get("ttl").write(call(Outcome.OK), "5s");
    publish().messages.get(0).id = 200;
    now += age;
    finish(receive(publish()));
    now += 60_000;
    channel.drained(call(Outcome.OK));
    assertFindingUnless(age > 5_000, "passed over");
  }

  @Test
  void aFullTopicDropsOnlyOldMessages() {
    topic.settings.get("limit-bytes").write(call(Outcome.OK), "2MiB");
    topic.settings.get("when-full").write(call(Outcome.OK), "drop-oldest");
    publish();
    publish().messages.get(0).bytes = 2 << 20;
    channel.drained(call(Outcome.OK));
    assertValid();
    publish();
    channel.drained(call(Outcome.OK));
    assertFinding("I1_KEPT: 0:202");
  }

  @ParameterizedTest
  @ValueSource(ints = {150, 160})
  void aFinishedMessageMustBeDeletedAfterTwoRetentionAges(int hours) {
    work(20_000);
    reconnect();
    census(hours, Map.of(0L, "a file"));
    assertFindingUnless(hours == 150, "is still in a file");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anUnfinishedMessageMayBeStoredUntilItExpires(boolean hasTtl) {
    topic.settings.get("ttl").write(call(Outcome.OK), hasTtl ? "24h" : "");
    census(200, Map.of(publish().firstId(), "a file"));
    assertFindingUnless(!hasTtl, "is still in a file");
  }

  @ParameterizedTest
  @ValueSource(ints = {23, 25})
  void aMessageMustBeStoredForTheRetentionAgeOfTheNodes(int hours) {
    history.nodeSettings.get("retention-age").write(call(Outcome.OK), "24h");
    census(hours, Map.of());
    assertFindingUnless(hours == 25, "deleted too early");
  }

  @ParameterizedTest
  @ValueSource(ints = {71, 73})
  void aDiscardedBacklogMustBeStoredForAnotherRetentionAge(int hours) {
    publish();
    now += Duration.ofDays(10).toMillis();
    Call empty = history.begin();
    channel.retainBacklog(empty);
    channel.skip(empty.end(Outcome.OK), any -> Effect.CERTAIN);
    census(hours, Map.of());
    assertFindingUnless(hours == 73, "deleted too early");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCrashMayShortenADelayOnlyBeforeItIsStored(boolean isStored) {
    Receipt requeued = receive(publish());
    history.requeued(requeued, 3_600_000);
    reconnect();
    now += isStored ? 60_000 : 0;
    kill();
    session = open(channel);
    again(requeued, 2);
    assertFindingUnless(!isStored, "shortened an old delay");
  }

  private void census(int afterHours, Map<Long, String> places) {
    now += Duration.ofHours(afterHours).toMillis();
    history.censuses.add(new Census(now, places, true));
  }

  /** A rule that compares all pairs of messages would not finish. */
  @Test
  @Tag("long")
  void aHundredThousandMessagesAreChecked() {
    work(250_000);
    channel.settings.get("order-by").write(call(Outcome.OK), "key");
    key = "one";
    work(250_000);

    assertThat(check().violations()).isEmpty();
  }

  private Call call(Outcome outcome) {
    now += 10;
    Call call = history.begin().end(outcome);
    now += 10;
    return call;
  }

  private void reconnect() {
    history.closed(session, "CLS");
    session.wasHeard();
    now++;
    session = open(channel);
  }

  /** What the rules for scripts find. */
  private List<String> findings() {
    return new Checker(LIMITS).check(history).stream().map(Finding::getMessage).toList();
  }

  private void assertValid() {
    assertThat(findings()).isEmpty();
  }

  private void assertFinding(String text) {
    assertThat(findings()).anyMatch(finding -> finding.contains(text));
  }

  private void assertFindingUnless(boolean isValid, String text) {
    if (isValid) {
      assertValid();
    } else {
      assertFinding(text);
    }
  }

  private Send publish() {
    return publish(1, 0);
  }

  private Send publish(int count, long dueAt) {
    Send send = invoke(count, dueAt);
    now++;
    history.ok(send);
    return send;
  }

  private Send invoke(int count, long dueAt) {
    Send send = history.invoke(published, count, "topic", dueAt, key);
    published += count;
    return send;
  }

  private Receipt receive(Send send) {
    return receive(send.messages.get(0), send.firstId(), 1);
  }

  private Receipt again(Receipt before, int attempt) {
    return receive(before.message, before.id, attempt);
  }

  private Receipt receive(Message message, long id, int attempt) {
    now++;
    return history
        .received(session, "%016x".formatted(id), attempt, body(message.number))
        .orElseThrow();
  }

  private ConsumerSession open(ChannelHistory subscribed) {
    return history.opened(subscribed, MESSAGE_TIMEOUT, READY);
  }

  private byte[] body(long id) {
    return new StampedMessage(id, 0, "topic").body(random);
  }

  private Receipt finish(Receipt receipt) {
    history.finished(receipt);
    return receipt;
  }

  /** A message is published and consumed every 5 ms. */
  private void work(int millis) {
    for (int passed = 0; passed < millis; passed += 5) {
      now += 3;
      finish(receive(publish()));
    }
  }

  private void kill() {
    FaultWindow window = history.fault("kill -9");
    history.closed(session, "reset");
    now += 3000;
    window.close();
  }

  private static Account counted(long messageCount) {
    return new Account("node0", "topic", "", 0, 0, 0, messageCount);
  }

  private void assertViolation(String text) {
    assertThat(check().violations()).anyMatch(violation -> violation.contains(text));
  }

  private Report check() {
    return check(new FinalCounts(List.of(), false));
  }

  private Report check(FinalCounts counts) {
    return new Checker(LIMITS).check(history, counts);
  }
}
