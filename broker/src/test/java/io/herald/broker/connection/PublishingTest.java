package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.TIMEOUT;
import static io.herald.broker.connection.SessionFixture.mpub;
import static io.herald.broker.connection.SessionFixture.pub;
import static io.herald.broker.connection.SessionFixture.withBody;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.AppendReply.Appended;
import io.herald.broker.api.ConnectionMessage.AppendReply.TopicGone;
import io.herald.broker.api.ConnectionMessage.AppendReply.Unconfirmed;
import io.herald.broker.api.ConnectionMessage.OpenFailed;
import io.herald.broker.api.ConnectionMessage.TopicOpened;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * One connection that publishes to a topic whose partition moves. The test acts as the partition.
 */
@Timeout(120)
class PublishingTest {
  private static final int MESSAGES = 1000;
  private static final int UNANSWERED_MAX = 10;
  private static final int STEPS_MAX = 100_000;
  private static final TopicName ORDERS = new TopicName("orders");

  private static ActorTestKit kit;
  private SessionFixture client;
  private TestProbe<PartitionProtocol.Command> next;

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  @BeforeEach
  void connect() {
    client = new SessionFixture(kit, Optional.empty()).open("orders", "other");
    next = kit.createTestProbe();
  }

  /** Moves the topic to another location. */
  private void move() {
    client.open("orders", next.ref());
  }

  private void says(ConnectionMessage reply) {
    client.session.received(reply);
  }

  private Append appendAt(TestProbe<PartitionProtocol.Command> partition) {
    return partition.expectMessageClass(Append.class, TIMEOUT);
  }

  private static String body(Append append) {
    byte[] frames = append.frames();
    return new String(
        Arrays.copyOfRange(frames, MessageFrame.HEADER_BYTES, MessageFrame.next(frames, 0)),
        US_ASCII);
  }

  @Test
  void onALongLinkTheWindowGrowsToTheTopicsMinimumOfTheBudget() {
    SessionFixture far = new SessionFixture(kit, Optional.empty(), "  V2", 24 << 20).open("orders");
    HeapBudget budget = far.memory.of(new TopicName("orders")).budget();
    List<Integer> windows = new ArrayList<>(); // in quarters of a MiB
    Await.until(
        "the window has grown",
        () -> {
          List<Append> sent = new ArrayList<>();
          while (far.session.wantsInput()) {
            far.send(pub("orders", "x".repeat(256 << 10)));
            sent.add(far.append());
            budget.add(256 << 10); // as the connection's stage would
          }
          Await.pass(Duration.ofMillis(20));
          sent.forEach(far::store);
          budget.add(-budget.ownBytes());
          far.frames();
          windows.add(sent.size());
          return windows.stream().filter(size -> size >= 11).count() == 3;
        });
    assertThat(windows).startsWith(4).allMatch(size -> size <= 13);
  }

  @Test
  void aPublishWaitsForPendingRepliesFromTheOldPartition() {
    client.send(pub("orders", "1"));
    Append first = client.append();
    move();
    client.send(pub("orders", "2"), pub("other", "3"), pub("orders", "4"));
    next.expectNoMessage();
    assertThat(client.session.wantsInput()).isFalse();
    says(new Appended(first.token(), 0, false));
    Append second = appendAt(next);
    assertThat(body(second)).isEqualTo("2");
    Append third = client.append();
    Append fourth = appendAt(next);
    assertThat(body(fourth)).isEqualTo("4");
    assertThat(client.frames()).containsExactly("OK");
    says(new Appended(fourth.token(), 0, false));
    says(new Appended(third.token(), 0, false));
    assertThat(client.frames()).isEmpty();
    says(new Appended(second.token(), 0, false));
    assertThat(client.frames()).containsExactly("OK", "OK", "OK");
    assertThat(client.session.wantsInput()).isTrue();
  }

  @Test
  void returnedAppendsAreResentInOrderOnceAllRepliesHaveArrived() {
    client.send(pub("orders", "1"));
    client.send(pub("orders", "2"));
    client.send(mpub("orders", "3", "3"));
    Append first = client.append();
    Append second = client.append();
    Append third = client.append();
    move();
    says(new TopicGone(third.token()));
    client.topics.expectMessageClass(TopicsProtocol.Open.class, TIMEOUT);
    says(new TopicOpened(ORDERS));
    says(new Appended(first.token(), 0, false));
    next.expectNoMessage(); // the second may still succeed or fail
    says(new TopicGone(second.token()));
    client.topics.expectMessageClass(TopicsProtocol.Open.class, TIMEOUT);
    client.send(pub("orders", "4"));
    says(new TopicOpened(ORDERS));
    assertThat(appendAt(next)).isSameAs(second);
    assertThat(appendAt(next)).isSameAs(third);
    Append fourth = appendAt(next);
    assertThat(body(fourth)).isEqualTo("4");
    for (Append append : List.of(second, third, fourth)) {
      says(new Appended(append.token(), 0, false));
    }
    assertThat(client.frames()).containsExactly("OK", "OK", "OK", "OK");
  }

  @Test
  void aPartitionThatRejectsWithoutMovingIsRetriedOncePerTick() {
    client.send(pub("orders", "1"));
    Append append = client.append();
    for (int turn = 0; turn < 3; turn++) {
      assertThat(client.session.needsTick()).isFalse();
      says(new TopicGone(append.token()));
      client.topics.expectMessageClass(TopicsProtocol.Open.class, TIMEOUT);
      says(new TopicOpened(ORDERS));
      client.partition.expectNoMessage();
      assertThat(client.session.needsTick()).isTrue();
      client.session.tick();
      assertThat(client.append()).isSameAs(append);
    }
    assertThat(client.session.needsTick()).isFalse();
    says(new Appended(append.token(), 0, false));
    assertThat(client.frames()).containsExactly("OK");
  }

  @Test
  void aResentAppendIsNotSentAgainOnTheNextTick() {
    client.send(pub("orders", "1"));
    Append append = client.append();
    says(new TopicGone(append.token()));
    says(new TopicOpened(ORDERS)); // at the old location
    move();
    says(new TopicOpened(ORDERS)); // another publish also requested it
    assertThat(appendAt(next)).isSameAs(append);
    client.session.tick();
    next.expectNoMessage();
    says(new Appended(append.token(), 0, false));
    assertThat(client.frames()).containsExactly("OK");
  }

  @Test
  void aPublishToAnOrderedTopicWaitsForItsPartition() {
    PartitionRef other = new PartitionRef(0, client.partition.ref(), true);
    PartitionRef own = new PartitionRef(1, next.ref(), false); // of connection 1
    client.openOrdered("orders", 2, other);
    client.send(pub("orders", "1"), pub("orders", "2"));
    for (int turn = 0; turn < 3; turn++) {
      assertThat(client.session.needsTick()).isTrue();
      client.session.tick();
    }
    client.partition.expectNoMessage();
    client.openOrdered("orders", 2, other, own);
    client.session.tick();
    assertThat(body(appendAt(next))).isEqualTo("1");
    assertThat(body(appendAt(next))).isEqualTo("2");
    assertThat(client.session.needsTick()).isFalse();
  }

  @Test
  void aPublishToAnUnavailablePartitionIsRejectedIfAnotherDedupKeyWouldHelp() {
    PartitionRef zero = new PartitionRef(0, client.partition.ref(), true);
    client.openPlain("orders", 2, zero);
    String odd = DedupKey.of("a").partition(2) == 1 ? "a" : "b";
    assertThat(DedupKey.of(odd).partition(2)).isEqualTo(1);
    client.send(pub("orders key=a once=" + odd, "1")); // "a" is 97
    turn(100);
    assertThat(client.frames()).as("the partition key stays").isEmpty();
    client.openPlain("orders", 2, zero, new PartitionRef(1, next.ref(), true));
    turn(1);
    says(new Appended(appendAt(next).token(), 0, false));
    client.openPlain("orders", 2, zero);
    client.send(pub("orders once=" + odd, "2"));
    turn(24);
    assertThat(client.frames()).containsExactly("OK");
    turn(1);
    assertThat(client.frames()).containsExactly("E_PUB_FAILED partition 1 of 2 is not responding");
  }

  @Test
  void aPublishThatWaitsForAPartitionIsRejectedOnceItsShardIsUnavailable() {
    client.openPlain("orders", 2, new PartitionRef(0, client.partition.ref(), true));
    client.send(pub("orders key=a", "1"));
    client.directory.unavailableReasons(
        key -> key.partition() == 1 ? Optional.of("no quorum") : Optional.empty());
    turn(1);
    assertThat(client.frames()).containsExactly("E_PUB_FAILED no quorum");
  }

  private void turn(int times) {
    for (int n = 0; n < times; n++) {
      client.session.tick();
    }
  }

  @Test
  void onAnOrderedTopicClientsWithTheSameIdShareAPartition() {
    PartitionRef zero = new PartitionRef(0, client.partition.ref(), true);
    PartitionRef one = new PartitionRef(1, next.ref(), true);
    client.openOrdered("orders", 2, zero, one);
    client.send(SessionFixture.withBody("IDENTIFY", "{\"client_id\":\"b\"}"));
    client.send(pub("orders", "1"));
    assertThat(body(client.append())).isEqualTo("1"); // "b" is 98
  }

  @Test
  void aPublishWithADedupKeyIsASeparateAppendAndStaysInOrder() {
    client.send(
        pub("orders", "1"),
        pub("orders once=a", "2"),
        pub("orders once=a", "3"),
        pub("orders", "4"),
        pub("orders", "5"));
    List<Append> appends = List.of(client.append(), client.append(), client.append());
    assertThat(appends).extracting(PublishingTest::body).containsExactly("1", "2", "3");
    assertThat(appends)
        .extracting(append -> append.metadata().key())
        .containsExactly(
            Optional.empty(), Optional.of(DedupKey.of("a")), Optional.of(DedupKey.of("a")));
    Append last = client.append();
    assertThat(last.count()).isEqualTo(2);
    assertThat(last.metadata().publisher()).isEqualTo("10.1.2.3:4");
    says(new Appended(last.token(), 7, false));
    says(new Appended(appends.get(2).token(), 5, true));
    says(new Appended(appends.get(1).token(), 5, false));
    assertThat(client.frames()).isEmpty();
    says(new Appended(appends.get(0).token(), 4, false));
    assertThat(client.frames()).containsExactly("OK", "OK", "OK", "OK", "OK");
  }

  /** The same reply as Youzan's nsqd: OK, the ID, the trace ID, the offset and the size. */
  @Test
  void aPublishWithATraceIdReturnsEachMessagesLocation() {
    String trace = "\0\0\0\0\0\0\0\5";
    client.send(
        pub("orders", "1"),
        withBody("PUB_TRACE orders", trace + "22"),
        withBody("PUB_EXT orders", "\0\22{\"##trace_id\":\"6\"}333"),
        pub("orders", "4"));
    Append append = client.append();
    assertThat(append.count()).isEqualTo(4);
    says(new Appended(append.token(), MessageId.of(3, 16), false));
    assertThat(client.frames())
        .containsExactly(
            "OK",
            "OK\0\3\0\0\0\0\0\21" + trace + "\0\0\0\0\0\0\0\21\0\0\0\1",
            "OK\0\3\0\0\0\0\0\22\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0\22\0\0\0\1",
            "OK");
  }

  /** Youzan's clients look up the topic again only after this error. */
  @Test
  void aFailedPublishToANumberedPartitionHasYouzansErrorCode() {
    client.send(pub("orders 0", "1"));
    says(new AppendReply.Rejected(client.append().token(), "no quorum"));
    assertThat(client.frames())
        .singleElement()
        .asString()
        .contains("E_FAILED_ON_NOT_WRITABLE no quorum");
  }

  @Test
  void heraldsClientIsWarnedThatAKeyDoesNotOrderMessages() {
    client.openOrdered("ordered", 1, new PartitionRef(0, client.partition.ref(), true));
    String[] commands = {pub("orders key=a", "1"), pub("ordered key=a", "2"), pub("orders", "3")};
    client.send(commands);
    client.send(withBody("IDENTIFY", "{\"headers\":true}"));
    client.send(commands);
    for (int n = 0; n < 6; n++) {
      says(new Appended(client.append().token(), 0, false));
    }
    assertThat(client.frames())
        .containsExactly("OK", "OK", "OK", "OK", "OK not ordered", "OK", "OK");
  }

  /**
   * Regardless of other options, an OK with a message ID is distinguishable from all other replies.
   */
  @Test
  void aClientThatRequestsIdsGetsEachIdAndADuplicateFlag() {
    client.send(withBody("IDENTIFY", "{\"headers\":true,\"message_ids\":true}"));
    client.send(
        pub("orders", "1"),
        withBody("MPUB orders", "\0\0\0\2\0\0\0\0012\0\0\0\0013"),
        withBody("PUB_TRACE orders", "\0\0\0\0\0\0\0\0054"),
        withBody("DPUB orders 100", "5"),
        pub("orders once=a", "6"),
        pub("orders once=a", "6"),
        pub("orders key=b", "7"));
    says(new Appended(client.append().token(), MessageId.of(3, 15), false));
    says(new Appended(client.append().token(), MessageId.of(3, 20), false));
    says(new Appended(client.append().token(), MessageId.of(3, 20), true));
    says(new Appended(client.append().token(), MessageId.of(3, 21), false));
    assertThat(client.frames())
        .containsExactly(
            "OK",
            "OK 000300000000000f",
            "OK 0003000000000010",
            "OK 0003000000000012",
            "OK 0003000000000013",
            "OK 0003000000000014",
            "OK 0003000000000014 duplicate",
            "OK 0003000000000015 not ordered");
  }

  @Test
  void messagesWithAndWithoutKeysKeepTheirOrderInATopicWithOnePartition() {
    client.send(pub("orders key=a", "1"), pub("orders", "2"), pub("orders key=a", "3"));
    Append first = client.append();
    assertThat(first.count()).isEqualTo(1);
    assertThat(client.append().count()).as("2 and 3").isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aPublishIsNotResentToAPartitionThatItsKeyHasLeft(int partitions) {
    client.openOrdered("orders", 2, new PartitionRef(1, client.partition.ref(), true));
    client.send(pub("orders key=c", "1")); // "c" is 99
    Append append = client.append();
    client.openOrdered("orders", partitions, new PartitionRef(partitions / 2, next.ref(), true));
    says(new TopicGone(append.token()));
    says(new TopicOpened(ORDERS));
    next.expectNoMessage();
    assertThat(client.frames()).singleElement().asString().contains("partitions have changed");
  }

  @Test
  void aKeyedPublishFollowsItsPartitionWhenItMoves() {
    PartitionRef zero = new PartitionRef(0, client.partition.ref(), true);
    PartitionRef one = new PartitionRef(1, next.ref(), true);
    client.openPlain("orders", 2, zero, one);
    client.send(
        pub("orders key=b", "1"), // "b" is 98, "a" 97
        pub("orders key=a", "2"),
        pub("orders key=b", "3"),
        pub("orders key=a", "4"));
    assertThat(client.append().count()).as("1 and 3").isEqualTo(2);
    Append odd = appendAt(next);
    assertThat(odd.count()).as("2 and 4").isEqualTo(2);
    TestProbe<PartitionProtocol.Command> later = kit.createTestProbe();
    client.openPlain("orders", 2, zero, new PartitionRef(1, later.ref(), false));
    says(new TopicGone(odd.token()));
    client.topics.expectMessageClass(TopicsProtocol.Open.class, TIMEOUT);
    says(new TopicOpened(ORDERS));
    assertThat(appendAt(later)).isSameAs(odd);
  }

  @Test
  void onAnOrderedTopicADedupKeyDoesNotBreakTheOrderOfAClient() {
    PartitionRef zero = new PartitionRef(0, client.partition.ref(), true);
    PartitionRef one = new PartitionRef(1, next.ref(), true);
    client.openOrdered("orders", 2, zero, one);
    client.send(SessionFixture.withBody("IDENTIFY", "{\"client_id\":\"b\"}"));
    for (int n = 0; n < 10; n++) {
      client.send(pub("orders once=" + n, "x"));
      client.append(); // "b" is 98
    }
    client.send(pub("orders key=a once=11", "x"));
    appendAt(next);
  }

  @Test
  void aTopicThatCannotBeOpenedFailsItsReturnedAppends() {
    client.send(pub("orders", "1"));
    Append append = client.append();
    says(new TopicGone(append.token()));
    client.send(pub("orders", "2"));
    says(new OpenFailed(ORDERS, BrokerException.Reason.EXITING, "exiting"));
    assertThat(client.frames()).containsExactly("E_PUB_FAILED exiting");
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void aCancellationRecognizesAMissingTopicByTheReasonAndNotByTheText() {
    TopicName missing = new TopicName("missing");
    client.send(pub("missing key=k cancel=true", ""));
    says(new OpenFailed(missing, BrokerException.Reason.TOPIC_NOT_FOUND, "it is gone"));
    assertThat(client.frames()).containsExactly("E_TOPIC_NOT_EXIST it is gone");

    connect();
    client.send(pub("missing key=k cancel=true", ""));
    says(new OpenFailed(missing, BrokerException.Reason.NOT_STORED, "no such topic"));
    assertThat(client.frames()).containsExactly("E_PUB_FAILED no such topic");
  }

  @Test
  void nothingIsPublishedAfterAFailure() {
    client.send(pub("orders", "1"));
    Append append = client.append();
    move();
    client.send(pub("orders", "2"));
    says(new Unconfirmed(append.token(), "the disk failed"));
    next.expectNoMessage();
    assertThat(client.frames())
        .containsExactly("E_PUB_FAILED it is unknown whether this is stored: the disk failed");
    assertThat(client.session.isClosing()).isTrue();
  }

  /** The error waits for the reply from the other topic, so the connection is still open. */
  @Test
  void nothingOvertakesTheRetryOfAFailedPublishWhileItsErrorIsQueued() {
    client.send(pub("other", "0"));
    client.send(pub("orders", "1"));
    client.send(pub("orders", "2"));
    Append slow = client.append();
    Append failed = client.append();
    Append returned = client.append();
    move();
    says(new Unconfirmed(failed.token(), "it moved"));
    says(new TopicGone(returned.token()));
    says(new TopicOpened(ORDERS));
    client.send(pub("orders", "3"));
    next.expectNoMessage();
    says(new Appended(slow.token(), 0, false));
    assertThat(client.frames())
        .containsExactly("OK", "E_PUB_FAILED it is unknown whether this is stored: it moved");
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void aPublishBeforeAFailedOneIsResentAsOftenAsNecessary() {
    client.send(pub("orders", "1"));
    client.send(pub("other", "2"));
    client.send(pub("orders", "3"));
    Append earlier = client.append();
    Append failed = client.append();
    Append later = client.append();
    says(new Unconfirmed(failed.token(), "it moved"));
    says(new TopicGone(earlier.token()));
    says(new TopicGone(later.token()));
    says(new TopicOpened(ORDERS)); // at the old location
    client.session.tick();
    assertThat(client.append()).isSameAs(earlier);
    move();
    says(new TopicGone(earlier.token()));
    says(new TopicOpened(ORDERS));
    assertThat(appendAt(next)).isSameAs(earlier);
    says(new Appended(earlier.token(), 0, false));
    assertThat(client.frames())
        .containsExactly("OK", "E_PUB_FAILED it is unknown whether this is stored: it moved");
  }

  @Test
  void aPublishThatIsRejectedOnATickGetsItsError() {
    client.openOrdered("orders", 2, new PartitionRef(1, client.partition.ref(), true));
    client.send(pub("orders key=c", "1")); // "c" is 99
    says(new TopicGone(client.append().token()));
    says(new TopicOpened(ORDERS)); // at the old location
    client.openOrdered("orders", 1, new PartitionRef(0, next.ref(), true));
    client.session.tick();
    assertThat(client.frames()).singleElement().asString().contains("partitions have changed");
    assertThat(client.session.isClosing()).isTrue();
  }

  /**
   * Across any mix of stores, rejections and moves, each publish gets one OK and the client's order
   * is preserved.
   */
  @Test
  void publishOrderSurvivesAnyMove() {
    long seed = Seeds.first();
    SplittableRandom random = new SplittableRandom(seed);
    List<Integer> stored = new ArrayList<>();
    TestInbox<PartitionProtocol.Command> current = TestInbox.create("first");
    client.open("orders", current.getRef());
    int sent = 0;
    int oks = 0;
    for (int steps = 0; oks < MESSAGES; steps++) {
      assertThat(steps).as("seed %d, %d of %d answered", seed, oks, sent).isLessThan(STEPS_MAX);
      int choice = random.nextInt(10);
      if (choice < 7
          && sent < Math.min(MESSAGES, oks + UNANSWERED_MAX)
          && client.session.wantsInput()) {
        client.send(pub("orders", Integer.toString(sent++)));
      } else if (choice < 9) {
        answer(current, random.nextInt(4), stored);
      } else {
        TestInbox<PartitionProtocol.Command> to =
            TestInbox.create("at" + steps); // its name is its identity
        boolean isKnownAtOnce = random.nextBoolean();
        if (isKnownAtOnce) {
          client.open("orders", to.getRef());
        }
        // it stores a few more and rejects the ones it has not started
        answer(current, random.nextInt(4), stored);
        turnAway(current, random.nextBoolean());
        client.open("orders", to.getRef());
        if (random.nextBoolean()) {
          says(new TopicOpened(ORDERS));
        }
        client.session.tick();
        current = to;
      }
      oks += Collections.frequency(client.frames(), "OK");
    }
    assertThat(stored).as("seed %d", seed).hasSize(MESSAGES).isSorted();
  }

  private void answer(
      TestInbox<PartitionProtocol.Command> partition, int count, List<Integer> stored) {
    for (int n = 0; n < count && partition.hasMessages(); n++) {
      Append append = (Append) partition.receiveMessage();
      stored.add(Integer.valueOf(body(append)));
      says(new Appended(append.token(), 0, false));
    }
  }

  private void turnAway(TestInbox<PartitionProtocol.Command> partition, boolean isFoundAtOnce) {
    while (partition.hasMessages()) {
      says(new TopicGone(((Append) partition.receiveMessage()).token()));
      if (isFoundAtOnce) {
        says(new TopicOpened(ORDERS));
      }
    }
    says(new TopicOpened(ORDERS));
  }
}
