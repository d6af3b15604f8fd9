package io.herald.multijvm.faults.harness;

import io.herald.multijvm.faults.history.History;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Finds unplanned disruptions in the logs of nodes that share a store. On a busy machine, nodes
 * lose leases and contact with each other. With replication, only the log shows that a shard has a
 * new leader, which redelivers the messages in flight.
 */
public final class LoggedDisruptions {
  private static final Pattern LINE =
      Pattern.compile("(?m)^\\[herald] (\\S+ \\S+)\\.\\d+ (\\w+: \\w+): .*");
  private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss");
  private static final Pattern TROUBLE =
      Pattern.compile(
          "WARN: (Sessions|LeaseLeadership|ShardHost|Peers|StoreErrorLog|CassandraHealth)");
  private static final Pattern TRANSFER =
      Pattern.compile("INFO: (Raft|Lease)Leadership: .*leadership of");
  private static final Pattern ELECTION =
      Pattern.compile("(Raft group \\d+): \\S+ is the leader in term \\d+");

  /** A disruption is logged no later than when a lease expires. */
  private static final long NOTICED_MILLIS = 8_000;

  /** The time allowed for a partition to move. */
  private static final long AFTERMATH_MILLIS = 20_000;

  private LoggedDisruptions() {}

  private static long time(MatchResult line) {
    LocalDateTime time = LocalDateTime.parse(line.group(1), TIME);
    return time.atZone(ZoneId.systemDefault()).toInstant().toEpochMilli();
  }

  /** The number of terms with a leader in each Raft group, by the group's name. */
  public static Map<String, Long> elections(TestCluster cluster) {
    return cluster.nodes().stream()
        .flatMap(node -> ELECTION.matcher(node.logOfAllLives()).results())
        .map(line -> Map.entry(line.group(1), line.group()))
        .distinct()
        .collect(Collectors.groupingBy(Map.Entry::getKey, Collectors.counting()));
  }

  /** True if a node got no response from Cassandra around this time, in epoch milliseconds. */
  public static boolean wasCassandraAway(TestCluster cluster, long at) {
    return cluster.nodes().stream()
        .flatMap(node -> LINE.matcher(node.logOfAllLives()).results())
        .filter(line -> line.group(2).equals("WARN: CassandraHealth"))
        .map(LoggedDisruptions::time)
        .anyMatch(logged -> logged - NOTICED_MILLIS <= at && at <= logged + AFTERMATH_MILLIS);
  }

  /**
   * Adds the disruptions logged since {@code from}, in epoch milliseconds, to the history.
   *
   * @return the number of elections that neither a fault nor a transfer explains
   */
  public static int tell(TestCluster cluster, History history, long from) {
    if (!cluster.shape().isShared()) {
      return 0;
    }
    return tell(cluster.nodes().stream().map(ClusterNode::logOfAllLives).toList(), history, from);
  }

  /** The same for the logs of nodes that share a store. */
  public static int tell(List<String> logs, History history, long from) {
    List<MatchResult> lines = logs.stream().flatMap(log -> LINE.matcher(log).results()).toList();
    List<Long> transfers =
        lines.stream()
            .filter(line -> TRANSFER.matcher(line.group()).find())
            .map(LoggedDisruptions::time)
            .toList();
    transfers.forEach(at -> history.moved(at - NOTICED_MILLIS, at + AFTERMATH_MILLIS));
    Set<String> elections = new HashSet<>();
    for (MatchResult line : lines) {
      long at = time(line);
      if (at < from || history.isFaulty(at, at + 1000)) { // the time is in whole seconds
        continue;
      }
      Matcher election = ELECTION.matcher(line.group());
      boolean isUnplanned =
          election.find() && transfers.stream().allMatch(other -> Math.abs(other - at) > 2000);
      if (isUnplanned) {
        elections.add(election.group());
      }
      if (isUnplanned || TROUBLE.matcher(line.group(2)).matches()) {
        history.troubled(at - NOTICED_MILLIS, at + AFTERMATH_MILLIS, line.group());
      }
    }
    return elections.size();
  }
}
