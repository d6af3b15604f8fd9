package io.herald.multijvm.faults.harness;

import io.herald.multijvm.faults.history.History;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What nodes that share a store have gone through without a fault, as their logs say. On a busy
 * machine they lose leases and each other; and with copies, only the log tells of partitions that
 * move to the leader of their group.
 */
public final class LoggedTroubles {
  private static final Pattern LINE =
      Pattern.compile("(?m)^\\[herald] (\\S+ \\S+)\\.\\d+ (\\w+: \\w+): .*");
  private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss");
  private static final Pattern TROUBLE =
      Pattern.compile("WARN: (TableLeases|LeasedEntity|MemberLog|StoreTrouble|CassandraHealth)");
  private static final String MOVE = "INFO: HomeAllocation";

  /** A trouble is logged when a lease has run out, at the latest. */
  private static final long NOTICED_MILLIS = 8_000;

  /** The time that a partition has for its move. */
  private static final long AFTERMATH_MILLIS = 20_000;

  private LoggedTroubles() {}

  private static long time(MatchResult line) {
    LocalDateTime time = LocalDateTime.parse(line.group(1), TIME);
    return time.atZone(ZoneId.systemDefault()).toInstant().toEpochMilli();
  }

  /** True if a node had no answer from Cassandra at about this time, ms since 1970. */
  public static boolean wasCassandraAway(TestCluster cluster, long at) {
    return cluster.nodes().stream()
        .flatMap(node -> LINE.matcher(node.logOfAllLives()).results())
        .filter(line -> line.group(2).equals("WARN: CassandraHealth"))
        .map(LoggedTroubles::time)
        .anyMatch(logged -> logged - NOTICED_MILLIS <= at && at <= logged + AFTERMATH_MILLIS);
  }

  /** Tells the history of what was logged from this time on, ms since 1970. */
  public static void tell(TestCluster cluster, History history, long from) {
    if (!cluster.shape().isShared()) {
      return;
    }
    for (ClusterNode node : cluster.nodes()) {
      Matcher line = LINE.matcher(node.logOfAllLives());
      while (line.find()) {
        long at = time(line);
        if (line.group(2).equals(MOVE) && cluster.shape().keepsCopies()) {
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
