package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Builds surveys for tests of single rules. Moves and splits complete at once, without Raft. */
final class SurveyedCluster {
  static final long DISK_BYTES = 1000;
  static final Duration REPLACE_AFTER = Duration.ofMinutes(10);

  final Map<RaftMember, String> zones = new LinkedHashMap<>();
  final Map<Endpoint, Duration> silences = new HashMap<>();
  final Map<RaftMember, Long> foreignBytes = new HashMap<>();
  final Map<RaftMember, Integer> archives = new HashMap<>(); // their IDs
  final List<List<RaftMember>> members = new ArrayList<>(); // by group
  private final Cluster cluster;
  ClusterMap map;
  long groupBytes = 1;
  long reserveBytes;
  int added;

  /** Replaces or hides the status of a replica. */
  Function<ReplicaStatus, Optional<ReplicaStatus>> report = Optional::of;

  /** Bootstraps a cluster; see {@link #add}. */
  SurveyedCluster(String letters) {
    add(letters);
    cluster =
        Cluster.begin(
            "herald", member(0), Placement.ring(List.copyOf(zones.keySet()), zones), added);
    map = cluster.initialMap();
    map.groups().forEach(group -> members.add(group.founders()));
    decide(false);
  }

  static Endpoint node(int number) {
    return new Endpoint("10.0.0." + number, 4550);
  }

  static RaftMember member(int number) {
    return new RaftMember("disk" + number, node(number));
  }

  /** Starts a node for each letter, which is its zone; a hyphen means none. */
  void add(String letters) {
    for (int i = 0; i < letters.length(); i++) {
      zones.put(member(added++), letters.substring(i, i + 1).replace("-", ""));
    }
  }

  void lose(int... numbers) {
    Arrays.stream(numbers).forEach(number -> silences.put(node(number), REPLACE_AFTER));
  }

  /** The number of a node's replicas with messages. */
  int replicas(RaftMember member) {
    return (int) members.stream().skip(1).filter(group -> group.contains(member)).count();
  }

  ReplicaStatus part(
      int group,
      RaftMember self,
      boolean leads,
      List<RaftMember> all,
      List<RaftMember> leaving,
      long term) {
    var content = new ReplicaStatus.Content(term, 9, group == 0 ? 0 : groupBytes, 100, true);
    return new ReplicaStatus(
        group,
        map.group(group).id(),
        self,
        9,
        leads,
        all,
        List.of(),
        leaving,
        1,
        Map.of(),
        content);
  }

  /** A follower like the given one, with another content. */
  static ReplicaStatus with(ReplicaStatus part, ReplicaStatus.Content content) {
    return new ReplicaStatus(
        part.number(),
        part.id(),
        part.self(),
        -1,
        false,
        part.members(),
        List.of(),
        List.of(),
        part.since(),
        Map.of(),
        content);
  }

  DiskIdentity identity(RaftMember self) {
    var own =
        new DiskIdentity(
            self,
            0,
            Optional.of(cluster),
            Optional.of(map),
            Map.of(),
            Set.of(),
            Optional.empty(),
            0,
            Optional.empty());
    for (ClusterMap.Group group : map.groups()) {
      own = members.get(group.number()).contains(self) ? own.joining(group) : own;
    }
    return own;
  }

  private boolean isUp(RaftMember member) {
    return !silences.containsKey(member.node());
  }

  Survey survey() {
    Map<Endpoint, NodeStatus> statuses = new LinkedHashMap<>();
    zones.keySet().stream()
        .filter(this::isUp)
        .forEach(self -> statuses.put(self.node(), status(self)));
    return new Survey(map, statuses);
  }

  private NodeStatus status(RaftMember self) {
    DiskIdentity own = identity(self);
    List<ReplicaStatus> parts = new ArrayList<>();
    for (int group : own.claims().keySet()) {
      List<RaftMember> all = members.get(group);
      List<RaftMember> up = all.stream().filter(this::isUp).toList();
      boolean leads = 2 * up.size() > all.size() && up.get(0).equals(self);
      report.apply(part(group, self, leads, all, List.of(), 1)).ifPresent(parts::add);
    }
    long free = DISK_BYTES - foreignBytes.getOrDefault(self, 0L) - replicas(self) * groupBytes;
    return own.status(
            "herald",
            zones.get(self),
            Optional.of(new DiskStatus(DISK_BYTES, Math.max(0, free), reserveBytes, false)),
            parts,
            Set.of())
        .with(activity(self, parts));
  }

  private NodeStatus.Activity activity(RaftMember self, List<ReplicaStatus> parts) {
    Map<Integer, KnownLeader> leaders = new HashMap<>();
    parts.forEach(part -> leaders.put(part.number(), new KnownLeader(self, 1)));
    Set<Endpoint> contacts = new HashSet<>();
    zones.keySet().stream()
        .filter(other -> !other.equals(self))
        .forEach(other -> contacts.add(other.node()));
    var health =
        new NodeHealth(NodeHealth.Condition.HEALTHY, "", NodeHealth.INITIAL.disk(), contacts);
    return new NodeStatus.Activity(
        leaders, health, Set.of(), "", archives.getOrDefault(self, 0), Set.of(), false);
  }

  /** Runs one round of the controller. */
  void decide(boolean isCalm) {
    map = Placement.plan(survey(), silences, REPLACE_AFTER, isCalm).map();
  }

  Placement.Plan plan() {
    return Placement.plan(survey(), silences, REPLACE_AFTER, false);
  }

  List<String> warnings() {
    return plan().warnings();
  }

  /** The target of each pending move of a replica with messages. */
  List<Endpoint> targets() {
    Survey survey = survey();
    return survey
        .groups()
        .skip(1)
        .boxed()
        .flatMap(
            group ->
                map.assignment().of(group).stream()
                    .filter(node -> !survey.presumedNodes(group).contains(node)))
        .toList();
  }

  /** Carries out plans until there is nothing to do, and returns the number of copied replicas. */
  int settle() {
    int copied = 0;
    for (int round = 0; round < 200; round++) {
      List<List<RaftMember>> before = List.copyOf(members);
      decide(true);
      for (int group = 0; group < members.size(); group++) {
        List<RaftMember> next =
            map.assignment().of(group).stream()
                .map(node -> map.node(node).orElseThrow().member())
                .toList();
        List<RaftMember> old = members.set(group, next);
        copied += group == 0 ? 0 : (int) next.stream().filter(any -> !old.contains(any)).count();
      }
      int parent = map.keys().nextToSplit();
      if (map.wantsSplit(parent)) {
        map = map.split(members.get(parent));
        members.add(members.get(parent));
      }
      if (members.equals(before)) {
        return copied;
      }
    }
    throw new AssertionError("the placement oscillates: " + map.assignment());
  }
}
