package io.herald.multijvm.faults.harness;

import io.herald.multijvm.faults.history.History;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds unplanned disruptions in the logs of nodes that share a store. On a busy machine, nodes
 * lose leases and contact with each other. With replication, only the log shows that a partition
 * moved to its group's leader.
 */
public final class LoggedDisruptions {
  private static final Pattern LINE =
      Pattern.compile("(?m)^\\[herald] (\\S+ \\S+)\\.\\d+ (\\w+: \\w+): .*");
  private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss");
  private static final Pattern TROUBLE =
      Pattern.compile(
          "WARN: (Sessions|LeaseLeadership|LeasedEntity|MemberLog|StoreErrorLog|CassandraHealth)");
  private static final String MOVE = "INFO: HomeAllocation";

  /** A disruption is logged no later than when a lease expires. */
  private static final long NOTICED_MILLIS = 8_000;

  /** The time allowed for a partition to move. */
  private static final long AFTERMATH_MILLIS = 20_000;

  private LoggedDisruptions() {}

  private static long time(MatchResult line) {
    LocalDateTime time = LocalDateTime.parse(line.group(1), TIME);
    return time.atZone(ZoneId.systemDefault()).toInstant().toEpochMilli();
  }

  /** True if a node got no response from Cassandra around this time, in epoch milliseconds. */
  public static boolean wasCassandraAway(TestCluster cluster, long at) {
    return cluster.nodes().stream()
        .flatMap(node -> LINE.matcher(node.logOfAllLives()).results())
        .filter(line -> line.group(2).equals("WARN: CassandraHealth"))
        .map(LoggedDisruptions::time)
        .anyMatch(logged -> logged - NOTICED_MILLIS <= at && at <= logged + AFTERMATH_MILLIS);
  }

  /** Adds the disruptions logged since {@code from}, in epoch milliseconds, to the history. */
  public static void tell(TestCluster cluster, History history, long from) {
    if (!cluster.shape().isShared()) {
      return;
    }
    for (ClusterNode node : cluster.nodes()) {
      Matcher line = LINE.matcher(node.logOfAllLives());
      while (line.find()) {
        long at = time(line);
        if (line.group(2).equals(MOVE) && cluster.shape().isReplicated()) {
          history.moved(at, at + AFTERMATH_MILLIS);
        } else if (at >= from
            && TROUBLE.matcher(line.group(2)).matches()
            && !history.isFaulty(at, at + 1000)) { // the time is in whole seconds
          history.troubled(at - NOTICED_MILLIS, at + AFTERMATH_MILLIS, node + " " + line.group());
        }
      }
    }
  }
}
