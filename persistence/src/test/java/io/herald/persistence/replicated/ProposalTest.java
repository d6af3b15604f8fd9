package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.raft.Proposal;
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
  void aProposalIsAppliedOnlyInItsTerm() {
    assertThat(applies(TERM - 1, ByteBuffer.allocate(1))).isFalse();
    assertThat(applies(TERM, ByteBuffer.allocate(1))).isTrue();
    var map =
        new ClusterMap(
            4, List.of(), List.of(), new Assignment(1, List.of(), List.of(List.of(NODE)), 4));
    assertThat(applies(TERM - 1, Proposal.mapChange(map))).isFalse();
    assertThat(applies(TERM, Proposal.mapChange(map))).isTrue();
    assertThat(maps).containsExactly(map);
  }

  private boolean applies(long term, ByteBuffer bytes) {
    var change = new Proposal.Change(1, bytes, 0, new CompletableFuture<>());
    ByteBuffer entry = new Proposal(term, List.of(change)).getContent().asReadOnlyByteBuffer();
    List<CompletableFuture<?>> results =
        Proposal.apply(
            TERM, entry, any -> CompletableFuture.completedFuture(Done.getInstance()), maps::add);
    return !results.get(0).isCompletedExceptionally();
  }
}
