package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import io.herald.cluster.membership.VoterLinks;
import io.herald.config.Endpoint;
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
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The state of the Raft groups, according to the cluster map and the nodes' statuses. Immutable.
 */
public final class Survey {
  private static final Comparator<ReplicaStatus> BY_LOG =
      Comparator.comparing(ReplicaStatus::content, ReplicaStatus.Content.BY_RECENCY);

  private final ClusterMap map;
  private final Map<Endpoint, NodeStatus> statuses;
  private final Map<UUID, List<ReplicaStatus>> replicas;

  /** Pass only statuses of this cluster's current nodes. A node without a status counts as down. */
  public Survey(ClusterMap map, Map<Endpoint, NodeStatus> statuses) {
    this.map = map;
    this.statuses = statuses;
    this.replicas =
        statuses.values().stream()
            .flatMap(status -> status.replicas().stream())
            .collect(Collectors.groupingBy(ReplicaStatus::id));
  }

  public ClusterMap map() {
    return map;
  }

  public Map<Endpoint, NodeStatus> statuses() {
    return statuses;
  }

  IntStream groups() {
    return IntStream.range(0, map.groups().size());
  }

  /** The running replicas of a group. */
  public List<ReplicaStatus> replicas(int group) {
    return replicas.getOrDefault(map.group(group).id(), List.of());
  }

  public Optional<ReplicaStatus> leader(int group) {
    return Admission.leader(replicas(group));
  }

  private Optional<ReplicaStatus> newest(int group) {
    return leader(group)
        .or(
            () ->
                replicas(group).stream()
                    .filter(replica -> !replica.members().isEmpty())
                    .max(BY_LOG));
  }

  /** A group's members according to its newest running replica; empty if none is running. */
  public Optional<List<RaftMember>> members(int group) {
    return newest(group).map(ReplicaStatus::members);
  }

  /** A group's members if known, or else an estimate. Never base an irreversible step on this. */
  List<RaftMember> presumedMembers(int group) {
    return members(group).orElseGet(() -> expectedMembers(group));
  }

  /** Whether a group's leader confirms that the group no longer depends on the given member. */
  boolean hasReleased(int group, RaftMember disk) {
    return leader(group).filter(replica -> replica.hasReleased(disk)).isPresent();
  }

  /** Whether the leaders of all groups confirm that they no longer depend on the given member. */
  boolean isReleased(RaftMember disk) {
    return groups().allMatch(group -> hasReleased(group, disk));
  }

  private List<RaftMember> expectedMembers(int group) {
    List<RaftMember> founders = map.group(group).founders();
    List<RaftMember> assigned =
        map.assignment().of(group).stream()
            .flatMap(node -> map.node(node).stream())
            .map(Assignment.Node::member)
            .toList();
    boolean isStarting =
        statuses.values().stream()
            .anyMatch(
                node ->
                    node.recovering().contains(group)
                        || claim(node, group).filter(Claim::founds).isPresent());
    return isStarting || assigned.isEmpty() ? founders : assigned;
  }

  List<Endpoint> presumedNodes(int group) {
    return addresses(presumedMembers(group).stream());
  }

  private static List<Endpoint> addresses(Stream<RaftMember> members) {
    return members.map(RaftMember::node).distinct().sorted(Placement.BY_NAME).toList();
  }

  /** The nodes that have a replica of a group, should have one, or had one at their last report. */
  public Set<Endpoint> involved(int group) {
    Set<Endpoint> all = new HashSet<>(presumedNodes(group));
    all.addAll(map.assignment().of(group));
    replicas(group).forEach(replica -> all.add(replica.self().node()));
    return all;
  }

  long bytes(int group) {
    return replicas(group).stream()
        .mapToLong(replica -> replica.content().bytes())
        .reduce(0, Math::max);
  }

  /**
   * Whether a group's size is known: all its replicas, or one complete replica, have measured it.
   */
  boolean isMeasured(int group) {
    List<ReplicaStatus.Content> all = replicas(group).stream().map(ReplicaStatus::content).toList();
    return all.stream().allMatch(each -> each.bytes() >= 0)
        || all.stream().anyMatch(each -> each.bytes() >= 0 && each.complete());
  }

  /**
   * The running nodes that have not read from the archive that most replicas use. These nodes may
   * be unable to deliver archived messages, so they lead a group only if no other node can.
   */
  public static List<Endpoint> withoutArchive(Map<Endpoint, NodeStatus.Activity> nodes) {
    Map<Integer, Long> readers =
        nodes.values().stream()
            .filter(node -> node.archiveId() != 0)
            .collect(
                Collectors.groupingBy(
                    NodeStatus.Activity::archiveId,
                    Collectors.summingLong(
                        node ->
                            node.leaders().keySet().stream()
                                .filter(group -> group != KeySpace.METADATA)
                                .count())));
    long most = readers.values().stream().max(Comparator.naturalOrder()).orElse(0L);
    return nodes.keySet().stream()
        .filter(node -> readers.getOrDefault(nodes.get(node).archiveId(), 0L) < most)
        .sorted(Placement.BY_NAME)
        .toList();
  }

  /** Whether the node at a member's address responds and still has that member's disk. */
  boolean responds(RaftMember disk) {
    NodeStatus status = statuses.get(disk.node());
    return status != null && status.self().equals(disk);
  }

  /** Whether a group has a leader, and a running node is building a replica of it. */
  boolean isCopying(int group) {
    return leader(group).stream()
        .anyMatch(
            leader ->
                replicas(group).stream()
                    .anyMatch(
                        replica ->
                            !leader.hasMember(replica.self()) && map.wants(group, replica.self())));
  }

  /** Whether a node responds and has not stopped replicating. */
  boolean isUp(Endpoint node) {
    return statuses.containsKey(node) && !statuses.get(node).isDown();
  }

  /** One sentence for each node that reports a slow, stalled or failing disk. */
  public List<String> diskProblems() {
    return statuses.keySet().stream()
        .sorted(Placement.BY_NAME)
        .flatMap(
            node ->
                statuses
                    .get(node)
                    .activity()
                    .health()
                    .diskProblem()
                    .map(problem -> "Node " + node + " " + problem)
                    .stream())
        .toList();
  }

  /** The condition of a node that responds. */
  NodeHealth.Condition condition(Endpoint node) {
    return statuses.get(node).activity().health().condition();
  }

  /**
   * The most recent Raft log that the given members have of a group. Every committed entry is in
   * that log, unless all of its copies are lost.
   *
   * @return empty until each of the members has reported its log, or that it has none
   */
  public Optional<ReplicaStatus.Content> mostRecentLog(int group, List<RaftMember> members) {
    List<ReplicaStatus.Content> logs = new ArrayList<>(List.of(ReplicaStatus.Content.UNKNOWN));
    for (RaftMember member : members) {
      Optional<ReplicaStatus> replica =
          replicas(group).stream().filter(each -> each.self().equals(member)).findFirst();
      if (replica.isEmpty() && mayHaveLog(member, group)) {
        return Optional.empty();
      }
      replica.ifPresent(its -> logs.add(its.content()));
    }
    return logs.stream().max(ReplicaStatus.Content.BY_RECENCY);
  }

  private boolean mayHaveLog(RaftMember member, int group) {
    NodeStatus node = statuses.get(member.node());
    return node == null
        ? !map.removed().contains(member)
        : node.self().equals(member)
            && !node.quarantined().contains(group)
            && claim(node, group).isPresent();
  }

  Optional<Claim> claim(NodeStatus node, int group) {
    return Optional.ofNullable(node.claims().get(group))
        .filter(claim -> claim.id().equals(map.group(group).id()));
  }

  /** Whether a member can vote in the group now, or once it has applied a split or a recovery. */
  private boolean canVote(RaftMember member, int group) {
    NodeStatus node = statuses.get(member.node());
    if (!isUp(member.node()) || !node.self().equals(member) || node.quarantined().contains(group)) {
      return false;
    }
    if (node.activity().suspectTails().contains(group)
        && leader(group).isEmpty()
        && mostRecentLog(group, presumedMembers(group)).isEmpty()) {
      return false;
    }
    return replicas(group).stream()
            .anyMatch(replica -> replica.self().equals(member) && votes(replica))
        || claim(node, group).filter(Claim::founds).isPresent()
        || node.recovering().contains(group)
        || Claim.covering(node.claims(), map.keys(), group)
            .filter(parent -> canVote(member, parent) && hasQuorum(parent))
            .isPresent();
  }

  /** Whether a replica would vote for a candidate that can win; see {@code VoteHandler}. */
  private boolean votes(ReplicaStatus replica) {
    List<ReplicaStatus> all = replicas(replica.number());
    if (leader(replica.number()).isPresent()) {
      return true;
    } else if (replica.content().lastIndex() < 0) { // an empty replica knows only the first members
      ReplicaStatus longest = Collections.max(all, BY_LOG);
      return all.stream()
          .anyMatch(
              other ->
                  replica.members().contains(other.self()) && BY_LOG.compare(other, longest) == 0);
    }
    return all.stream().anyMatch(other -> mayStand(other) && BY_LOG.compare(other, replica) >= 0);
  }

  /** Ratis does not let a leaving member stand for election, even if it has the longest log. */
  private static boolean mayStand(ReplicaStatus replica) {
    return replica.members().contains(replica.self())
        && !replica.leaving().contains(replica.self());
  }

  /**
   * Whether a group can elect a leader. During a membership change, this requires a majority of
   * both the old and the new members.
   */
  public boolean hasQuorum(int group) {
    Optional<ReplicaStatus> candidate =
        leader(group).or(() -> replicas(group).stream().filter(Survey::mayStand).max(BY_LOG));
    return hasMajorities(group, newest(group))
        && (candidate.isEmpty() || hasMajorities(group, candidate));
  }

  private boolean hasMajorities(int group, Optional<ReplicaStatus> view) {
    List<RaftMember> members =
        view.map(ReplicaStatus::members).orElseGet(() -> expectedMembers(group));
    return hasMajority(group, members, view.map(ReplicaStatus::joining).orElse(List.of()))
        && hasMajority(group, members, view.map(ReplicaStatus::leaving).orElse(List.of()));
  }

  private boolean hasMajority(int group, List<RaftMember> members, List<RaftMember> except) {
    List<RaftMember> voters = members.stream().filter(each -> !except.contains(each)).toList();
    return 2 * voters.stream().filter(voter -> canVote(voter, group)).count() > voters.size();
  }

  /** Why a group cannot serve requests, and how to fix that; empty if it only needs an election. */
  public Optional<String> problem(int group) {
    List<RaftMember> members = presumedMembers(group);
    if (hasQuorum(group)) {
      return members.size() > 1
          ? Optional.empty()
          : Optional.of(
              "Raft group %d has only one replica, on %s, and is unavailable until it has a second%s"
                  .formatted(
                      group,
                      members.get(0).node(),
                      statuses.size() > 1
                          ? ""
                          : ". Start another node with an empty data directory"));
    }
    List<Endpoint> down =
        map.nodes().stream().map(Assignment.Node::address).filter(node -> !isUp(node)).toList();
    if (members(group).isEmpty() && !down.isEmpty()) { // any down node may have received a replica
      return Optional.of(
          "Raft group %d has no quorum: no replica is online, and its data may be on any node that is down. %s"
              .formatted(group, advice(down)));
    }
    List<Endpoint> surviving = addresses(members.stream().filter(each -> canVote(each, group)));
    List<Endpoint> missing = addresses(members.stream().filter(each -> !canVote(each, group)));
    return Optional.of(
        "Raft group %d has no quorum: a majority of its replicas is unavailable (on %s), and %s. %s"
            .formatted(
                group,
                Admission.names(missing, " and "),
                surviving.isEmpty()
                    ? "none is online"
                    : "its data survives on " + Admission.names(surviving, " and "),
                advice(missing)));
  }

  private String advice(List<Endpoint> missing) {
    List<Endpoint> down = missing.stream().filter(node -> !isUp(node)).toList();
    String lost =
        Stream.concat(down.stream(), map.nodes().stream().map(Assignment.Node::address))
            .filter(node -> !isUp(node))
            .map(Endpoint::toString)
            .distinct()
            .sorted()
            .collect(Collectors.joining(","));
    String command = "herald cluster recover" + (lost.isEmpty() ? "" : " --lost=" + lost);
    return down.isEmpty()
        ? "Their disks are new or damaged. If the old disks are lost, run " + command
        : "Restart or reconnect %s. If the data there is lost permanently, run %s"
            .formatted(Admission.names(down, " or "), command);
  }

  /** Describes the cluster that this node is waiting to join, from the statuses of its nodes. */
  public static ClusterLayout layoutAmong(Map<Endpoint, NodeStatus> answers) {
    return answers.values().stream()
        .filter(answer -> answer.cluster().isPresent() && answer.map().isPresent())
        .findFirst()
        .map(
            first -> {
              Map<Endpoint, NodeStatus> members = new HashMap<>(answers);
              members.values().removeIf(other -> !other.clusterId().equals(first.clusterId()));
              return new Survey(first.map().orElseThrow(), members).layout();
            })
        .orElse(ClusterLayout.NONE);
  }

  private ClusterLayout layout() {
    return new ClusterLayout(
        map.nodes().stream().map(node -> layout(node, Duration.ZERO)).toList(),
        groups()
            .mapToObj(
                group ->
                    layout(
                        group, leader(group).map(replica -> replica.self().node()), problem(group)))
            .toList(),
        List.of());
  }

  public ClusterLayout.Group layout(
      int group, Optional<Endpoint> leader, Optional<String> problem) {
    return new ClusterLayout.Group(
        group,
        KeySpace.hasMessages(group),
        leader.map(Endpoint::toString),
        replicaLayouts(group),
        bytes(group),
        problem);
  }

  /** The links between the voters of each group. */
  public List<VoterLinks> links() {
    return groups().mapToObj(group -> VoterLinks.of(replicaLayouts(group))).toList();
  }

  /**
   * The responding nodes that report a missing link to another responding voter of a group. Their
   * statuses should be refreshed often, so that a new or repaired link counts at once.
   */
  public List<Endpoint> withMissingLinks() {
    return groups()
        .mapToObj(group -> presumedNodes(group).stream().filter(statuses::containsKey).toList())
        .flatMap(nodes -> nodes.stream().filter(node -> !unreachable(node, nodes).isEmpty()))
        .distinct()
        .toList();
  }

  /** The peers that a responding node reliably reaches. */
  Set<Endpoint> contacts(Endpoint node) {
    return statuses.get(node).activity().health().contacts();
  }

  private List<String> unreachable(Endpoint node, List<Endpoint> among) {
    return among.stream()
        .filter(other -> statuses.containsKey(node) && !other.equals(node))
        .filter(other -> !contacts(node).contains(other))
        .map(Endpoint::toString)
        .toList();
  }

  private List<ClusterLayout.Replica> replicaLayouts(int group) {
    List<Endpoint> nodes =
        Stream.concat(
                presumedNodes(group).stream(),
                map.assignment().of(group).stream().filter(node -> map.node(node).isPresent()))
            .distinct()
            .toList();
    return nodes.stream().map(node -> replica(group, node, unreachable(node, nodes))).toList();
  }

  private ClusterLayout.Replica replica(int group, Endpoint node, List<String> unreachable) {
    Optional<ReplicaStatus> replica =
        replicas(group).stream().filter(each -> each.self().node().equals(node)).findFirst();
    int all = ReplicaStatus.Content.ALL_COPIED;
    int copied = replica.map(own -> own.content().copiedPercent()).orElse(all);
    if (!replica
        .map(own -> presumedMembers(group).contains(own.self()))
        .orElse(presumedNodes(group).contains(node))) {
      boolean hasData =
          replica.filter(own -> copied < all || own.content().lastIndex() >= 0).isPresent();
      return new ClusterLayout.Replica(
          node.toString(),
          ReplicaState.ADDING,
          replica.isPresent(),
          hasData ? Math.min(copied, all - 1) : 0,
          unreachable);
    }
    List<Endpoint> assigned = map.assignment().of(group);
    boolean stays = assigned.isEmpty() || assigned.contains(node);
    return new ClusterLayout.Replica(
        node.toString(),
        stays ? ReplicaState.MEMBER : ReplicaState.REMOVING,
        replica.isPresent(),
        copied,
        unreachable);
  }

  public ClusterLayout.Node layout(Assignment.Node node, Duration silence) {
    Optional<DiskStatus> disk = disk(node.address());
    return new ClusterLayout.Node(
        node.address().toString(),
        node.zone(),
        node.state(),
        statuses.containsKey(node.address()),
        silence.toSeconds(),
        disk.map(DiskStatus::freeBytes).orElse(0L),
        disk.map(DiskStatus::totalBytes).orElse(0L));
  }

  Optional<DiskStatus> disk(Endpoint node) {
    return Optional.ofNullable(statuses.get(node)).flatMap(NodeStatus::disk);
  }
}
