package io.herald.multijvm.faults;

import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Publishes to a node that must stay available, and counts consecutive rejections. */
final class SteadyPublisher implements AutoCloseable {
  /** One publish may hit a transient error, but the next must succeed. */
  static final int REFUSED_MAX = 1;

  private static final Duration PACE = Duration.ofMillis(20);

  private final ClusterNode node;
  private final CompletableFuture<Void> end;
  private volatile boolean isClosed;
  private int inARow;
  private int most;
  private int acknowledged;
  private String reason = "";

  private SteadyPublisher(ClusterNode node) {
    this.node = node;
    this.end =
        CompletableFuture.runAsync(
            this::publish, task -> new Thread(task, "steady-" + node).start());
  }

  static SteadyPublisher start(ClusterNode node) {
    return new SteadyPublisher(node);
  }

  private void publish() {
    HttpProbe http = node.http();
    while (!isClosed) {
      String refusal = refusal(http);
      inARow = refusal.isEmpty() ? 0 : inARow + 1;
      acknowledged += refusal.isEmpty() ? 1 : 0;
      if (inARow > most) {
        most = inARow;
        reason = refusal;
      }
      Await.pass(PACE);
    }
  }

  /** The topic has no channel, so no messages are left over. */
  private static String refusal(HttpProbe http) {
    try {
      HttpProbe.Response answer = http.post("/pub?topic=steady", "message");
      return answer.status() == 200 ? "" : answer.text();
    } catch (IOException failure) {
      return failure.toString();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return e.toString();
    }
  }

  /** Stops publishing, and records a violation if there were too many rejections. */
  void check(Stage stage) {
    close();
    if (most > REFUSED_MAX || acknowledged == 0) {
      stage
          .history()
          .found(
              Invariant.I9_RECOVERED,
              node + " refused " + most + " publishes in a row while others were away: " + reason);
    }
  }

  @Override
  public void close() {
    isClosed = true;
    end.join();
  }
}
