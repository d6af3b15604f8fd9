package io.herald.persistence.journal;

import akka.Done;
import io.herald.cluster.runtime.NodeRuntime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * What a store does for backups: it tells them which logs change, and lets them hold back
 * retention. Thread-safe, and never blocks.
 */
public final class RunningBackups {
  /** After this time a hold ends by itself, so that a failed backup cannot fill the disk. */
  public static final Duration HOLD_MAX = Duration.ofSeconds(5);

  private final List<Consumer<String>> listeners = new CopyOnWriteArrayList<>();
  private final Map<Long, CompletableFuture<Done>> holds = new ConcurrentHashMap<>();

  RunningBackups() {}

  /**
   * Passes a persistence ID to the listener whenever its log has gained or lost events, before the
   * change is confirmed. The listener must not block.
   */
  public void listen(Consumer<String> listener) {
    listeners.add(listener);
  }

  public void stopListening(Consumer<String> listener) {
    listeners.remove(listener);
  }

  void changed(String persistenceId) {
    if (!listeners.isEmpty()) {
      listeners.forEach(listener -> listener.accept(persistenceId));
    }
  }

  /** Starts or ends the hold with this ID. Starting it again does not extend it. */
  public void hold(long id, boolean isHeld) {
    var ended = new CompletableFuture<Done>();
    CompletableFuture<Done> earlier = isHeld ? holds.putIfAbsent(id, ended) : holds.get(id);
    if (isHeld && earlier == null) {
      var unused =
          NodeRuntime.current()
              .completeAfter(HOLD_MAX, ended, Done.getInstance())
              .thenRun(() -> holds.remove(id));
    } else if (!isHeld && earlier != null) {
      earlier.complete(Done.getInstance());
    }
  }

  /** Completes when the current holds have ended; later ones do not delay it. Never fails. */
  CompletableFuture<?> afterHolds() {
    return CompletableFuture.allOf(holds.values().toArray(CompletableFuture<?>[]::new));
  }

  void endHolds() {
    holds.keySet().forEach(id -> hold(id, false));
  }
}
