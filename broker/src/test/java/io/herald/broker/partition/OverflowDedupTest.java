package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Delivers the messages between a normal partition and the overflow in a chosen order. */
class OverflowDedupTest {
  private TestInbox<PartitionProtocol.Command> toOverflow = TestInbox.create("overflow");
  private final TestInbox<AppendReply> publisher = TestInbox.create("publisher");
  private final List<Append> stored = new ArrayList<>();
  private final Leader overflow = new Leader(new Forwarder(MessageId.OVERFLOW_PARTITION, 1));

  @Test
  void aFormerLeadersAttemptIsRejectedOnceItsSuccessorHasCheckedTheKey() {
    Leader former = new Leader(new Forwarder(0, 1));
    former.publish(AppendTarget.OVERFLOW);
    Append delayed = (Append) toOverflow.receiveMessage();

    Leader next = new Leader(new Forwarder(0, 2));
    next.publish(AppendTarget.NORMAL);
    overflow.dedup.add((Append) toOverflow.receiveMessage());
    next.dedup.replied(next.replies.receiveMessage());
    overflow.dedup.add(delayed);

    assertThat(stored).extracting(Append::target).containsExactly(AppendTarget.NORMAL);
    assertThat(former.replies.receiveMessage()).isInstanceOf(AppendReply.Rejected.class);
  }

  @Test
  void theEpochsOfDifferentPartitionsAreNotCompared() {
    new Leader(new Forwarder(0, 9)).publish(AppendTarget.NORMAL);
    new Leader(new Forwarder(1, 2)).publish(AppendTarget.OVERFLOW);
    toOverflow.getAllReceived().forEach(append -> overflow.dedup.add((Append) append));

    assertThat(stored).extracting(Append::target).containsExactly(AppendTarget.OVERFLOW);
  }

  /** The overflow's new leader has never heard of the partition's new leader. */
  @Test
  void aFormerLeaderForwardsNothingToTheNextOverflow() {
    Leader former = new Leader(new Forwarder(0, 1));
    former.publish(AppendTarget.OVERFLOW);
    Append first = (Append) toOverflow.receiveMessage();
    former.dedup.replied(new AppendReply.Rejected(first.token(), "full"));
    former.isDeposed = true;
    toOverflow = TestInbox.create("successor");

    former.publish(AppendTarget.OVERFLOW);

    assertThat(toOverflow.getAllReceived()).isEmpty();
  }

  /** Its successor may have stored the key. */
  @Test
  void aFormerOverflowDoesNotTellTheNextLeaderThatAKeyIsUnknown() {
    Leader former = new Leader(new Forwarder(0, 1));
    former.publish(AppendTarget.NORMAL);
    overflow.dedup.add((Append) toOverflow.receiveMessage());
    assertThat(former.replies.getAllReceived()).hasSize(1);
    overflow.isDeposed = true;

    Leader next = new Leader(new Forwarder(0, 2));
    next.publish(AppendTarget.NORMAL);
    overflow.dedup.add((Append) toOverflow.receiveMessage());

    assertThat(next.replies.getAllReceived()).isEmpty();
  }

  @Test
  void anAppendDoesNotWaitForAnUnavailableOverflow() {
    Leader leader = new Leader(new Forwarder(0, 1));
    leader.problem = Optional.of("no quorum");
    leader.publish(AppendTarget.NORMAL);
    publisher.expectMessage(
        new AppendReply.Rejected(1, "its deduplication key cannot be checked: no quorum"));
    assertThat(leader.dedup.isEmpty()).isTrue();
  }

  @Test
  void leadershipIsProvedOncePerCounterpart() {
    Leader leader = new Leader(new Forwarder(0, 1));
    for (int n = 0; n < 3; n++) {
      leader.publish(AppendTarget.NORMAL);
      overflow.dedup.add((Append) toOverflow.receiveMessage());
      leader.dedup.replied(leader.replies.receiveMessage());
      leader.dedup.replied(new AppendReply.Rejected(stored.get(n).token(), "full"));
    }
    assertThat(List.of(leader.proofs, overflow.proofs)).containsOnly(1);
  }

  /** One proof after another would outlast the appends of a topic with many partitions. */
  @Test
  void oneProofServesAllWaitingQueries() {
    overflow.knowsKeys = false;
    List<Leader> leaders = new ArrayList<>();
    for (int n = 0; n < 5; n++) {
      leaders.add(new Leader(new Forwarder(n, 1)));
      leaders.get(n).publish(AppendTarget.NORMAL, "k" + n);
      overflow.dedup.add((Append) toOverflow.receiveMessage());
    }

    overflow.knowsKeys = true;
    overflow.dedup.proceed();

    assertThat(leaders).allMatch(leader -> leader.replies.hasMessages());
    assertThat(overflow.proofs).isEqualTo(1);
  }

  /** A partition that has no keys. */
  private final class Leader implements OverflowDedup.Partition {
    private final Forwarder self;
    private final TestInbox<AppendReply> replies = TestInbox.create("replies");
    private final OverflowDedup dedup = new OverflowDedup(this, replies.getRef());

    private boolean isDeposed; // without having noticed
    private boolean knowsKeys = true;
    private Optional<String> problem = Optional.empty();
    private int proofs;

    Leader(Forwarder self) {
      this.self = self;
    }

    void publish(AppendTarget target) {
      publish(target, "k");
    }

    void publish(AppendTarget target, String name) {
      PublishMetadata key = PublishMetadata.UNKNOWN.once(DedupKey.of(name));
      dedup.add(
          new Append(
              1,
              new byte[0],
              1,
              1,
              Deferrals.NONE,
              key,
              target,
              Forwarder.NONE,
              publisher.getRef()));
    }

    @Override
    public boolean isOverflow() {
      return self.partition() == MessageId.OVERFLOW_PARTITION;
    }

    @Override
    public Forwarder self() {
      return self;
    }

    @Override
    public boolean knowsKeys() {
      return knowsKeys;
    }

    @Override
    public long firstId(DedupKey key) {
      return MessageId.NONE;
    }

    @Override
    public void store(Append append) {
      stored.add(append);
    }

    @Override
    public ActorRef<PartitionProtocol.Command> overflow() {
      return problem.isPresent() ? null : toOverflow.getRef();
    }

    @Override
    public Optional<String> overflowProblem() {
      return problem;
    }

    @Override
    public void proveLeadership(Runnable proved, Runnable failed) {
      proofs++;
      (isDeposed ? failed : proved).run();
    }

    @Override
    public void retrySoon() {}

    @Override
    public long monotonicMillis() {
      return 0;
    }
  }
}
