package io.herald.multijvm.model;

import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpMethods;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Census;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.raft.RaftNetwork;
import io.herald.multijvm.simulation.Footprint;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.OldCounters;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.SimulatedNode;
import io.herald.multijvm.simulation.SimulatedNode.Tuning;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.multijvm.simulation.StoreFiles;
import io.herald.multijvm.simulation.World;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.journal.StoredText;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.testkit.NsqConnection;
import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Nodes in a {@link Simulation}, for one script. It knows exactly when each fault is in effect. */
final class SimulatedDeployment extends Deployment<SimulatedDeployment.Machine> {
  private static final Duration START_LIMIT = Duration.ofMinutes(1);

  /** A FIN is stored within 100 ms; the rest is for the delays of the simulated threads. */
  private static final Duration SETTLE = Duration.ofMillis(150);

  private static final Duration LATE = Duration.ofMillis(150);

  /** The default {@code --sync-interval}, and the time for one round. */
  private static final long UNSYNCED_MILLIS = 1100;

  /** How long the nodes may take to notice that a message between them was lost. */
  private static final long AFTERMATH_MILLIS = 15_000;

  /** The steps after which a channel may be right to report messages as missing. */
  private static final Set<String> DESTRUCTIVE =
      Set.of("hide-segment", "fail-disk", "damage-object", "replace-archive");

  /** The pauses between the checks for leftovers; each is four times the previous one. */
  private static final long CLEANUP_SECONDS_MIN = 16;

  private static final long CLEANUP_SECONDS_MAX = 1024;

  private static final Duration LONG_LEAP = Duration.ofHours(6);

  /** Shortly before a census, so that the nodes have several retention checks to catch up. */
  private static final Duration LEAP = Duration.ofHours(2);

  /** Overdue timers fire within a second, and their work needs a retention check or two. */
  private static final Duration BETWEEN_LEAPS = Duration.ofMillis(2500);

  private final Host clients = Host.running();
  private final Simulation simulation = clients.simulation();
  private final World world;
  private final Tally situations;
  private final List<String> verbs = new ArrayList<>(); // of the steps that are running
  private final List<Runnable> repairs = new ArrayList<>();
  private final List<String> stackTraces = new ArrayList<>();
  private final List<String> falseLosses = new ArrayList<>();
  private boolean mayLackMessages;
  private CompletableFuture<Void> segmentChanged = new CompletableFuture<>();
  private long disturbedUntil;
  private boolean hasDiskFailed; // since the node started
  private boolean hasDamagedCursor;
  private boolean isStarting;
  private boolean mayHaveHadDamage;
  private SimulatedFollower follower; // null until a step starts it, and after a restore
  private Tuning tuning;
  private Run run; // null until the script begins

  /** The stacks of the tasks that were blocked when it was closed. */
  String blockedTasks = "";

  /** A node's disk, and its process if it has one. */
  final class Machine implements Node {
    private final int index;
    private final SimulatedDisk disk;
    private SimulatedNode process; // null while it is down
    private Footprint initial;
    private boolean failsAtStart; // whether the current disk fault outlasts the process

    private Machine(int index, long bytes) {
      this.index = index;
      this.disk = new SimulatedDisk(simulation, "node" + index, bytes);
      disk.onFailure = this::onDiskFailure;
    }

    /** A single failure may come at any time, also in the first second of the next process. */
    private void onDiskFailure(SimulatedDisk.Call call) {
      situations.count("failed " + call, true);
      situations.count("failed " + call + " at startup", isStarting);
      hasDiskFailed = true;
      disturb("fail-disk", 0, AFTERMATH_MILLIS);
    }

    private SimulatedNode process() throws ConnectException {
      if (process == null) {
        throw new ConnectException("Connection refused");
      }
      return process;
    }

    @Override
    public Response send(String method, String path, Map<String, String> headers, byte[] body)
        throws IOException {
      String type = headers.getOrDefault("Content-Type", "application/octet-stream");
      HttpRequest request =
          HttpRequest.create("http://localhost" + path)
              .withMethod(HttpMethods.lookup(method).orElseThrow())
              .withEntity(ContentTypes.parse(type), body)
              .addHeaders(
                  headers.entrySet().stream()
                      .filter(each -> !each.getKey().equals("Content-Type"))
                      .<HttpHeader>map(each -> RawHeader.create(each.getKey(), each.getValue()))
                      .toList());
      HttpResponse response = process().request(request).orElse(null);
      if (response == null) {
        if (!path.startsWith("/backup")) { // a stream, which may outlast a long fault
          run.fail(new Finding(Invariant.I9_RECOVERED, method + " " + path + " is never answered"));
        }
        throw new IOException("no response");
      }
      return new Response(
          response.status().intValue(),
          ((HttpEntity.Strict) response.entity()).getData().toArrayUnsafe(),
          response.getHeader(MESSAGE_ID).map(HttpHeader::value).orElse(""));
    }

    @Override
    public NsqConnection connect() throws IOException {
      return NsqConnection.open(process().connect(), UnaryOperator.identity());
    }

    @Override
    public boolean isRunning() {
      return process != null;
    }

    /** Half of all crashes are in the middle of the disk's work, if there is any. */
    @Override
    public void stop(boolean isKill) {
      SimulatedNode running = process;
      if (running == null) {
        return;
      }
      if (!isKill) {
        await("stop", running.drain());
      } else if (simulation.random().nextBoolean()) {
        disk.crashAt(1 + simulation.random().nextInt(8));
        clients.pause(TimeUnit.MILLISECONDS.toNanos(30));
        situations.count("crash at a disk operation", !running.host.isAlive());
      }
      running.kill();
      process = null;
      if (!isKill && world.raft.isEmpty()) { // the archive hides local damage from consumers
        StoreFiles.damage(disk)
            .forEach(each -> run.fail(new Finding(Invariant.I1_KEPT, "damage: " + each)));
      }
      disturbedUntil = Math.max(disturbedUntil, millis() + AFTERMATH_MILLIS);
    }

    @Override
    public void suspend(Duration span) {
      Host host = process.host;
      host.suspend();
      clients.pause(span.toNanos());
      host.resume();
      disturb("suspend", 0, LATE.toMillis());
    }
  }

  /** Creates the nodes' disks. The reserve of one that fills up must fit cursors. */
  SimulatedDeployment(Store store, Script script, Tally situations) {
    super(store, fillsDisk(script) ? 16 : Host.running().simulation().oneOf(32, 64, 256));
    this.situations = situations;
    this.world = new World(simulation, store.nodes, scale, bucket);
    this.tuning = Tuning.of(world);
    world.onStored = this::onStored;
    for (int index = 0; index < store.nodes; index++) {
      nodes.add(new Machine(index, fillsDisk(script) ? (256L << 20) / scale : 1L << 30));
    }
    script.lines().stream()
        .limit(1)
        .filter(line -> line.startsWith("old-counters"))
        .forEach(line -> startOld(Step.parse(line)));
  }

  private static boolean fillsDisk(Script script) {
    return script.toString().contains("small-disk");
  }

  /**
   * Starts offsets, segment numbers, Raft terms and the monotonic clock's milliseconds just below 2
   * to the power of {@code bits}. The step itself then restarts the nodes.
   */
  private void startOld(Step step) {
    OldCounters old = new OldCounters(1L << step.number("bits", 31), step.number("messages", 1));
    world.beforeStoring = old::replace;
    String crossing = "counters above 2 to the " + step.number("bits", 31);
    world.onStored =
        world.onStored.andThen(record -> situations.count(crossing, old.haveCrossedIn(record)));
    world.raft.ifPresent(raft -> raft.firstTerm((1L << 31) - 3)); // a term has only 32 bits
    simulation.leap(TimeUnit.MILLISECONDS.toNanos(old.boundary() - 300L * old.messages()));
  }

  @Override
  void begin(Run begun) {
    run = begun;
    run.note("scale " + scale + ", " + tuning);
    world.onRepeatedCapture = () -> situations.count("repeated capture", true);
    world.onCompressedBatch = () -> occurred("compressed batch");
    world.leaders.onMove = this::onMove;
    world.leaders.onStaleLeader = this::onStaleLeader;
    world.raft.ifPresent(raft -> raft.observe(new RaftEvents()));
    startAll();
    nodes.forEach(machine -> machine.initial = machine.process.footprint());
  }

  private long millisAt(long nanos) {
    return millis() - TimeUnit.NANOSECONDS.toMillis(simulation.nanos() - nanos);
  }

  private final class RaftEvents implements RaftNetwork.Observer {
    @Override
    public void onElected(UUID group, RaftMember leader, long term) {
      occurred("election");
    }

    @Override
    public void onViolation(UUID group, String what) {
      run.fail(new Finding(Invariant.I1_KEPT, "Raft is unsafe: " + what));
    }
  }

  private void onMove(long sinceNanos) {
    run.history.moved(millisAt(sinceNanos), millis() + LATE.toMillis());
    disturbedUntil = Math.max(disturbedUntil, millis() + AFTERMATH_MILLIS);
  }

  private void onStaleLeader(long sinceNanos) {
    run.history.staleLeader(millisAt(sinceNanos), millis() + LATE.toMillis());
    onMove(sinceNanos);
    situations.count("stale leader", true);
  }

  private void onStored(Object record) {
    occurred(record.getClass().getSimpleName());
    if (record instanceof ManifestEvent && !(record instanceof ManifestEvent.SegmentOpened)) {
      segmentChanged.complete(null);
    }
  }

  private void occurred(String what) {
    situations.count(what, true);
    verbs.forEach(verb -> situations.count(what + " during " + verb, true));
  }

  /** Adds a line of a node's log to the trace. */
  void log(ILoggingEvent event) {
    String line = Job.describe(event);
    if (event.getThrowableProxy() != null && !SimulatedDisk.ERRORS.matcher(line).find()) {
      stackTraces.add(line);
    }
    situations.count("catch-up", line.contains("has caught up: fetched"));
    situations.count("replica restart", line.contains("has stopped after a disk error"));
    hasDamagedCursor |= hasDiskFailed && line.matches(".*Found damaged data: .*\\(cursor\\|.*");
    mayHaveHadDamage |= hasDamagedCursor;
    if (!mayLackMessages && line.contains("which are missing from the log")) {
      falseLosses.add(line);
    }
    run.history.note(line);
  }

  /** Some waits end as soon as a segment changes, so that the next step overlaps that. */
  @Override
  void pass(Duration span) {
    segmentChanged = new CompletableFuture<>();
    boolean mayEndEarly = simulation.random().nextInt(3) == 0;
    var unused = clients.await(mayEndEarly ? segmentChanged : new CompletableFuture<>(), span);
  }

  @Override
  void step(Step step, boolean isRunning) {
    mayLackMessages |= DESTRUCTIVE.contains(step.verb());
    if (isRunning) {
      verbs.forEach(other -> situations.count(step.verb() + " during " + other, true));
      verbs.add(step.verb());
    } else {
      verbs.remove(step.verb());
    }
    if (step.number("late", 0) > 0) {
      delayRequest(step, isRunning);
    }
  }

  /** With {@code late=N}, a request's messages arrive after its response, from the Nth on. */
  private void delayRequest(Step step, boolean isRunning) {
    if (isRunning) {
      world.lateRequests.delayFrom(step.number("late", 0));
      return;
    }
    List<Runnable> delayed = world.lateRequests.take();
    situations.count("late " + step.verb(), !delayed.isEmpty());
    long delay = TimeUnit.MILLISECONDS.toNanos(simulation.oneOf(1, 10, 1000, 1000));
    clients.after(delay, () -> delayed.forEach(Runnable::run));
  }

  @Override
  void inject(Step step) throws Exception {
    Machine machine = node(step.number("node", 0));
    int millis = step.number("millis", 0);
    switch (step.verb()) {
      case "power-cut" -> cutPower(step.is("all") ? running() : List.of(machine));
      case "transfer" -> world.leaders.transfer(1 + machine.index); // shard 0 has no topics
      case "stall-disk" -> {
        if (machine.isRunning()) {
          machine.disk.stall(TimeUnit.MILLISECONDS.toNanos(millis));
          disturb(step.verb(), 0, millis + LATE.toMillis());
          endangerFinishes(step.verb());
        }
      }
      case "fail-disk" -> failDisk(machine, step);
      case "old-counters" -> world.beforeStoring = UnaryOperator.identity();
      case "follow" -> follow(step);
      case "kill-follower" -> Optional.ofNullable(follower).ifPresent(its -> its.killAt(step));
      case "second-follower" ->
          Optional.ofNullable(follower).ifPresent(its -> its.startSecond(step));
      case "kill-standby" ->
          Optional.ofNullable(follower)
              .ifPresent(its -> its.standby.killAt(step.number("write", 1)));
      case "promote" -> {
        if (follower != null) {
          follower.promote(step);
        }
      }
      case "fail-destination" ->
          Optional.ofNullable(follower).ifPresent(its -> its.faults.inject(step));
      case "fill-standby" ->
          Optional.ofNullable(follower).ifPresent(its -> its.standby.fill(step.number("free", 0)));
      case "fenced" -> Optional.ofNullable(follower).ifPresent(SimulatedFollower::expectFence);
      case "mute" -> repairLater(step, world.mute(machine.index));
      case "age" -> age(step.millis("for"));
      case "downtime" -> stayDown(step);
      case "isolate" -> repairLater(step, world.cut(linksOf(machine.index, step.text("links"))));
      default -> {
        world.degrade(step.number("percent", 0), step.number("delay", 0));
        repairLater(step, () -> world.degrade(0, 0));
      }
    }
  }

  /**
   * All links of a node, or only those {@code in} or {@code out}, or the {@code one} to the next
   * node.
   */
  private List<World.Cut> linksOf(int node, String which) {
    List<World.Cut> cuts = new ArrayList<>();
    for (int n = 1; n < (which.equals("one") ? 2 : nodes.size()); n++) {
      int other = (node + n) % nodes.size();
      if (!which.equals("in")) {
        cuts.add(new World.Cut(node, other));
      }
      if (which.isEmpty() || which.equals("in")) {
        cuts.add(new World.Cut(other, node));
      }
    }
    return cuts;
  }

  /** Time leaps a few hours at once, and the nodes run for some seconds after each leap. */
  private void age(long millis) throws IOException {
    awaitCalm();
    for (long rest = millis; rest > 0; ) {
      long leap = Math.min(rest, (rest > Census.CLEANUP_MILLIS ? LONG_LEAP : LEAP).toMillis());
      rest -= leap;
      simulation.leap(TimeUnit.MILLISECONDS.toNanos(leap));
      clients.pause(BETWEEN_LEAPS.toNanos());
    }
    awaitCalm();
    boolean isAfterCleanup = millis >= Census.CLEANUP_MILLIS && bucket.faults().isEmpty();
    run.history.censuses.add(new Census(millis(), storedMessages(), isAfterCleanup));
  }

  /** Waits until the short faults have ended, and no request can take effect anymore. */
  private void awaitCalm() {
    heal();
    long rest = Math.max(AFTERMATH_MILLIS, disturbedUntil - millis());
    clients.pause(TimeUnit.MILLISECONDS.toNanos(rest));
  }

  @Override
  void leap(Duration span) {
    awaitCalm();
    run.history.downtimes.add(run.history.between(millis(), millis() + span.toMillis()));
    simulation.leap(span.toNanos());
    clients.pause(BETWEEN_LEAPS.toNanos());
  }

  /** A file or object for the number of each message that any of them contains. */
  private Map<Long, String> storedMessages() throws IOException {
    Map<String, byte[]> all = new TreeMap<>(bucket.objects());
    for (Machine machine : nodes) {
      try (Stream<Path> files = Files.walk(machine.disk.path())) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          all.put(
              "node" + machine.index + "/" + machine.disk.path().relativize(file),
              Files.readAllBytes(file));
        }
      }
    }
    Map<Long, String> places = new HashMap<>();
    for (Map.Entry<String, byte[]> each : all.entrySet()) {
      Run.NUMBER
          .matcher(StoredText.of(each.getValue()))
          .results()
          .forEach(found -> places.put(Long.valueOf(found.group(1)), each.getKey()));
    }
    return places;
  }

  /** The stopped nodes stay down {@code for} hours. All other options change their flags. */
  private void stayDown(Step step) {
    Map<String, String> flags = new TreeMap<>(step.options());
    flags.keySet().removeAll(Set.of("for", "crash", "node"));
    tuning = tuning.withFlags(flags);
    leap(Duration.ofMillis(step.millis("for")));
    Call change = run.history.between(millis(), millis());
    flags.forEach((name, value) -> run.history.nodeSettings.get(name).write(change, value));
  }

  /**
   * Makes writes and fsyncs fail, or the kinds of {@code calls}. With {@code once=N}, only the Nth
   * of them fails. With {@code start=true}, the fault continues in the next process.
   */
  private void failDisk(Machine machine, Step step) {
    String calls = step.text("only") + step.text("calls");
    Set<SimulatedDisk.Call> failing = EnumSet.allOf(SimulatedDisk.Call.class);
    if (!calls.equals("all")) {
      List<String> names = List.of((calls.isEmpty() ? "create,write,fsync" : calls).split(",", -1));
      failing.removeIf(each -> !names.contains(each.name().toLowerCase(Locale.ROOT)));
    }
    String error = step.options().getOrDefault("error", "EIO");
    endangerFinishes(step.verb());
    machine.disk.fail(
        failing,
        SimulatedDisk.Errno.valueOf(error),
        step.number("percent", 100),
        !tuning.acknowledgesBeforeFsync());
    if (step.number("once", 0) > 0) {
      machine.disk.failOnly(step.number("once", 0));
    }
    machine.failsAtStart = step.is("start");
    repairLater(step, machine.disk::repair);
  }

  @Override
  Optional<Closeable> hideSegment(Step step) throws IOException {
    Optional<Closeable> hidden =
        StoreFiles.hideSegment(nodes.get(0).disk, step.number("segment", 0), step.is("file"));
    mayHaveHadDamage |= hidden.isPresent();
    situations.count("hidden segment", hidden.isPresent());
    disturb(step.verb(), 0, step.number("millis", 0) + AFTERMATH_MILLIS);
    return hidden;
  }

  private void repairLater(Step step, Runnable repair) {
    int millis = step.number("millis", 0);
    disturb(step.verb(), 0, millis + AFTERMATH_MILLIS);
    repairs.add(repair);
    clients.after(TimeUnit.MILLISECONDS.toNanos(millis), repair);
  }

  private void disturb(String how, long agoMillis, long forMillis) {
    run.history.troubled(millis() - agoMillis, millis() + forMillis, how);
    disturbedUntil = Math.max(disturbedUntil, millis() + forMillis);
  }

  /** With {@code --durability=process}, only the process dies, because the model allows no loss. */
  private void cutPower(List<Machine> machines) {
    for (Machine machine : machines) {
      machine.stop(true);
      world.raft.ifPresent(raft -> raft.powerOff(World.endpoint(machine.index)));
      if (world.raft.isPresent() || !tuning.acknowledgesBeforeFsync()) {
        machine.disk.cutPower();
      }
    }
    endangerFinishes("power cut");
  }

  /**
   * The FINs that are stored but not fsynced may now never become durable, unless Raft has them.
   */
  private void endangerFinishes(String how) {
    if (world.raft.isEmpty()) {
      run.topics.forEach(topic -> topic.cutPower(millis() - UNSYNCED_MILLIS));
      disturb(how, UNSYNCED_MILLIS, 0);
    }
  }

  @Override
  void heal() {
    repairs.forEach(Runnable::run);
    repairs.clear();
  }

  @Override
  boolean isPunctualSince(long millis) {
    return disturbedUntil < millis && bucket.faults().isEmpty() && isComplete();
  }

  /** Publishes stop at half of the reserve. Above 7/16, the largest batch of letters still fits. */
  @Override
  boolean mayLackRoomForDeadLetters() {
    return nodes.stream().anyMatch(each -> each.disk.freeBytes() < (7L << 20) / scale);
  }

  @Override
  boolean hasDamagedCursor() {
    return hasDamagedCursor;
  }

  @Override
  boolean isReusable() {
    return false;
  }

  @Override
  long millis() {
    return simulation.millis();
  }

  @Override
  Limits limits() {
    Limits usual = Limits.DEFAULT;
    return new Limits(
        SETTLE,
        LATE,
        usual.recovery(),
        usual.duplicateShare(),
        usual.residentBytes(),
        Duration.ZERO);
  }

  /** A node whose disk fails while it starts may exit. It is restarted once the disk works. */
  @Override
  void startAll() {
    List<Machine> down = nodes.stream().filter(each -> each.process == null).toList();
    for (Machine machine : down) {
      hasDiskFailed = false;
      hasDamagedCursor = false;
      if (!machine.failsAtStart) {
        machine.disk.repair();
      }
      isStarting = true;
      machine.process = new SimulatedNode(world, machine.index, machine.disk, tuning);
    }
    List<Machine> mayExit = down.stream().filter(each -> each.failsAtStart).toList();
    mayExit.forEach(each -> each.failsAtStart = false);
    mayExit.forEach(this::restartAfterExit);
    for (Machine machine : nodes) {
      await("start", machine.process.started());
    }
    for (long end = millis() + START_LIMIT.toMillis();
        !nodes.stream().allMatch(each -> each.process.isFormatOn()); ) {
      if (millis() > end) {
        throw new Finding(Invariant.I9_RECOVERED, "the newest data format is not turned on");
      }
      clients.pause(SETTLE.toNanos());
    }
    isStarting = false;
  }

  private void restartAfterExit(Machine machine) {
    CompletableFuture<Void> started = machine.process.started();
    if (clients.await(started, START_LIMIT) && started.isCompletedExceptionally()) {
      Throwable cause = started.handle((never, failure) -> failure).join();
      run.note("the node exits: " + cause);
      if (SimulatedDisk.ERRORS
          .matcher(ThrowableProxyUtil.asString(new ThrowableProxy(cause)))
          .find()) {
        machine.process.kill();
        machine.process = null;
        startAll();
      }
    }
  }

  private void await(String what, CompletableFuture<Void> done) {
    if (!clients.await(done, START_LIMIT)) {
      throw new Finding(Invariant.I9_RECOVERED, "a node does not " + what);
    } else if (done.isCompletedExceptionally()) {
      Throwable cause = done.handle((never, failure) -> failure.getCause()).join();
      throw Finding.unexpected("a node fails to " + what, cause);
    }
  }

  @Override
  void shrinkDisks(int freeMebibytes) {
    nodes.forEach(machine -> machine.disk.leaveFree(((long) freeMebibytes << 20) / scale));
  }

  @Override
  void growDisks() {
    shrinkDisks(Integer.MAX_VALUE);
  }

  @Override
  void restore(byte[] backup) throws Exception {
    stopFollower();
    restore(disk -> StoreFiles.restore(disk, backup));
  }

  private interface DiskRestore {
    PointCheck.Result run(SimulatedDisk disk) throws IOException;
  }

  /** Restores some of the disks, and wipes the others. */
  private void restore(DiskRestore restore) throws IOException {
    growDisks();
    int restored = 1 + simulation.random().nextInt(nodes.size());
    for (Machine machine : nodes) {
      if (machine.index < restored) {
        var unused = restore.run(machine.disk);
      } else {
        StoreFiles.wipe(machine.disk);
      }
    }
    startAll();
  }

  private void follow(Step step) {
    world.captureMillis = step.number("slow", 0);
    follower = follower == null ? new SimulatedFollower(run, situations, step) : follower;
    follower.follow(step);
  }

  /** A restored site needs a new destination. */
  private void stopFollower() throws Exception {
    if (follower != null) {
      follower.stop();
      follower = null;
    }
  }

  @Override
  Optional<Backup> takeOverPoint(int back) throws Exception {
    SimulatedFollower stopped = follower;
    stopFollower();
    Optional<PointKey> found = stopped == null ? Optional.empty() : stopped.point(back);
    return found.map(
        point ->
            new Backup(
                run.history.between(point.beganMillis(), point.endedMillis()),
                () -> {
                  restore(disk -> StoreFiles.restore(disk, stopped.destination(), point));
                  situations.count("restored point", true);
                }));
  }

  @Override
  void finishSwitchover() throws Exception {
    if (follower != null && follower.isPromoted()) {
      run.closeConsumers(null); // a freeze waits for the messages in flight
      world.captureMillis = 0;
      if (bucket.faults().isEmpty() && !run.history.wasDiskSmall) {
        follower.awaitFence();
      }
      stopFollower();
    }
  }

  @Override
  void finishBackups() throws Exception {
    if (follower != null) {
      world.captureMillis = 0;
      follower.awaitPoint();
      stopFollower();
      simulation.leap(Backups.IDLE_MAX.toNanos()); // the nodes must then forget its captures
    }
  }

  @Override
  boolean mayHaveHadDamage() {
    return mayHaveHadDamage;
  }

  @Override
  void checkBackup(byte[] file) {
    var disk = new SimulatedDisk(simulation, "restored", 1L << 30);
    try {
      PointCheck.Result result = StoreFiles.restore(disk, file);
      new RestoredPoint(run, disk.path(), result.point()).check(!result.damage().isEmpty());
    } catch (IOException failure) {
      throw Finding.unexpected("a backup file does not restore", failure);
    }
  }

  @Override
  void tellDisruptions(History history, long sinceMillis) {} // they are recorded as they happen

  @Override
  void checkAlive() {
    if (!simulation.failures().isEmpty()) {
      throw Finding.unexpected("a task has failed", simulation.failures().get(0));
    } else if (!stackTraces.isEmpty()) {
      throw new Finding(
          Invariant.I10_ORDERLY, "a node has logged a stack trace: " + stackTraces.get(0));
    } else if (!falseLosses.isEmpty()) {
      throw new Finding(Invariant.I10_ORDERLY, "nothing was destroyed, but " + falseLosses.get(0));
    }
  }

  @Override
  void checkNothingIsLeft() {
    List<String> left = List.of();
    for (long seconds = CLEANUP_SECONDS_MIN; seconds <= CLEANUP_SECONDS_MAX; seconds *= 4) {
      long leaped =
          world.raft.isPresent() ? seconds - CLEANUP_SECONDS_MIN : 0; // heartbeats are slow
      if (leaped > 0) {
        simulation.leap(TimeUnit.SECONDS.toNanos(leaped));
      }
      clients.pause(TimeUnit.SECONDS.toNanos(seconds - leaped));
      left =
          nodes.stream()
              .flatMap(each -> each.process.footprint().growthSince(each.initial).stream())
              .toList();
      if (left.isEmpty()) {
        return;
      }
    }
    throw new Finding(Invariant.I10_ORDERLY, "left after all topics were deleted: " + left);
  }

  @Override
  void checkLogs() {
    checkAlive();
  }

  @Override
  List<Path> logs() {
    return List.of();
  }

  @Override
  public void close() {
    blockedTasks = simulation.blockedTasks();
    for (Machine machine : running()) {
      machine.process.kill();
    }
  }
}
