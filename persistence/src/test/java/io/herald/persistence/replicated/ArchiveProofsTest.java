package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ArchiveProofsTest {
  private static final Endpoint UP = Endpoint.parse("a:1");
  private static final Endpoint SILENT = Endpoint.parse("b:1");
  private static final long DOWN = ArchiveProofs.DOWN_AFTER.toNanos();

  @Test
  void aNodeHasNoProofUntilItReportsOneOrCountsAsDown() {
    ArchiveProofs proofs = new ArchiveProofs();
    List<Endpoint> nodes = List.of(UP, SILENT);
    assertThat(proofs.of(nodes, 0)).isEqualTo(Map.of(UP, "", SILENT, ""));

    proofs.received(UP, "proof", DOWN - 1);
    assertThat(proofs.of(nodes, DOWN)).isEqualTo(Map.of(UP, "proof"));

    proofs.received(SILENT, "", DOWN);
    assertThat(proofs.of(nodes, DOWN)).isEqualTo(Map.of(UP, "proof", SILENT, ""));
  }
}
