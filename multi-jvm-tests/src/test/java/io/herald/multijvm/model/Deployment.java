package io.herald.multijvm.model;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Limits;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The nodes under test, real or simulated, with their disks and their archive. */
abstract class Deployment<N extends Deployment.Node> implements AutoCloseable {
  static final String MESSAGE_ID = "Herald-Message-Id";

  /** An HTTP response; the message ID may be empty. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Response(int status, byte[] body, String messageId) {
    String text() {
      return new String(body, UTF_8);
    }
  }

  /** A state that can be restored, from some time during a call. */
  record Backup(Call call, Restoration restoration) {}

  /** Replaces the data of the stopped nodes, and starts them. */
  interface Restoration {
    void run() throws Exception;
  }

  /** One node, which keeps its disk and its addresses across restarts. */
  interface Node {
    Response send(String method, String path, Map<String, String> headers, byte[] body)
        throws IOException, InterruptedException;

    default Response get(String path) throws IOException, InterruptedException {
      return send("GET", path, Map.of(), new byte[0]);
    }

    default Response post(String path, Map<String, String> headers, String body)
        throws IOException, InterruptedException {
      return send("POST", path, headers, body.getBytes(UTF_8));
    }

    NsqConnection connect() throws IOException;

    boolean isRunning();

    void stop(boolean isKill);

    /** Suspends the process for a while, which can outlast its leadership. */
    void suspend(Duration span) throws Exception;
  }

  final Store store;
  final FaultyBucket bucket = new FaultyBucket();
  final List<N> nodes = new CopyOnWriteArrayList<>();

  /** The divisor of a script's large sizes. */
  final int scale;

  Deployment(Store store, int scale) {
    this.store = store;
    this.scale = scale;
  }

  List<N> running() {
    return nodes.stream().filter(Node::isRunning).toList();
  }

  /** A running node, chosen by any number; the first node if all are down. */
  N node(int number) {
    List<N> running = running();
    return running.isEmpty() ? nodes.get(0) : running.get(number % running.size());
  }

  boolean isComplete() {
    return nodes.stream().allMatch(Node::isRunning);
  }

  /** The number of passivated topics on all nodes, which must be running. */
  int idleTopics() throws IOException, InterruptedException {
    int count = 0;
    for (Node node : nodes) {
      Matcher gauge =
          Pattern.compile("(?m)^herald_idle_topics (\\d+)").matcher(node.get("/metrics").text());
      count += gauge.find() ? Integer.parseInt(gauge.group(1)) : 0;
    }
    return count;
  }

  /** Lets the nodes work in the background. */
  void pass(Duration span) {
    Await.pass(span);
  }

  /** Lets a long time pass, which only a simulation can do quickly. */
  void leap(Duration span) {
    Await.pass(span);
  }

  /** Called before each script. */
  void begin(Run run) {}

  /** Called when a step begins and when it ends. */
  void step(Step step, boolean isRunning) {}

  /** Runs one of the steps that only a simulation supports. */
  void inject(Step step) throws Exception {
    throw new IllegalArgumentException(step.verb());
  }

  /** Moves files of a segment away while the node is stopped; closing the result puts them back. */
  Optional<Closeable> hideSegment(Step step) throws IOException {
    throw new IllegalArgumentException(step.verb());
  }

  /** Ends the faults of {@link #inject}. */
  void heal() {}

  /** Whether nothing but a bug has been able to delay the nodes since some time. */
  boolean isPunctualSince(long millis) {
    return false;
  }

  /** Whether a disk may have too little space for the next dead letters. */
  boolean mayLackRoomForDeadLetters() {
    return true;
  }

  /** Whether a failed fsync has destroyed cursor events that a running channel takes for stored. */
  boolean hasDamagedCursor() {
    return false;
  }

  /** Whether files have been hidden or damaged, so that a backup may have failed to read them. */
  boolean mayHaveHadDamage() {
    return false;
  }

  /** Compares a complete backup file with the model, if that is cheap. */
  void checkBackup(byte[] file) {}

  /** Stops the follower, and returns one of its points, counted back from the newest. */
  Optional<Backup> takeOverPoint(int back) throws Exception {
    return Optional.empty();
  }

  /** Checks that the follower, if there is one, stores a last point. All faults have ended. */
  void finishBackups() throws Exception {}

  /** Stops the follower if its standby has been promoted, once it has frozen the site. */
  void finishSwitchover() throws Exception {}

  /** Whether another script may follow. */
  abstract boolean isReusable();

  /** The nodes' time, since 1970. */
  abstract long millis();

  /** The tolerances for the checker. */
  abstract Limits limits();

  /** Starts the nodes that are down, and waits until all nodes serve requests. */
  abstract void startAll() throws Exception;

  /** Fills all disks, except for some space for messages. */
  abstract void shrinkDisks(int freeMebibytes) throws IOException;

  abstract void growDisks() throws IOException;

  /** Replaces all data with a backup, as docs/guide/backup.md describes. */
  abstract void restore(byte[] backup) throws Exception;

  /** Adds the failovers and moves to a history that does not have them yet. */
  abstract void tellDisruptions(History history, long sinceMillis);

  /** Checks that no node has failed by itself. */
  abstract void checkAlive();

  /** Checks that the nodes use no more than at their first start. All topics are deleted. */
  void checkNothingIsLeft() {}

  /** Checks the logs of a script that has ended, and forgets them. */
  abstract void checkLogs();

  /** The log files that concern the current script, besides its trace. */
  abstract List<Path> logs();

  @Override
  public abstract void close() throws IOException;
}
