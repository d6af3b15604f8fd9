package io.herald.http.server;

import akka.Done;
import akka.actor.typed.ActorSystem;
import io.herald.broker.connection.ConnectionLimits;
import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.connection.Listening;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** An address bound by {@link HttpServer}, and its open connections. */
public final class HttpListener {
  /** Longer than an ordinary request takes, or a new client needs to send one. */
  private static final long LONG_NANOS = Duration.ofSeconds(2).toNanos();

  private final ActorSystem<?> system;
  private final ConnectionLimits limits;
  private final boolean needsCredentials;

  /**
   * The open connections, each with a future that completes once it has closed and is no longer
   * counted.
   */
  private final Map<HttpConnection, CompletableFuture<Done>> open = new ConcurrentHashMap<>();

  private volatile Channel listening; // null while it is being bound
  private volatile boolean stopping;

  HttpListener(
      ActorSystem<?> system,
      Port port,
      int perAddressMax,
      boolean needsCredentials,
      ConnectionCounters counters) {
    this.needsCredentials = needsCredentials;
    this.system = system;
    this.limits = new ConnectionLimits(port, 0, perAddressMax, counters);
  }

  HttpListener listeningAt(Channel bound) {
    listening = bound;
    return this;
  }

  /** The actual port; -1 for a Unix socket. */
  public int port() {
    return Listening.port(listening);
  }

  /** Tracks a connection until it closes. If it is rejected, closes it and returns false. */
  boolean admit(HttpConnection connection) {
    Slot slot = limits.slot(connection.peer().getAddress(), connection::giveWay);
    slot.measuredBy(
        () -> open.size() > ConnectionLimit.UNCHARGED_MAX ? ConnectionLimit.CONNECTION_BYTES : 0);
    connection.admittedTo(slot);
    if (stopping || slot.enter(needsCredentials).isPresent()) {
      connection.abort();
      return false;
    }
    open.put(connection, new CompletableFuture<>());
    connection.ended().thenAccept(done -> forget(connection, slot));
    return true;
  }

  private void forget(HttpConnection connection, Slot slot) {
    slot.leave();
    open.remove(connection).complete(Done.getInstance());
  }

  /** See {@link ConnectionLimits#reclaimElsewhere}. */
  boolean reclaimElsewhere(long bytes) {
    return limits.reclaimElsewhere(bytes);
  }

  /**
   * Makes room for a new connection by closing one that has not authenticated. If there are only a
   * few, and all are new, they are probably about to, so an idle connection is closed instead.
   */
  void makeRoom() {
    List<HttpConnection> pending =
        open.keySet().stream().filter(HttpConnection::isPending).toList();
    boolean givesWay =
        pending.size() > Math.max(1, open.size() / 4)
            || pending.stream().anyMatch(each -> each.age().toNanos() > LONG_NANOS);
    if (!givesWay || !limits.evictPending()) {
      closeIdlest();
    }
  }

  /**
   * Closes the connection that has been idle longest. If none has been idle for long, a topic whose
   * requests occupy most connections loses its oldest one, or its long polls would lock out all
   * other clients. Otherwise, clients that wait for the node are never closed.
   */
  private void closeIdlest() {
    HttpConnection idlest = null;
    long longest = 0;
    for (HttpConnection connection : open.keySet()) {
      long waited = connection.waitedNanos();
      if (waited > longest) {
        idlest = connection;
        longest = waited;
      }
    }
    HttpConnection closed = longest > LONG_NANOS ? idlest : oldestOfDominantTopic().orElse(idlest);
    if (closed != null) {
      closed.evict(Reason.CONNECTION_LIMIT);
    }
  }

  private Optional<HttpConnection> oldestOfDominantTopic() {
    Map<String, List<HttpConnection>> byOwner = new HashMap<>();
    for (HttpConnection connection : open.keySet()) {
      connection
          .waitingOwner()
          .ifPresent(
              owner -> byOwner.computeIfAbsent(owner, any -> new ArrayList<>()).add(connection));
    }
    int half = Math.max(open.size(), ConnectionLimit.UNCHARGED_MAX) / 2;
    return byOwner.values().stream()
        .filter(owned -> owned.size() > half)
        .flatMap(List::stream)
        .max(Comparator.comparingLong(HttpConnection::requestNanos))
        .filter(oldest -> oldest.requestNanos() > LONG_NANOS);
  }

  /** Stops accepting connections; open ones continue. */
  public CompletionStage<Done> unbind() {
    CompletableFuture<Done> unbound = new CompletableFuture<>();
    listening.close().addListener(closed -> unbound.complete(Done.getInstance()));
    return unbound;
  }

  /**
   * Stops accepting connections, lets in-flight requests finish until the deadline, then closes
   * everything.
   */
  public CompletionStage<Done> stop(Duration deadline) {
    return unbind().thenCompose(unbound -> closeAll(deadline));
  }

  private CompletionStage<Done> closeAll(Duration deadline) {
    stopping = true;
    CompletableFuture<Void> allEnded =
        CompletableFuture.allOf(open.values().toArray(CompletableFuture[]::new));
    open.keySet().forEach(HttpConnection::stop);
    system
        .scheduler()
        .scheduleOnce(
            deadline,
            () -> open.keySet().forEach(HttpConnection::abort),
            system.executionContext());
    return allEnded.thenApply(ended -> Done.getInstance());
  }
}
