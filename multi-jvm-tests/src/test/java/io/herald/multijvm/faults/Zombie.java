package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I8_FENCED;
import static io.herald.multijvm.faults.history.Invariant.I9_RECOVERED;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.load.Composer;
import io.herald.multijvm.faults.load.Composer.Command;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Pauses an owner with SIGSTOP until the other nodes have replaced it, then sends SIGCONT. It
 * resumes unaware, and first reads publishes that arrived during the pause. It must detect that it
 * was replaced, neither write nor acknowledge them, and exit; the test then restarts it as a
 * supervisor would. An independent node always owns its messages and keeps running.
 */
record Zombie(ClusterShape shape) implements Fault {
  /** Counted from when the others detect the failure; they own its partitions 3 s after that. */
  private static final int SHORTEST_MILLIS = 5_000;

  private static final int LONGEST_MILLIS = 9_000;
  private static final int PUBLISHES = 20;
  private static final Duration END_LIMIT = Duration.ofSeconds(40);

  @Override
  public String name() {
    return "4 zombie";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().anyOwner(stage.random());
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.readTimeout(END_LIMIT);
      stage.during(
          "long pause of " + node,
          () -> {
            node.pause();
            long pausedAt = System.currentTimeMillis();
            awaitMissed(stage.cluster());
            stage.go(SHORTEST_MILLIS, LONGEST_MILLIS);
            List<Send> sends = publish(stage, node, connection);
            node.resume();
            note(stage, connection, sends);
            int starts = node.starts();
            if (shape.hasCassandra()) { // a replicated node restarts within the same process
              expectFenced(stage, node, pausedAt);
            }
            stage.cluster().recover();
            if (!shape.isShared() && node.starts() != starts) {
              stage.history().found(I9_RECOVERED, node + " ended because others had missed it");
            }
          });
    }
    stage.go(1500, 3500);
  }

  /** Independent nodes keep listing unreachable members. */
  private void awaitMissed(TestCluster cluster) throws Exception {
    if (shape.isShared()) {
      cluster.awaitRemoved();
    } else {
      cluster.awaitUp();
    }
  }

  /** Sends publishes that the node will read when it resumes. */
  private static List<Send> publish(Stage stage, ClusterNode node, NsqConnection connection)
      throws IOException {
    List<Send> sends = new ArrayList<>();
    for (int i = 0; i < PUBLISHES; i++) {
      Composer composer = stage.workload().composer(stage.workload().anyTopic());
      Command command = composer.pub(node.index());
      connection.send(command.bytes());
      sends.add(command.send());
    }
    return sends;
  }

  /** Records the node's responses from when it resumes until it exits. */
  private static void note(Stage stage, NsqConnection connection, List<Send> sends) {
    int answered = 0;
    try {
      for (; answered < sends.size(); answered++) {
        Frame answer = connection.reply();
        if (answer.type() == Frame.ERROR) {
          stage.history().failed(sends.get(answered), answer.text());
        } else {
          stage.history().ok(sends.get(answered));
        }
      }
    } catch (IOException hasEnded) {
      for (Send send : sends.subList(answered, sends.size())) {
        stage.history().unknown(send, hasEnded.toString());
      }
    }
  }

  /**
   * A publish sent before the pause may have been stored in time, in which case its OK is valid.
   */
  private static void expectFenced(Stage stage, ClusterNode node, long pausedAt) throws Exception {
    if (!node.endsWithin(END_LIMIT)) {
      stage.history().found(I8_FENCED, node + " woke and has not ended within " + END_LIMIT);
    }
    long acknowledged = stage.history().acknowledgedBy(node.index(), pausedAt);
    if (acknowledged > 0) {
      stage.history().found(I8_FENCED, node + " woke and acknowledged " + acknowledged);
    }
  }
}
