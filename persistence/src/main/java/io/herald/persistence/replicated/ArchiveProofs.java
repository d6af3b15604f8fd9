package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * The archive proofs in the statuses of the other nodes. Reads no clock: callers pass monotonic
 * nanoseconds. Thread-safe.
 */
final class ArchiveProofs {
  /**
   * A node that is silent for this long counts as down. The nodes that respond are a quorum, and
   * they are enough for an eviction, as they are for a write.
   */
  static final Duration DOWN_AFTER = Duration.ofSeconds(20);

  private record Report(String proof, long nanos) {}

  private final Map<Endpoint, Report> reports = new HashMap<>();

  synchronized void received(Endpoint node, String proof, long nanos) {
    reports.put(node, new Report(proof, nanos));
  }

  /** The proofs of those nodes that are not down; a new node starts with an empty one. */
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
