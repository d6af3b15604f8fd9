package io.herald.node.site;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.LocalBroker;
import io.herald.cluster.membership.SiteState;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.membership.SiteState.Report;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.concurrent.Failures;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.config.Endpoint;
import io.herald.http.response.ClusterResponse;
import io.herald.node.site.FreezeRules.Local;
import io.herald.node.site.FreezeRules.Rejection;
import io.herald.node.site.FreezeRules.Rejection.Reason;
import io.herald.node.store.NodeStore;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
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
 * it with the other nodes of a replicated store in heartbeats. {@link FreezeRules} makes the
 * decisions. A request may fail with a {@link Rejection}. Thread-safe; no method blocks.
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
  private final CompletableFuture<Done> known = new CompletableFuture<>();

  // Guarded by this.
  private Local own;
  private Map<Endpoint, Report> others = Map.of();
  private LocalBroker broker; // null until it has started
  private boolean isWorking;
  private CompletableFuture<Void> lastTask = CompletableFuture.completedFuture(null);
  private CompletableFuture<Void> lastUnfreeze = CompletableFuture.completedFuture(null);
  private boolean lacksFile; // only with replication, where a missing state is unknown

  public SiteAgreement(ActorSystem<?> system, Path directory, NodeStore store) throws IOException {
    this.system = system;
    this.file = directory.resolve(SiteState.FILE);
    this.store = store;
    this.self =
        store.replication().isPresent()
            ? Endpoint.parse(NodeActors.endpoint(system.address()))
            : new Endpoint("localhost", 0); // only a key; such a node may have no cluster address
    this.own = Local.startingFrom(read(file));
    this.lacksFile = store.replication().isPresent() && !FileStatus.exists(file);
    if (!lacksFile) {
      known.complete(Done.getInstance());
    }
  }

  /**
   * Completes once this node knows whether the site is frozen, which a new or wiped one does not.
   */
  public CompletionStage<Done> whenKnown() {
    return known;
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
    log(Phase.OPEN, own.state().phase());
    update(same -> same);
  }

  synchronized Report report() {
    return own.report();
  }

  /** Called periodically with the reports of all other reachable nodes. */
  synchronized void received(Map<Endpoint, Report> reports) {
    others = reports;
    update(same -> same);
    if (!known.isDone() && broker != null && rules().hasHeardMajority()) {
      known.complete(Done.getInstance());
      update(same -> same);
    }
  }

  // ---- requests

  /** See {@link io.herald.http.NodeStatus#freeze}. */
  public synchronized CompletionStage<Done> freeze() {
    return freeze(rules().freezeRejection(), SiteState::freezing, Optional::empty);
  }

  /** See {@link io.herald.http.NodeStatus#supersede}. */
  public synchronized CompletionStage<Done> supersede(long promotion) {
    long step = own.state().superseding(promotion).supersededStep();
    return freeze(
        rules().supersessionRejection(promotion),
        state -> state.superseding(promotion),
        () ->
            rules()
                .supersessionPending(step)
                .or(() -> unsaved(own.saved().supersededStep() < step)));
  }

  private CompletionStage<Done> freeze(
      Optional<Rejection> rejection,
      UnaryOperator<SiteState> change,
      Supplier<Optional<String>> alsoPending) {
    if (rejection.isPresent()) {
      return CompletableFuture.failedStage(rejection.get());
    }
    update(change);
    return await(
        Reason.FREEZE_PENDING,
        "the freeze is not complete yet",
        () -> unsaved(!lastUnfreeze.isDone()).or(() -> rules().freezePending()).or(alsoPending),
        0);
  }

  /** See {@link io.herald.http.NodeStatus#unfreeze}. */
  public synchronized CompletionStage<Done> unfreeze(boolean isConfirmed) {
    Optional<Rejection> rejection = rules().unfreezeRejection(isConfirmed);
    if (rejection.isPresent()) {
      return CompletableFuture.failedStage(rejection.get());
    }
    SiteState next = own.state().unfrozen();
    CompletableFuture<Void> written = inTurn(() -> writeAndApply(next));
    lastUnfreeze = written;
    return await(
            Reason.UNFREEZE_PENDING,
            "the site is not completely unfrozen yet",
            () ->
                written.isCompletedExceptionally()
                    ? Optional.empty()
                    : unsaved(!written.isDone()).or(() -> rules().unfreezePending(next.step())),
            0)
        .thenCompose(done -> written.thenApply(stored -> done));
  }

  /** Neither the broker nor another node learns of an unfreeze that the disk has rejected. */
  private void writeAndApply(SiteState unfrozen) {
    try { // work() then makes it durable, and retries that
      DurableFile.replaceWithoutDirectorySync(
          file, Json.fileContent(report().state().merge(unfrozen)));
    } catch (IOException failure) {
      throw new Rejection(
          Reason.NOT_STORED,
          "cannot write %s, so nothing was changed: %s"
              .formatted(file, FileErrors.describe(failure)));
    }
    synchronized (this) {
      update(state -> state.merge(unfrozen));
    }
  }

  public synchronized CompletionStage<Done> backupStored(
      long beganMillis, Duration interval, Optional<String> destination) {
    return changeBackup(
        state -> state.backedUp(beganMillis, interval.toMillis(), destination, NodeClock.millis()));
  }

  public synchronized CompletionStage<Done> forgetBackups() {
    return changeBackup(state -> state.withoutBackup(NodeClock.millis()));
  }

  /** Waits only for this node's disk. The other nodes learn of the change within a second. */
  private CompletionStage<Done> changeBackup(UnaryOperator<SiteState> change) {
    update(change);
    long version = own.state().backup().version();
    return await(
        Reason.OUTCOME_UNKNOWN,
        "the time of the backup is not stored yet",
        () -> unsaved(own.saved().backup().version() < version),
        0);
  }

  private Optional<String> unsaved(boolean isUnsaved) {
    return isUnsaved ? own.pending().or(() -> Optional.of("the disk is slow")) : Optional.empty();
  }

  /** The step of the freeze, if it is complete and this node reaches a majority. */
  public synchronized OptionalLong completedFreeze() {
    return rules().completedFreeze();
  }

  /** Why clients should not use this node; empty unless a freeze has been started. */
  public synchronized Optional<String> frozenBecause() {
    return switch (own.state().phase()) {
      case OPEN -> Optional.empty();
      case DRAINING, SEALING -> Optional.of("the site is being frozen");
      case FROZEN -> Optional.of("the site is frozen");
    };
  }

  public synchronized ClusterResponse.Site describe() {
    boolean isOn = own.state().phase() != Phase.OPEN;
    long began = own.state().backup().beganMillis();
    var backup =
        new ClusterResponse.Backup(
            began,
            Math.max(0, NodeClock.millis() - began),
            own.state().backup().intervalMillis(),
            own.state().backup().destinations());
    return new ClusterResponse.Site(
        isOn,
        own.state().hasStandbyTakenOver(),
        isOn ? rules().freezePending() : Optional.empty(),
        Optional.of(backup).filter(any -> began > 0));
  }

  private CompletionStage<Done> await(
      Reason reason, String what, Supplier<Optional<String>> obstacle, int polls) {
    Optional<String> left;
    synchronized (this) {
      left = obstacle.get();
    }
    if (left.isEmpty()) {
      return CompletableFuture.completedStage(Done.getInstance());
    } else if (polls == POLLS_MAX) {
      return CompletableFuture.failedStage(new Rejection(reason, what + ": " + left.get()));
    }
    return NodeRuntime.current()
        .completeAfter(POLL_INTERVAL, new CompletableFuture<>(), Done.getInstance())
        .thenCompose(later -> await(reason, what, obstacle, polls + 1));
  }

  // ---- agreement

  private FreezeRules rules() {
    boolean isReplicated = store.replication().isPresent();
    Set<Endpoint> members = isReplicated ? store.members() : Set.of(self);
    return new FreezeRules(self, own, members, others, isReplicated);
  }

  private void update(UnaryOperator<SiteState> change) {
    Phase before = own.state().phase();
    own = own.with(change.apply(own.state()));
    own = rules().next();
    if (broker == null) {
      return;
    }
    broker.freeze().enter(own.state().phase());
    log(before, own.state().phase());
    if (!isWorking && (own.hasWork() || (lacksFile && known.isDone()))) {
      isWorking = true;
      startWork();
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

  /** Runs a task that writes the file, after the earlier ones. */
  private synchronized CompletableFuture<Void> inTurn(Runnable task) {
    var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
    lastTask = lastTask.exceptionally(reported -> null).thenRunAsync(task, blocking);
    return lastTask;
  }

  private void startWork() {
    var unused = inTurn(this::work);
  }

  /** Stores and confirms the current state, or retries later. Blocks; calls do not overlap. */
  private void work() {
    if (system.getWhenTerminated().toCompletableFuture().isDone()) {
      return; // the data directory may no longer be locked
    }
    Optional<String> obstacle;
    try {
      obstacle = unfinishedWork(save().phase());
    } catch (IOException | RuntimeException failure) {
      obstacle =
          Optional.of("a write has failed: " + FileErrors.describe(Failures.unwrap(failure)));
    }
    worked(obstacle);
  }

  /** Returns the state that is now on the disk. */
  private SiteState save() throws IOException {
    Local current;
    boolean isDue;
    synchronized (this) {
      current = own;
      isDue = own.toStore().isPresent() || (lacksFile && known.isDone());
    }
    if (isDue) {
      Json.writeFile(file, current.state());
      synchronized (this) {
        own = own.stored(current.state());
        lacksFile = false;
      }
    }
    return current.state();
  }

  private Optional<String> unfinishedWork(Phase phase) {
    if (phase == Phase.OPEN || phase == Phase.FROZEN) {
      return Optional.empty();
    }
    Optional<String> work = NodeRuntime.current().await(broker.freezePending());
    return phase == Phase.SEALING ? work.or(store::syncProgress) : work;
  }

  private synchronized void worked(Optional<String> obstacle) {
    own = own.checked(obstacle);
    if (obstacle.isPresent()) {
      var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
      var unused = system.scheduler().scheduleOnce(POLL_INTERVAL, this::startWork, blocking);
    } else {
      isWorking = false;
      update(same -> same);
    }
  }
}
