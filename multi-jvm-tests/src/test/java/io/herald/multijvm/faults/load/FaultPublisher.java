package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.load.Composer.Command;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Publishes windows of pipelined commands until stopped. It switches nodes every few seconds, and
 * immediately when its connection fails. Nothing is retried, so a publish without a response has an
 * unknown outcome.
 */
final class FaultPublisher implements Runnable {
  private static final int WINDOW = 10;
  private static final int WINDOWS_PER_CONNECTION = 200;
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(10);
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(20);

  /** The backoff grows with each failure, to leave the CPU to restarting processes. */
  private static final int PAUSES_MAX = 15;

  private final Supplier<List<ClusterNode>> nodes;
  private final Composer composer;
  private final History history;
  private final Pace pace;
  private final Random random;
  private ClusterNode node;
  private int failuresInARow;
  private final Queue<Long> failedRetries = new ConcurrentLinkedQueue<>();
  private volatile boolean stopped;

  /**
   * @param nodes the nodes that it may connect to
   * @param pace its rate limit
   */
  FaultPublisher(
      Supplier<List<ClusterNode>> nodes,
      Composer composer,
      History history,
      Pace pace,
      Random random) {
    this.nodes = nodes;
    this.composer = composer;
    this.history = history;
    this.pace = pace;
    this.random = random;
  }

  void stop() {
    stopped = true;
  }

  /** The times of failed retries, in epoch milliseconds. */
  List<Long> failedRetries() {
    return List.copyOf(failedRetries);
  }

  @Override
  public void run() {
    while (!stopped) {
      node = another();
      try (NsqConnection connection = NsqConnection.open(node.tcp())) {
        connection.readTimeout(ANSWER_LIMIT);
        long sequence = history.newSequence();
        for (int i = 0; i < WINDOWS_PER_CONNECTION && !stopped; i++) {
          publishWindow(connection, sequence);
          failuresInARow = 0;
        }
      } catch (IOException e) {
        failuresInARow++;
        if (failuresInARow > 1) {
          failedRetries.add(System.currentTimeMillis());
        }
        LockSupport.parkNanos(PAUSE_AFTER_FAILURE.toNanos() * Math.min(failuresInARow, PAUSES_MAX));
      }
    }
  }

  /** Picks a node other than the last one if possible; after a failure, one that is up. */
  private ClusterNode another() {
    List<ClusterNode> others = new ArrayList<>(nodes.get());
    if (others.size() > 1) {
      others.remove(node);
    }
    List<ClusterNode> serving = others.stream().filter(ClusterNode::isServing).toList();
    List<ClusterNode> choice = failuresInARow > 0 && !serving.isEmpty() ? serving : others;
    return choice.get(random.nextInt(choice.size()));
  }

  private void publishWindow(NsqConnection connection, long sequence) throws IOException {
    List<Send> window = new ArrayList<>();
    ByteArrayOutputStream commands = new ByteArrayOutputStream();
    int messages = 0;
    for (int i = 0; i < WINDOW; i++) {
      Command command = composer.any(node.index());
      command.send().follow(sequence);
      window.add(command.send());
      messages += command.send().count();
      commands.writeBytes(command.bytes());
    }
    int answered = 0;
    try {
      connection.send(commands.toByteArray());
      for (; answered < window.size(); answered++) {
        note(connection.reply(), window.get(answered));
      }
    } catch (IOException e) {
      for (Send send : window.subList(answered, window.size())) {
        history.unknown(send, e.toString());
      }
      throw e;
    }
    pace.spend(messages);
  }

  private void note(Frame answer, Send send) throws IOException {
    if (answer.type() == Frame.RESPONSE && answer.text().equals("OK")) {
      history.ok(send);
    } else if (answer.type() == Frame.ERROR) {
      history.failed(send, answer.text());
    } else {
      throw new IOException("neither OK nor an error: " + answer);
    }
  }
}
