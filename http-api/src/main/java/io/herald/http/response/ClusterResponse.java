package io.herald.http.response;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.membership.VoterLinks;
import io.herald.common.text.GoDuration;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The cluster as a node sees it.
 *
 * @param self address of the responding node; empty if it is standalone
 * @param leader with a shared store, the lowest address of a reachable node, which cleans up the
 *     lookup registry; otherwise empty. Shards have their own leaders
 * @param nodes the members as the replicated store sees them; empty with other stores and until
 *     this node knows its cluster, like {@code groups}
 * @param warnings about settings that differ, other clusters, and repairs or removals that cannot
 *     proceed
 * @param site empty with Cassandra, and if the node stores nothing
 * @param format empty if the node stores nothing
 */
@JsonInclude(JsonInclude.Include.NON_ABSENT)
public record ClusterResponse(
    String cluster,
    String self,
    String leader,
    List<MemberResponse> members,
    List<ClusterLayout.Node> nodes,
    List<GroupResponse> groups,
    List<String> warnings,
    Optional<Site> site,
    Optional<Format> format) {
  private static final int REPLICATION_FACTOR = 3;
  private static final int STALLED_SECONDS = 60;
  private static final String LINK_ADVICE =
      "the nodes' logs, and the Raft port and the cluster port in both directions.";

  /** A word of the form {@code host:port}. */
  private static final Pattern ADDRESS = Pattern.compile("(?<![^ (])[^ (=,]+:[0-9]+");

  /**
   * The state of the replicated cluster, or of this node with the embedded store.
   *
   * @param frozen whether a freeze has been started
   * @param superseded whether the site is frozen because a standby has been promoted
   * @param freezePending what that freeze waits for; empty once it is complete
   * @param backup empty unless backups are in use
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record Site(
      boolean frozen, boolean superseded, Optional<String> freezePending, Optional<Backup> backup) {
    private List<String> alerts() {
      List<String> alerts = new ArrayList<>();
      if (superseded) {
        alerts.add(
            "A standby has been promoted, so this site is frozen. Move its clients to the standby, and stop its nodes.");
        return alerts; // its backup has ended too
      } else if (frozen) {
        alerts.add(
            freezePending
                    .map(work -> "The site is being frozen, but " + work + ".")
                    .orElse("The site is frozen.")
                + " It rejects publishes and delivers nothing until you run herald cluster unfreeze.");
      }
      backup.flatMap(Backup::alert).ifPresent(alerts::add);
      return alerts;
    }
  }

  /**
   * The newest stored backup of all topics.
   *
   * @param beganMs when its capture began, since the epoch
   * @param intervalMs the interval of the continuous backup; 0 if there is none
   * @param destinations identifies the directories that have received points
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record Backup(
      long beganMs, long ageMs, long intervalMs, Optional<List<String>> destinations) {
    // HeraldBackupTooOld in alerts.yml has the same limits.
    private static final int MISSED_POINTS_MAX = 3;
    private static final Duration RESTART_TIME = Duration.ofMinutes(2);
    private static final Duration DAILY_AGE_MAX = Duration.ofHours(30);

    private Optional<String> alert() {
      long limit =
          intervalMs > 0
              ? MISSED_POINTS_MAX * intervalMs + RESTART_TIME.toMillis()
              : DAILY_AGE_MAX.toMillis();
      String text =
          "The last stored backup began %s ago. Check %s. If it is no longer used, send DELETE /backup/stored to this node.";
      return Optional.of(
              text.formatted(
                  GoDuration.format(Duration.ofMillis(ageMs).truncatedTo(ChronoUnit.MINUTES)),
                  intervalMs > 0
                      ? "the process that runs herald backup --follow"
                      : "the backup job"))
          .filter(any -> ageMs > limit);
    }
  }

  /**
   * The data format of the shared store, or of this node with the embedded store.
   *
   * @param allowed the newest format that the store may contain; it is in use moments later
   * @param newest the newest format that this node reads
   * @param oldestRelease the oldest major and minor version to which a node can be rolled back
   * @param waitingFor the cluster addresses of the nodes that keep the newest format from being
   *     turned on, because they are unreachable or cannot read it
   */
  public record Format(
      int inUse, int allowed, int newest, String oldestRelease, List<String> waitingFor) {}

  public ClusterResponse {
    members = List.copyOf(members);
  }

  /** Describes a cluster without Raft groups. */
  public ClusterResponse(String cluster, String self, String leader, List<MemberResponse> members) {
    this(
        cluster,
        self,
        leader,
        members,
        List.of(),
        List.of(),
        List.of(),
        Optional.empty(),
        Optional.empty());
  }

  /**
   * Adds a replicated store's layout, which also decides who the other members are.
   *
   * @param topics returns the sorted topics of a group that has a problem
   */
  public ClusterResponse with(ClusterLayout layout, IntFunction<List<String>> topics) {
    if (layout.groups().isEmpty()) {
      return this;
    }
    // A new or upgraded cluster has groups before it has registered its nodes.
    Stream<String> addresses =
        layout.nodes().isEmpty()
            ? members.stream().map(MemberResponse::address)
            : layout.nodes().stream().map(ClusterLayout.Node::address);
    List<MemberResponse> registered =
        Stream.concat(Stream.of(self), addresses)
            .distinct()
            .sorted()
            .map(address -> member(address).orElseGet(() -> MemberResponse.away(address)))
            .toList();
    var known = new ClusterResponse(cluster, self, leader, registered);
    List<GroupResponse> described = new ArrayList<>();
    for (ClusterLayout.Group group : layout.groups()) {
      List<String> affected =
          group.problem().isPresent() ? topics.apply(group.number()) : List.of();
      GroupResponse plain = GroupResponse.of(group, affected);
      described.add(plain.tolerating(Math.max(0, known.spareReplicas(plain))));
    }
    // Without the metadata group, its last warnings are stale, and their advice cannot be followed.
    List<String> current = described.get(0).problem().isEmpty() ? layout.warnings() : List.of();
    return new ClusterResponse(
        cluster, self, leader, registered, layout.nodes(), described, current, site, format);
  }

  /** Adds warnings, which are more urgent than the existing ones. */
  public ClusterResponse withWarnings(List<String> more) {
    List<String> all = Stream.concat(more.stream(), warnings.stream()).toList();
    return new ClusterResponse(cluster, self, leader, members, nodes, groups, all, site, format);
  }

  public ClusterResponse withSite(Optional<Site> state) {
    return new ClusterResponse(
        cluster, self, leader, members, nodes, groups, warnings, state, format);
  }

  public ClusterResponse withFormat(Optional<Format> data) {
    return new ClusterResponse(cluster, self, leader, members, nodes, groups, warnings, site, data);
  }

  public Optional<Backup> lastBackup() {
    return site.flatMap(Site::backup);
  }

  /** This response for a caller that may not see all topics. */
  public ClusterResponse withoutTopics() {
    List<GroupResponse> bare = groups.stream().map(GroupResponse::withoutTopics).toList();
    return new ClusterResponse(cluster, self, leader, members, nodes, bare, warnings, site, format);
  }

  /** The member at a cluster address. */
  public Optional<MemberResponse> member(String address) {
    return members.stream().filter(each -> each.address().equals(address)).findFirst();
  }

  /** The name of the node at a cluster address, or the address unless the name is unique. */
  public String nameOf(String address) {
    return member(address)
        .map(MemberResponse::displayName)
        .filter(name -> members.stream().filter(each -> each.name().equals(name)).count() == 1)
        .orElse(address);
  }

  /** What a node reports about its replica; empty if it has none or is unreachable. */
  public Optional<ReplicaSummary> replica(String address, int group) {
    return member(address).filter(MemberResponse::reachable).stream()
        .flatMap(member -> member.replicas().stream())
        .filter(each -> each.group() == group)
        .findFirst();
  }

  /** The cluster addresses of the nodes that a recovery must name as lost. */
  public List<String> silentNodes() {
    return nodes.stream()
        .filter(node -> !node.responsive())
        .map(ClusterLayout.Node::address)
        .toList();
  }

  /** The numbers of the groups without a quorum. */
  public List<Integer> unavailableGroups() {
    return groups.stream()
        .filter(group -> group.problem().isPresent())
        .map(GroupResponse::number)
        .toList();
  }

  /**
   * The fewest in-sync replicas of any message; empty without Raft groups. It is three only if
   * every such group survives another failure.
   */
  public OptionalInt inSyncReplicas() {
    return groups.stream()
        .filter(GroupResponse::hasMessages)
        .mapToInt(
            group ->
                Math.min(inSyncReplicas(group), spareReplicas(group) > 0 ? REPLICATION_FACTOR : 2))
        .min();
  }

  private int inSyncReplicas(GroupResponse group) {
    return (int) group.survivors().stream().filter(address -> isInSync(address, group)).count();
  }

  /** Without a leader, there is nothing to be in sync with, and every surviving replica counts. */
  private boolean isInSync(String address, GroupResponse group) {
    return group.leader().map(address::equals).orElse(true)
        || replica(address, group.number()).filter(ReplicaSummary::inSync).isPresent();
  }

  /** What is wrong with the site and its replicas, most urgent first, as sentences. */
  public List<String> replicationAlerts() {
    List<String> alerts = new ArrayList<>(outages());
    site.map(Site::alerts).ifPresent(alerts::addAll);
    warnings.forEach(warning -> alerts.add(sentence(warning)));
    alerts.addAll(linkWarnings());
    alerts.addAll(stallWarnings());
    underReplicationWarning().ifPresent(alerts::add);
    return alerts.stream().map(this::withNames).toList();
  }

  /** Replaces cluster addresses with node names, except in the options of a command. */
  public String withNames(String text) {
    return ADDRESS
        .matcher(text)
        .replaceAll(found -> Matcher.quoteReplacement(nameOf(found.group())));
  }

  /** One paragraph for all groups that are unavailable for the same reason. */
  private List<String> outages() {
    Map<String, List<GroupResponse>> byReason = new LinkedHashMap<>();
    for (GroupResponse group : groups) {
      group
          .problem()
          .map(problem -> problem.replace(label(group), ""))
          .ifPresent(key -> byReason.computeIfAbsent(key, any -> new ArrayList<>()).add(group));
    }
    return byReason.values().stream().map(ClusterResponse::outage).toList();
  }

  private static String label(GroupResponse group) {
    return "Raft group " + group.number();
  }

  private static String outage(List<GroupResponse> alike) {
    GroupResponse first = alike.get(0);
    String problem = first.problem().orElseThrow();
    if (alike.size() > 1) {
      List<String> numbers = alike.stream().map(each -> Integer.toString(each.number())).toList();
      problem =
          problem.replace(label(first), "each of the Raft groups " + String.join(", ", numbers));
    }
    List<String> topics =
        alike.stream().flatMap(each -> each.topics().stream()).distinct().toList();
    int unlisted = alike.stream().mapToInt(each -> each.topicCount() - each.topics().size()).sum();
    return topics.isEmpty()
        ? sentence(problem)
        : "Unavailable topics: %s. %s"
            .formatted(GroupResponse.summary(topics, topics.size() + unlisted), sentence(problem));
  }

  /** The nodes that are not reachable, followed by the {@link #replicationAlerts}. */
  public List<String> alerts() {
    Stream<String> absent =
        members.stream()
            .filter(member -> !member.reachable())
            .map(member -> member.absence(nameOf(member.address())));
    return Stream.concat(absent, replicationAlerts().stream()).toList();
  }

  /** A member's status, followed by the store's plan for it unless it stays. */
  public String stateOf(MemberResponse member) {
    return nodes.stream()
        .filter(node -> node.address().equals(member.address()))
        .filter(node -> node.state() != ClusterLayout.NodeState.ACTIVE)
        .map(node -> member.status() + ", " + node.state().name().toLowerCase(Locale.ROOT))
        .findFirst()
        .orElse(member.status());
  }

  /** Adds no period after a command's option, where it would be copied along. */
  public static String sentence(String text) {
    String end = text.endsWith(".") || text.startsWith("--", text.lastIndexOf(' ') + 1) ? "" : ".";
    return Character.toUpperCase(text.charAt(0)) + text.substring(1) + end;
  }

  private Optional<String> underReplicationWarning() {
    List<String> numbers =
        groups.stream()
            .filter(group -> group.problem().isEmpty() && spareReplicas(group) <= 0)
            .map(group -> Integer.toString(group.number()))
            .toList();
    String subject = numbers.size() == 1 ? "Raft group %s is" : "Raft groups %s are";
    return numbers.isEmpty()
        ? Optional.empty()
        : Optional.of(
            subject.formatted(String.join(", ", numbers))
                + " under-replicated: do not stop another node.");
  }

  /** How many more of the group's voters can fail; negative without a quorum that is in sync. */
  private int spareReplicas(GroupResponse group) {
    return VoterLinks.of(group.replicas()).failuresTolerated(address -> isInSync(address, group));
  }

  /**
   * The groups in which the responding node votes, and whose other voters are no quorum that is in
   * sync.
   *
   * @param stays whether the node at a cluster address will keep running
   */
  public List<GroupResponse> groupsThatNeedSelf(Predicate<String> stays) {
    return groups.stream()
        .filter(group -> group.voters().stream().anyMatch(voter -> voter.address().equals(self)))
        .filter(
            group ->
                VoterLinks.of(group.replicas())
                        .failuresTolerated(
                            it -> !it.equals(self) && stays.test(it) && isInSync(it, group))
                    < 0)
        .toList();
  }

  /** The outage that stopping the responding node would cause; empty if it causes no new one. */
  public Optional<String> outageWithoutSelf(Predicate<String> stays) {
    List<GroupResponse> lost =
        groupsThatNeedSelf(stays).stream()
            .filter(group -> VoterLinks.of(group.replicas()).failuresTolerated(any -> true) >= 0)
            .toList();
    String text =
        "stopping node %s would leave %s without a quorum, because other replicas are down,"
            + " stopping, cut off or behind. %s until those replicas are back";
    return Optional.of(
            text.formatted(
                nameOf(self),
                (lost.size() == 1 ? "Raft group " : "Raft groups ")
                    + String.join(", ", lost.stream().map(group -> "" + group.number()).toList()),
                lost.stream().anyMatch(GroupResponse::hasMessages)
                    ? "All topics stored there would be unavailable"
                    : "No node could be added, removed or repaired"))
        .filter(any -> !lost.isEmpty());
  }

  /** Names the running nodes that share a group and cannot reach each other. */
  private List<String> linkWarnings() {
    Set<String> cut = new TreeSet<>();
    Map<String, Set<String>> isolated = new TreeMap<>();
    for (GroupResponse group : groups) {
      VoterLinks links = VoterLinks.of(group.replicas());
      List<ClusterLayout.Replica> running =
          links.voters().stream().filter(it -> isReachable(it) || !links.isIsolated(it)).toList();
      for (ClusterLayout.Replica one : running) {
        for (ClusterLayout.Replica other :
            links.cutFrom(one).stream().filter(running::contains).toList()) {
          if (links.isIsolated(one)) {
            isolated.computeIfAbsent(one.address(), any -> new TreeSet<>()).add(other.address());
          } else if (!links.isIsolated(other) && one.address().compareTo(other.address()) < 0) {
            cut.add(
                "Nodes %s and %s cannot reach each other. Check %s"
                    .formatted(one.address(), other.address(), LINK_ADVICE));
          }
        }
      }
    }
    List<String> all = new ArrayList<>(cut);
    isolated.forEach(
        (node, others) ->
            all.add(
                "Node %s has no working link to %s. Unless it is starting, check %s"
                    .formatted(node, String.join(" or ", others), LINK_ADVICE)));
    return all;
  }

  private boolean isReachable(ClusterLayout.Replica replica) {
    return member(replica.address()).filter(MemberResponse::reachable).isPresent();
  }

  /** A warning for each replica that is out of sync and has made no progress for a minute. */
  private List<String> stallWarnings() {
    List<Integer> unavailable = unavailableGroups();
    List<String> stalls = new ArrayList<>();
    for (MemberResponse member : members) {
      for (ReplicaSummary replica : member.replicas()) {
        if (member.reachable()
            && replica.stalledSeconds() >= STALLED_SECONDS
            && !unavailable.contains(replica.group())) {
          stalls.add(
              "The replica of Raft group %d on node %s has made no progress for %d s (%s): see its log."
                  .formatted(
                      replica.group(),
                      member.displayName(),
                      replica.stalledSeconds(),
                      replica.leader().isEmpty()
                          ? "no leader"
                          : "lag: " + replica.lag() + " entries"));
        }
      }
    }
    return stalls;
  }
}
