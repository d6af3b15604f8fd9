package io.herald.multijvm.faults.history;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.Occurrences.Stored;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Like {@link CheckerTest}, for the rules of jobs. An empty finding means a valid history. */
class JobRulesTest {
  private static final Duration LATE = Duration.ofMillis(150);
  private static final Limits LIMITS =
      new Limits(LATE, LATE, Duration.ofSeconds(30), 0, 1L << 30, Duration.ZERO);
  private static final long COPY_ID = 1000;

  private long now = 6_000_000;
  private History history;
  private ChannelHistory channel;
  private ConsumerSession session;
  private int published;

  @BeforeEach
  void begin(@TempDir Path directory) throws IOException {
    history = new History(directory.resolve("history.log"), () -> now);
    channel = history.topic("topic").channel("channel");
    channel.create(call());
    session = open();
  }

  @AfterEach
  void end() throws IOException {
    history.close();
  }

  @ParameterizedTest
  @CsvSource({
    "1, 0, 800,",
    "1, 0, 700, too early",
    "3, 0, 2300, too early",
    "3, 0, 3000,",
    "1, 2000, 1900, too early",
    "1, 9000, 3000, too early",
    "1, 9000, 9000,"
  })
  void aRetryDelayDoublesUpToItsCap(int attempt, int requested, int wait, String finding) {
    set("retry-delay", "1s");
    set("max-retry-delay", "3s");
    Message message = publish(0, "");
    history.requeued(receive(message, message.id, attempt), requested);
    now += wait;
    receive(message, message.id, attempt + 1);
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"1,", "2, dead-lettered for shared losses"})
  void aDisconnectFailsOnlyAMessageThatWasAlone(int messages, String finding) {
    set("max-attempts", "1");
    Message message = publish(0, "");
    receive(message);
    if (messages > 1) {
      receive(publish(0, ""));
    }
    history.closed(session, "killed");
    session = open();
    receive(message, message.id + 100, 1);
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"200, 3,", "100, 3, too early", "200, 4, attempts are skipped"})
  void aPostponementUsesNeitherTheRetryDelayNorAnAttempt(int wait, int attempt, String finding) {
    set("retry-delay", "1m");
    Message message = publish(0, "");
    history.postponed(receive(message, message.id, 3), 200);
    now += wait;
    receive(message, message.id, attempt);
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"61000, while in flight", "90000, before its retry delay", "90800,"})
  void aChannelsTimeoutOverridesTheNodes(int wait, String finding) {
    set("msg-timeout", "90s");
    set("retry-delay", "1s");
    session.hasOwnTimeout = false;
    Message message = publish(0, "");
    receive(message, message.id, 1);
    now += wait;
    receive(message, message.id, 2);
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"2,", "3, exceeds max-in-flight"})
  void allConsumersShareMaxInFlight(int consumers, String finding) {
    set("max-in-flight", "2");
    for (int n = 0; n < consumers; n++) {
      session = open();
      receive(publish(0, ""));
    }
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"500,", "125, exceeds rate-limit"})
  void aRateLimitIsTheChannelsTotal(int gap, String finding) {
    set("rate-limit", "120/m");
    session = open();
    for (int n = 0; n < 20; n++, now += gap) {
      history.finished(receive(publish(0, "")));
    }
    assertFinding(finding);
  }

  @ParameterizedTest
  @CsvSource({"k, false,", "k, true, canceled at", "other, true,", "other, false, is lost"})
  void aCancellationRemovesOnlyItsKey(String key, boolean isDelivered, String finding) {
    Message reminder = publish(now + 1000, "k");
    channel.topic.cancellations.add(call(), key);
    now += 1000;
    if (isDelivered) {
      history.finished(receive(reminder));
    }
    channel.drained(call());
    assertFinding(finding);
  }

  @Test
  void aCancellationSparesADeliveredMessage() {
    history.requeued(receive(publish(now, "k")), 0);
    channel.topic.cancellations.add(call(), "k");
    channel.drained(call());
    assertFinding("is lost");
  }

  @ParameterizedTest
  @CsvSource({
    "CERTAIN, 1,",
    "CERTAIN, 0, has left out",
    "CERTAIN, 2, too often",
    "NONE, 0,",
    "NONE, 1, also stored"
  })
  void aReplayCopiesWhatItSelectsOnce(Effect selected, int copies, String finding) {
    Message message = publish(0, "");
    history.finished(receive(message));
    channel.drained(call());
    channel.replays.add(call(), any -> selected);
    for (int n = 0; n < copies; n++) {
      history.finished(receive(message, COPY_ID + n, 1));
    }
    channel.drained(call());
    assertFinding(finding);
  }

  @Test
  void aTraceTellsAFinishedMessageFromAnEmptiedOne() {
    Message finished = publish(0, "");
    history.finished(receive(finished));
    channel.drained(call());
    Message emptied = publish(0, "");
    Call empty = call();
    channel.skip(empty, any -> Effect.CERTAIN);
    channel.outcomes.mayCause(empty, "emptied");

    for (String state : List.of("finished", "emptied", "skipped", "ended", "unread")) {
      assertThat(isAccepted(finished, state)).as(state).isEqualTo(state.equals("finished"));
      assertThat(isAccepted(emptied, state)).as(state).isEqualTo(state.equals("emptied"));
    }
  }

  private boolean isAccepted(Message message, String state) {
    try {
      channel.outcomes.check(message, state, now, LIMITS);
      return true;
    } catch (Finding rejected) {
      return false;
    }
  }

  @ParameterizedTest
  @CsvSource({
    "60000, 60010, stored twice",
    "0, 60010, not scheduled",
    "120000, 119000, early",
    "120000, 400000, not the latest"
  })
  void aScheduleStoresEachOccurrenceOnceAndInTime(int scheduled, int stored, String finding) {
    long minute = now - now % Occurrences.PERIOD_MILLIS;
    Occurrences occurrences = new Occurrences(history);
    occurrences.change(call(), true);
    Stored first = new Stored(minute + 60_000, minute + 60_005);
    occurrences.check(List.of(first, new Stored(minute + 360_000, minute + 400_000)), LIMITS);

    List<Stored> wrong = List.of(first, new Stored(minute + scheduled, minute + stored));
    assertThatThrownBy(() -> occurrences.check(wrong, LIMITS)).hasMessageContaining(finding);
  }

  private Call call() {
    now += 10;
    Call call = history.begin().end(Outcome.OK);
    now += 10;
    return call;
  }

  private void set(String name, String value) {
    channel.settings.get(name).write(call(), value);
  }

  private ConsumerSession open() {
    return history.opened(channel, Duration.ofMinutes(1), 10);
  }

  private Message publish(long dueAt, String key) {
    Send send = history.invoke(published++, 1, "topic", dueAt, key);
    history.ok(send);
    now++;
    Message message = send.messages.get(0);
    message.id = message.number;
    return message;
  }

  private Receipt receive(Message message) {
    return receive(message, message.id, 1);
  }

  private Receipt receive(Message message, long id, int attempt) {
    return history.received(session, "%016x".formatted(id), attempt, message);
  }

  private void assertFinding(String text) {
    List<String> findings =
        new Checker(LIMITS).check(history).stream().map(Finding::getMessage).toList();
    if (text == null) {
      assertThat(findings).isEmpty();
    } else {
      assertThat(findings).anyMatch(finding -> finding.contains(text));
    }
  }
}
