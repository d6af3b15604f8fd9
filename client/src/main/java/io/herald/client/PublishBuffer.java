package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.client.Producer.PublishResult;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Accounts for a {@link Producer}'s messages until their callbacks have run: it limits their
 * memory, completes their futures and counts their outcomes.
 */
final class PublishBuffer {
  final Callbacks callbacks;
  final LongAdder failed = new LongAdder();
  final LongAdder resent = new LongAdder();
  private final LongAdder confirmed = new LongAdder();
  private final AtomicLong ended = new AtomicLong(); // accepted messages that have an outcome
  private final long pendingBytesMax;
  private final boolean waitsWhenFull;
  private final ReentrantLock lock;
  private final Condition hasSpace;

  /** The newest unconfirmed message of each partition key. */
  private final Map<Pending.TopicKey, Pending> newest = new ConcurrentHashMap<>();

  // Guarded by the lock.
  long pendingBytes;
  volatile boolean isClosed; // also read without the lock
  private long answeredBytes; // of messages whose callbacks have not run
  private long accepted; // messages

  PublishBuffer(ClientSettings settings, ReentrantLock lock) {
    this.lock = lock;
    hasSpace = lock.newCondition();
    pendingBytesMax = settings.value(MAX_PENDING_BYTES);
    waitsWhenFull = settings.value(WAIT_WHEN_FULL);
    callbacks = new Callbacks(settings.value(EXECUTOR), this::addAnswered);
  }

  /**
   * Messages that complete together. Exactly one of {@code first} and {@code failure} is non-null.
   */
  private record Completion(List<Pending> messages, PublishResult first, Exception failure)
      implements Callbacks.Completion {
    @Override
    public int size() {
      return messages.size();
    }

    @Override
    public int bytes(int index) {
      Pending message = messages.get(index);
      return message.isAwaited ? 0 : message.bytes();
    }

    @Override
    public void complete(int index) {
      if (failure == null) {
        messages.get(index).complete(first.plus(index));
      } else {
        messages.get(index).completeExceptionally(failure);
      }
    }
  }

  /** Waits for buffer space. Returns null on success, or the reason for rejecting the message. */
  String rejection(Pending message) {
    long taken;
    while (!isClosed && (taken = taken()) > 0 && taken + message.bytes() > pendingBytesMax) {
      long left = message.deadline - System.nanoTime();
      if (!waitsWhenFull || left <= 0) {
        return taken + " bytes are already waiting for their OK (max_pending_bytes)";
      }
      try {
        hasSpace.awaitNanos(left);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return "interrupted while waiting for memory";
      }
    }
    return isClosed ? "the producer is closed" : null;
  }

  /** A callback that publishes must not wait for other callbacks, which may be waiting for it. */
  private long taken() {
    return Callbacks.isRunningHere() ? pendingBytes : pendingBytes + answeredBytes;
  }

  /** Returns the unconfirmed message with the same partition key that precedes it, or null. */
  Pending add(Pending message) {
    pendingBytes += message.bytes();
    accepted++;
    return message.key == null ? null : newest.put(message.key, message);
  }

  void release(long bytes) {
    pendingBytes -= bytes;
    hasSpace.signalAll();
  }

  void confirm(List<Pending> messages, String answer) {
    confirmed.add(messages.size());
    boolean hasDedupKey = !messages.get(0).publication.dedupKey().isEmpty();
    end(new Completion(messages, PublishResult.first(answer, hasDedupKey), null));
  }

  void fail(List<Pending> messages, Exception reason) {
    failed.add(messages.size());
    end(new Completion(messages, null, reason));
  }

  /** Completes futures without running callbacks on this thread, which must not block. */
  private void end(Completion answer) {
    for (int i = 0; i < answer.size(); i++) {
      Pending message = answer.messages.get(i);
      if (message.key != null) {
        newest.remove(message.key, message);
      }
      if (message.isAwaited) {
        answer.complete(i);
      }
    }
    callbacks.run(answer);
    ended.addAndGet(answer.size());
    if (isClosed) {
      addAnswered(0); // wakes the threads that wait in close()
    }
  }

  private void addAnswered(long bytes) {
    lock.lock();
    try {
      answeredBytes += bytes;
      hasSpace.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /** Called with the lock, and with the first message of each queue. */
  Producer.Stats stats(int connections, List<Pending> first, long timeoutNanos) {
    if (callbacks.next() instanceof Completion answer) {
      first.add(answer.messages.get(0));
    }
    long now = System.nanoTime();
    long longest = 0;
    for (Pending message : first) {
      longest = Math.max(longest, now - (message.deadline - timeoutNanos));
    }
    Duration wait = Duration.ofNanos(longest);
    return new Producer.Stats(
        confirmed.sum(), failed.sum(), resent.sum(), pendingBytes, connections, wait);
  }

  void close() {
    isClosed = true;
    addAnswered(0); // wakes senders that are waiting for buffer space
  }

  /** Waits until all messages have completed and their callbacks have run. */
  void awaitAll(long deadline) {
    lock.lock();
    try {
      long left = deadline - System.nanoTime();
      // A message's memory is released before its outcome is recorded, so memory alone is not
      // enough.
      while ((taken() > 0 || ended.get() < accepted) && left > 0) {
        left = hasSpace.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to close immediately
    } finally {
      lock.unlock();
    }
  }
}
