package io.herald.cluster.routing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.ShardHost.Request;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LocatorQueueTest {
  private static final int LIMIT = 2;
  private static final int TOTAL_LIMIT = LIMIT * (1 + LocatorQueue.URGENT_FACTOR);

  private enum Command implements NodeMessage {
    FIND
  }

  private final LocatorQueue queue = new LocatorQueue(LIMIT);

  private static Request topic(int n) {
    return new Request(new TopicOrPartition("t" + n, TopicOrPartition.NONE), Command.FIND);
  }

  private void addBackground(int count) {
    for (int n = 0; n < count; n++) {
      queue.add(topic(n), false);
    }
  }

  private List<Request> exchange() {
    List<Request> sent = queue.poll();
    queue.accepted(queue.batchNumber());
    return sent;
  }

  @Test
  void aSilentLeaderGetsOnlyRepetitionsOfOneBatch() {
    addBackground(5000);
    List<Integer> sentAt = new ArrayList<>();
    for (int tick = 0; tick < 60; tick++) {
      List<Request> sent = queue.poll();
      if (!sent.isEmpty()) {
        assertThat(sent).containsExactly(topic(0), topic(1));
        sentAt.add(tick);
      }
      queue.tick();
    }
    assertThat(sentAt).containsExactly(0, 5, 15, 35, 55);
  }

  @Test
  void aLeaderCountsAsSilentFromFifteenSecondsUntilItAcceptsTheBatch() {
    queue.add(topic(0), true);
    for (int tick = 0; tick < 200; tick++) {
      var unused = queue.poll();
      assertThat(queue.isLeaderSilent()).as("tick %d", tick).isEqualTo(tick >= 150);
      queue.tick();
    }
    queue.accepted(queue.batchNumber());
    for (int tick = 0; tick < 200; tick++) {
      var unused = exchange();
      assertThat(queue.isLeaderSilent()).as("a leader that is only busy").isFalse();
      queue.tick();
    }
  }

  @Test
  void eachAnswerMakesRoomForOneRequestAndPartitionsComeFirst() {
    addBackground(5000);
    assertThat(exchange()).hasSize(LIMIT);
    assertThat(exchange()).isEmpty();
    var partition = new Request(new TopicOrPartition("t1", 0), Command.FIND);
    queue.remove(topic(1));
    queue.add(partition, false);
    assertThat(exchange()).containsExactly(partition);
    queue.remove(partition);
    assertThat(exchange()).containsExactly(topic(2));
  }

  @Test
  void aWaitingClientOvertakesThousandsOfConsumers() {
    addBackground(5000);
    assertThat(exchange()).hasSize(LIMIT);
    queue.add(topic(4999), true);
    assertThat(exchange()).containsExactly(topic(4999));
  }

  @Test
  void topicsThatNeverAnswerStopCountingTowardTheLimit() {
    addBackground(3);
    assertThat(exchange()).doesNotContain(topic(2));
    for (int tick = 0; tick < LocatorQueue.COUNTED_TICKS; tick++) {
      queue.tick();
    }
    assertThat(exchange()).contains(topic(2));
  }

  @Test
  void aLeaderThatAcceptsRequestsButCompletesNoneGetsFewerNewOnes() {
    addBackground(5000);
    Set<Request> sent = new HashSet<>();
    for (int tick = 0; tick < 100 * LocatorQueue.COUNTED_TICKS; tick++) {
      sent.addAll(exchange());
      queue.tick();
    }
    assertThat(sent).hasSizeBetween(20 * LIMIT, 30 * LIMIT);
  }

  @Test
  @Tag("long")
  void batchesAreBoundedAndNoRequestIsForgotten() {
    long first = Seeds.first();
    for (int run = 0; run < 500; run++) {
      long seed = first + run;
      assertThatCode(() -> run(new SplittableRandom(seed)))
          .as("-Dseed=%d", seed)
          .doesNotThrowAnyException();
    }
  }

  private static void run(SplittableRandom random) {
    var tested = new LocatorQueue(LIMIT);
    Set<Request> wanted = new HashSet<>();
    Set<Request> outstanding = new HashSet<>();
    for (int step = 0; step < 300; step++) {
      Request any = topic(random.nextInt(60));
      int dice = random.nextInt(100);
      if (dice < 35) {
        tested.add(any, random.nextBoolean());
        wanted.add(any);
      } else if (dice < 50) {
        tested.remove(any);
        wanted.remove(any);
        outstanding.remove(any);
      } else if (dice < 60) {
        tested.accepted(tested.batchNumber());
        outstanding.clear();
      } else if (dice < 65) {
        tested.accepted(tested.batchNumber() - 1);
      } else if (dice < 67) {
        tested.clear().forEach(tested::add);
        outstanding.clear();
      } else {
        tested.tick();
      }
      List<Request> sent = tested.poll();
      if (!sent.isEmpty()) {
        assertThat(sent)
            .hasSizeLessThanOrEqualTo(2 * TOTAL_LIMIT)
            .doesNotHaveDuplicates()
            .isSubsetOf(outstanding.isEmpty() ? wanted : outstanding);
        outstanding.addAll(sent);
      }
    }
    for (int tick = 0; tick < 5000 && !wanted.isEmpty(); tick++) { // nothing is ever answered
      tested.accepted(tested.batchNumber());
      tested.tick();
      tested.poll().forEach(wanted::remove);
    }
    assertThat(wanted).isEmpty();
  }
}
