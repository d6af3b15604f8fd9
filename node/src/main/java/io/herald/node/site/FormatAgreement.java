package io.herald.node.site;

import io.herald.cluster.membership.FormatState;
import io.herald.cluster.membership.FormatState.Others;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import io.herald.common.format.DataFormat;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.http.response.ClusterResponse;
import io.herald.node.store.NodeStore;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns on the newest data format that every member reads, by the rules of {@link FormatState}. The
 * store records the allowed format, and {@code DIR/format-in-use.json} lets a node continue to
 * write it after a restart while other members are down. One thread calls {@link #received}; the
 * other methods are thread-safe.
 */
public final class FormatAgreement {
  private static final Logger LOG = LoggerFactory.getLogger(FormatAgreement.class);
  private static final String FILE = "format-in-use.json";
  private static final int NEWEST = DataFormat.NEWEST.number();

  /**
   * With Cassandra, a node that stops is no longer a member. If it had an earlier release, it
   * counts for this long, so that the last node of an upgrade can still return with that release.
   */
  private static final Duration RETURNS_WITHIN = Duration.ofMinutes(10);

  private record Saved(int inUse) {}

  private final NodeStore store;
  private final Path file;
  private final FormatInUse writers;
  private final Executor blocking;
  private final LogLimit failures = new LogLimit(Duration.ofMinutes(1));
  private final Map<Endpoint, Long> outdatedAtNanos = new HashMap<>();
  private volatile FormatState state;
  private volatile Others others = Others.UNKNOWN;
  private volatile boolean hasStarted;
  private CompletableFuture<Void> moving = CompletableFuture.completedFuture(null);

  public FormatAgreement(NodeStore store, Path directory, FormatInUse writers, Executor blocking)
      throws IOException {
    this.store = store;
    this.file = directory.resolve(FILE);
    this.writers = writers;
    this.blocking = blocking;
    int allowed = store.allowedFormat().number();
    int saved = FileStatus.exists(file) ? Json.readFile(file, Saved.class).inUse() : 0;
    DataFormat inUse = DataFormat.of(Math.min(saved, allowed), file); // a restore may go back
    state = new FormatState(NEWEST, allowed, inUse.number());
  }

  /**
   * Raises a new store, or one of an old release, to {@link DataFormat#OLDEST_WRITTEN}. That needs
   * no agreement, because every node that this one can join reads it. Call this before anything is
   * written, but after the other nodes have been contacted: a node that is refused must leave the
   * store to the earlier release. Blocks.
   */
  public synchronized void beginWriting() throws IOException {
    int oldest = DataFormat.OLDEST_WRITTEN.number();
    if (state.allowed() < oldest) {
      store.allowFormat(DataFormat.OLDEST_WRITTEN);
    }
    state =
        new FormatState(NEWEST, Math.max(state.allowed(), oldest), Math.max(state.inUse(), oldest));
    writers.turnOn(DataFormat.of(state.inUse(), file));
  }

  FormatState state() {
    return state;
  }

  /** Turns on the newest format for a store that has no other member. Blocks. */
  public void decideAlone() throws IOException {
    store.allowFormat(DataFormat.NEWEST);
    writers.turnOn(DataFormat.NEWEST);
    state = new FormatState(NEWEST, NEWEST, NEWEST);
  }

  /** Lets this node take part. Until it has caught up, it may not know all members. */
  public void onStarted() {
    hasStarted = true;
  }

  /** See {@link io.herald.cluster.membership.SharedState#receivedFormats}. Does not block. */
  void received(Endpoint self, Map<Endpoint, FormatState> heard, Set<Endpoint> listed) {
    Set<Endpoint> members = new HashSet<>(store.allMembers());
    boolean isComplete = members.remove(self) && hasStarted;
    members.addAll(listed);
    if (store.replication().isEmpty()) {
      members.addAll(recentlyOutdated(heard));
    }
    others = new Others(members, heard, isComplete);
    if (moving.isDone()) {
      FormatState next = state.next(others);
      if (!next.equals(state)) {
        moving = CompletableFuture.runAsync(() -> moveTo(next), blocking);
      }
    }
  }

  private Set<Endpoint> recentlyOutdated(Map<Endpoint, FormatState> heard) {
    long now = NodeClock.monotonicNanos();
    outdatedAtNanos.values().removeIf(at -> now - at > RETURNS_WITHIN.toNanos());
    heard.forEach(
        (node, its) ->
            outdatedAtNanos.compute(node, (any, at) -> its.readable() < NEWEST ? now : null));
    return outdatedAtNanos.keySet();
  }

  private synchronized void moveTo(FormatState next) {
    try {
      if (next.allowed() > state.allowed()) {
        store.allowFormat(DataFormat.of(next.allowed(), file));
        state = new FormatState(NEWEST, next.allowed(), state.inUse());
      }
      if (next.inUse() > state.inUse()) {
        DataFormat format = DataFormat.of(next.inUse(), file);
        Json.writeFile(file, new Saved(next.inUse()));
        writers.turnOn(format);
        state = new FormatState(NEWEST, state.allowed(), next.inUse());
        LOG.info("Data format {} is on, and needs Herald {}", format.number(), format.release());
      }
    } catch (IOException | RuntimeException e) {
      if (failures.allows(NodeClock.monotonicNanos())) {
        LOG.warn("Cannot turn on data format {}; retrying: {}", next.allowed(), e.toString());
      }
    }
  }

  public ClusterResponse.Format describe() {
    FormatState own = state;
    Others known = others;
    int allowed =
        known.heard().values().stream()
            .mapToInt(FormatState::allowed)
            .reduce(own.allowed(), Math::max);
    DataFormat needed =
        Stream.of(DataFormat.values())
            .filter(each -> each.number() >= allowed)
            .findFirst()
            .orElse(DataFormat.NEWEST);
    List<String> awaited = own.inUse() < NEWEST ? known.lacking(NEWEST) : List.of();
    return new ClusterResponse.Format(own.inUse(), allowed, NEWEST, needed.release(), awaited);
  }
}
