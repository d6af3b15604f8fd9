package io.herald.broker.stats;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/** Counts of open and refused connections across all of a node's ports. */
public final class ConnectionCounters {
  private final LongAdder open = new LongAdder();
  private final Map<Reason, LongAdder> refused = new EnumMap<>(Reason.class);

  /** Why a connection was refused, or closed by the node. */
  public enum Reason {
    /** {@code --max-connections} or {@code --http-max-connections} was reached. */
    TOTAL,
    /** {@code --max-connections-per-address} was reached. */
    PER_ADDRESS,
    /** Its TLS handshake failed or took too long. */
    HANDSHAKE,
    /** It sent no complete command or request within {@code --first-command-timeout}. */
    FIRST_COMMAND,
    /** There was no memory for it, or it held memory that other clients needed. */
    MEMORY
  }

  public ConnectionCounters() {
    for (Reason reason : Reason.values()) {
      refused.put(reason, new LongAdder());
    }
  }

  public void opened() {
    open.increment();
  }

  public void closed() {
    open.decrement();
  }

  public void refuse(Reason reason) {
    refused.get(reason).increment();
  }

  public long open() {
    return open.sum();
  }

  /** The number of connections refused for this reason since the node started. */
  public long refused(Reason reason) {
    return refused.get(reason).sum();
  }
}
