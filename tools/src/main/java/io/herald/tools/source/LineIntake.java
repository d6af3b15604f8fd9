package io.herald.tools.source;

import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forwards lines that cannot be read again, such as those from standard input or syslog.
 * Thread-safe.
 */
final class LineIntake {
  private static final Logger LOG = LoggerFactory.getLogger(LineIntake.class);

  private final String name;
  private final Feed feed;
  private final int rank;
  private final Window window;
  private final Rejects rejects;
  private final String run = randomId();
  private final AtomicLong count = new AtomicLong();

  /**
   * Creates an intake; {@code name} identifies the source in log messages, such as "standard
   * input".
   */
  LineIntake(String name, LineOptions options, Feed feed) throws IOException {
    this.name = name;
    this.feed = feed;
    this.rank = options.rank();
    this.window = options.window();
    this.rejects = options.rejects();
  }

  /** A random ID of 16 hex digits. */
  static String randomId() {
    return "%016x".formatted(ThreadLocalRandom.current().nextLong());
  }

  /** The current time in nanoseconds since the epoch. */
  static long now() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000_000L + now.getNano();
  }

  /** Waits until there is capacity for another line; returns false when closed. */
  boolean awaitRoom() throws InterruptedException {
    return window.awaitRoom();
  }

  /** Creates an item with {@code line} as its body. The line is saved if the item is rejected. */
  Item item(String topic, byte[] line) {
    long number = count.incrementAndGet();
    String id = run + "-" + Long.toHexString(number);
    return new Item(topic, id, now(), 1, line, new Line(number, line));
  }

  /** Rejects a line that cannot be converted to an item. */
  void reject(byte[] line, String reason) {
    reject(count.incrementAndGet(), line, reason);
  }

  private void reject(long number, byte[] line, String reason) {
    if (!rejects.keep("line " + number + " of " + name, line, reason)) {
      feed.fail(new IOException("not all lines of " + name + " could be stored: " + reason));
    }
  }

  /** Moves the items to the feed, and leaves the list empty. */
  void drain(List<Item> items) {
    if (!items.isEmpty()) {
      window.add(items.size(), items.stream().mapToLong(item -> item.body().length).sum());
      feed.offer(rank, List.copyOf(items));
      items.clear();
    }
  }

  private final class Line implements Receipt {
    private final long number;
    private final byte[] line; // as read, before any steps

    Line(long number, byte[] line) {
      this.number = number;
      this.line = line;
    }

    @Override
    public void stored() {
      window.remove(line.length);
    }

    @Override
    public void rejected(String reason) {
      reject(number, line, reason);
      stored();
    }

    @Override
    public void abandoned(String reason) {
      rejected(reason);
    }
  }

  /** Stops accepting lines, and returns when all are stored. */
  void close(Duration timeout) {
    window.close();
    try {
      int left = window.awaitEmpty(timeout);
      if (left > 0) {
        LOG.error("{} lines of {} were not stored", left, name);
      }
      rejects.close();
    } catch (IOException e) {
      LOG.error("rejected lines may be lost: {}", e.toString());
    } catch (InterruptedException e) {
      LOG.debug("interrupted while closing");
    }
  }
}
