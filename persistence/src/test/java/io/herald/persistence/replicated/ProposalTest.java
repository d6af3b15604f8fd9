package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import io.herald.common.format.LaterFormatException;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChanges;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.replica.Proposal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ProposalTest {
  private static final Endpoint NODE = Endpoint.parse("10.0.0.1:4550");
  private static final long TERM = 3;

  private final List<ClusterMap> maps = new ArrayList<>();

  @Test
  void aProposalIsAppliedOnlyInItsTerm() throws IOException {
    assertThat(applies(TERM - 1, ByteBuffer.allocate(1))).isFalse();
    assertThat(applies(TERM, ByteBuffer.allocate(1))).isTrue();
    var map =
        new ClusterMap(
            4, List.of(), List.of(), new Assignment(1, List.of(), List.of(List.of(NODE)), 4));
    assertThat(applies(TERM - 1, Proposal.mapChange(map))).isFalse();
    assertThat(applies(TERM, Proposal.mapChange(map))).isTrue();
    assertThat(maps).containsExactly(map);
  }

  @Test
  void largeChangesAreCompressedAndReadByEveryReaderOfTheLog() throws IOException {
    List<ByteBuffer> changes =
        List.of(StoreChanges.write("kept", 1, new byte[100_000]), StoreChanges.purge("purged"));
    ByteBuffer entry = entry(changes);
    assertThat(entry.limit()).isLessThan(1000);
    assertThat(Proposal.bytes(entry)).isBetween(100_000, 101_000);
    assertThat(Proposal.purgedIds(entry)).containsExactly("purged");
    assertThat(applied(entry)).isEqualTo(changes);
  }

  @Test
  void onlyACompressibleWriteReachesTheStoreCompressed() throws IOException {
    ByteBuffer write = StoreChanges.write("kept", 1, new byte[100_000]);
    var outcome = new CompletableFuture<Done>();
    List<Proposal.Change> changes =
        List.of(
            new Proposal.Change(1, write, true, 0, outcome),
            new Proposal.Change(2, write, false, 0, outcome));

    List<ByteBuffer> stored = applied(new Proposal(TERM, changes).content());

    assertThat(stored).containsExactly(StoreChange.compress(write), write);
    assertThat(stored.get(0).remaining()).isLessThan(1000);
    ByteBuffer alone = new Proposal(TERM, changes.subList(0, 1)).content();
    assertThat(Proposal.bytes(alone)).isEqualTo(alone.limit());
  }

  @Test
  void aMalformedCompressedEntryIsUnreadable() {
    ByteBuffer entry = entry(List.of(ByteBuffer.allocate(1000)));
    entry.limit(entry.limit() - 1);
    assertThat(Proposal.purgedIds(entry)).isEmpty();
    assertThatThrownBy(() -> applied(entry)).isInstanceOf(IndexOutOfBoundsException.class);
  }

  @Test
  void noChangeIsAppliedIfOneIsFromALaterRelease() {
    var map = new ClusterMap(4, List.of(), List.of(), new Assignment(1, List.of(), List.of(), 4));
    for (byte kind : new byte[] {5, -3}) {
      ByteBuffer entry =
          entry(List.of(Proposal.mapChange(map), ByteBuffer.wrap(new byte[] {kind})));
      assertThatThrownBy(() -> applied(entry)).isInstanceOf(LaterFormatException.class);
      assertThatThrownBy(() -> Proposal.checkIsKnown(entry)).hasMessageContaining("kind " + kind);
    }
    assertThat(maps).isEmpty();
    ByteBuffer write = StoreChanges.write("id", 1, new byte[1]);
    write.put(1 + 2 + "id".length() + 4, (byte) 2); // the version of its record
    assertThatThrownBy(() -> applied(entry(List.of(write)))).hasMessageContaining("has format 2");
  }

  private static ByteBuffer entry(List<ByteBuffer> changes) {
    List<Proposal.Change> all =
        changes.stream()
            .map(each -> new Proposal.Change(1, each, 0, new CompletableFuture<>()))
            .toList();
    return new Proposal(TERM, all).content();
  }

  private List<ByteBuffer> applied(ByteBuffer entry) throws IOException {
    List<ByteBuffer> all = new ArrayList<>();
    var unused =
        Proposal.apply(
            TERM, entry, each -> CompletableFuture.completedFuture(all.add(each)), maps::add);
    return all;
  }

  private boolean applies(long term, ByteBuffer bytes) throws IOException {
    var change = new Proposal.Change(1, bytes, 0, new CompletableFuture<>());
    ByteBuffer entry = new Proposal(term, List.of(change)).content();
    List<CompletableFuture<?>> results =
        Proposal.apply(
            TERM, entry, any -> CompletableFuture.completedFuture(Done.getInstance()), maps::add);
    return !results.get(0).isCompletedExceptionally();
  }
}
