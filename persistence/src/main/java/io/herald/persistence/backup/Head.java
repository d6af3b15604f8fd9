package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * The only object of a {@link Destination} that changes. Without it, the loss of the oldest or the
 * newest index could not be noticed. Times are in milliseconds.
 *
 * @param format covers all points, and is raised before the first one that needs it. A release that
 *     lacks it cannot read the head, and so neither restores, promotes nor expires anything
 * @param site the site ID that the destination belongs to
 * @param first the number of the oldest point that has not expired; it starts a chain
 * @param last the number of a point that has been stored, usually the newest; 0 if there is none
 * @param expiredMillis when {@code first} was last reconsidered, since the epoch
 */
record Head(
    DataFormat format,
    String site,
    Lease lease,
    long keepMillis,
    long first,
    long last,
    long expiredMillis) {
  /**
   * Names the process that may write. It needs no clock: another process takes over if it sees no
   * renewal for twice the period.
   *
   * @param follower its random ID; 0 after it has ended
   */
  record Lease(long follower, long periodMillis, long renewals) {
    static final Lease NONE = new Lease(0, 0, 0);

    Lease renewed() {
      return new Lease(follower, periodMillis, renewals + 1);
    }
  }

  Head with(Lease changed) {
    return new Head(format, site, changed, keepMillis, first, last, expiredMillis);
  }

  Head with(DataFormat raised) {
    return new Head(raised, site, lease, keepMillis, first, last, expiredMillis);
  }

  Head withLast(long number) {
    return new Head(format, site, lease, keepMillis, first, number, expiredMillis);
  }

  Head withFirst(long number, long nowMillis) {
    return new Head(format, site, lease, keepMillis, number, last, nowMillis);
  }

  void write(DataOutputStream out) throws IOException {
    out.writeUTF(site);
    out.writeLong(lease.follower());
    out.writeLong(lease.periodMillis());
    out.writeLong(lease.renewals());
    out.writeLong(keepMillis);
    out.writeLong(first);
    out.writeLong(last);
    out.writeLong(expiredMillis);
  }

  static Head read(DataFormat format, DataInputStream in) throws IOException {
    return new Head(
        format,
        in.readUTF(),
        new Lease(in.readLong(), in.readLong(), in.readLong()),
        in.readLong(),
        in.readLong(),
        in.readLong(),
        in.readLong());
  }
}
