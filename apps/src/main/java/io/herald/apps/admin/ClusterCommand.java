package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code herald cluster}: the commands for a running cluster. */
@Command(name = "cluster", description = "Manage a cluster: local, status, remove, recover.")
public final class ClusterCommand extends CommandGroup {
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A removal that is blocked for this many polls in a row is not just waiting for an election. */
  private static final int BLOCKED_POLLS_MAX = 15;

  private final PrintStream out;

  public ClusterCommand(PrintStream out) {
    this.out = out;
  }

  @Command(
      name = "status",
      description = "Show the nodes, Raft groups and replica moves of a cluster.")
  void status(
      @Mixin HttpOptions node, @Option(names = "--json", description = "Print JSON.") boolean json)
      throws NodeException {
    NodeClient client = node.client();
    JsonNode answer = client.get(RequestTarget.of("/cluster"));
    if (json) {
      out.println(answer);
      return;
    }
    new ClusterText(client.read(answer, ClusterResponse.class)).lines().forEach(out::println);
  }

  @Command(
      name = "remove",
      description = {
        "Remove a node from the cluster.",
        "With --store=replicated, the node may be running or dead. Its replicas move to other"
            + " nodes, and this command waits for that. At least three nodes must remain, so start a"
            + " replacement first. With the other stores, the node must have stopped."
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
    RemovalProgress progress = client.read(client.change(target), RemovalProgress.class);
    String shown = "";
    int blockedPolls = 0;
    while (progress.remainingReplicas() > 0) {
      blockedPolls = progress.warnings().isEmpty() ? 0 : blockedPolls + 1;
      if (blockedPolls == BLOCKED_POLLS_MAX) {
        throw new NodeException(
            "the removal of %s is blocked, and resumes by itself once this is resolved: %s"
                .formatted(node, String.join(" ", progress.warnings())));
      }
      String state = describe(node, progress);
      if (!state.equals(shown)) {
        TextTable.wrapped(state).forEach(out::println);
        shown = state;
      }
      LockSupport.parkNanos(POLL_NANOS);
      progress = poll(client, target, progress);
    }
    out.println(
        node
            + (progress.reachable()
                ? " holds no replicas, and can be shut down."
                : " is removed."));
  }

  private static String describe(String node, RemovalProgress progress) {
    String replicas = TextTable.count(progress.remainingReplicas(), "replica");
    if (!progress.warnings().isEmpty()) {
      return "Cannot move %s of %s right now; waiting.".formatted(replicas, node);
    }
    return progress.reachable()
        ? "Moving %s from %s to other nodes. Do not shut it down yet.".formatted(replicas, node)
        : "%s is unreachable. Rebuilding %s from other nodes.".formatted(node, replicas);
  }

  private static RemovalProgress poll(NodeClient client, RequestTarget target, RemovalProgress last)
      throws NodeException {
    try {
      return client.read(client.change(target), RemovalProgress.class);
    } catch (NodeException failure) {
      if (failure.isUnknownNode()) { // a stopped node is listed only while it has replicas
        return new RemovalProgress(0, false, List.of());
      }
      if (failure.isUnavailable() || failure.isOutcomeUnknown()) {
        return new RemovalProgress(
            last.remainingReplicas(), last.reachable(), List.of(failure.getMessage()));
      }
      throw failure;
    }
  }
}
