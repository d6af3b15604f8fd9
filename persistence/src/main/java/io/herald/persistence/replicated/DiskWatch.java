package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.lease.OtherDisks;
import io.herald.persistence.replicated.StatusExchange.DiskStatus;
import io.herald.persistence.replicated.StatusExchange.GroupStatus;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Syncs and repairs the copies on this node's disk, and knows from that whether the disk fails.
 * While it does, other nodes lead the groups and run their topics. Also knows how full their disks
 * are.
 */
final class DiskWatch implements OtherDisks {
  private static final Logger LOG = LoggerFactory.getLogger(DiskWatch.class);
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Damage is logged after this time even if no repair can begin, as without a leader. */
  private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** Equal disks differ a little. That is no reason to go on with one copy less. */
  private static final long ROOM_BYTES_MIN = 512L << 20;

  /** Topics leave a node within this time after the leadership of their group has. */
  private static final long FOLLOW_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** A copy that lags by less than this keeps up, however quickly one poll follows another. */
  private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The commit index of a group at two polls that were at least {@link #LAG_NANOS} apart. */
  record Committed(long older, long newer, long nanos) {
    Committed then(Committed now) {
      return now.nanos - nanos < LAG_NANOS ? this : new Committed(newer, now.newer, now.nanos);
    }
  }

  /** The disk of another member, and whether it has what was committed a while ago. */
  record Copy(Level disk, boolean keepsUp) {}

  /**
   * What the other members of a group have reported; see {@link OtherDisks}.
   *
   * @param takenBytes this node's {@link #takenBytes()} when they were asked
   */
  record Reports(List<Level> all, List<Level> needed, long takenBytes) {
    private static final Comparator<Copy> BEST_FIRST =
        Comparator.comparing(Copy::keepsUp)
            .thenComparingLong(copy -> copy.disk().writableBytes())
            .reversed();

    /**
     * Leaves out a copy that lags, unless a majority needs it: owners would delete on and on. One
     * that keeps up may run over only if a majority has much room without it.
     *
     * @param others the number of other members
     * @return empty if too few of them have answered for a majority
     */
    static Optional<Reports> of(Level own, List<Copy> copies, int others, long takenBytes) {
      int needed = (others + 1) / 2;
      if (copies.size() < needed) {
        return Optional.empty();
      }
      long counted = Math.max(needed, copies.stream().filter(Copy::keepsUp).count());
      List<Level> all = copies.stream().sorted(BEST_FIRST).limit(counted).map(Copy::disk).toList();
      List<Level> majority = all.subList(0, needed);
      boolean hasRoom =
          Stream.concat(Stream.of(own), majority.stream())
              .allMatch(disk -> disk.freeBytes() >= roomBytes(disk.reserveBytes()));
      return Optional.of(new Reports(all, hasRoom ? majority : all, takenBytes));
    }
  }

  private final List<Membership> groups;
  private final Map<Membership, Reports> reports = new ConcurrentHashMap<>(); // the last ones
  private final Map<Membership, Long> ledNanos = new ConcurrentHashMap<>(); // the last time
  private final Map<Membership, Committed> committed = new HashMap<>(); // for the polling thread
  private final AtomicLong deletedBytes = new AtomicLong();
  private final Consumer<Throwable> giveUp;
  private boolean wasOtherShort; // at the last poll; for the same thread
  private long failingSince; // for the thread that repairs; 0: the disk works
  private long intactNanos = System.nanoTime(); // for the same thread: when all was intact
  private volatile boolean hasRepairFailed; // the last time, because of this disk
  private volatile boolean hasSyncFailed; // likewise
  private volatile boolean hasYielded; // its topics to other nodes, because it is full
  private volatile boolean hangs;
  private volatile boolean isSlow;
  private volatile long reserveBytes;
  private volatile long othersFreeBytes; // the least; 0 if they are no majority with room

  /** {@code giveUp} is told when repairs have failed for a minute. */
  DiskWatch(List<Membership> groups, Consumer<Throwable> giveUp) {
    this.groups = groups;
    this.giveUp = giveUp;
  }

  /** The replicas that this disk has. */
  List<ReplicaMachine> machines() {
    return groups.stream().flatMap(group -> group.machine().stream()).toList();
  }

  /** Whether the disk refuses writes, hangs, or is too full for this node's topics. */
  boolean isFailing() {
    return hasRepairFailed || hasSyncFailed || hangs || hasYielded;
  }

  private boolean inAnyGroup(Predicate<DiskPace> test) {
    return groups.stream().anyMatch(each -> test.test(each.group().pace()) && each.isMember());
  }

  /** Asks the groups whether the disk hangs or is slow; for the thread that watches them. */
  void checkPace() {
    groups.stream().filter(Membership::leads).forEach(led -> ledNanos.put(led, System.nanoTime()));
    hangs = inAnyGroup(DiskPace::hangs);
    boolean wasSlow = isSlow;
    isSlow = inAnyGroup(DiskPace::isSlow);
    if (isSlow && !wasSlow) {
      LOG.warn(
          "This node's disk is slow: a write has taken 2 s, or it keeps lagging behind the other"
              + " nodes. They take over its topics until it has been quick for a while");
    } else if (wasSlow && !isSlow) {
      LOG.info("This node's disk is no longer slow; its topics come back within a minute");
    }
  }

  boolean isSlow() {
    return isSlow;
  }

  Optional<DiskStatus> status(DiskSpace space) {
    long free = Math.min(space.freeBytes(), Long.MAX_VALUE / 2); // others add to it
    return space.absence().isPresent()
        ? Optional.empty()
        : Optional.of(new DiskStatus(free, reserveBytes, !isFailing()));
  }

  /** The free space that is worth going on with one copy less. */
  private static long roomBytes(long reserveBytes) {
    return Math.max(ROOM_BYTES_MIN, 2 * reserveBytes);
  }

  /** Grows and shrinks with the space that copies take. A change is in Raft's log and the store. */
  private long takenBytes() {
    return 2 * groups.stream().mapToLong(Membership::appliedBytes).sum() - deletedBytes.get();
  }

  /** Polls the other nodes, and notes how much space those have that keep this node's copies. */
  Map<Endpoint, NodeStatus> compareWith(
      Endpoint self, DiskSpace space, Supplier<Map<Endpoint, NodeStatus>> poll) {
    long takenBytes = takenBytes();
    Map<Endpoint, NodeStatus> answers = poll.get();
    var level = new Level("", space.freeBytes(), reserveBytes);
    wasOtherShort = false;
    for (Membership group : groups) {
      Optional<GroupStatus> part = group.part();
      if (part.isPresent() && Placement.hasMessages(group.number(), groups.size())) {
        var now = new Committed(0, part.get().committed(), System.nanoTime());
        long index = committed.merge(group, now, Committed::then).older();
        List<Copy> copies = copies(group, answers, index);
        wasOtherShort |= copies.stream().anyMatch(copy -> copy.disk().missingBytes() > 0);
        Reports.of(level, copies, group.others().size(), takenBytes)
            .ifPresent(latest -> reports.put(group, latest));
      }
    }
    List<List<Endpoint>> own =
        groups.stream().map(Membership::nodes).filter(nodes -> nodes.contains(self)).toList();
    othersFreeBytes =
        own.stream().anyMatch(nodes -> nodes.size() < Placement.COPIES)
            ? 0
            : own.stream()
                .flatMap(List::stream)
                .filter(node -> !node.equals(self))
                .map(node -> disk(answers, node))
                .mapToLong(
                    disk ->
                        disk.filter(DiskStatus::takesTopics).map(DiskStatus::freeBytes).orElse(0L))
                .min()
                .orElse(0);
    return answers;
  }

  /** Without members that have stopped keeping copies: nothing is stored or deleted there. */
  private static List<Copy> copies(
      Membership group, Map<Endpoint, NodeStatus> answers, long index) {
    List<Copy> copies = new ArrayList<>();
    List<Member> others = group.others();
    for (GroupStatus part : StatusExchange.parts(answers, group.number())) {
      Endpoint node = part.self().node();
      boolean keepsUp = part.committed() >= index;
      disk(answers, node)
          .filter(any -> others.contains(part.self()))
          .map(disk -> new Level(node.toString(), disk.freeBytes(), disk.reserveBytes()))
          .ifPresent(level -> copies.add(new Copy(level, keepsUp)));
    }
    return copies;
  }

  private static Optional<DiskStatus> disk(Map<Endpoint, NodeStatus> answers, Endpoint node) {
    return Optional.ofNullable(answers.get(node)).flatMap(NodeStatus::disk);
  }

  /** Whether the disk of a copy is short of space, so that an old report is not good enough. */
  boolean isOtherShort() {
    return wasOtherShort || all().stream().anyMatch(other -> other.missingBytes() > 0);
  }

  @Override
  public List<Level> all() {
    return estimate(Reports::all);
  }

  @Override
  public List<Level> needed() {
    return estimate(Reports::needed);
  }

  /** Of the groups that this node leads or has just led, because their topics run here. */
  private List<Level> estimate(Function<Reports, List<Level>> which) {
    List<Level> levels = new ArrayList<>();
    long takenNow = takenBytes();
    reports.forEach(
        (group, last) -> {
          Long led = ledNanos.get(group);
          boolean runsHere =
              group.leads() || (led != null && System.nanoTime() - led < FOLLOW_NANOS);
          for (Level disk : runsHere ? which.apply(last) : List.<Level>of()) {
            long free = disk.freeBytes() - (takenNow - last.takenBytes());
            levels.add(new Level(disk.node(), free, disk.reserveBytes()));
          }
        });
    return levels;
  }

  @Override
  public void deleted(long bytes) {
    deletedBytes.addAndGet(bytes);
  }

  /**
   * What the others store then also fills the rest of this disk, so they must be a majority without
   * it. Topics do not come back while the disk is full.
   */
  @Override
  public boolean takeOverIf(boolean isFull, long reserveBytes) {
    this.reserveBytes = reserveBytes;
    hasYielded = isFull && (hasYielded || othersFreeBytes >= roomBytes(reserveBytes));
    return hasYielded;
  }

  /** Forces the store to the disk, so that Raft's log need not be replayed and can be purged. */
  void makeDurable() {
    boolean hasFailed = false;
    for (ReplicaMachine machine : machines()) {
      try {
        machine.makeDurable();
        machine.purgeLog();
      } catch (IOException | RuntimeException e) {
        hasFailed |= e instanceof IOException;
        LOG.warn("cannot sync the store to disk; retrying: {}", e.toString());
      }
    }
    hasSyncFailed = hasFailed;
  }

  /** Replaces damaged logs with copies from other nodes. */
  void repair() {
    if (machines().stream().allMatch(ReplicaMachine::isIntact)) {
      intactNanos = System.nanoTime();
      failingSince = 0;
      hasRepairFailed = false;
      return;
    }
    if (System.nanoTime() - intactNanos > REPORT_NANOS) {
      machines().forEach(ReplicaMachine::reportDamage);
    }
    boolean hasFailed = false;
    for (Membership group : groups) {
      try {
        boolean isKnown = !group.members().isEmpty(); // else some may have better copies
        if (isKnown && group.machine().isPresent()) {
          group.machine().get().repair(group.others());
        }
      } catch (IOException e) {
        hasFailed = true;
        if (failingSince == 0) {
          failingSince = System.nanoTime();
          LOG.warn(
              "Cannot repair this node's copy, because its disk fails ({}); retrying for a minute",
              e.getMessage());
        } else if (System.nanoTime() - failingSince > PATIENCE_NANOS) {
          giveUp.accept(e);
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot repair group {} yet", group.number(), e);
      }
    }
    hasRepairFailed = hasFailed;
  }
}
