package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.TextTable;
import io.herald.broker.request.DiscardPolicy;
import io.herald.common.text.Printable;
import io.herald.http.operation.ClusterOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "cluster",
    description = "Manage a cluster: local, status, drain, remove, recover, freeze, unfreeze.")
public final class ClusterCommand extends CommandGroup {
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The command fails if a removal is blocked for this many polls: longer than a Raft election. */
  private static final int BLOCKED_POLLS_MAX = 15;

  private final PrintStream out;

  public ClusterCommand(PrintStream out) {
    this.out = out;
  }

  @Command(
      name = "status",
      description = {
        "Show the nodes, Raft groups and replica moves of a cluster.",
        "The exit status is 4 if there is a problem, such as a node that is down."
      })
  int status(
      @Mixin HttpOptions node, @Option(names = "--json", description = "Print JSON.") boolean json)
      throws NodeException {
    NodeClient client = node.client();
    JsonNode answer = client.callQuickly(RequestTarget.of(ClusterOperations.STATUS));
    ClusterResponse cluster = client.read(answer, ClusterResponse.class);
    List<String> problems = cluster.alerts();
    if (problems.isEmpty()) {
      problems = unreadiness(client, cluster);
    }
    if (json) {
      out.println(answer);
      problems.stream().map(Printable::of).forEach(node::warn);
    } else {
      new ClusterText(cluster, problems).lines().forEach(out::println);
    }
    return problems.isEmpty() ? 0 : NodeException.PROBLEMS;
  }

  /**
   * Returns why the contacted node is not ready, or an empty list. A node that is starting or has
   * lost its store may still describe the cluster as healthy.
   */
  private static List<String> unreadiness(NodeClient client, ClusterResponse cluster)
      throws NodeException {
    try {
      var unused = client.callQuickly(RequestTarget.of(NodeOperations.READY).with("access", "w"));
      return List.of();
    } catch (NodeException failure) {
      if (!failure.isUnavailable()) {
        throw failure;
      }
      String reason = cluster.withNames(failure.getMessage().replace(client.node() + ": ", ""));
      return List.of("Node %s is not ready: %s.".formatted(cluster.nameOf(cluster.self()), reason));
    }
  }

  @Command(
      name = "freeze",
      description = {
        "Freeze a site before you switch to its standby.",
        "The site rejects publishes and changes, and stops deliveries and deletions, even after a"
            + " restart. This command waits until no message is in flight and all progress is stored."
            + " A site is a replicated cluster, or one node with the embedded store."
      })
  void freeze(@Mixin HttpOptions server) throws NodeException {
    repeatWhilePending(server.client(), RequestTarget.of(ClusterOperations.FREEZE));
    out.println("The site is frozen. To resume, run herald cluster unfreeze.");
  }

  @Command(name = "unfreeze", description = "Resume a frozen site, or cancel its freeze.")
  void unfreeze(
      @Mixin HttpOptions server,
      @Option(names = "--yes", description = "Proceed even if a standby has been promoted.")
          boolean isConfirmed)
      throws NodeException {
    try {
      repeatWhilePending(
          server.client(),
          RequestTarget.of(ClusterOperations.UNFREEZE).with("confirm", isConfirmed));
    } catch (NodeException failure) {
      throw suggestingYes(failure);
    }
    out.println("The site accepts publishes and delivers messages.");
  }

  private static NodeException suggestingYes(NodeException failure) {
    String advice = "; nothing was changed. To proceed, add --yes";
    return failure.needsConfirmation()
        ? new NodeException(failure.getMessage().replace(DiscardPolicy.UNCONFIRMED, advice))
        : failure;
  }

  @Command(
      name = "drain",
      description = {
        "Drain the node that --server names, and stop it.",
        "If that would cost a Raft group its quorum, or stop the last node on Cassandra, this"
            + " command says so and changes nothing."
      })
  void drain(
      @Mixin HttpOptions server,
      @Option(
              names = "--until-empty",
              description =
                  "Keep the node running until consumers have finished the messages that only it"
                      + " has. The command returns at once.")
          boolean untilEmpty,
      @Option(names = "--yes", description = "Proceed even if topics become unavailable.")
          boolean isConfirmed)
      throws NodeException {
    NodeClient client = server.client();
    server.require(server.server().servers().size() == 1, "--server: name only the node to drain");
    try {
      var unused =
          client.call(
              RequestTarget.of(ClusterOperations.DRAIN)
                  .with("until", untilEmpty ? "empty" : null)
                  .with("confirm", isConfirmed ? true : null));
    } catch (NodeException failure) {
      throw suggestingYes(failure);
    }
    out.println("Node " + client.node() + " is draining and will then stop.");
  }

  /** The node waits a few seconds before it reports what is pending, so this needs no delay. */
  private void repeatWhilePending(NodeClient client, RequestTarget target) throws NodeException {
    String shown = "";
    while (true) {
      try {
        var unused = client.call(target);
        return;
      } catch (NodeException failure) {
        if (!failure.isPending()) {
          throw failure;
        }
        String state =
            ClusterResponse.sentence(failure.getMessage().replace(client.node() + ": ", ""));
        if (!state.equals(shown)) {
          TextTable.wrapped(state).forEach(out::println);
        }
        shown = state;
      }
    }
  }

  @Command(
      name = "remove",
      description = {
        "Remove nodes from the cluster.",
        "With --store=replicated, a node may be running or dead. Its replicas move to other"
            + " nodes, and this command waits for that. At least three nodes must remain, so start a"
            + " replacement first. With the other stores, the node must have stopped."
      })
  void remove(
      @Mixin HttpOptions server,
      @Option(names = "--cancel", description = "Cancel the removal of these nodes.")
          boolean cancels,
      @Parameters(
              paramLabel = "NODE",
              arity = "1..*",
              description = "A node to remove: its name, or its cluster address.")
          List<String> nodes)
      throws NodeException {
    NodeClient client = server.client();
    if (cancels) {
      for (String node : nodes) {
        var unused =
            client.call(RequestTarget.of(ClusterOperations.CANCEL_REMOVAL).with("node", node));
        out.println(node + " stays in the cluster.");
      }
      return;
    }
    // Request all removals before waiting, so that no replica moves to a node that is
    // about to be removed too.
    Map<String, RemovalProgress> all = new LinkedHashMap<>();
    for (String node : nodes) {
      RequestTarget removal = RequestTarget.of(ClusterOperations.REMOVE).with("node", node);
      try {
        all.put(node, client.read(client.call(removal), RemovalProgress.class));
      } catch (NodeException failure) {
        all.keySet()
            .forEach(
                earlier ->
                    out.println("The removal of " + earlier + " remains in effect; see --cancel."));
        throw failure;
      }
    }
    await(client, all);
  }

  private void await(NodeClient client, Map<String, RemovalProgress> all) throws NodeException {
    List<String> nodes = List.copyOf(all.keySet());
    Map<String, String> shown = new HashMap<>();
    int blockedPolls = 0;
    while (all.values().stream()
        .anyMatch(each -> each.remainingReplicas() > 0 || !each.warnings().isEmpty())) {
      List<String> warnings =
          all.values().stream().flatMap(each -> each.warnings().stream()).distinct().toList();
      blockedPolls = warnings.isEmpty() ? 0 : blockedPolls + 1;
      if (blockedPolls == BLOCKED_POLLS_MAX) {
        throw new NodeException(
            "the removal of %s is blocked, and resumes by itself once this is resolved: %s"
                .formatted(String.join(", ", nodes), String.join(" ", warnings)));
      }
      all.forEach(
          (node, progress) -> {
            String state = describe(node, progress);
            if (progress.remainingReplicas() > 0 && !state.equals(shown.put(node, state))) {
              TextTable.wrapped(state).forEach(out::println);
            }
          });
      LockSupport.parkNanos(POLL_NANOS);
      for (String node : nodes) {
        all.put(node, poll(client, all.get(node)));
      }
    }
    all.forEach(
        (node, progress) ->
            out.println(
                node
                    + (progress.reachable()
                        ? " has no replicas left and can be shut down."
                        : " is removed.")));
  }

  private static String describe(String node, RemovalProgress progress) {
    String replicas = TextTable.count(progress.remainingReplicas(), "replica");
    if (!progress.warnings().isEmpty()) {
      return "Cannot move %s of %s right now. %s"
          .formatted(replicas, node, progress.warnings().get(0));
    }
    return progress.reachable()
        ? "Moving %s from %s to other nodes. Do not shut it down yet.".formatted(replicas, node)
        : "%s is unreachable. Rebuilding %s from other nodes.".formatted(node, replicas);
  }

  /**
   * Reads the removal's progress. Repeating the removal request instead could undo a cancellation
   * or remove a replacement node at the same address.
   */
  private static RemovalProgress poll(NodeClient client, RemovalProgress last)
      throws NodeException {
    if (last.disk().isEmpty()) {
      return last;
    }
    try {
      RequestTarget target =
          RequestTarget.of(ClusterOperations.REMOVAL).with("disk", last.disk().get());
      return client.read(client.callQuickly(target), RemovalProgress.class);
    } catch (NodeException failure) {
      if (failure.isUnavailable() || failure.isOutcomeUnknown()) {
        return new RemovalProgress(
            last.remainingReplicas(), last.reachable(), List.of(failure.getMessage()), last.disk());
      }
      throw failure;
    }
  }
}
