package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.config.Endpoint;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import java.io.PrintStream;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code herald cluster}: the commands for a running cluster. */
@Command(
    name = "cluster",
    description = "Manage a cluster: local, status, forget, replace, remove, detach.")
public final class ClusterCommand extends CommandGroup {
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PrintStream out;

  public ClusterCommand(PrintStream out) {
    this.out = out;
  }

  @Command(name = "status", description = "Show the nodes of a cluster, as seen by one of them.")
  void status(
      @Mixin HttpOptions node, @Option(names = "--json", description = "Print JSON.") boolean json)
      throws NodeException {
    NodeClient client = node.client();
    JsonNode answer = client.get(RequestTarget.of("/cluster"));
    if (json) {
      out.println(answer);
      return;
    }
    ClusterResponse cluster = client.read(answer, ClusterResponse.class);
    out.println("cluster " + cluster.cluster());
    TextTable nodes = TextTable.of(cluster.members().stream().map(NodeRow::of).toList());
    nodes.only(columns(cluster.inSyncReplicas().isPresent())).lines().forEach(out::println);
    out.println();
    nodes
        .only("NAME", "TCP=TCP ADDRESS", "HTTP=HTTP ADDRESS", "LOOKUP=LOOKUP HTTP ADDRESS", "ROLES")
        .lines()
        .forEach(out::println);
    printReplicas(cluster);
    Stream.concat(cluster.stallWarnings().stream(), cluster.underReplicationWarning().stream())
        .forEach(warning -> TextTable.wrapped(warning).forEach(out::println));
  }

  record NodeRow(@JsonUnwrapped MemberResponse member, boolean inSync) {
    static NodeRow of(MemberResponse member) {
      return new NodeRow(member, member.allReplicasInSync());
    }
  }

  record ReplicaRow(String name, @JsonUnwrapped ReplicaSummary replica) {}

  private static String[] columns(boolean isReplicated) {
    return Stream.of("NAME", "ADDRESS", "STATUS", "REACHABLE", "PARTITIONS", "LOAD", "IN SYNC")
        .filter(column -> isReplicated || !column.equals("IN SYNC"))
        .toArray(String[]::new);
  }

  /** Prints the replicas, omitting unreachable nodes because their last report is out of date. */
  private void printReplicas(ClusterResponse cluster) {
    List<ReplicaRow> rows =
        cluster.members().stream()
            .filter(MemberResponse::reachable)
            .flatMap(
                node ->
                    node.replicas().stream().map(each -> new ReplicaRow(node.displayName(), each)))
            .sorted(Comparator.comparingInt(row -> row.replica().group()))
            .toList();
    if (!rows.isEmpty()) {
      out.println();
      TextTable.of(rows)
          .only(
              "GROUP",
              "NAME",
              "ROLE",
              "LEADER",
              "TERM",
              "COMMIT=COMMIT INDEX",
              "LAG",
              "ELECTIONS",
              "IN SYNC")
          .lines()
          .forEach(out::println);
    }
  }

  @Command(
      name = "forget",
      description = {
        "Remove a dead node from every node's member list.",
        "The node must be unreachable. If it ever returns, it is listed again."
      })
  void forget(
      @Mixin HttpOptions server,
      @Parameters(
              paramLabel = "NODE",
              description = "The node to forget: its name, or its cluster address.")
          String node)
      throws NodeException {
    server.client().post(RequestTarget.of("/cluster/forget").with("node", node), new byte[0]);
    out.println("forgot " + node);
  }

  @Command(
      name = "remove",
      description = {
        "Move a node's replicas to other nodes (--store=replicated) and wait for" + " completion.",
        "The node keeps serving in the meantime and can be shut down afterward."
            + " This also works for a node that is permanently lost. At least three nodes"
            + " must remain."
      })
  void remove(
      @Mixin HttpOptions server,
      @Parameters(
              paramLabel = "NODE",
              description = "The node to remove: its name, or its cluster address.")
          String node)
      throws NodeException {
    NodeClient client = server.client();
    RequestTarget target = RequestTarget.of("/cluster/remove").with("node", node);
    int left = client.read(client.change(target), RemovalProgress.class).remainingReplicas();
    if (left > 0) {
      out.println(
          "Copying the data of "
              + node
              + " to other nodes. Do not shut it down yet. You can interrupt this command;"
              + " copying continues.");
    }
    while (left > 0) {
      LockSupport.parkNanos(POLL_NANOS);
      left = client.read(client.change(target), RemovalProgress.class).remainingReplicas();
    }
    out.println("All data is copied. " + node + " can be shut down.");
  }

  @Command(
      name = "replace",
      description = {
        "Replace a permanently lost node with a new one (--store=replicated).",
        "Start the new node afterward, with an empty data directory. If it has the"
            + " old node's address, just start it: no command is needed."
      })
  void replace(
      @Mixin HttpOptions server,
      @Parameters(
              paramLabel = "OLD",
              description = "The lost node: its name, or its cluster address.")
          String old,
      @Parameters(paramLabel = "NEW", description = "The cluster address of the new node.")
          String next)
      throws NodeException {
    Endpoint address = Endpoint.parseNode(next);
    NodeClient client = server.client();
    client.post(RequestTarget.of("/cluster/replace").with("node", old), new byte[0]);
    ClusterResponse cluster =
        client.read(client.get(RequestTarget.of("/cluster")), ClusterResponse.class);
    String seeds =
        Stream.concat(
                cluster.members().stream()
                    .filter(MemberResponse::reachable)
                    .map(MemberResponse::address),
                Stream.of(address.toString()))
            .distinct()
            .map(node -> " --cluster-seed=" + node)
            .collect(Collectors.joining());
    out.println(old + " has been removed. Start the new node with");
    out.println("  herald start --store=replicated" + seeds);
    out.println(
        "plus the other nodes' --cluster-secret or --cluster-tls-path, if they have" + " one,");
    out.println("and use the same seeds when you restart the other nodes.");
  }
}
