package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Stores the latest proof from each other node that it can read the archive. Callers pass monotonic
 * nanoseconds. Thread-safe.
 */
final class ArchiveProofs {
  /**
   * A node that has not responded for this long counts as down. Archived segments may then be
   * deleted locally without that node's proof that it can read the archive.
   */
  static final Duration DOWN_AFTER = Duration.ofSeconds(20);

  private record Report(String proof, long nanos) {}

  private final Map<Endpoint, Report> reports = new HashMap<>();

  synchronized void received(Endpoint node, String proof, long nanos) {
    reports.put(node, new Report(proof, nanos));
  }

  /**
   * The latest archive proof of each of the given nodes, except for nodes that are down. A node
   * that has not reported yet has an empty proof.
   */
  synchronized Map<Endpoint, String> of(Collection<Endpoint> nodes, long nanos) {
    reports.keySet().retainAll(nodes);
    Map<Endpoint, String> proofs = new HashMap<>();
    for (Endpoint node : nodes) {
      Report report = reports.computeIfAbsent(node, any -> new Report("", nanos));
      if (nanos - report.nanos() < DOWN_AFTER.toNanos()) {
        proofs.put(node, report.proof());
      }
    }
    return proofs;
  }
}
