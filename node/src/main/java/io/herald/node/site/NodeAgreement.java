package io.herald.node.site;

import io.herald.cluster.membership.FormatState;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.membership.SiteState;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.node.store.NodeStore;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a node with a shared store use the cluster-wide settings, by the rules of {@link
 * DataSettings}, and saves them in {@code DIR/cluster-settings.json}. One thread calls {@link
 * #received}; the other methods are thread-safe.
 */
public final class NodeAgreement implements SharedState {
  private static final Logger LOG = LoggerFactory.getLogger(NodeAgreement.class);

  /** How long after startup this node waits before it warns about nodes it has not heard from. */
  private static final long OVERDUE_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Settings configured;
  private final NodeStore store;
  private final Endpoint self;
  private final Optional<SiteAgreement> site;
  private final FormatAgreement formats;
  private final Executor blocking;
  private volatile DataSettings state;
  private volatile Settings inEffect;
  private volatile List<String> warnings = List.of();
  private final long startedNanos = NodeClock.monotonicNanos();
  private Map<String, String> values;
  private List<Object> inputs = List.of(); // lets received() skip unchanged input
  private CompletableFuture<Boolean> saved = CompletableFuture.completedFuture(false);

  /** Reads the stored state; {@code self} is this node's cluster address. */
  public NodeAgreement(
      LoadedSettings loaded,
      NodeStore store,
      Optional<SiteAgreement> site,
      FormatAgreement formats,
      Endpoint self,
      Executor blocking)
      throws IOException {
    this.configured = loaded.settings();
    this.store = store;
    this.site = site;
    this.formats = formats;
    this.self = self;
    this.blocking = blocking;
    Path file = configured.node().dataPath().resolve(DataSettings.FILE);
    DataSettings before =
        FileStatus.exists(file) ? Json.readFile(file, DataSettings.class) : DataSettings.NONE;
    DataSettings shared = store.agreedSettings().orElse(before);
    state = new DataSettings(shared.version(), shared.agreed(), before.own()).restarted(loaded);
    values = state.inEffect();
    inEffect = DataSettings.apply(values, configured);
  }

  /**
   * This node's settings, overridden by the cluster-wide values. Returns the same instance until
   * those values change.
   */
  public Settings inEffect() {
    return inEffect;
  }

  /** A sentence for the operator about each setting in which the nodes differ. */
  public List<String> warnings() {
    return warnings;
  }

  @Override
  public Optional<String> clusterId() {
    return store.replication().map(replicas -> replicas.expectedClusterId().orElse(""));
  }

  @Override
  public Optional<DataSettings> settings() {
    return Optional.of(state);
  }

  @Override
  public void received(Map<Endpoint, DataSettings> others) {
    Set<Endpoint> missing = new HashSet<>(store.members());
    boolean isMember = missing.remove(self);
    missing.removeAll(others.keySet());
    boolean isEveryone = isMember && missing.isEmpty();
    boolean mustSave = !saved.getNow(true);
    Set<Endpoint> overdue =
        NodeClock.monotonicNanos() - startedNanos > OVERDUE_NANOS ? missing : Set.of();
    if (!inputs.equals(List.of(others, isEveryone, overdue))) {
      inputs = List.of(others, isEveryone, overdue);
      DataSettings before = state;
      state = before.among(others.values(), isEveryone);
      mustSave |= !state.equals(before);
      apply();
      warn(others, isMember, overdue);
    }
    if (mustSave) {
      saved = saved.thenApplyAsync(any -> save(state), blocking);
    }
  }

  @Override
  public Optional<SiteState.Report> site() {
    return site.map(SiteAgreement::report);
  }

  @Override
  public void receivedSites(Map<Endpoint, SiteState.Report> others) {
    site.ifPresent(own -> own.received(others));
  }

  @Override
  public Optional<FormatState> formats() {
    return Optional.of(formats.state());
  }

  @Override
  public void receivedFormats(Map<Endpoint, FormatState> others, Set<Endpoint> listed) {
    formats.received(self, others, listed);
  }

  private void apply() {
    Map<String, String> next = state.inEffect();
    if (!next.equals(values)) {
      values = next;
      inEffect = DataSettings.apply(next, configured);
    }
  }

  private void warn(Map<Endpoint, DataSettings> others, boolean isMember, Set<Endpoint> overdue) {
    Map<String, DataSettings> nodes = new HashMap<>(Map.of(self.toString(), state));
    others.forEach((node, its) -> nodes.put(node.toString(), its));
    // Report differing settings only once this node is a member or has heard from another node.
    // Before that, it is still starting and may be about to change the cluster-wide values.
    List<String> found =
        state.version() > 0 && (isMember || !others.isEmpty())
            ? state.differences(nodes)
            : List.of();
    if (state.version() == 0 && !overdue.isEmpty()) {
      found =
          List.of(
              ("Message expiry and settings that retain less than the defaults are suspended"
                      + " until these nodes are started with this version or removed: %s")
                  .formatted(overdue.stream().map(Endpoint::toString).sorted().toList()));
    }
    found.stream().filter(each -> !warnings.contains(each)).forEach(each -> LOG.warn("{}", each));
    warnings = found;
  }

  /** Saves the state; returns false on failure, so that the next heartbeat triggers a retry. */
  private boolean save(DataSettings latest) {
    Path directory = configured.node().dataPath();
    try {
      store.agree(latest);
      Json.writeFile(directory.resolve(DataSettings.FILE), latest);
      return true;
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot store the cluster's settings yet", e);
      return false;
    }
  }
}
