package io.herald.node.site;

import static java.util.Comparator.comparing;
import static java.util.function.Predicate.not;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.LocalBroker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.DiscardPolicy;
import io.herald.cluster.membership.SiteState;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.membership.SiteState.Report;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.config.Endpoint;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HttpError;
import io.herald.node.store.NodeStore;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link SiteState} in {@code DIR/site-state.json}, applies it to the broker, and shares
 * it with the other nodes of a replicated store in heartbeats. Thread-safe; no method blocks.
 *
 * <p>A freeze needs the confirmation of every node, not only of a majority. A node that does not
 * know of the freeze could be elected later, and would accept publishes.
 */
public final class SiteAgreement {
  private static final Logger LOG = LoggerFactory.getLogger(SiteAgreement.class);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  /** How often a request polls before it responds with what is still pending. */
  private static final int POLLS_MAX = 20;

  private final ActorSystem<?> system;
  private final Path file;
  private final NodeStore store;
  private final Endpoint self;

  // Guarded by this.
  private SiteState state;
  private SiteState saved;
  private long confirmed;
  private Optional<String> pending = Optional.empty();
  private Map<Endpoint, Report> others = Map.of();
  private LocalBroker broker; // null until it has started
  private boolean isWorking;

  public SiteAgreement(ActorSystem<?> system, Path directory, NodeStore store) throws IOException {
    this.system = system;
    this.file = directory.resolve(SiteState.FILE);
    this.store = store;
    this.self =
        store.replication().isPresent()
            ? Endpoint.parse(NodeActors.endpoint(system.address()))
            : new Endpoint("localhost", 0); // only a key; such a node may have no cluster address
    this.saved = read(file);
    this.state = saved;
  }

  private static SiteState read(Path file) throws IOException {
    try {
      return FileStatus.exists(file) ? Json.readFile(file, SiteState.class) : SiteState.INITIAL;
    } catch (IOException failure) {
      throw new IOException(
          "cannot read " + file + ", which records whether the site is frozen", failure);
    }
  }

  /** Applies the state to the broker. Call this before the broker starts any topic. */
  public synchronized void applyTo(LocalBroker started) {
    broker = started;
    log(Phase.OPEN, state.phase());
    update(same -> same);
  }

  synchronized Report report() {
    return new Report(state, confirmed, pending);
  }

  /** Called periodically with the reports of all other reachable nodes. */
  synchronized void received(Map<Endpoint, Report> reports) {
    others = reports;
    update(own -> reports.values().stream().map(Report::state).reduce(own, SiteState::merge));
  }

  // ---- requests

  /** See {@link io.herald.http.NodeStatus#freeze}. */
  public synchronized CompletionStage<Done> freeze(boolean isSuperseded) {
    requireMajority();
    update(isSuperseded ? SiteState::superseding : SiteState::freezing);
    long supersededStep = state.supersededStep();
    return await(
        "FREEZE_PENDING",
        "the freeze is not complete yet",
        () -> freezePending().or(() -> unsaved(saved.supersededStep() < supersededStep)),
        0);
  }

  /** See {@link io.herald.http.NodeStatus#unfreeze}. */
  public synchronized CompletionStage<Done> unfreeze(boolean isConfirmed) {
    requireMajority();
    if (state.hasStandbyTakenOver() && !isConfirmed) {
      throw new HttpError(
          409,
          "CONFIRMATION_REQUIRED",
          "a standby has been promoted, so both sites would accept publishes and deliver the same messages"
              + DiscardPolicy.UNCONFIRMED);
    }
    update(SiteState::unfrozen);
    long step = state.step();
    return await(
        "UNFREEZE_PENDING",
        "the site is not completely unfrozen yet",
        () -> minorityReason().or(() -> unconfirmed(reports().keySet(), step)),
        0);
  }

  public synchronized CompletionStage<Done> backupStored(long beganMillis, Duration interval) {
    return changeBackup(own -> own.backedUp(beganMillis, interval.toMillis(), NodeClock.millis()));
  }

  public synchronized CompletionStage<Done> forgetBackups() {
    return changeBackup(own -> own.withoutBackup(NodeClock.millis()));
  }

  /** Waits only for this node's disk. The other nodes learn of the change within a second. */
  private CompletionStage<Done> changeBackup(UnaryOperator<SiteState> change) {
    update(change);
    long version = state.backup().version();
    return await(
        "NOT_AVAILABLE",
        "the time of the backup is not stored yet",
        () -> unsaved(saved.backup().version() < version),
        0);
  }

  private Optional<String> unsaved(boolean isUnsaved) {
    return isUnsaved ? pending.or(() -> Optional.of("the disk is slow")) : Optional.empty();
  }

  /** Empty without a majority, because the other nodes may have ended the freeze. */
  public synchronized OptionalLong completedFreeze() {
    return state.phase() == Phase.FROZEN && minorityReason().isEmpty()
        ? OptionalLong.of(state.step())
        : OptionalLong.empty();
  }

  /** Why clients should not use this node; empty unless a freeze has been started. */
  public synchronized Optional<String> frozenBecause() {
    return switch (state.phase()) {
      case OPEN -> Optional.empty();
      case DRAINING, SEALING -> Optional.of("the site is being frozen");
      case FROZEN -> Optional.of("the site is frozen");
    };
  }

  public synchronized ClusterResponse.Site describe() {
    boolean isOn = state.phase() != Phase.OPEN;
    long began = state.backup().beganMillis();
    var backup =
        new ClusterResponse.Backup(
            began, Math.max(0, NodeClock.millis() - began), state.backup().intervalMillis());
    return new ClusterResponse.Site(
        isOn,
        state.hasStandbyTakenOver(),
        isOn ? freezePending() : Optional.empty(),
        Optional.of(backup).filter(any -> began > 0));
  }

  private CompletionStage<Done> await(
      String code, String what, Supplier<Optional<String>> obstacle, int polls) {
    Optional<String> left;
    synchronized (this) {
      left = obstacle.get();
    }
    if (left.isEmpty()) {
      return CompletableFuture.completedStage(Done.getInstance());
    } else if (polls == POLLS_MAX) {
      return CompletableFuture.failedStage(new HttpError(503, code, what + ": " + left.get()));
    }
    return NodeRuntime.current()
        .completeAfter(POLL_INTERVAL, new CompletableFuture<>(), Done.getInstance())
        .thenCompose(later -> await(code, what, obstacle, polls + 1));
  }

  /** A node that is cut off may have an outdated state, and its change could take effect late. */
  private void requireMajority() {
    minorityReason()
        .ifPresent(
            reason -> {
              throw new HttpError(503, "NOT_AVAILABLE", reason);
            });
  }

  private Optional<String> minorityReason() {
    Set<Endpoint> members = members();
    long heard = members.stream().filter(reports()::containsKey).count();
    if (members.isEmpty()) {
      return Optional.of("the cluster is starting");
    }
    return 2 * heard > members.size()
        ? Optional.empty()
        : Optional.of("this node reaches no majority of the nodes; see herald cluster status");
  }

  private Set<Endpoint> members() {
    return store.replication().isPresent() ? store.members() : Set.of(self);
  }

  private Map<Endpoint, Report> reports() {
    Map<Endpoint, Report> all = new HashMap<>(others);
    all.put(self, report());
    return all;
  }

  // ---- agreement

  /** What the freeze waits for; empty once it is complete. */
  private Optional<String> freezePending() {
    if (state.phase() == Phase.OPEN) {
      return Optional.of("the site has been unfrozen");
    } else if (state.phase() == Phase.FROZEN) {
      return Optional.empty();
    } else if (members().isEmpty()) {
      return minorityReason();
    }
    Set<Endpoint> nodes = new HashSet<>(members());
    nodes.addAll(reports().keySet()); // a node that is being removed may still lead a group
    return unconfirmed(nodes, state.step());
  }

  /** Explains one of the nodes that have not confirmed the step, and prefers a silent one. */
  private Optional<String> unconfirmed(Set<Endpoint> nodes, long step) {
    Map<Endpoint, Report> reports = reports();
    Optional<Endpoint> silent = nodes.stream().filter(not(reports::containsKey)).findFirst();
    if (silent.isPresent()) {
      return Optional.of(
          "node %s is unreachable or runs an older version; start, upgrade or remove it"
              .formatted(silent.get()));
    }
    return nodes.stream()
        .filter(node -> reports.get(node).confirmed() < step)
        .min(comparing((Endpoint node) -> reports.get(node).pending().isEmpty()))
        .map(node -> explanation(node, reports.get(node)));
  }

  private String explanation(Endpoint node, Report report) {
    String reason = report.pending().orElse("its confirmation is pending");
    return store.replication().isPresent() ? "on node " + node + " " + reason : reason;
  }

  private void update(UnaryOperator<SiteState> change) {
    Phase before = state.phase();
    state = change.apply(state);
    if (state.phase() != Phase.OPEN && freezePending().isEmpty()) {
      state = state.advanced();
    }
    if (broker == null) {
      return;
    }
    broker.freeze().enter(state.phase());
    log(before, state.phase());
    if (!isWorking && hasWork()) {
      isWorking = true;
      system.dispatchers().lookup(DispatcherSelector.blocking()).execute(this::work);
    }
  }

  private static void log(Phase before, Phase now) {
    if (now == Phase.FROZEN && before != now) {
      LOG.warn("The site is frozen. It rejects publishes and delivers nothing; see herald status");
    } else if (now != Phase.OPEN && before == Phase.OPEN) {
      LOG.warn("Freezing the site: rejecting publishes and waiting for messages in flight");
    } else if (now == Phase.OPEN && before != now) {
      LOG.info("The site is no longer frozen");
    }
  }

  // ---- this node's part

  private boolean hasWork() {
    return !saved.equals(state) || confirmed < state.step();
  }

  /** Stores and confirms the current state, or retries later. Blocks; calls do not overlap. */
  private void work() {
    if (system.getWhenTerminated().toCompletableFuture().isDone()) {
      return; // the data directory may no longer be locked
    }
    SiteState current = report().state();
    Optional<String> obstacle;
    try {
      save(current);
      obstacle = unfinishedWork(current.phase());
    } catch (IOException | RuntimeException failure) {
      obstacle =
          Optional.of(
              "a write has failed: " + FileErrors.describe(BrokerException.unwrap(failure)));
    }
    worked(current, obstacle);
  }

  private void save(SiteState current) throws IOException {
    synchronized (this) {
      if (current.equals(saved)) {
        return;
      }
    }
    Json.writeFile(file, current);
    synchronized (this) {
      saved = current;
    }
  }

  private Optional<String> unfinishedWork(Phase phase) {
    if (phase == Phase.OPEN || phase == Phase.FROZEN) {
      return Optional.empty();
    }
    Optional<String> work = NodeRuntime.current().await(broker.freezePending());
    if (work.isEmpty() && phase == Phase.SEALING) { // cursors are otherwise fsynced later
      NodeRuntime.current().await(store.sync().toCompletableFuture());
    }
    return work;
  }

  private synchronized void worked(SiteState current, Optional<String> obstacle) {
    pending = obstacle;
    if (obstacle.isPresent()) {
      var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
      var unused = system.scheduler().scheduleOnce(POLL_INTERVAL, this::work, blocking);
    } else {
      confirmed = current.step();
      isWorking = false;
      update(same -> same);
    }
  }
}
