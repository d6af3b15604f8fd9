package io.herald.persistence.backup;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * The only object of a {@link Destination} that changes. Without it, the loss of the oldest or the
 * newest index could not be noticed. Times are in milliseconds.
 *
 * @param site the site ID that the destination belongs to
 * @param follower the random ID of the process that may write; 0 after it has ended
 * @param intervalMillis how often that process stores a point; 0 if it stores only one
 * @param first the number of the oldest point that has not expired; it starts a chain
 * @param last the number of a point that has been stored, usually the newest; 0 if there is none
 * @param expiredMillis when {@code first} was last reconsidered, since the epoch
 */
record Head(
    String site,
    long follower,
    long intervalMillis,
    long keepMillis,
    long first,
    long last,
    long expiredMillis) {

  Head withFollower(long id) {
    return new Head(site, id, intervalMillis, keepMillis, first, last, expiredMillis);
  }

  Head withLast(long number) {
    return new Head(site, follower, intervalMillis, keepMillis, first, number, expiredMillis);
  }

  Head withFirst(long number, long nowMillis) {
    return new Head(site, follower, intervalMillis, keepMillis, number, last, nowMillis);
  }

  void write(DataOutputStream out) throws IOException {
    out.writeUTF(site);
    for (long each :
        new long[] {follower, intervalMillis, keepMillis, first, last, expiredMillis}) {
      out.writeLong(each);
    }
  }

  static Head read(DataInputStream in) throws IOException {
    return new Head(
        in.readUTF(),
        in.readLong(),
        in.readLong(),
        in.readLong(),
        in.readLong(),
        in.readLong(),
        in.readLong());
  }
}
