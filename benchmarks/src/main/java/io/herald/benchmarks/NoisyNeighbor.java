package io.herald.benchmarks;

import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * A topic that keeps its event loop busy. Each channel searches large JSON bodies for a different
 * key, so that they cannot share the work. Its consumer never finishes the first message, so that
 * the later ones are parsed but not delivered.
 */
final class NoisyNeighbor implements AutoCloseable {
  private static final int CHANNELS = 200;

  private final List<NsqConnection> connections = new ArrayList<>();
  private FutureTask<Void> flood;

  /** Creates the channels, and publishes until this is closed. */
  void start(Target target, String topic) throws IOException, InterruptedException {
    StringBuilder keys = new StringBuilder();
    for (int n = 0; n < CHANNELS; n++) {
      keys.append(",\"k").append(n).append("\":1");
      target.createOrderedChannel(topic, "c" + n, "json:k" + n);
      NsqConnection consumer = connect(target);
      consumer.sub(topic, "c" + n);
      consumer.rdy(2);
    }
    NsqConnection publisher = connect(target);
    publisher.pub(topic, "{\"x\":0" + keys + "}");
    String large = "{\"x\":[" + "{\"\":0},".repeat(140_000) + "0]" + keys + "}";
    flood =
        new FutureTask<>(
            () -> {
              while (!Thread.interrupted()) {
                publisher.pub(topic, large);
              }
              return null;
            });
    new Thread(flood, "noisy-neighbor").start();
  }

  private NsqConnection connect(Target target) throws IOException {
    NsqConnection connection = NsqConnection.open(target.tcp());
    connections.add(connection);
    return connection;
  }

  /** Fails if the flood has ended, because the measurement is then meaningless. */
  void verify() throws ExecutionException, InterruptedException {
    if (flood.isDone()) {
      flood.get();
    }
  }

  @Override
  public void close() throws IOException {
    if (flood != null) {
      flood.cancel(true);
    }
    for (NsqConnection connection : connections) {
      connection.close();
    }
  }
}
