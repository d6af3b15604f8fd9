package io.herald.broker.archive;

import akka.Done;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.ArchiveStats.Operation;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.replicated.status.PeerArchives;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks whether this node and the other replicas can access the archive. Probes the archive at
 * startup, periodically and after failures. Each other node sends a proof of access that identifies
 * an object it has written, and the monitor verifies the proof by reading that object. Thread-safe.
 */
final class ArchiveMonitor {
  /** How often {@link #tick} must be called. */
  static final Duration TICK = Duration.ofMillis(500);

  private static final Logger LOG = LoggerFactory.getLogger(NodeArchive.class);
  private static final long HEALTHY_PAUSE_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long FAILING_PAUSE_NANOS = Duration.ofSeconds(2).toNanos();

  /** Another node is reported if it has not proved its access to the archive within this time. */
  private static final long PROOF_DUE_NANOS = Duration.ofSeconds(30).toNanos();

  private static final Access UNKNOWN = new Access(0, "", Set.of(), "");

  private enum Subject {
    ACCESS,
    REPLICAS
  }

  private final SegmentArchive objects;
  private final PeerArchives peers;
  private final ArchiveStats stats;
  private final LongSupplier nanos;
  private final LogLimit accessLines = new LogLimit(Duration.ofMinutes(1));
  private final CompletableFuture<Done> firstProbe = new CompletableFuture<>();
  private final Map<Endpoint, Peer> others = new HashMap<>();
  private volatile Access access = UNKNOWN;
  private int lastId;
  private boolean isProbing;
  private boolean isSuspect; // a request has failed since the last probe started
  private long probedNanos;

  /** Another node's proof that it can write to the archive, and whether it is verified. */
  private static final class Peer {
    private final String proof;
    private final long sinceNanos;
    private boolean isVerified;
    private boolean isElsewhere;
    private boolean isBeingVerified;

    Peer(String proof, long sinceNanos) {
      this.proof = proof;
      this.sinceNanos = sinceNanos;
    }
  }

  ArchiveMonitor(
      SegmentArchive objects, PeerArchives peers, ArchiveStats stats, LongSupplier nanos) {
    this.objects = objects;
    this.peers = peers;
    this.stats = stats;
    this.nanos = nanos;
  }

  /** The result of the latest probe. */
  Access access() {
    return access;
  }

  /** Like {@link #access}, but waits for the first probe. */
  CompletionStage<Access> probed() {
    return firstProbe.thenApply(done -> access);
  }

  /** Requests an early probe, because a request has failed. */
  synchronized void suspect() {
    isSuspect = true;
  }

  /** Whether all of a log's live replicas have proved that they can read this archive. */
  synchronized boolean isReadableByReplicas(String persistenceId) {
    exchangeProofs();
    Collection<Endpoint> replicas = peers.replicasOf(persistenceId);
    List<Peer> up = replicas.stream().map(others::get).filter(Objects::nonNull).toList();
    // Require a quorum of live replicas. After this node's process was paused, all other nodes
    // appear to be down, and the check would otherwise pass without any of them.
    boolean isQuorum = 2 * (up.size() + 1) > replicas.size();
    return isQuorum && up.stream().allMatch(peer -> peer.isVerified);
  }

  synchronized void tick() {
    boolean isHealthy =
        !isSuspect
            && access.failed().isEmpty()
            && others.values().stream().allMatch(peer -> peer.isVerified || peer.proof.isEmpty());
    long pause = isHealthy ? HEALTHY_PAUSE_NANOS : FAILING_PAUSE_NANOS;
    if (!isProbing && (!firstProbe.isDone() || nanos.getAsLong() - probedNanos >= pause)) {
      isProbing = true;
      isSuspect = false;
      var unused =
          objects
              .probe()
              .thenAccept(this::accept)
              .thenRun(() -> firstProbe.complete(Done.getInstance()));
    }
    exchangeProofs();
    reportPeers();
  }

  private synchronized void accept(Access result) {
    isProbing = false;
    probedNanos = nanos.getAsLong();
    reportAccess(result);
    access = result;
    if (result.archiveId() != 0 && result.archiveId() != lastId) {
      if (lastId == 0) {
        LOG.info("The archive {} has the ID {}", objects.location(), name(result.archiveId()));
      } else {
        LOG.warn(
            "{} is now a different archive: its ID has changed from {} to {}. Local segments that it lacks will be uploaded again",
            objects.location(),
            name(lastId),
            name(result.archiveId()));
      }
      lastId = result.archiveId();
      others.clear();
    }
    others.values().forEach(this::verify);
  }

  static String name(int archiveId) {
    return HexFormat.of().toHexDigits(archiveId);
  }

  private void reportAccess(Access result) {
    boolean isChange = stats.setProblem(Subject.ACCESS, result.problem());
    if (result.failed().isEmpty()) {
      if (isChange) {
        LOG.info("The archive {} accepts all requests again", objects.location());
      }
      return;
    }
    stats.failed(Operation.CHECK);
    String suffix = accessLines.suffix(probedNanos);
    if (suffix != null || !result.failed().equals(access.failed())) {
      String consequence =
          result.canUpload()
              ? "obsolete objects are deleted later"
              : "new segments stay on the local disk";
      LOG.error("Archive check failed: {}. Retrying; {}", result.problem(), consequence);
    }
  }

  private void exchangeProofs() {
    Map<Endpoint, String> proofs = peers.exchange(access.proof(), lastId);
    others.entrySet().removeIf(each -> !each.getValue().proof.equals(proofs.get(each.getKey())));
    proofs.forEach(
        (node, proof) -> {
          if (!others.containsKey(node)) {
            Peer peer = new Peer(proof, nanos.getAsLong());
            others.put(node, peer);
            verify(peer);
          }
        });
  }

  private void verify(Peer peer) {
    if (!peer.proof.isEmpty() && !peer.isBeingVerified && access.canRead()) {
      peer.isBeingVerified = true;
      var unused =
          objects.verifyProof(peer.proof).whenComplete((done, failure) -> verified(peer, failure));
    }
  }

  private synchronized void verified(Peer peer, Throwable failure) {
    peer.isBeingVerified = false;
    peer.isVerified = failure == null;
    peer.isElsewhere =
        NodeArchive.causeOf(failure).map(ArchiveException::kind).orElse(null) == Kind.MISSING;
  }

  private void reportPeers() {
    long now = nanos.getAsLong();
    List<String> problems =
        others.entrySet().stream()
            .filter(each -> access.canRead() && !each.getValue().isVerified)
            .filter(
                each ->
                    each.getValue().isElsewhere
                        || now - each.getValue().sinceNanos > PROOF_DUE_NANOS)
            .map(each -> describe(each.getKey(), each.getValue()))
            .sorted()
            .toList();
    String problem = String.join(", and ", problems);
    if (!problem.isEmpty()) {
      stats.failed(Operation.CHECK);
    }
    if (stats.setProblem(Subject.REPLICAS, problem) && !problem.isEmpty()) {
      LOG.error(
          "Archive check failed: {}. No segment that such a node replicates is evicted until it can read this archive. Give all nodes the same --archive; a directory must be a shared mount",
          problem);
    }
  }

  private String describe(Endpoint node, Peer peer) {
    return peer.proof.isEmpty()
        ? "node %s has no --archive or cannot use %s".formatted(node, objects.location())
        : "node %s uses a different archive than this node's %s"
            .formatted(node, objects.location());
  }
}
