package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.delivery.DedupWindow;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AppendQueueTest {
  private static final int FRAME = MessageFrame.HEADER_BYTES + 6;

  private AppendQueue queue =
      new AppendQueue(
          1,
          5 * FRAME,
          5 * FRAME,
          new DedupWindow(() -> 1000, () -> 3, age -> true, 0x9E3779B97F4A7C15L));
  private final TestInbox<AppendReply> publisher = TestInbox.create();
  private long lastToken;

  /** An append of messages of 6 bytes; {@code deferred} counts from 0, −1 = none. */
  private void append(int count, int deferred) {
    append(count, deferred, PublishMetadata.UNKNOWN);
  }

  private void append(int count, int deferred, PublishMetadata metadata) {
    byte[] frames = new byte[count * FRAME];
    for (int at = 0; at < frames.length; ) {
      at = MessageFrame.layOut(frames, at, new byte[6], 0, 6);
    }
    Deferrals deferrals =
        deferred < 0 ? Deferrals.NONE : new Deferrals(new long[] {deferred}, new long[] {99});
    queue.add(
        new Append(
            ++lastToken,
            frames,
            count,
            6 * count,
            deferrals,
            metadata,
            AppendTarget.DIRECT,
            Forwarder.NONE,
            publisher.getRef()));
  }

  /** The next batch, published at this time. */
  private MessageBatch next(long baseOffset, long millis) {
    return queue.nextBatch(baseOffset, millis * 1_000_000);
  }

  /** Like {@link #next}, and acknowledges the batch as stored. */
  private MessageBatch store(long baseOffset, long millis) {
    MessageBatch batch = next(baseOffset, millis);
    queue.acknowledge(batch);
    return batch;
  }

  private static AppendReply stored(long token, long firstOffset) {
    return new AppendReply.Appended(token, MessageId.of(1, firstOffset), false);
  }

  private static AppendReply repeated(long token, long firstOffset) {
    return new AppendReply.Appended(token, MessageId.of(1, firstOffset), true);
  }

  private static PublishMetadata once(String key) {
    return PublishMetadata.UNKNOWN.once(DedupKey.of(key));
  }

  @Test
  void batchesGrowToTheirMaximumIfEachTakesARoundTrip() {
    queue =
        new AppendQueue(
            1,
            1000 * FRAME,
            3500 * FRAME,
            new DedupWindow(() -> 1000, () -> 3, age -> true, 0x9E3779B97F4A7C15L));
    List<Integer> counts = new ArrayList<>();
    Await.until(
        "batches have grown",
        () -> {
          for (int n = 0; n < 4; n++) {
            append(1000, -1);
          }
          MessageBatch batch = next(0, 5000);
          Await.pass(Duration.ofMillis(20));
          queue.acknowledge(batch);
          counts.add(batch.count());
          return counts.stream().filter(count -> count >= 3000).count() == 3;
        });
    assertThat(counts).startsWith(1000).allMatch(count -> count <= 3000);
  }

  @Test
  void queuedAppendsFormOneBatchUpToTheLimit() {
    append(2, -1);
    append(3, -1);
    append(1, -1);
    MessageBatch batch = next(100, 5000);
    assertThat(batch.count()).isEqualTo(5);
    assertThat(batch.sizeBytes()).isEqualTo(5 * FRAME).isEqualTo(batch.bytes().length);
    assertThat(MessageFrame.id(batch.bytes(), batch.position(104))).isEqualTo(MessageId.of(1, 104));
    assertThat(queue.acknowledge(batch)).isEqualTo(30);
    assertThat(publisher.getAllReceived()).isEqualTo(List.of(stored(1, 100), stored(2, 102)));
    assertThat(next(105, 6000).count()).isEqualTo(1);
    assertThat(queue.isEmpty()).isTrue();
  }

  @Test
  void anAppendIsNeverSplitHoweverLarge() {
    append(3, -1);
    append(9, -1);
    append(1, -1);
    assertThat(store(100, 1).count()).isEqualTo(3);
    assertThat(store(103, 2).count()).isEqualTo(9);
    assertThat(store(112, 3).count()).isEqualTo(1);
  }

  @Test
  void delaysMoveWithTheirMessagesAndBeginAtTheTimeOfTheBatch() {
    append(2, 1);
    append(1, -1);
    append(2, 0);
    assertThat(queue.nextBatch(100, 5_000_000_000L).deferrals())
        .isEqualTo(new Deferrals(new long[] {101, 103}, new long[] {5_099, 5_099}));
  }

  @Test
  void aFailedWriteRejectsWaitingAppendsAndHasAnUnknownOutcome() {
    append(5, -1);
    append(1, -1);
    next(100, 1);
    queue.reject("disk full");
    assertThat(publisher.getAllReceived())
        .isEqualTo(
            List.of(
                new AppendReply.Unconfirmed(1, "disk full"),
                new AppendReply.Rejected(2, "disk full")));
    append(1, -1);
    queue.redirect();
    assertThat(publisher.receiveMessage()).isEqualTo(new AppendReply.TopicGone(3));
    assertThat(queue.isEmpty()).isTrue();
    assertThat(publisher.hasMessages()).isFalse();
  }

  @Test
  void aDuplicateGetsTheOriginalsReplyAndIsNotWritten() {
    append(2, -1, once("a"));
    append(1, -1, once("b"));
    append(2, -1, once("a"));
    append(1, -1);
    MessageBatch batch = store(100, 5000);
    assertThat(batch.count()).isEqualTo(4);
    assertThat(batch.metadata().keys().entries())
        .containsExactly(
            new BatchMetadata.DedupKeys.Entry(100, DedupKey.of("a")),
            new BatchMetadata.DedupKeys.Entry(102, DedupKey.of("b")));
    assertThat(publisher.getAllReceived())
        .containsExactly(stored(1, 100), stored(2, 102), stored(4, 103), repeated(3, 100));
    append(1, -1, once("b"));
    assertThat(next(104, 6000)).as("there is nothing to write").isNull();
    assertThat(publisher.receiveMessage()).isEqualTo(repeated(5, 102));
    append(1, -1, once("b"));
    assertThat(store(104, 6001).count()).as("1001 ms later it is forgotten").isEqualTo(1);
    assertThat(publisher.receiveMessage()).isEqualTo(stored(6, 104));
  }

  @Test
  void aDuplicateOfAFailedAppendAlsoFails() {
    append(1, -1, once("a"));
    append(1, -1, once("a"));
    next(100, 1);
    append(1, -1, once("a"));
    queue.reject("disk full");
    assertThat(publisher.getAllReceived())
        .extracting(AppendReply::getClass)
        .containsExactly(
            AppendReply.Unconfirmed.class,
            AppendReply.Unconfirmed.class,
            AppendReply.Rejected.class);
    append(1, -1, once("a"));
    store(100, 2);
    assertThat(publisher.getAllReceived()).as("the key is free").containsExactly(stored(4, 100));
  }

  @Test
  void theOldestAutomaticKeyIsEvictedWhenThereAreTooMany() {
    for (String key : List.of("a", "b", "c", "d")) {
      append(1, -1, once(DedupKey.AUTOMATIC_PREFIX + key));
    }
    store(100, 1);
    append(1, -1, once(DedupKey.AUTOMATIC_PREFIX + "a"));
    append(1, -1, once(DedupKey.AUTOMATIC_PREFIX + "d"));
    MessageBatch batch = store(104, 2);
    assertThat(batch.count()).as("a is new").isEqualTo(1);
    assertThat(batch.metadata().keys().keptFrom()).as("of b").isEqualTo(101);
  }

  @Test
  void publishersAreRecordedAsRunsOfMessages() {
    append(2, -1, PublishMetadata.of("10.0.0.1:1"));
    append(1, -1, PublishMetadata.of("10.0.0.1:1"));
    append(1, -1, PublishMetadata.of("10.0.0.2:2"));
    MessageBatch batch = next(100, 1);
    assertThat(batch.metadata().publishers().runCount()).isEqualTo(2);
    assertThat(batch.publisher(102)).isEqualTo("10.0.0.1:1");
    assertThat(batch.publisher(103)).isEqualTo("10.0.0.2:2");
  }

  @Test
  void messagesForOneChannelFormASeparateBatch() {
    ChannelName channel = new ChannelName("c");
    append(1, -1);
    append(1, -1, PublishMetadata.UNKNOWN.to(channel));
    append(1, -1, PublishMetadata.UNKNOWN.to(channel));
    append(1, -1);
    assertThat(store(100, 1).metadata().audience()).isEmpty();
    MessageBatch forOne = store(101, 2);
    assertThat(forOne.count()).isEqualTo(2);
    assertThat(forOne.metadata().audience()).contains(channel);
    assertThat(store(103, 3).metadata().audience()).isEmpty();
  }
}
