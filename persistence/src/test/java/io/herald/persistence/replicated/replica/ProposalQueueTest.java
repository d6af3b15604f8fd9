package io.herald.persistence.replicated.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.cluster.runtime.Timeouts;
import io.herald.testkit.Await;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ProposalQueueTest {
  private static final long EXPIRED = Timeouts.RAFT_COMMIT.toNanos() + 1;

  private final ProposalQueue queue = new ProposalQueue(0, 1000);

  @BeforeEach
  void open() {
    queue.open(1);
  }

  private CompletableFuture<Done> add(int bytes) {
    return queue.add(ByteBuffer.allocate(bytes), false, 0);
  }

  private boolean isBusy() {
    double before = queue.replicating().seconds();
    long now = System.nanoTime();
    Await.until("the clock advances", () -> System.nanoTime() != now);
    return queue.replicating().seconds() > before;
  }

  @Test
  void aGroupIsBusyWhileItsLeaderHasAProposalInFlight() {
    var unusedFirst = add(50);
    Proposal first = queue.next();
    assertThat(isBusy()).isTrue();
    queue.ended(first);
    assertThat(isBusy()).isFalse();

    var unusedSecond = add(50);
    assertThat(queue.next()).isNotNull();
    queue.close();
    assertThat(isBusy()).isFalse();
  }

  /** The change is queued when this node learns that another node has a lower limit. */
  @Test
  void aChangeThatHasBecomeTooLargeDoesNotBlockOthers() {
    CompletableFuture<Done> large = add(500);
    CompletableFuture<Done> small = add(50);
    queue.limitEntryBytes(100);
    assertThat(large).isCompletedExceptionally();
    assertThat(queue.next().changes()).extracting(Proposal.Change::outcome).containsExactly(small);
  }

  @Test
  void aChangeThatHasTimedOutIsAwaitedOnlyIfItWasSent() {
    assertThat(queue.awaitWrites()).isDone();
    CompletableFuture<Done> sent = add(50);
    Proposal proposal = queue.next();
    CompletableFuture<Done> queued = add(50);
    queue.expire(EXPIRED - 1);
    assertThat(sent).isNotDone();

    queue.expire(EXPIRED);
    assertThat(sent).isCompletedExceptionally();
    assertThat(queued).isCompletedExceptionally();
    assertThat(queue.next()).isNull();
    CompletableFuture<Done> barrier = queue.awaitWrites();
    var unusedLater = add(50);
    assertThat(barrier).isNotDone();
    queue.ended(proposal);
    assertThat(barrier).isDone();
  }

  @Test
  void changesFailWithTheLeadershipButAreAwaitedUntilTheTermEnds() {
    CompletableFuture<Done> sent = add(50);
    assertThat(queue.next()).isNotNull();
    CompletableFuture<Done> queued = add(50);
    queue.close();
    assertThat(sent).isCompletedExceptionally();
    assertThat(queued).isCompletedExceptionally();
    assertThat(add(50)).isCompletedExceptionally();

    queue.open(1);
    assertThat(queue.awaitWrites()).isNotDone();
    queue.open(2);
    assertThat(queue.awaitWrites()).isDone();
  }

  /** Ratis would reject a proposal, and the next one would overtake it. */
  @Test
  void largeProposalsAreSentOneAtATime() {
    queue.limitEntryBytes(20 << 20);
    ByteBuffer large = ByteBuffer.allocate(17 << 20);
    var unused = queue.add(large, false, 0);
    var unusedToo = queue.add(large, false, 0);
    Proposal first = queue.next();
    assertThat(queue.next()).isNull();
    queue.ended(first);
    assertThat(queue.next()).isNotNull();
  }
}
