package io.herald.broker.partition;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.Restores;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.function.Predicate;

/**
 * Expires the messages of a topic without channels one by one, so that its depth counts only what a
 * channel could deliver. Whole segments expire without a read; see {@link PartitionLog#outlivedTo}.
 * Part of the actor {@link TopicPartition}.
 */
final class HeldExpiry {
  private static final long NEVER = Long.MAX_VALUE;

  /** Each read may lead to a manifest write, so there are at most this many in each TTL. */
  private static final int READS_PER_TTL = 50;

  private static final long PAUSE_MILLIS_MIN = 1000;

  interface Held {
    /** The TTL, or 0 if no message may expire now. */
    long ttlMillis();

    /** The first message that waits for a channel; at least the tail if there is none. */
    long firstOffset();

    void expireBelow(long offset);
  }

  private final PartitionLog log;
  private final Held held;
  private long knownOffset = -1; // the first message, as of the last read
  private long bornMillis; // when its TTL began; NEVER if it could not be read
  private long readMillis; // when the last read began
  private long wakeMillis = NEVER;
  private boolean isReading;

  HeldExpiry(PartitionLog log, Held held) {
    this.log = log;
    this.held = held;
  }

  /** When a message may expire next; Long.MAX_VALUE = never. */
  long nextMillis() {
    long ttl = held.ttlMillis();
    if (ttl == 0 || held.firstOffset() >= log.tail() || isInArchive(held.firstOffset())) {
      return NEVER;
    } else if (held.firstOffset() != knownOffset) {
      return readMillis + PAUSE_MILLIS_MIN;
    }
    long paused = readMillis + Math.max(PAUSE_MILLIS_MIN, ttl / READS_PER_TTL);
    return bornMillis == NEVER ? NEVER : Math.max(paused, NodeClock.expiryMillis(bornMillis, ttl));
  }

  private boolean isInArchive(long offset) {
    return log.manifest().segmentFor(offset).isEvicted();
  }

  /** Expires what is due, or sets a timer unless housekeeping comes first. */
  void proceed() {
    long next = isReading ? NEVER : nextMillis();
    long wait = next - NodeClock.millis();
    if (wait <= 0) {
      read();
    } else if (next < wakeMillis && wait < log.shared.store().retentionCheckInterval().toMillis()) {
      wakeMillis = next;
      log.after(
          Duration.ofMillis(wait),
          () -> {
            wakeMillis = wakeMillis == next ? NEVER : wakeMillis;
            proceed();
          });
    }
  }

  private void read() {
    long ttl = held.ttlMillis();
    long now = NodeClock.millis();
    isReading = true;
    readMillis = now;
    var search =
        new Search(log.restores(), held.firstOffset(), NodeClock.mayExpire(ttl) ? now - ttl : 0);
    long tail = log.tail();
    log.when(
        log.history().scan(search.offset, search),
        (done, failure) -> {
          isReading = false;
          boolean isSameTtl = held.ttlMillis() == ttl;
          knownOffset = isSameTtl && search.offset < tail ? search.offset : -1;
          bornMillis = search.bornMillis;
          if (isSameTtl) {
            held.expireBelow(search.offset);
          }
          proceed();
        });
  }

  /** Finds the first message that is not known to have expired. */
  private static final class Search implements Predicate<MessageBatch> {
    private final Restores restores;
    private final long expiredToMillis;
    volatile long offset;
    volatile long bornMillis = NEVER;

    Search(Restores restores, long from, long expiredToMillis) {
      this.restores = restores;
      this.offset = from;
      this.expiredToMillis = expiredToMillis;
    }

    @Override
    public boolean test(MessageBatch batch) {
      if (batch.baseOffset() > offset && restores.count(offset, batch.baseOffset()) > 0) {
        return false; // the age of the missing messages is unknown
      }
      long at = Math.max(offset, batch.baseOffset());
      while (at < batch.endOffset() && batch.deliverableMillis(at) <= expiredToMillis) {
        at++;
      }
      offset = at;
      bornMillis = at < batch.endOffset() ? batch.deliverableMillis(at) : NEVER;
      return at >= batch.endOffset();
    }
  }
}
