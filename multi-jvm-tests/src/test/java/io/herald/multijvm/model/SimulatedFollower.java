package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.simulation.MemoryStore;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Follower;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Position;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Runs the real {@link Follower} in the background, as {@code herald backup --follow} under a
 * supervisor does. A {@link SimulatedStandby} checks each point. The step {@code follow} has these
 * options:
 *
 * <pre>
 * points     how many attempts it makes before it waits for the next such step
 * interval   the pause between them, in milliseconds
 * keep       how long points are kept, in milliseconds; the first step decides
 * failing    the percentage of requests to the destination and of streams that fail
 * slow       how long a node may pause within a capture, in milliseconds
 * </pre>
 */
final class SimulatedFollower {
  private static final Duration RETRY = Duration.ofMillis(300);

  /** Longer than any change of an earlier process takes to arrive. */
  private static final Duration STARTUP = Duration.ofMillis(30);

  final SimulatedStandby standby;

  private final Run run;
  private final Tally situations;
  private final Duration keep;
  private final Host clients = Host.running();
  private final Simulation simulation = clients.simulation();
  private final NavigableMap<String, byte[]> objects = new TreeMap<>();
  private CompletableFuture<Void> resumed = new CompletableFuture<>();
  private Host host; // null until the first step
  private Duration interval;
  private int attemptsLeft;
  private int failingPercent;
  private int node;
  private int changesToKill; // 0 = never
  private boolean killsOnlyInExpiry;
  private boolean isExpiring;
  private long newestBegan;
  private String problem = "";

  SimulatedFollower(Run run, Tally situations, Step first) {
    this.run = run;
    this.situations = situations;
    this.keep = Duration.ofMillis(first.number("keep", 3_600_000));
    this.standby = new SimulatedStandby(run, situations, keep);
  }

  /** Runs the step {@code follow}, which returns at once. */
  void follow(Step step) {
    attemptsLeft = step.number("points", 1);
    interval = Duration.ofMillis(step.number("interval", 100));
    failingPercent = step.number("failing", 0);
    node = step.number("node", 0);
    resumed.complete(null);
    if (host == null) {
      start();
    }
  }

  /**
   * Kills the process during its Nth next {@code write} or deletion, which may still take effect.
   * With {@code expiry=true}, only those during an expiry count.
   */
  void killAt(Step step) {
    changesToKill = step.number("write", 1);
    killsOnlyInExpiry = step.is("expiry");
  }

  private void start() {
    isExpiring = false;
    host = simulation.new Host("follower", 64 << 20);
    host.after(STARTUP.toNanos(), this::takePoints);
  }

  private void takePoints() {
    var follower = new Follower(new FaultyStore().open(), interval, Optional.of(keep));
    while (true) {
      if (attemptsLeft == 0) {
        resumed = new CompletableFuture<>();
        host.await(resumed);
      }
      attemptsLeft--;
      try {
        Follower.Stored stored = follower.takePoint(this::open, Progress.NONE);
        run.note("the follower has " + stored);
        newestBegan = stored.key().beganMillis();
        if (!isExpiring && follower.isExpiryDue()) {
          isExpiring = true;
          host.after(
              simulation.delay(1000) + simulation.oneOf(0, 1) * interval.toNanos(),
              () -> expire(follower));
        }
        host.pause(interval.toNanos());
      } catch (IOException failure) {
        failed("store a point", failure);
        node++;
        host.pause(RETRY.toNanos());
      }
    }
  }

  private void expire(Follower follower) {
    try {
      follower.expire();
    } catch (IOException failure) {
      failed("expire points", failure);
    }
    isExpiring = false;
    standby.check(objects, true);
  }

  private void failed(String task, IOException failure) {
    problem = "the follower cannot %s: %s".formatted(task, failure);
    run.note(problem);
    if (failure instanceof BackupException) {
      run.fail(new Finding(Invariant.I16_BACKED_UP, problem));
    }
  }

  private boolean failsNow() {
    return failingPercent > 0 && simulation.random().nextInt(100) < failingPercent;
  }

  private Optional<InputStream> open(OptionalLong previous, List<Position> positions)
      throws IOException {
    String query =
        previous.isEmpty() ? "" : "?after=" + HexFormat.of().toHexDigits(previous.getAsLong());
    Deployment.Response response;
    try {
      response =
          run.deployment
              .node(node)
              .send("POST", "/backup" + query, Map.of(), Position.encode(positions));
    } catch (InterruptedException impossible) {
      throw new AssertionError(impossible);
    }
    if (response.status() == 404 && previous.isPresent()) {
      return Optional.empty();
    } else if (response.status() != 200) {
      if (response.status() != 503 && response.status() != 429) {
        run.fail(new Finding(Invariant.I10_ORDERLY, "POST /backup failed: " + response.text()));
      }
      throw new IOException(response.text());
    }
    situations.count("continued point", previous.isPresent());
    int bytes = response.body().length;
    int received = failsNow() ? simulation.random().nextInt(bytes) : bytes;
    return Optional.of(new ByteArrayInputStream(response.body(), 0, received));
  }

  /** A change can fail before or after it has taken effect, and outlives its process. */
  private final class FaultyStore extends MemoryStore {
    FaultyStore() {
      super(objects);
    }

    @Override
    protected void beforeRead() throws IOException {
      host.pause(simulation.delay(5000));
      if (failsNow()) {
        throw new IOException("503 ServiceUnavailable");
      }
    }

    @Override
    protected void change(String key, Runnable effect) throws IOException {
      boolean kills =
          changesToKill > 0 && (isExpiring || !killsOnlyInExpiry) && --changesToKill == 0;
      boolean fails = kills || failsNow();
      var answered = new CompletableFuture<Void>();
      boolean takesEffect = !fails || simulation.random().nextBoolean();
      clients.after(
          simulation.delay(20_000),
          () -> {
            if (takesEffect) {
              effect.run();
            }
            if (kills || (key.startsWith("points/") && objects.containsKey(key))) {
              standby.check(objects, kills);
            }
            answered.complete(null);
          });
      if (kills) {
        kill(key);
      }
      host.await(answered);
      if (fails) {
        throw new IOException("503 ServiceUnavailable");
      }
    }
  }

  private void kill(String key) {
    situations.count(isExpiring ? "follower killed in an expiry" : "follower killed", true);
    run.note("the follower is killed while it changes " + key);
    Host killed = host;
    attemptsLeft++;
    start();
    killed.kill();
  }

  /** Checks that it stores a new point once its faults have ended. The nodes must have none. */
  void awaitPoint() throws Exception {
    long now = run.history.now();
    changesToKill = 0;
    follow(Step.parse("follow points=1000 interval=1000"));
    run.await(() -> "no point is stored; " + problem, () -> newestBegan >= now);
  }

  /** Ends the processes after all points have been checked. */
  void stop() throws Exception {
    host.kill();
    clients.pause(STARTUP.toNanos());
    standby.check(objects, true);
    run.await(() -> "the standby hangs", standby::isIdle);
    standby.stop();
  }

  /** Opens the destination without faults. */
  Destination destination() {
    return new MemoryStore(objects).open();
  }

  /** An undamaged point, counted back from the newest; empty if there is none. */
  Optional<PointKey> point(int back) throws IOException {
    List<PointKey> all = destination().points().stream().filter(it -> !it.isDamaged()).toList();
    return all.isEmpty()
        ? Optional.empty()
        : Optional.of(all.get(all.size() - 1 - back % all.size()));
  }
}
