package io.herald.broker.connection;

import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.lookup.tcp.PendingConnections;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Limits the connections to one port, in total and per address. A connection is pending until its
 * client has authenticated or, if it need not, has sent a command. Pending connections give way to
 * new ones at these limits, and to all others when memory is short. Thread-safe.
 */
public final class ConnectionLimits {
  /** A port keeps this many pending connections even when another port needs their memory. */
  private static final int PENDING_RESERVED = 16;

  /** The pending connections of all ports, which share {@code HeapBudget.CONNECTIONS}. */
  private static final Supplier<PendingConnections<Source, Slot>> PENDING =
      new NodeRuntime.Local<>(PendingConnections::new);

  private record Source(ConnectionLimits port, InetAddress address) {}

  private final Port port;
  private final int connectionsMax;
  private final int perAddressMax;
  private final ConnectionCounters counters;
  private final AtomicInteger open = new AtomicInteger();
  private final AtomicInteger pending = new AtomicInteger();
  private final Map<InetAddress, Integer> openByAddress = new ConcurrentHashMap<>();

  /** Creates the limits; 0 means no limit. */
  public ConnectionLimits(
      Port port, int connectionsMax, int perAddressMax, ConnectionCounters counters) {
    this.port = port;
    this.connectionsMax = connectionsMax;
    this.perAddressMax = perAddressMax;
    this.counters = counters;
  }

  /**
   * Creates the slot of a connection, which counts once it has {@linkplain Slot#enter entered}.
   *
   * @param eviction closes the connection without blocking; runs on any thread
   */
  public Slot slot(InetAddress address, Consumer<Reason> eviction) {
    return new Slot(new Source(this, address), eviction);
  }

  /** Closes one of this port's pending connections. Returns false if there is none. */
  public boolean evictPending() {
    return evict(source -> source.port.equals(this), null, Reason.CONNECTION_LIMIT).isPresent();
  }

  /** Like {@link Slot#reclaim}, but closes only connections of other ports. */
  public boolean reclaimElsewhere(long bytes) {
    return reclaim(bytes, source -> !source.port.equals(this) && source.port.isCrowded(), null);
  }

  private boolean isCrowded() {
    return pending.get() > PENDING_RESERVED;
  }

  private static boolean reclaim(long bytes, Predicate<Source> isEligible, Slot spared) {
    for (long missing = bytes; missing > 0; ) {
      Optional<Long> freed = evict(isEligible, spared, Reason.MEMORY);
      if (freed.isEmpty()) {
        return false;
      }
      missing -= freed.get();
    }
    return true;
  }

  /** Closes a pending connection, and returns the bytes that it is about to release. */
  private static Optional<Long> evict(Predicate<Source> isEligible, Slot spared, Reason reason) {
    return PENDING
        .get()
        .take(isEligible, spared)
        .map(
            slot -> {
              long bytes = slot.heapBytes.getAsLong();
              slot.leave();
              slot.eviction.accept(reason);
              return bytes;
            });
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

  /** One connection's place within the limits. */
  public final class Slot {
    private final Source source;
    private final Consumer<Reason> eviction;
    private final AtomicBoolean isOpen = new AtomicBoolean();
    private final AtomicBoolean isPending = new AtomicBoolean();
    private volatile LongSupplier heapBytes = () -> 0;

    private Slot(Source source, Consumer<Reason> eviction) {
      this.source = source;
      this.eviction = eviction;
    }

    /** Sets what the connection has charged to {@code HeapBudget.CONNECTIONS}. */
    public void measuredBy(LongSupplier bytes) {
      heapBytes = bytes;
    }

    /**
     * Admits the connection, which must call {@link #leave} when it closes, or returns the limit
     * that rejects it.
     */
    public Optional<Reason> enter(boolean startsPending) {
      InetAddress address = source.address;
      if (openByAddress.merge(address, 1, Integer::sum) > perAddressMax
          && perAddressMax > 0
          && evict(source::equals, null, Reason.ADDRESS_LIMIT).isEmpty()) {
        forget(address);
        return rejected(address, Reason.ADDRESS_LIMIT, perAddressMax);
      }
      if (open.incrementAndGet() > connectionsMax && connectionsMax > 0 && !evictPending()) {
        open.decrementAndGet();
        forget(address);
        return rejected(address, Reason.CONNECTION_LIMIT, connectionsMax);
      }
      counters.opened();
      isOpen.set(true);
      if (startsPending) {
        pending.incrementAndGet();
        isPending.set(true);
        PENDING.get().add(source, this);
      }
      return Optional.empty();
    }

    public boolean isPending() {
      return isPending.get();
    }

    /** Ends the pending state. Cheap if it has already ended. */
    public void establish() {
      if (isPending.get() && isPending.getAndSet(false)) {
        pending.decrementAndGet();
        PENDING.get().remove(source, this);
      }
    }

    /**
     * Closes other pending connections until they have freed this many bytes, and returns whether
     * they have. They release them a moment later, so the caller overdraws the budget until then.
     */
    boolean reclaim(long bytes) {
      return ConnectionLimits.reclaim(
          bytes, other -> other.port.equals(source.port) || other.port.isCrowded(), this);
    }

    /** Gives up the place. Idempotent. */
    public void leave() {
      establish();
      if (isOpen.getAndSet(false)) {
        open.decrementAndGet();
        forget(source.address);
        counters.closed();
      }
    }
  }
}
