package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.StampedMessage;
import io.herald.multijvm.faults.load.Composer.Post;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.HttpProbe.Response;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Publishes over HTTP, one request at a time. Each publish has a unique deduplication key, and is
 * retried through the next node until it is acknowledged. It must be stored once, regardless of how
 * earlier attempts ended.
 */
public final class KeyedPublisher implements Runnable {
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(100);
  private static final int REPEATS_ONE_IN = 15;

  /** Much less than the default {@code --dedup-window}. */
  private static final Duration REPEATED_AGE_MAX = Duration.ofMinutes(3);

  private final Supplier<List<HttpProbe>> nodes;
  private final Supplier<Post> posts;
  private final History history;
  private final Pace pace;
  private final Deque<Post> repeatable = new ArrayDeque<>();
  private final long sequence;
  private int turn;
  private volatile boolean stopped;

  /**
   * Creates a publisher without starting it.
   *
   * @param nodes the nodes to use in turn, which must share their deduplication keys
   * @param posts supplies each publish
   */
  public KeyedPublisher(
      Supplier<List<HttpProbe>> nodes,
      Supplier<Post> posts,
      History history,
      int messagesPerSecond) {
    this.nodes = nodes;
    this.posts = posts;
    this.history = history;
    this.sequence = history.newSequence();
    this.pace = new Pace(messagesPerSecond);
  }

  public void stop() {
    stopped = true;
  }

  @Override
  public void run() {
    try {
      for (int count = 0; !stopped; count++) {
        Post post = publish();
        if (count % REPEATS_ONE_IN == 0 && !stopped) {
          repeatAnOldOne(post);
        }
        pace.spend(post.send().count());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Sends one publish, and returns when it is acknowledged or the publisher is stopped. */
  public Post publish() throws InterruptedException {
    Post post = posts.get();
    post.send().follow(sequence);
    for (Optional<String> failure = send(post); failure.isPresent(); failure = send(post)) {
      history.unknown(post.send(), failure.get());
      if (stopped) {
        return post;
      }
      LockSupport.parkNanos(PAUSE_AFTER_FAILURE.toNanos());
    }
    history.ok(post.send());
    return post;
  }

  /** The key of an acknowledged publish must have survived every fault since then. */
  private void repeatAnOldOne(Post latest) throws InterruptedException {
    long oldest = System.currentTimeMillis() - REPEATED_AGE_MAX.toMillis();
    repeatable.add(latest);
    repeatable.removeIf(post -> post.send().begin < oldest);
    Post old = repeatable.poll();
    if (old != null) {
      history.note("repeated " + old.send() + ": " + send(old).orElse("OK"));
      repeatable.add(old);
    }
  }

  /** Returns the failure, if any. */
  private Optional<String> send(Post post) throws InterruptedException {
    List<HttpProbe> now = nodes.get();
    if (now.isEmpty()) {
      return Optional.of("no node is running");
    }
    String key = "once-" + StampedMessage.text(post.send().firstId());
    try {
      Response answer = now.get(turn++ % now.size()).publish(post.path(), key, post.body());
      return answer.status() == HttpURLConnection.HTTP_OK
          ? Optional.empty()
          : Optional.of(answer.status() + " " + answer.text());
    } catch (IOException e) {
      return Optional.of(e.toString());
    }
  }
}
