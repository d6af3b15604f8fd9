package io.herald.broker.api;

import io.herald.broker.request.Change;
import io.herald.broker.request.TopicRequest;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.runtime.NodeRuntime;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * What a freeze of the site allows on this node, and what it still waits for. Everything that
 * writes to the store registers as a {@link Writer} first, and then reads the phase before it
 * starts new work. A check therefore either finds that work, or the work never starts. Thread-safe.
 */
public final class Freeze {
  public static final String REJECTION =
      "the site is frozen for a switchover to its standby; see herald status";

  /** A writer that stops during a check does not reply, so the check must then be repeated. */
  private static final Duration CHECK_TIMEOUT = Duration.ofSeconds(2);

  private final Set<Writer> writers = ConcurrentHashMap.newKeySet();
  private volatile Phase phase = Phase.OPEN;

  /** A topic, a partition or a background task. */
  public interface Writer {
    /** Applies the current phase, and replies with any work that is in progress. Does not block. */
    void check(Consumer<Optional<String>> reply);
  }

  public void add(Writer writer) {
    writers.add(writer);
  }

  public void remove(Writer writer) {
    writers.remove(writer);
  }

  /** Changes the phase. Calls must not overlap. */
  public void enter(Phase next) {
    boolean wasOn = isOn();
    phase = next;
    if (wasOn != isOn()) {
      writers.forEach(writer -> writer.check(ignored -> {}));
    }
  }

  /** Whether a freeze has been started; it may not be complete. */
  public boolean isOn() {
    return phase != Phase.OPEN;
  }

  /** Whether even settlements and dead letters are rejected. */
  public boolean isSealed() {
    Phase now = phase;
    return now == Phase.SEALING || now == Phase.FROZEN;
  }

  /** Whether a write is rejected; a settlement is accepted while messages may be in flight. */
  public boolean rejects(boolean isSettlement) {
    return isSettlement ? isSealed() : isOn();
  }

  /** Whether a request changes anything. A consumer that opens an existing channel does not. */
  public static boolean isChange(TopicRequest request) {
    return request.isChange() && !(request.inPartitions() instanceof Change.OpenChannels);
  }

  /** Describes the work that is still in progress; empty if there is none. Never fails. */
  public CompletableFuture<Optional<String>> pending() {
    List<CompletableFuture<Optional<String>>> replies =
        writers.stream().map(Freeze::check).toList();
    var all = CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new));
    return NodeRuntime.current()
        .completeAfter(CHECK_TIMEOUT, all, null)
        .thenApply(any -> summary(replies));
  }

  private static CompletableFuture<Optional<String>> check(Writer writer) {
    var reply = new CompletableFuture<Optional<String>>();
    writer.check(reply::complete);
    return reply;
  }

  private static Optional<String> summary(List<CompletableFuture<Optional<String>>> replies) {
    List<String> busy =
        replies.stream()
            .flatMap(each -> each.getNow(Optional.of("topics are busy")).stream())
            .sorted()
            .toList();
    String more = busy.size() > 1 ? " (and " + (busy.size() - 1) + " more)" : "";
    return busy.stream().findFirst().map(first -> first + more);
  }
}
