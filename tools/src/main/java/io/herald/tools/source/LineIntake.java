package io.herald.tools.source;

import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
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
  private final Set<Batch> pending = ConcurrentHashMap.newKeySet();
  private final boolean failsOnRejects;

  /**
   * Creates an intake.
   *
   * @param name the input, such as "stdin"
   * @param failsOnRejects whether the pipe fails in the end even if its rejected lines were saved
   */
  LineIntake(String name, LineOptions options, Rejects rejects, boolean failsOnRejects, Feed feed) {
    this.name = name;
    this.feed = feed;
    this.failsOnRejects = failsOnRejects;
    this.rank = options.rank();
    this.window = options.window();
    this.rejects = rejects;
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

  /**
   * Creates an item.
   *
   * @param line as it was read, which is saved if the item is rejected
   */
  Item item(String topic, byte[] body, byte[] line) {
    long number = count.incrementAndGet();
    String id = run + "-" + Long.toHexString(number);
    return new Item(topic, id, now(), 1, body, new Line(number, line, body.length));
  }

  /** Rejects a line that cannot be converted to an item. */
  void reject(Rejects.Content line, String reason) {
    feed.countRejected();
    reject(count.incrementAndGet(), line, reason);
  }

  private void reject(long number, Rejects.Content line, String reason) {
    if (feed.isDeclined()) { // as in "herald pipe ... to stdout | head"
      return;
    }
    if (rejects.keep("line " + number + " of " + name, line, reason) && failsOnRejects) {
      feed.fail(
          new IOException(
              "not all lines of %s could be stored: %s; they are in %s"
                  .formatted(name, reason, rejects.file())));
    }
  }

  /** Moves the items to the feed, and leaves the list empty. */
  void drain(List<Item> items) {
    if (!items.isEmpty()) {
      Batch batch = new Batch(items.stream().map(item -> (Line) item.receipt()).toList());
      pending.add(batch);
      window.add(items.size(), items.stream().mapToLong(item -> item.body().length).sum());
      feed.offer(rank, List.copyOf(items));
      items.clear();
    }
  }

  /** Lines are tracked in batches, because a set of all lines would slow each of them down. */
  private static final class Batch {
    private final List<Line> lines;
    private final AtomicInteger left;

    Batch(List<Line> lines) {
      this.lines = lines;
      this.left = new AtomicInteger(lines.size());
      lines.forEach(line -> line.batch = this);
    }
  }

  private final class Line implements Receipt {
    private final long number;
    private final int length;
    private final AtomicReference<byte[]> line; // null once it has an outcome
    private Batch batch;

    Line(long number, byte[] line, int length) {
      this.number = number;
      this.line = new AtomicReference<>(line);
      this.length = length;
    }

    @Override
    public void stored() {
      if (line.getAndSet(null) != null) {
        release();
      }
    }

    @Override
    public void rejected(String reason) {
      byte[] bytes = line.getAndSet(null);
      if (bytes != null) {
        reject(number, out -> out.write(bytes), reason);
        release();
      }
    }

    @Override
    public void abandoned(String reason) {
      rejected(reason);
    }

    private void release() {
      if (batch.left.decrementAndGet() == 0) {
        pending.remove(batch);
      }
      window.remove(length);
    }
  }

  /** Stops accepting lines, and returns when all are stored or, after the timeout, saved. */
  void close(Duration timeout) {
    window.close();
    try {
      if (window.awaitEmpty(timeout) > 0) {
        pending.stream()
            .flatMap(batch -> batch.lines.stream())
            .sorted(Comparator.comparingLong(line -> line.number))
            .forEachOrdered(line -> line.rejected("the pipe ended before the output accepted it"));
      }
      rejects.end();
    } catch (IOException e) {
      LOG.error("rejected lines may be lost: {}", e.toString());
    } catch (InterruptedException e) {
      LOG.debug("interrupted while closing");
    }
  }
}
