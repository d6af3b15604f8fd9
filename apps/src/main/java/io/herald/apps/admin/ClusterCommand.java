package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.config.Endpoint;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HttpAnswers.CopiesLeft;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.answer.ReplicaAnswer;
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
    description =
        "Inspect a running cluster: herald cluster status, forget, replace, remove"
            + " and detach.")
public final class ClusterCommand extends CommandGroup {
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PrintStream out;

  public ClusterCommand(PrintStream out) {
    this.out = out;
  }

  @Command(name = "status", description = "Show the nodes of a cluster, as seen by one of them.")
  void status(
      @Mixin LookupNodeOptions node,
      @Option(names = "--json", description = "Print JSON.") boolean json)
      throws NodeException {
    NodeClient client = node.client();
    JsonNode answer = client.get(RequestTarget.of("/cluster"));
    if (json) {
      out.println(answer);
      return;
    }
    ClusterAnswer cluster = client.read(answer, ClusterAnswer.class);
    String leader = cluster.leader().isEmpty() ? "" : ", led by " + cluster.leader();
    out.println("cluster " + cluster.cluster() + leader);
    TextTable.of(cluster.members().stream().map(NodeRow::of).toList())
        .only(columns(cluster.completeCopies().isPresent()))
        .lines()
        .forEach(out::println);
    printReplicas(cluster);
    cluster.stallWarnings().forEach(out::println);
    cluster.copyWarning().ifPresent(out::println);
  }

  record NodeRow(@JsonUnwrapped MemberAnswer member, boolean inSync) {
    static NodeRow of(MemberAnswer member) {
      return new NodeRow(member, member.allReplicasInSync());
    }
  }

  record ReplicaRow(String name, @JsonUnwrapped ReplicaAnswer replica) {}

  private static String[] columns(boolean isReplicated) {
    return Stream.of(
            "NAME",
            "ADDRESS",
            "STATUS",
            "REACHABLE",
            "ROLES",
            "PARTITIONS",
            "LOAD",
            "IN SYNC",
            "TCP=TCP ADDRESS",
            "HTTP=HTTP ADDRESS",
            "LOOKUP=LOOKUP HTTP ADDRESS")
        .filter(column -> isReplicated || !column.equals("IN SYNC"))
        .toArray(String[]::new);
  }

  /** Leaves out unreachable nodes, whose last report is out of date. */
  private void printReplicas(ClusterAnswer cluster) {
    List<ReplicaRow> rows =
        cluster.members().stream()
            .filter(MemberAnswer::reachable)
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
              "COMMIT INDEX",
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
        "Remove a dead node from the lists of all nodes.",
        "The node must be unreachable. If it ever returns, it is listed again."
      })
  void forget(
      @Mixin LookupNodeOptions lookup,
      @Parameters(
              paramLabel = "NODE",
              description = "The node to forget: its name, or its cluster address.")
          String node)
      throws NodeException {
    lookup.client().post(RequestTarget.of("/cluster/forget").with("node", node), new byte[0]);
    out.println("forgot " + node);
  }

  @Command(
      name = "remove",
      description = {
        "Move a node's copies to other nodes (--store=replicated), and wait until that is done.",
        "The node keeps serving meanwhile, and can be switched off afterwards. This also works for"
            + " a node that is gone for good. At least three nodes must remain."
      })
  void remove(
      @Mixin LookupNodeOptions lookup,
      @Parameters(
              paramLabel = "NODE",
              description = "The node to remove: its name, or its cluster address.")
          String node)
      throws NodeException {
    NodeClient client = lookup.client();
    RequestTarget target = RequestTarget.of("/cluster/remove").with("node", node);
    int left = client.read(client.change(target), CopiesLeft.class).copiesLeft();
    if (left > 0) {
      out.println(
          "Copying the data of "
              + node
              + " to other nodes. Do not switch it off yet. You can interrupt this command; copying"
              + " continues.");
    }
    while (left > 0) {
      LockSupport.parkNanos(POLL_NANOS);
      left = client.read(client.change(target), CopiesLeft.class).copiesLeft();
    }
    out.println("All data is copied. " + node + " can be switched off.");
  }

  @Command(
      name = "replace",
      description = {
        "Replace a node that is gone for good with a new one (--store=replicated).",
        "Start the new node afterwards, with an empty data directory. If it has the old node's"
            + " address, just start it: no command is needed."
      })
  void replace(
      @Mixin LookupNodeOptions lookup,
      @Parameters(
              paramLabel = "OLD",
              description = "The node that is gone: its name, or its cluster address.")
          String old,
      @Parameters(paramLabel = "NEW", description = "The cluster address of the new node.")
          String next)
      throws NodeException {
    Endpoint address = Endpoint.parseNode(next);
    NodeClient client = lookup.client();
    client.post(RequestTarget.of("/cluster/free").with("node", old), new byte[0]);
    ClusterAnswer cluster =
        client.read(client.get(RequestTarget.of("/cluster")), ClusterAnswer.class);
    String seeds =
        Stream.concat(
                cluster.members().stream()
                    .filter(MemberAnswer::reachable)
                    .map(MemberAnswer::address),
                Stream.of(address.toString()))
            .distinct()
            .map(node -> " --cluster-seed=" + node)
            .collect(Collectors.joining());
    out.println(old + " has been removed. Start the new node with");
    out.println("  herald start --store=replicated" + seeds);
    out.println(
        "with the --cluster-secret or --cluster-tls-path of the other nodes if they have one,");
    out.println("and use the same seeds when you start the other nodes again.");
  }

  /** The options of commands on the cluster: the node to call, at its lookup port. */
  private static final class LookupNodeOptions {
    private static final String ADDRESS = "--lookup-http-address";

    @Option(
        names = ADDRESS,
        paramLabel = "HOST:PORT",
        defaultValue = "127.0.0.1:4161",
        description = "The node to ask, at its lookup HTTP port. [${DEFAULT-VALUE}]")
    private String address;

    @Mixin private CallerOptions caller;

    NodeClient client() {
      return caller.client(ADDRESS, address);
    }
  }
}
