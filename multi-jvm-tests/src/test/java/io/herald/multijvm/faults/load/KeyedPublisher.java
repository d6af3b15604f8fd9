package io.herald.multijvm.faults.load;

import io.herald.multijvm.HttpProbe.Response;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.history.StampedMessage;
import io.herald.multijvm.faults.load.Composer.Post;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Publishes over HTTP with a unique deduplication key per publish, and retries until it is
 * confirmed. Each message must be stored once, regardless of how earlier attempts ended.
 */
final class KeyedPublisher implements Runnable {
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(50);

  private final ClusterNode node;
  private final Supplier<Composer> composers;
  private final History history;
  private final Pace pace;
  private volatile boolean stopped;

  /**
   * @param composers supplies the composer for each publish
   */
  KeyedPublisher(ClusterNode node, Supplier<Composer> composers, History history, Pace pace) {
    this.node = node;
    this.composers = composers;
    this.history = history;
    this.pace = pace;
  }

  void stop() {
    stopped = true;
  }

  @Override
  public void run() {
    try {
      while (!stopped) {
        Post post = composers.get().post(node.index());
        publish(post);
        pace.spend(post.send().count());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void publish(Post post) throws InterruptedException {
    Send send = post.send();
    String key = "once-" + StampedMessage.text(send.firstId());
    while (true) {
      String failure;
      try {
        Response answer = node.http().publish(post.path(), key, post.body());
        if (answer.status() == HttpURLConnection.HTTP_OK) {
          history.ok(send);
          return;
        }
        failure = answer.status() + " " + answer.text();
      } catch (IOException e) {
        failure = e.toString();
      }
      history.unknown(send, failure);
      if (stopped) {
        return;
      }
      LockSupport.parkNanos(PAUSE_AFTER_FAILURE.toNanos());
    }
  }
}
