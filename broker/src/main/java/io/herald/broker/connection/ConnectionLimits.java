package io.herald.broker.connection;

import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** Limits the connections to one port, in total and per address. */
public final class ConnectionLimits {
  private final Port port;
  private final int connectionsMax;
  private final int perAddressMax;
  private final ConnectionCounters counters;
  private final BooleanSupplier makesRoom;
  private final AtomicInteger open = new AtomicInteger();
  private final Map<InetAddress, Integer> openByAddress = new ConcurrentHashMap<>();

  /**
   * Creates the limits; 0 means no limit.
   *
   * @param makesRoom called at the total limit; returns true if it closed another connection
   */
  public ConnectionLimits(
      Port port,
      int connectionsMax,
      int perAddressMax,
      ConnectionCounters counters,
      BooleanSupplier makesRoom) {
    this.port = port;
    this.connectionsMax = connectionsMax;
    this.perAddressMax = perAddressMax;
    this.counters = counters;
    this.makesRoom = makesRoom;
  }

  /**
   * Admits a connection, which must call {@link #leave} when it closes, or returns the limit that
   * rejects it.
   */
  public Optional<Reason> enter(InetAddress address) {
    if (openByAddress.merge(address, 1, Integer::sum) > perAddressMax && perAddressMax > 0) {
      forget(address);
      return rejected(address, Reason.ADDRESS_LIMIT, perAddressMax);
    }
    boolean isFull = open.incrementAndGet() > connectionsMax && connectionsMax > 0;
    if (isFull && !makesRoom.getAsBoolean()) {
      open.decrementAndGet();
      forget(address);
      return rejected(address, Reason.CONNECTION_LIMIT, connectionsMax);
    }
    counters.opened();
    return Optional.empty();
  }

  public void leave(InetAddress address) {
    open.decrementAndGet();
    forget(address);
    counters.closed();
  }

  private void forget(InetAddress address) {
    openByAddress.computeIfPresent(address, (any, count) -> count == 1 ? null : count - 1);
  }

  private Optional<Reason> rejected(InetAddress address, Reason reason, int limit) {

    String which = reason == Reason.CONNECTION_LIMIT ? "are open" : "from this address are open";
    counters
        .rejections()
        .record(
            port,
            reason,
            "",
            NetUtil.toAddressString(address),
            limit + " connections " + which + ", which is the limit");
    return Optional.of(reason);
  }
}
