package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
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
 * resumes unaware, and first reads publishes that arrived during the pause. It must not store them
 * as the leader of its former shards; it may reject them or forward them to the new leaders. An
 * independent node always owns its messages.
 */
record Zombie(ClusterShape shape) implements Fault {
  /** Counted from when the others have replaced it. */
  private static final int SHORTEST_MILLIS = 5_000;

  private static final int LONGEST_MILLIS = 9_000;
  private static final int PUBLISHES = 20;
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(40);

  @Override
  public String name() {
    return "4 zombie";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().anyOwner(stage.random());
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.readTimeout(ANSWER_LIMIT);
      stage.during(
          "long pause of " + node,
          () -> {
            node.pause();
            if (shape.isShared()) {
              new Availability(stage).expectThrough(stage.cluster().running(), "after SIGSTOP");
            }
            stage.cluster().awaitUp();
            stage.go(SHORTEST_MILLIS, LONGEST_MILLIS);
            List<Send> sends = publish(stage, node, connection);
            node.resume();
            note(stage, connection, sends);
            stage.cluster().recover();
          });
    }
    stage.go(1500, 3500);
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

  /** Records the node's responses after it has resumed. */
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
    } catch (IOException closed) {
      for (Send send : sends.subList(answered, sends.size())) {
        stage.history().unknown(send, closed.toString());
      }
    }
  }
}
