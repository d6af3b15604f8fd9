package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.simulation.MemoryStore;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.BackupWriter;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.StopRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Runs the real {@link ContinuousBackup} in the background, as {@code herald backup --follow} under
 * a supervisor does, and injects its faults. A {@link PointAudit} checks each point, a {@link
 * LeaseCheck} each write, and a {@link SimulatedStandby} follows. The step {@code follow} has these
 * options:
 *
 * <pre>
 * points     how many requests for a point are passed on; the next one waits for another such step
 * interval   the time between two points, in milliseconds, for processes that start from now on
 * keep       how long points are kept, in milliseconds; the first step decides
 * failing    the percentage of requests to the destination and of streams that fail
 * slow       how long a node may pause within a capture, in milliseconds
 * </pre>
 */
final class SimulatedFollower {
  /** Longer than any change of an earlier process takes to arrive, unless it is stalled. */
  private static final Duration STARTUP = Duration.ofMillis(30);

  /** Time for a follower to see a promotion, and to ask each node although the others hang. */
  private static final Duration FENCED_WITHIN = Duration.ofSeconds(45);

  private static final Duration SHORT_KEEP_MAX = Duration.ofSeconds(10);

  final SimulatedStandby standby;
  final DestinationFaults faults;
  private final SimulatedPromotion promotion;

  private final Run run;
  private final Tally situations;
  private final Duration keep;
  private final PointAudit audit;
  private final LeaseCheck leases;
  private final Host clients = Host.running();
  private final Simulation simulation = clients.simulation();
  private final NavigableMap<String, byte[]> objects = new TreeMap<>();
  private final List<FollowerRun> running = new ArrayList<>();
  private Step settings; // the latest follow
  private Step stall; // the second-follower that has yet to take effect; null if there is none
  private int requestsToStall;
  private int changesToKill; // 0 = never
  private boolean killsOnlyInExpiry;
  private int changesInFlight;
  private long newestBegan;
  private boolean hasFenced;
  private String problem = "";

  SimulatedFollower(Run run, Tally situations, Step first) {
    this.run = run;
    this.situations = situations;
    this.keep = Duration.ofMillis(first.number("keep", 3_600_000));
    this.audit = new PointAudit(run, situations, keep);
    this.leases = new LeaseCheck(run, situations);
    this.standby = new SimulatedStandby(run, situations, objects);
    this.faults = new DestinationFaults(situations, objects);
    this.promotion = new SimulatedPromotion(run, situations, objects, faults, standby, keep);
  }

  /** Runs the step {@code follow}, which returns at once. */
  void follow(Step step) {
    settings = step;
    running.forEach(FollowerRun::proceed);
    if (running.isEmpty()) {
      start();
    }
  }

  /**
   * Kills a process during its Nth next {@code write} or deletion, which may still take effect.
   * With {@code expiry=true}, only deletions count.
   */
  void killAt(Step step) {
    changesToKill = step.number("write", 1);
    killsOnlyInExpiry = step.is("expiry");
  }

  /**
   * Starts a second process on the destination, unless there is one. With {@code request=N}, it
   * starts when the first one stalls for {@code millis} at its Nth next request to the destination.
   * That request arrives so much later, or with {@code suspend=true}, the process is suspended.
   */
  void startSecond(Step step) {
    if (running.size() == 1) {
      requestsToStall = step.number("request", 0);
      stall = requestsToStall > 0 ? step : null;
      if (stall == null) {
        start();
      }
    }
  }

  private void start() {
    var process = new FollowerRun();
    running.add(process);
    process.proceed();
    process.host.after(STARTUP.toNanos(), process::follow);
  }

  /** One process, from its start to its end. */
  private final class FollowerRun implements ContinuousBackup.Listener {
    final Host host = simulation.new Host("follower", 64 << 20);
    final LeaseCheck.Writer lease = leases.new Writer(host);
    final SimulatedSite site =
        new SimulatedSite(run, situations, this::awaitTurn, this::receivedBytes);
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    int requestsLeft;
    boolean hasStored;

    void proceed() {
      requestsLeft = settings.number("points", 1);
      site.node = settings.number("node", 0);
      resumed.complete(null);
    }

    void awaitTurn() {
      while (requestsLeft == 0) {
        resumed = new CompletableFuture<>();
        host.await(resumed);
      }
      requestsLeft--;
    }

    int receivedBytes(int bytes) {
      return failsNow() ? simulation.random().nextInt(bytes) : bytes;
    }

    void follow() {
      Duration interval = Duration.ofMillis(settings.number("interval", 100));
      try {
        new ContinuousBackup(site, new FaultyStore(this).open(), interval, Optional.of(keep), this)
            .follow(new StopRequest());
        running.remove(this); // it has frozen a superseded site
        host.kill();
      } catch (IOException failure) {
        if (failure instanceof BackupException known
            && known.kind() == BackupException.Kind.OVERRULED) {
          situations.count("overruled promotion", true);
          hasFenced = true;
          running.remove(this);
          host.kill();
          return;
        }
        note("continue", failure);
        situations.count(hasStored ? "replaced follower exits" : "second follower exits", true);
        running.remove(this);
        if (running.isEmpty()) {
          start();
        }
        host.kill();
      }
    }

    void kill(String key, boolean isDeletion) {
      situations.count(isDeletion ? "follower killed in an expiry" : "follower killed", true);
      run.note("the follower is killed while it changes " + key);
      running.remove(this);
      start();
      host.kill();
    }

    /** Returns how much later a request arrives, in nanoseconds. */
    long stallsNow() {
      if (stall == null || --requestsToStall > 0) {
        return 0;
      }
      long nanos = TimeUnit.MILLISECONDS.toNanos(stall.number("millis", 0));
      boolean suspends = stall.is("suspend");
      run.note("the follower stalls: " + stall);
      stall = null;
      lease.troubled(nanos);
      start();
      clients.after(nanos, this::proceed);
      if (suspends) {
        host.suspend();
        clients.after(nanos, host::resume);
      }
      return suspends ? 0 : nanos;
    }

    @Override
    public Progress attempting() {
      return Progress.NONE;
    }

    @Override
    public void stored(BackupWriter.Stored point) {
      run.note("the follower has " + point);
      newestBegan = Math.max(newestBegan, point.key().beganMillis());
      hasStored = true;
      situations.count("replaced object", point.repair().isPresent());
    }

    @Override
    public void reported(PointKey point, Optional<String> warning) {
      warning.ifPresent(run::note);
    }

    @Override
    public void failed(IOException failure, boolean isPermanent) {
      note("store a point", failure);
      site.node++;
    }

    @Override
    public void expiryFailed(Exception failure) {
      if (lease.hasCompeted && failure instanceof BackupException) {
        run.note("the other follower may have expired that: " + failure);
      } else {
        note("expire points", failure);
      }
    }

    @Override
    public void releaseFailed(IOException failure) {
      note("release its lease", failure);
    }

    @Override
    public void freezing() {
      run.note("the follower freezes the site");
    }

    @Override
    public void freezeFailed(IOException failure) {
      note("freeze the site", failure);
    }

    @Override
    public void frozen(PointKey last) {
      run.note("the site is frozen at " + last);
      hasFenced = true;
      situations.count("fenced site", true);
    }
  }

  /** No fault explains a permanent failure, except that another process has the lease. */
  private void note(String task, Exception failure) {
    problem = "the follower cannot %s: %s".formatted(task, failure);
    run.note(problem);
    if (failure instanceof BackupException known
        ? known.kind() != BackupException.Kind.OTHER_FOLLOWER
            && !(known.kind() == BackupException.Kind.DAMAGED && faults.hasLostObjects())
        : !(failure instanceof IOException)) {
      run.fail(new Finding(Invariant.I16_BACKED_UP, problem));
    }
  }

  private boolean failsNow() {
    int percent = settings.number("failing", 0);
    return percent > 0 && simulation.random().nextInt(100) < percent;
  }

  /** A change can fail before or after it has taken effect, and outlives its process. */
  private final class FaultyStore extends MemoryStore {
    private final FollowerRun process;
    private int deletions; // in flight

    FaultyStore(FollowerRun process) {
      super(objects);
      this.process = process;
    }

    @Override
    protected void beforeRead(String key) throws IOException {
      process.host.pause(simulation.delay(5000) + lateNanos());
      respond(failsNow());
      if (key.equals(LeaseCheck.HEAD)) {
        process.lease.readsHead();
      }
    }

    private long lateNanos() {
      long hang = faults.hangNanos();
      if (hang > 0) {
        process.lease.troubled(hang);
      }
      return hang + process.stallsNow();
    }

    @Override
    protected void change(String key, int bytes, Runnable effect) throws IOException {
      boolean isDeletion = bytes == DELETION;
      boolean kills =
          changesToKill > 0 && (isDeletion || !killsOnlyInExpiry) && --changesToKill == 0;
      boolean fails = kills || failsNow();
      var answered = new CompletableFuture<Boolean>();
      boolean takesEffect = !fails || simulation.random().nextBoolean();
      if (isDeletion) {
        deletions++;
      } else {
        process.lease.startsWrite(key);
      }
      changesInFlight++;
      clients.after(
          simulation.delay(20_000) + lateNanos(),
          () -> {
            boolean fits = isDeletion || faults.hasRoom(bytes);
            boolean isNewPoint = takesEffect && fits && apply(key, effect);
            boolean verifies = (isDeletion && --deletions == 0) || kills;
            if (isNewPoint || verifies) {
              audit.check(faults.withLost(), verifies && !leases.isHeadOutdated());
            }
            changesInFlight--;
            answered.complete(fits);
          });
      if (kills) {
        process.kill(key, isDeletion);
      }
      respond(!process.host.await(answered) || fails);
    }

    /** Returns whether the change has added a point. */
    private boolean apply(String key, Runnable effect) {
      effect.run();
      if (key.equals(LeaseCheck.HEAD)) {
        process.lease.hasWrittenHead(objects.get(key));
      }
      return key.startsWith("points/") && objects.containsKey(key);
    }

    private void respond(boolean fails) throws IOException {
      if (fails) {
        process.lease.troubled(0);
        throw new IOException("503 ServiceUnavailable");
      }
    }
  }

  /** Promotes the standby, and lets the follower continue until it has frozen the site. */
  void promote(Step step) {
    run.freezes.expect();
    promotion.run(step);
    follow(
        Step.parse(
            "follow interval=400 points=%d node=%d"
                .formatted(step.number("points", 100), step.number("node", 0))));
  }

  boolean isPromoted() {
    return promotion.point().isPresent();
  }

  /**
   * Waits, and then requires that the site acknowledges nothing, although it may store no point.
   */
  void expectFence() {
    if (isPromoted()) {
      changesToKill = 0;
      stall = null;
      long begin = run.history.now();
      Host.running().pause(faults.hangNanos() + FENCED_WITHIN.toNanos());
      situations.count(
          "site fenced without a point",
          run.freezes.isStillFrozen(begin, run.history.now() - 1) && !hasFenced);
    }
  }

  /** Checks that it freezes a superseded site once its faults have ended. */
  void awaitFence() throws Exception {
    if (!hasFenced) {
      faults.grow();
      faults.undoLosses();
      followWithoutFaults();
      run.await(() -> "the superseded site is not frozen; " + problem, () -> hasFenced);
    }
  }

  private void followWithoutFaults() {
    changesToKill = 0;
    stall = null;
    follow(Step.parse("follow points=100000 interval=1000"));
  }

  /** Checks that it stores a new point once its faults have ended. The nodes must have none. */
  void awaitPoint() throws Exception {
    long now = run.history.now();
    followWithoutFaults();
    if (faults.isFull()
        && keep.compareTo(SHORT_KEEP_MAX) <= 0
        && !isPromoted()
        && !faults.hasLostObjects()) {
      run.await(
          () -> "a full destination keeps old points; " + problem,
          () -> newestBegan >= now || !hasExpirablePoint());
      situations.count("full destination expires points", true);
    }
    faults.grow();
    if (faults.hasLostObjects()) {
      awaitRepair();
    }
    run.await(() -> "no point is stored; " + problem, () -> newestBegan >= now);
  }

  /**
   * The newest point stays, and so does the newest one that had ended {@link #keep} before it and
   * has a number to itself. A failed write can leave two points with one number, or a newer point
   * that the follower does not know of, and for which it therefore deletes nothing.
   */
  private boolean hasExpirablePoint() throws IOException {
    List<PointKey> all = destination().points();
    List<PointKey> known = all.stream().filter(it -> it.beganMillis() <= newestBegan).toList();
    return known.stream()
        .skip(1)
        .limit(Math.max(0, known.size() - 2))
        .filter(
            it -> it.endedMillis() <= known.get(known.size() - 1).endedMillis() - keep.toMillis())
        .anyMatch(it -> all.stream().filter(other -> other.number() == it.number()).count() == 1);
  }

  /** A follower looks for lost objects when it starts, and whenever it expires points. */
  private void awaitRepair() throws Exception {
    if (keep.compareTo(SHORT_KEEP_MAX) > 0 || isPromoted()) {
      running.forEach(process -> process.host.kill());
      running.clear();
      start();
    }
    run.await(
        () -> "the newest point lacks objects; " + problem,
        () -> PointAudit.newestRestores(objects));
  }

  /** Ends the processes after all points have been checked. */
  void stop() throws Exception {
    running.forEach(process -> process.host.kill());
    run.await(() -> "a change never arrives", () -> changesInFlight == 0);
    faults.undoLosses();
    run.freezes.forgetPromotion();
    audit.check(objects, !leases.isHeadOutdated());
    run.await(() -> "a restore hangs", audit::isIdle);
    audit.stop();
    standby.stop(promotion.point());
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
