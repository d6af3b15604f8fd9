package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.FaultWindow;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.load.Workload;
import io.herald.testkit.Await;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/**
 * The environment that a fault acts on.
 *
 * @param random the source of all random choices
 */
record Stage(TestCluster cluster, Workload workload, History history, Random random) {
  /** Injects a fault and repairs it. */
  interface Action {
    void run() throws Exception;
  }

  /** Runs an action during which a few duplicates and delays are tolerated. */
  void during(String name, Action action) throws Exception {
    long begin = System.nanoTime();
    FaultWindow window = history.fault(name);
    action.run();
    window.close();
    System.out.println(
        name + ": " + Duration.ofNanos(System.nanoTime() - begin).toSeconds() + " s");
  }

  /** Lets the load run for a while. */
  void go(int shortestMillis, int longestMillis) {
    Await.pass(Duration.ofMillis(millis(shortestMillis, longestMillis)));
  }

  /** Like {@link #go}, but only in the long profile. */
  void linger(int shortestMillis, int longestMillis) {
    if (Volume.isLong()) {
      go(shortestMillis, longestMillis);
    }
  }

  /** Waits until every topic has delivered a new message and all earlier ones. */
  void awaitProgress() {
    workload.awaitProgress(workload.topics());
  }

  /** The first choice, or a random one in the long profile. */
  @SafeVarargs
  final <T> T variant(T... choices) {
    return choices[Volume.isLong() ? random.nextInt(choices.length) : 0];
  }

  <T> T any(List<T> list) {
    return list.get(random.nextInt(list.size()));
  }

  ClusterNode anyLeader() throws InterruptedException {
    return cluster.anyLeader(random);
  }

  /** Records the responses to publishes that a fault has sent itself. */
  void recordAnswers(NsqConnection connection, List<Send> sends) {
    for (Send send : sends) {
      try {
        Frame answer = connection.reply();
        if (answer.type() == Frame.ERROR) {
          history.failed(send, answer.text());
        } else {
          history.ok(send);
        }
      } catch (IOException closed) {
        sends
            .subList(sends.indexOf(send), sends.size())
            .forEach(open -> history.unknown(open, closed.toString()));
        return;
      }
    }
  }

  int millis(int shortest, int longest) {
    return shortest + random.nextInt(longest - shortest + 1);
  }
}
