package io.herald.apps.admin;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.http.operation.ClusterOperations;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code herald cluster recover}: the last resort after a majority of replicas is lost. */
@Command(
    name = "recover",
    description = {
      "Restart Raft groups that have lost their quorum (--store=replicated).",
      "Each group restarts from its best surviving replica, and may lose acknowledged"
          + " messages. Other groups keep serving. Without --execute, this is a dry run that lists"
          + " the affected topics."
    })
public final class ClusterRecoverCommand implements Callable<Integer> {
  private static final int REPLICATION_FACTOR = 3;

  private final PrintStream out;

  @Option(
      names = "--lost",
      split = ",",
      paramLabel = "NODE",
      description =
          "The name or cluster address of each unresponsive node."
              + " Its disk can never rejoin the cluster.")
  private List<String> lost = new ArrayList<>();

  @Option(names = "--execute", description = "Carry out the recovery.")
  private boolean executes;

  @Option(
      names = "--standalone",
      description =
          "Instead, convert a stopped node's data into an embedded store, without a dry run. Use"
              + " a copy of the directory if you may need the other nodes again.")
  private boolean isStandalone;

  @Option(
      names = "--data-path",
      paramLabel = "DIR",
      description = "With --standalone, the data directory of the stopped node.")
  private Path dataPath;

  @Option(
      names = "--accept-damage",
      description =
          "With --standalone, use incomplete replicas and the readable part of damaged logs, and"
              + " keep the Raft logs in raft.old. Only for when no other node has intact logs.")
  private boolean acceptsDamage;

  @Mixin private HttpOptions server;

  public ClusterRecoverCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException, InterruptedException {
    if (isStandalone) {
      server.require(dataPath != null, "--standalone needs --data-path");
      server.require(
          lost.isEmpty() && !executes, "--standalone cannot be used with --lost or --execute");
      server.requireNoSecurityFlags("--standalone");
      new StandaloneRecovery(out, dataPath, acceptsDamage).run();
      return 0;
    }
    server.require(
        dataPath == null && !acceptsDamage, "--data-path and --accept-damage need --standalone");
    NodeClient client = server.client();
    RequestTarget target =
        RequestTarget.of(ClusterOperations.RECOVER)
            .with("lost", String.join(",", lost))
            .with("execute", executes);
    RecoveryReport report = client.read(client.call(target), RecoveryReport.class);
    for (RecoveryReport.Group group : report.groups()) {
      print(outcome(group));
      group.topics().forEach(topic -> out.println("  " + topic));
      if (group.hasMessages()) {
        group.replicas().forEach(replica -> print(describe(replica)));
      }
    }
    if (report.groups().stream().anyMatch(RecoveryReport.Group::hasMessages)) {
      print("Topics that were created just before the failure may be lost without being listed.");
    }
    out.println();
    printNextSteps(report.remainingNodes());
    return 0;
  }

  private String outcome(RecoveryReport.Group group) {
    String restart =
        "Raft group %d %s on %s"
            .formatted(group.number(), executes ? "restarts" : "would restart", group.address());
    if (!group.hasMessages()) {
      return restart + ". It stores no messages.";
    }
    String loss =
        switch (group.source()) {
          case COMPLETE -> ". Its topics may lose their newest messages";
          case INCOMPLETE ->
              ", from a damaged or incomplete replica. Its topics may lose messages of any age";
          case NONE ->
              ", empty, because no replica has survived."
                  + " Its topics lose ALL their messages in this group";
        };
    return restart + loss + (group.topics().isEmpty() ? ", but no topics are known." : ":");
  }

  private static String describe(RecoveryReport.Replica replica) {
    return "The replica on %s is %s, with %s. %s."
        .formatted(
            replica.address(),
            replica.source() == RecoveryReport.Source.COMPLETE ? "complete" : "incomplete",
            Human.size(replica.bytes()),
            replica.lastIndex() < 0
                ? "It has no readable Raft log"
                : "Its newest entry is %d, of term %d"
                    .formatted(replica.lastIndex(), replica.lastTerm()));
  }

  private void printNextSteps(int remainingNodes) {
    if (executes) {
      print("The recovery has started; herald cluster status shows its progress.");
    } else {
      print(
          "This was a dry run, and nothing has changed."
              + " If a lost node can be started with its data, do that instead."
              + " Otherwise, repeat this command with --execute,"
              + " which overwrites all but the first replica of each group.");
    }
    if (!lost.isEmpty()) {
      print(
          "After the recovery, %s can only rejoin with a new data directory. Keep any old one, which may have the lost messages."
              .formatted(String.join(" and ", lost)));
    }
    if (remainingNodes < REPLICATION_FACTOR) {
      print(
          "You also need to start %s, with a surviving node as --cluster-seed."
                  .formatted(TextTable.count(REPLICATION_FACTOR - remainingNodes, "new node"))
              + " A recovered group serves requests once it has two replicas.");
    }
  }

  private void print(String text) {
    TextTable.wrapped(text).forEach(out::println);
  }
}
