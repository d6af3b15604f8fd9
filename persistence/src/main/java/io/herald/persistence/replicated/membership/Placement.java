package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * One round of the controller: registers nodes, and decides where replicas belong and when a group
 * splits. Each group is considered separately, and one without a leader is left as it is. In order
 * of priority:
 *
 * <ol>
 *   <li>Every group has enough replicas on active nodes.
 *   <li>A group's replicas are in as many zones as possible.
 *   <li>No disk is nearly full while others have space.
 *   <li>There is a group for every node to lead, and all nodes have equally many replicas.
 * </ol>
 *
 * <p>While a third of the nodes is silent, the cause is probably the network, and only an
 * operator's requests are carried out.
 */
public final class Placement {
  public static final int REPLICATION_FACTOR = 3;

  /** The maximum number of data replicas per node. Each replica needs threads and buffers. */
  public static final int REPLICAS_MAX = 12;

  static final int METADATA_VOTERS_MAX = 5;

  /** The maximum number of groups that are rebalanced at a time. Repairs are not limited. */
  static final int MOVES_MAX = 16;

  /** The move of a replica is canceled if the target node has been down for this long. */
  static final Duration CANCEL_AFTER = Duration.ofSeconds(30);

  static final Comparator<Endpoint> BY_NAME =
      Comparator.comparing(Endpoint::host).thenComparingInt(Endpoint::port);

  /**
   * Replicas are moved off a disk that is fuller than this. The gap to {@code USAGE_LOW} keeps them
   * from moving straight back.
   */
  private static final double USAGE_HIGH = 0.8;

  private static final double USAGE_LOW = 0.7;

  /** Differences in disk usage below this fraction of a disk are ignored when planning moves. */
  private static final double USAGE_STEP = 0.02;

  private final Survey survey;
  private final ClusterMap map;
  private final Map<Endpoint, Duration> silences;
  private final Map<Endpoint, Assignment.Node> nodes = new HashMap<>();
  private final List<Boolean> led; // by group: whether it has a leader
  private final long[] bytes; // by group
  private final List<List<Endpoint>> members; // by group; a guess if the group has no leader
  private final List<List<Endpoint>> replicas = new ArrayList<>(); // by group
  private final Map<Endpoint, Integer> counts = new HashMap<>(); // data replicas per node
  private final Map<Endpoint, Long> incomingBytes = new HashMap<>(); // by target node of a move
  private final Set<String> zones = new HashSet<>();
  private final List<Endpoint> withoutArchive;
  private final List<String> warnings = new ArrayList<>();
  private final Map<Integer, String> obstacles = new HashMap<>();

  /**
   * The result of a round.
   *
   * @param map the new cluster map; equal to the surveyed map if there is nothing to do
   * @param warnings tell the operator what cannot be done
   * @param obstacles by group, the warning that explains why its replicas cannot move
   */
  public record Plan(ClusterMap map, List<String> warnings, Map<Integer, String> obstacles) {}

  private Placement(Survey survey, Map<Endpoint, Duration> silences) {
    this.survey = survey;
    this.map = survey.map();
    this.silences = silences;
    this.led = survey.groups().mapToObj(group -> survey.leader(group).isPresent()).toList();
    this.bytes = survey.groups().mapToLong(survey::bytes).toArray();
    this.members = survey.groups().mapToObj(survey::presumedNodes).toList();
    Map<Endpoint, NodeStatus.Activity> all = new HashMap<>();
    survey.statuses().forEach((node, status) -> all.put(node, status.activity()));
    this.withoutArchive = Survey.withoutArchive(all);
  }

  /**
   * Plans the next step.
   *
   * @param survey the latest statuses of all nodes, including this one
   * @param silences how long each down node has been down (not responding or not replicating)
   * @param replaceAfter the downtime after which a node's replicas are rebuilt; 0 = never
   * @param isCalm whether the cluster has been stable for long enough to split and rebalance
   */
  public static Plan plan(
      Survey survey, Map<Endpoint, Duration> silences, Duration replaceAfter, boolean isCalm) {
    return new Placement(survey, silences).plan(replaceAfter, isCalm);
  }

  private Plan plan(Duration replaceAfter, boolean isCalm) {
    register();
    nodes.values().forEach(node -> zones.add(node.zone()));
    survey.groups().forEach(this::load);
    boolean isSuspended = isSuspended();
    if (!isSuspended && !replaceAfter.isZero()) {
      nodes.replaceAll(
          (address, node) ->
              isActive(address) && isSilentFor(address, replaceAfter)
                  ? node.in(NodeState.REPLACED)
                  : node);
    }
    survey
        .groups()
        .filter(this::isLed)
        .filter(survey::isMeasured)
        .forEach(group -> repair(group, isSuspended));
    boolean isMeasured = survey.groups().allMatch(survey::isMeasured);
    if (isMeasured) {
      nodes.keySet().stream().sorted(BY_NAME).forEach(this::checkDisk);
    }
    checkArchives();
    boolean splits = isCalm && isMeasured && !isSuspended && rebalanceOrSplit();
    List<RaftMember> gone =
        nodes.values().stream().filter(this::hasLeft).map(Assignment.Node::member).toList();
    gone.forEach(member -> nodes.remove(member.node()));
    ClusterMap next =
        map.assigned(
            nodes.keySet().stream().sorted(BY_NAME).map(nodes::get).toList(),
            replicas.stream().map(List::copyOf).toList(),
            replicas.size() + (splits ? 1 : 0));
    return new Plan(next.without(gone), List.copyOf(warnings), Map.copyOf(obstacles));
  }

  /** Registers the responding nodes. A new disk inherits the replicas assigned to its address. */
  private void register() {
    map.nodes().forEach(node -> nodes.put(node.address(), node));
    survey
        .statuses()
        .forEach(
            (address, status) -> {
              Assignment.Node known = nodes.get(address);
              boolean keepsState =
                  known != null
                      && known.member().equals(status.self())
                      && (known.state() == NodeState.LEAVING || !survey.isUp(address));
              nodes.put(
                  address,
                  new Assignment.Node(
                      status.self(), status.zone(), keepsState ? known.state() : NodeState.ACTIVE));
            });
    // Also register initial members that have never responded since the cluster was bootstrapped.
    survey
        .groups()
        .filter(group -> isLed(group) && map.assignment().of(group).isEmpty())
        .boxed()
        .flatMap(group -> survey.members(group).orElseThrow().stream())
        .filter(member -> !map.removed().contains(member))
        .forEach(
            member ->
                nodes.putIfAbsent(
                    member.node(), new Assignment.Node(member, "", NodeState.ACTIVE)));
  }

  private void load(int group) {
    List<Endpoint> assigned = map.assignment().of(group);
    replicas.add(new ArrayList<>());
    for (Endpoint node : assigned.isEmpty() && isLed(group) ? members.get(group) : assigned) {
      if (nodes.containsKey(node)) {
        add(group, node);
      }
    }
  }

  private void add(int group, Endpoint node) {
    replicas.get(group).add(node);
    counts.merge(node, weight(group), Integer::sum);
    if (isLed(group) && !members.get(group).contains(node)) {
      incomingBytes.merge(node, bytes[group], Long::sum);
    }
  }

  private void drop(int group, Endpoint node) {
    replicas.get(group).remove(node);
    counts.merge(node, -weight(group), Integer::sum);
  }

  private static int weight(int group) {
    return KeySpace.hasMessages(group) ? 1 : 0;
  }

  private int count(Endpoint node) {
    return counts.getOrDefault(node, 0);
  }

  private boolean isLed(int group) {
    return led.get(group);
  }

  private boolean isActive(Endpoint node) {
    return nodes.get(node).state() == NodeState.ACTIVE;
  }

  private boolean isUsable(Endpoint node) {
    return isActive(node) && survey.isUp(node);
  }

  private boolean isSilentFor(Endpoint node, Duration time) {
    return !survey.isUp(node)
        && silences.containsKey(node)
        && silences.get(node).compareTo(time) >= 0;
  }

  private boolean isNeeded(Endpoint node) {
    return Stream.concat(replicas.stream(), members.stream()).anyMatch(all -> all.contains(node));
  }

  /**
   * Whether a node's removal is complete. A removed node can never rejoin with the same disk, so
   * every group must first confirm that it no longer needs the node.
   */
  private boolean hasLeft(Assignment.Node node) {
    return node.state() == NodeState.LEAVING
        && isSilentFor(node.address(), Duration.ZERO)
        && replicas.stream().noneMatch(assigned -> assigned.contains(node.address()))
        && survey.isReleased(node.member());
  }

  /**
   * Whether automatic repair is suspended because at least a third of the nodes are down. Inactive
   * nodes whose replicas have all been rebuilt are not counted.
   */
  private boolean isSuspended() {
    List<Endpoint> counted =
        nodes.keySet().stream().filter(node -> isActive(node) || isNeeded(node)).toList();
    long silent = counted.stream().filter(node -> !survey.isUp(node)).count();
    boolean isSuspended = 3 * silent >= counted.size();
    if (isSuspended && counted.size() > REPLICATION_FACTOR) {
      warnings.add(
          ("Automatic repair is suspended because %d of %d nodes are down. Restart them, or run"
                  + " herald cluster remove for each one that is lost permanently")
              .formatted(silent, counted.size()));
    }
    return isSuspended;
  }

  private void repair(int group, boolean isSuspended) {
    List<Endpoint> assigned = replicas.get(group);
    int size =
        weight(group) > 0
            ? REPLICATION_FACTOR
            : metadataVoters((int) nodes.keySet().stream().filter(this::isActive).count());
    while (assigned.size() > size) {
      drop(
          group,
          Collections.max(
              assigned,
              Comparator.comparing((Endpoint node) -> !isActive(node))
                  .thenComparing(node -> !survey.isUp(node))
                  .thenComparing(byPreference(group))));
    }
    for (Endpoint node : List.copyOf(assigned)) {
      NodeState state = nodes.get(node).state();
      boolean hasFailed =
          !members.get(group).contains(node)
              && (state != NodeState.ACTIVE
                  || isSilentFor(node, CANCEL_AFTER)
                  || (survey.isUp(node) && !isHealthy(node)));
      if (state == NodeState.LEAVING || hasFailed) {
        replace(group, node, Integer.MAX_VALUE);
      } else if (state == NodeState.REPLACED && !isSuspended) {
        replace(group, node, zoneMates(group, node));
      }
    }
    for (int missing = size - assigned.size(); missing > 0; missing--) {
      target(group).ifPresent(node -> add(group, node));
    }
    if (assigned.size() < REPLICATION_FACTOR && weight(group) > 0) {
      block(
          group,
          "Raft group %d needs another replica, and no other node can store it. Add a node"
              .formatted(group));
    }
    checkSurplus(group);
  }

  private void block(int group, String warning) {
    warnings.add(warning);
    obstacles.putIfAbsent(group, warning);
  }

  /** Warns if a replica cannot leave a node yet, because another node of its group is unhealthy. */
  private void checkSurplus(int group) {
    List<Endpoint> assigned = replicas.get(group);
    List<Endpoint> leaving =
        members.get(group).stream()
            .filter(node -> nodes.containsKey(node) && !isActive(node) && !assigned.contains(node))
            .toList();
    for (Endpoint node : leaving.isEmpty() ? List.<Endpoint>of() : assigned) {
      if (!survey.isUp(node) || (!isHealthy(node) && !isFull(node))) {
        block(
            group,
            "Raft group %d keeps its replica on %s, because %s %s. Restart or remove that node"
                .formatted(
                    group,
                    Admission.names(leaving, " and "),
                    node,
                    survey.isUp(node) ? "has a failing disk" : "is down"));
      }
    }
  }

  /**
   * Warns about nodes that have not read the cluster's archive. A node that reaches no other node
   * is skipped, because it is still starting and may not have tried yet.
   */
  private void checkArchives() {
    for (Endpoint node : withoutArchive) {
      if (!survey.contacts(node).isEmpty()) {
        warnings.add(
            ("Node %s has not read the --archive that the other nodes use,"
                    + " so it leads a Raft group only if no other node can."
                    + " Give all nodes the same --archive")
                .formatted(node));
      }
    }
  }

  /** Warns about a full disk if neither moving a replica nor splitting a group will free space. */
  private void checkDisk(Endpoint node) {
    if (!isUsable(node) || !isFull(node) || count(node) == 0 || isShrinking(node)) {
      return;
    }
    List<Endpoint> targets = List.copyOf(nodes.keySet());
    List<Move> moves = new ArrayList<>();
    survey
        .groups()
        .filter(group -> replicas.get(group).contains(node) && isSettled(group))
        .forEach(group -> addMoves(group, node, true, targets, moves));
    if (moves.isEmpty() && incomingBytes.isEmpty() && !maySplit(REPLICAS_MAX)) {
      warnings.add(
          ("The disk of %s is full, and none of its replicas can move to another node. Add a node"
                  + " with more space, or free some")
              .formatted(node));
    }
  }

  private void replace(int group, Endpoint node, int zoneMatesMax) {
    int position = replicas.get(group).indexOf(node);
    drop(group, node);
    Optional<Endpoint> target = target(group).filter(to -> zoneMates(group, to) <= zoneMatesMax);
    add(group, target.orElse(node));
    Collections.rotate(replicas.get(group).subList(position, replicas.get(group).size()), 1);
    if (target.isEmpty()) {
      String withArchive = withoutArchive.isEmpty() ? "" : "with the cluster's --archive ";
      String which = target(group).isPresent() ? "in a suitable zone " : withArchive;
      block(
          group,
          ("The replica of Raft group %d on %s cannot be rebuilt:"
                  + " no other node %shas room for it. Add a node")
              .formatted(group, node, which));
    }
  }

  private Optional<Endpoint> target(int group) {
    return nodes.keySet().stream().filter(node -> accepts(node, group)).min(byPreference(group));
  }

  private Comparator<Endpoint> byPreference(int group) {
    return Comparator.comparingInt((Endpoint node) -> zoneMates(group, node))
        .thenComparing(node -> !members.get(group).contains(node))
        .thenComparing(node -> usage(node, bytes[group]) > USAGE_HIGH)
        .thenComparing(byLoad());
  }

  private Comparator<Endpoint> byLoad() {
    return Comparator.comparingInt(this::count)
        .thenComparingDouble(node -> usage(node, 0))
        .thenComparing(BY_NAME);
  }

  private boolean accepts(Endpoint node, int group) {
    return isUsable(node)
        && !replicas.get(group).contains(node)
        && (members.get(group).contains(node)
            || (count(node) + weight(group) <= REPLICAS_MAX
                && isHealthy(node)
                && !losesArchive(group, node)
                && writableBytes(node) > bytes[group]));
  }

  /**
   * Whether a replica on this node would be the group's second that cannot read the archive. After
   * any single failure, some replica must still be able to read archived messages.
   */
  private boolean losesArchive(int group, Endpoint node) {
    return weight(group) > 0
        && withoutArchive.contains(node)
        && replicas.get(group).stream().anyMatch(withoutArchive::contains);
  }

  private boolean isHealthy(Endpoint node) {
    return survey
        .disk(node)
        .filter(any -> survey.isUp(node) && survey.condition(node) != Condition.DISK_FULL)
        .map(disk -> disk.level(node))
        .filter(level -> level.freeBytes() > 0 && !level.isExhausted())
        .isPresent();
  }

  /** Whether a node's disk is so full that publishes are rejected. Its replicas still work. */
  private boolean isFull(Endpoint node) {
    return !isHealthy(node) && survey.disk(node).isPresent() && spareBytes(node) <= 0;
  }

  /**
   * The space available for rebuilding a missing replica. Like a publish, the rebuild may use the
   * disk's reserved space; the node then deletes finished messages to restore the reserve.
   */
  private long writableBytes(Endpoint node) {
    return survey.disk(node).map(disk -> disk.level(node).writableBytes()).orElse(0L)
        - incomingBytes.getOrDefault(node, 0L);
  }

  private long spareBytes(Endpoint node) {
    return survey.disk(node).map(disk -> disk.freeBytes() - disk.reserveBytes()).orElse(0L)
        - incomingBytes.getOrDefault(node, 0L);
  }

  /** The fraction of a disk that is used or reserved after planned moves and {@code moreBytes}. */
  private double usage(Endpoint node, long moreBytes) {
    return survey
        .disk(node)
        .map(disk -> 1 - (double) (spareBytes(node) - moreBytes) / Math.max(1, disk.totalBytes()))
        .orElse(1.0);
  }

  /** The number of a group's other replicas that are in a node's zone. */
  private int zoneMates(int group, Endpoint node) {
    return replicasIn(nodes.get(node).zone(), group, node);
  }

  /**
   * How much moving a replica from the node {@code from} to {@code toZone} improves zone spread:
   * the number of the group's other replicas in the old zone, minus the number in the new zone.
   */
  private int zoneGain(int group, Endpoint from, String toZone) {
    return zoneMates(group, from) - replicasIn(toZone, group, from);
  }

  private int replicasIn(String zone, int group, Endpoint except) {
    int count = 0;
    for (Endpoint other : replicas.get(group)) {
      count +=
          !zone.isEmpty() && zone.equals(nodes.get(other).zone()) && !other.equals(except) ? 1 : 0;
    }
    return count;
  }

  private boolean isMoving(int group) {
    return isLed(group)
        && (replicas.get(group).size() != members.get(group).size()
            || !replicas.get(group).containsAll(members.get(group)));
  }

  private boolean isSettled(int group) {
    return isLed(group)
        && !isMoving(group)
        && replicas.get(group).size() >= REPLICATION_FACTOR
        && replicas.get(group).stream().allMatch(this::isUsable);
  }

  /**
   * Plans moves that rebalance the replicas, and returns whether to split a group. Splitting before
   * moving makes the moves smaller, but adds replicas to the nodes that already have the most. If a
   * member of the group has an unhealthy disk, moves come first, because the split could be
   * delayed.
   */
  private boolean rebalanceOrSplit() {
    if (maySplit(2 * REPLICATION_FACTOR)
        && replicas.get(map.keys().nextToSplit()).stream().allMatch(this::isHealthy)) {
      return true;
    }
    long moving = survey.groups().filter(this::isMoving).count();
    List<Integer> settled =
        new ArrayList<>(survey.groups().filter(this::isSettled).boxed().toList());
    for (; moving < Math.min(MOVES_MAX, nodes.size() / 2); moving++) {
      Optional<Move> best = bestMove(settled);
      if (best.isEmpty()) {
        break;
      }
      settled.remove(Integer.valueOf(best.get().group()));
      drop(best.get().group(), best.get().from());
      add(best.get().group(), best.get().to());
    }
    return incomingBytes.isEmpty() && maySplit(REPLICAS_MAX);
  }

  private boolean maySplit(int replicasMax) {
    KeySpace keys = map.keys();
    int parent = keys.nextToSplit();
    return keys.groups()
            < keys.groupsFor((int) nodes.keySet().stream().filter(this::isUsable).count())
        && isSettled(parent)
        && !replicas.get(keys.groups() - 1).isEmpty()
        && replicas.get(parent).stream().allMatch(node -> count(node) < replicasMax);
  }

  /**
   * A possible move of one replica.
   *
   * @param relievesDisk whether it frees space on a nearly full disk
   * @param countGap how many more replicas the source has than the target
   * @param usageGap how much higher the source's disk usage is than the target's, as a fraction
   */
  private record Move(
      int group,
      Endpoint from,
      Endpoint to,
      int zoneGain,
      boolean relievesDisk,
      int countGap,
      double usageGap) {
    static final Comparator<Move> BY_GAIN =
        Comparator.comparingInt(Move::zoneGain)
            .thenComparing(Move::relievesDisk)
            .thenComparingInt(Move::countGap)
            .thenComparingDouble(Move::usageGap);
  }

  /** The most beneficial move of a replica to a node that is not receiving one already. */
  private Optional<Move> bestMove(List<Integer> settled) {
    List<Endpoint> idle =
        nodes.keySet().stream()
            .filter(node -> !incomingBytes.containsKey(node))
            .sorted(byLoad())
            .toList();
    Set<Endpoint> full =
        nodes.keySet().stream()
            .filter(node -> usage(node, 0) > USAGE_HIGH && !isShrinking(node))
            .collect(Collectors.toSet());
    List<Move> moves = new ArrayList<>();
    for (int group : settled) {
      for (Endpoint from : replicas.get(group)) {
        addMoves(group, from, full.contains(from), idle, moves);
      }
    }
    return moves.stream().max(Move.BY_GAIN);
  }

  /**
   * Collects the beneficial moves of one replica. If a move would only even out replica counts, the
   * search stops at the first feasible target, because the targets are sorted by load.
   */
  private void addMoves(
      int group, Endpoint from, boolean needsSpace, List<Endpoint> targets, List<Move> moves) {
    boolean isMisplaced =
        needsSpace
            || (zoneMates(group, from) > 0
                && zones.stream().anyMatch(zone -> zoneGain(group, from, zone) > 0));
    for (Endpoint to : targets) {
      if (!isMisplaced && count(from) - count(to) <= 1) {
        return;
      }
      Optional<Move> move = move(group, from, to, needsSpace).filter(any -> accepts(to, group));
      move.ifPresent(moves::add);
      if (!isMisplaced && move.isPresent()) {
        return;
      }
    }
  }

  /** Whether a node is about to have more space, because a replica is leaving it. */
  private boolean isShrinking(Endpoint node) {
    return survey
        .groups()
        .anyMatch(
            group ->
                members.get(group).contains(node)
                    && !replicas.get(group).contains(node)
                    && isLed(group));
  }

  /** A move of one replica; empty unless it improves zone spread, disk usage or replica counts. */
  private Optional<Move> move(int group, Endpoint from, Endpoint to, boolean needsSpace) {
    int zoneGain = zoneGain(group, from, nodes.get(to).zone());
    if (zoneGain < 0 || spareBytes(to) <= bytes[group]) {
      return Optional.empty();
    }
    double source = usage(from, 0);
    double target = usage(to, bytes[group]);
    boolean relievesDisk =
        needsSpace && target < USAGE_LOW && source - usage(from, -bytes[group]) >= USAGE_STEP;
    int countGap = weight(group) * (count(from) - count(to));
    boolean evensCounts = countGap > 1 && target < Math.max(USAGE_LOW, source + USAGE_STEP);
    boolean spreads = zoneGain > 0 && target < Math.max(USAGE_HIGH, source + USAGE_STEP);
    return spreads || relievesDisk || evensCounts
        ? Optional.of(new Move(group, from, to, zoneGain, relievesDisk, countGap, source - target))
        : Optional.empty();
  }

  /** The size of the metadata group: odd, because an even size tolerates no additional failure. */
  private static int metadataVoters(int nodes) {
    return nodes < METADATA_VOTERS_MAX ? REPLICATION_FACTOR : METADATA_VOTERS_MAX;
  }

  /** Orders a cluster's initial members so that neighbors are in different zones. */
  static List<RaftMember> ring(List<RaftMember> founders, Map<RaftMember, String> zones) {
    Map<String, Integer> sizes = new HashMap<>();
    Map<RaftMember, Integer> ranks = new HashMap<>(); // within the zone
    founders.stream()
        .sorted(Comparator.comparing(RaftMember::node, BY_NAME))
        .forEach(founder -> ranks.put(founder, sizes.merge(zones.get(founder), 1, Integer::sum)));
    return founders.stream()
        .sorted(Comparator.<RaftMember, Integer>comparing(ranks::get).thenComparing(zones::get))
        .toList();
  }

  /** The initial members of a group in a new cluster: consecutive nodes of the {@link #ring}. */
  static List<RaftMember> founders(int group, List<RaftMember> ring) {
    int size = group == KeySpace.METADATA ? metadataVoters(ring.size()) : REPLICATION_FACTOR;
    return IntStream.range(group, group + Math.min(size, ring.size()))
        .mapToObj(next -> ring.get(next % ring.size()))
        .toList();
  }
}
