package io.herald.benchmarks;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.List;
import java.util.function.Predicate;

/**
 * Serves many connections on one thread, because a thread per connection would distort the
 * measurement. Fails after 30 seconds without progress, so that a lost message cannot hang the run.
 */
final class LoadLoop implements AutoCloseable {
  private static final long POLL_MILLIS = 1000;

  /** Counted in one-second polls, which excludes any time that this process spends suspended. */
  private static final int IDLE_POLLS_MAX = 30;

  private final Selector selector = Selector.open();
  private final List<? extends LoadConnection> connections;
  private Predicate<LoadConnection> goal = LoadConnection::prepared;
  private int unfinished;
  private int idlePolls;

  /** Takes over the connections, and returns when all are prepared. */
  LoadLoop(List<? extends LoadConnection> connections) throws IOException {
    this.connections = connections;
    for (LoadConnection connection : connections) {
      connection.register(selector);
    }
    reachGoal();
  }

  /** Serves the connections on the calling thread until all are done. */
  static void serve(List<? extends LoadConnection> connections) throws IOException {
    try (LoadLoop loop = new LoadLoop(connections)) {
      loop.run();
    }
  }

  /** Starts all connections and runs until all are done. */
  void run() throws IOException {
    goal = LoadConnection::done;
    for (LoadConnection connection : connections) {
      connection.start();
      connection.flush();
    }
    reachGoal();
  }

  private void reachGoal() throws IOException {
    unfinished = (int) connections.stream().filter(goal.negate()).count();
    idlePolls = 0;
    while (unfinished > 0) {
      try {
        if (selector.select(this::turn, POLL_MILLIS) == 0) {
          idlePolls++;
        }
      } catch (UncheckedIOException e) {
        throw e.getCause();
      }
      if (idlePolls > IDLE_POLLS_MAX) {
        throw new IOException(
            "no progress for 30 seconds; " + unfinished + " connections are still waiting");
      }
    }
  }

  private void turn(SelectionKey key) {
    LoadConnection connection = (LoadConnection) key.attachment();
    try {
      boolean before = goal.test(connection);
      if (connection.turn() > 0) {
        idlePolls = 0;
      }
      if (!before && goal.test(connection)) {
        unfinished--;
      }
      if (connection.done()) {
        connection.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    for (LoadConnection connection : connections) {
      connection.close();
    }
    selector.close();
  }
}
