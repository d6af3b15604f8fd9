package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.simulation.Simulation.Host;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/**
 * Checks the requests of the followers of one destination against its lease. An object store cannot
 * check and write at once, so a follower that has been replaced may still complete one write of the
 * head and one of an index. It needs a new reading of the head for each further one.
 */
final class LeaseCheck {
  static final String HEAD = "state/head";

  /** No lease lapses sooner. */
  private static final long LAPSE_NANOS = Duration.ofSeconds(2).toNanos();

  /** A follower decides within this time whether to take over, unless time leaps. */
  private static final long DECISION_NANOS = Duration.ofSeconds(10).toNanos();

  /** After the checksum and the version, the head has the fields of {@code Head}, in order. */
  private static final int SITE_OFFSET = 8;

  private final Run run;
  private final Tally situations;
  private Writer holder; // null unless a process has the lease
  private long renewedNanos;
  private long first;
  private long firstMax;

  LeaseCheck(Run run, Tally situations) {
    this.run = run;
    this.situations = situations;
  }

  /** Whether a late write has put back a head that lists expired points, until the next expiry. */
  boolean isHeadOutdated() {
    return first < firstMax;
  }

  /** The requests of one process. */
  final class Writer {
    private final Host host;
    private final long startNanos;
    private final Set<String> allowed = new HashSet<>();
    private long claimedNanos;
    private long troubledUntilNanos;

    /** Whether it has lost the lease to a running process, or taken it from one. */
    boolean hasCompeted;

    Writer(Host host) {
      this.host = host;
      this.startNanos = host.nanos();
    }

    /** A fault keeps it from renewing its lease for this long. */
    void troubled(long nanos) {
      troubledUntilNanos = Math.max(troubledUntilNanos, host.nanos() + nanos);
    }

    void readsHead() {
      if (holder == this) {
        allowed.addAll(Set.of("head", "index"));
      } else if (holder == null
          || host.nanos() - Math.max(renewedNanos, startNanos) >= LAPSE_NANOS) {
        allowed.add("head");
      }
    }

    void startsWrite(String key) {
      boolean isGuarded = key.equals(HEAD) || key.startsWith("points/");
      if (isGuarded && !allowed.remove(key.equals(HEAD) ? "head" : "index") && holder != this) {
        fail("a follower writes " + key + " without the lease");
      }
    }

    void hasWrittenHead(byte[] head) {
      if (holder != null && holder != this && holder.host.isAlive()) {
        situations.count(
            holder.startNanos < startNanos ? "lease taken over" : "lease taken back", true);
        hasCompeted = true;
        holder.hasCompeted = true;
        if (isReplacingHealthy()) {
          fail("a follower without faults has lost its lease");
        }
      }
      ByteBuffer bytes = ByteBuffer.wrap(head);
      int lease = SITE_OFFSET + Short.BYTES + bytes.getShort(SITE_OFFSET);
      boolean isReleased = bytes.getLong(lease) == 0;
      first = bytes.getLong(lease + 4 * Long.BYTES);
      firstMax = Math.max(firstMax, first);
      claimedNanos = holder == this ? claimedNanos : host.nanos();
      holder = isReleased ? null : this;
      renewedNanos = host.nanos();
    }

    /** Whether the holder has had the lease, and no fault, since before this process started. */
    private boolean isReplacingHealthy() {
      return Math.max(holder.troubledUntilNanos, holder.claimedNanos) < startNanos
          && troubledUntilNanos == 0
          && host.nanos() - startNanos < DECISION_NANOS;
    }
  }

  private void fail(String problem) {
    run.fail(new Finding(Invariant.I16_BACKED_UP, problem));
  }
}
