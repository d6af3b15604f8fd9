package io.herald.client;

import java.util.ArrayDeque;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The messages that wait for a consumer's handler. Thread-safe. */
final class Inbox {
  private static final Logger LOG = LoggerFactory.getLogger(Inbox.class);

  private final long bytesMax;
  private final ArrayDeque<Message> waiting = new ArrayDeque<>();
  private long bytes;
  private boolean isClosed;

  /** Creates an inbox that is full when its bodies exceed {@code bytesMax}. */
  Inbox(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  /** Adds messages, even if the inbox is full. */
  synchronized void add(List<Message> messages) {
    for (Message message : messages) {
      waiting.add(message);
      bytes += message.body().length;
    }
    notifyAll();
  }

  /** Returns whether there is room, after waiting at most {@code millis} for it. */
  synchronized boolean awaitRoom(long millis) {
    if (isFull()) {
      pause(millis);
    }
    return !isFull();
  }

  private boolean isFull() {
    return bytes > bytesMax && !isClosed;
  }

  /**
   * Waits for messages and moves them to {@code taken}; returns false on shutdown.
   *
   * @param isShared whether to take only one, and leave the rest to other threads
   */
  synchronized boolean take(List<Message> taken, boolean isShared) {
    taken.clear();
    while (waiting.isEmpty() && !isClosed) {
      pause(0);
    }
    if (isClosed) {
      return false;
    }
    boolean wasFull = isFull();
    do {
      Message message = waiting.remove();
      bytes -= message.body().length;
      taken.add(message);
    } while (!isShared && !waiting.isEmpty());
    if (wasFull) {
      notifyAll();
    }
    return true;
  }

  @SuppressWarnings("WaitNotInLoop") // the callers check their conditions again
  private synchronized void pause(long millis) {
    try {
      wait(millis);
    } catch (InterruptedException e) {
      LOG.debug("interrupted while idle");
    }
  }

  /** Drops the messages of lost connections, which the broker redelivers. */
  synchronized void dropLost() {
    waiting.removeIf(Message::isConnectionLost);
    bytes = waiting.stream().mapToLong(message -> message.body().length).sum();
    notifyAll();
  }

  synchronized void close() {
    isClosed = true;
    waiting.clear();
    notifyAll();
  }
}
