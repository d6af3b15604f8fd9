package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.inspect.SelectForReplay.Omitted;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Retries;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.response.Replayed;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
    name = "replay",
    description = {
      "Deliver some past messages again to one channel.",
      "Each is republished to the topic, for this channel only. Messages that the channel has not"
          + " finished yet are left out."
    })
public final class ReplayCommand implements Callable<Integer> {
  /** The number of messages per request. A retry finds the keys of that many. */
  private static final int PAGE_MAX = 1000;

  private final PrintStream out;
  private final Retries retries;

  @Mixin private Subject.OfChannel channel;

  @Option(
      names = "--from",
      required = true,
      paramLabel = "POSITION",
      description = RangeFilter.FROM_HELP)
  private String from;

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "Maximum number of messages to replay. [all]")
  private long limit = Long.MAX_VALUE;

  @Option(names = "--dry-run", description = "Count the messages without replaying them.")
  private boolean dryRun;

  @Option(
      names = {"--once", "--idempotency-key"},
      paramLabel = "KEY",
      description = "Leave out what a recent replay with this key has stored. [a new key]")
  private String once;

  @Option(
      names = "--resume",
      paramLabel = "PLACE",
      description = "Continue a replay that has stopped, at the place that it printed.")
  private String resume;

  @ArgGroup(exclusive = false, validate = false, heading = ContentFilter.HEADING, order = 10)
  private RangeFilter filter = new RangeFilter();

  @Mixin private NodeOptions node;

  private Replayed total; // null before the first response

  public ReplayCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.retries =
        new Retries(
            Timeouts.FAILOVER.multipliedBy(3),
            failure -> failure instanceof NodeException failed && failed.isTemporary(),
            line -> err.println("herald: " + line),
            System::nanoTime,
            LockSupport::parkNanos);
  }

  /** Requests one page after another, on one node at a time. */
  @Override
  public Integer call() throws NodeException {
    node.require(limit >= 1, "--limit=" + limit + ": must be 1 or more");
    once = once == null ? UUID.randomUUID().toString() : once;
    RequestTarget target =
        filter
            .addTo(channel.subject().at(ChannelOperations.REPLAY), from, node)
            .with("once", once)
            .with("dry_run", dryRun);
    NodeResponses nodes = node.call(channel.subject().at(ChannelOperations.SETTINGS));
    List<String> names = List.copyOf(nodes.byNode().keySet());
    boolean areSeveral = names.size() > 1;
    node.require(
        !areSeveral || (resume == null && limit == Long.MAX_VALUE),
        "--limit and --resume need --this-node, because several independent nodes have the channel");
    if (!areSeveral && nodes.isComplete()) { // with a shared store, any node can continue
      replay(target, List.of());
    } else {
      for (int n = 0; n < names.size(); n++) {
        replay(target.with("node", names.get(n)), names.subList(n, names.size()));
      }
    }
    filter.explain(selected(), node);
    node.print(out, total, TextTable.withWarnings(lines(), total.warnings()));
    nodes.requireAll();
    return 0;
  }

  /** Replays a node's messages; {@code left} is it and those that follow, if there are several. */
  private void replay(RequestTarget target, List<String> left) throws NodeException {
    Optional<String> next = Optional.ofNullable(resume);
    do {
      long wanted = Math.min(PAGE_MAX, limit - selected());
      try {
        Replayed page = send(target.with("limit", wanted).with("skip", next.orElse(null)));
        total = total == null ? page : total.plus(page);
        next = page.next();
      } catch (NodeException failure) {
        boolean isUntouched = dryRun || (total == null && !failure.isTemporary());
        throw isUntouched ? failure : interrupted(failure, next, left);
      }
    } while (next.isPresent() && selected() < limit);
  }

  private long selected() {
    return total == null ? 0 : total.replayed() + total.duplicates();
  }

  /** The key makes a retry safe. */
  private Replayed send(RequestTarget page) throws NodeException {
    return retries.run(() -> node.call(page)).read(Replayed.class).get(0);
  }

  private NodeException interrupted(
      NodeException failure, Optional<String> next, List<String> nodes) {
    String options = "--once=" + once + next.map(place -> " --resume=" + place).orElse("");
    String later =
        nodes.size() < 2
            ? ""
            : ", and then replay on " + String.join(", ", nodes.subList(1, nodes.size()));
    return new NodeException(
        "%s (after at least %s); to continue, add %s%s%s"
            .formatted(
                failure.getMessage(),
                TextTable.count(selected(), "replayed message"),
                options,
                nodes.isEmpty() ? "" : " --this-node --server=" + nodes.get(0),
                later),
        failure);
  }

  private List<String> lines() {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s %s to %s/%s"
            .formatted(
                dryRun ? "would replay" : "replayed",
                TextTable.count(total.replayed(), "message"),
                total.topic(),
                total.channel()));
    Omitted omitted = total.omitted();
    addOmitted(lines, total.duplicates(), "stored by an earlier attempt");
    addOmitted(lines, omitted.unfinished(), "unfinished, and still due for delivery");
    addOmitted(lines, omitted.canceled(), "canceled or replaced");
    addOmitted(lines, omitted.expired(), "older than the topic's ttl");
    addOmitted(lines, omitted.copies(), "copied by an earlier replay or redrive");
    total
        .next()
        .ifPresent(
            place ->
                lines.add("stopped at --limit=" + limit + "; continue with --resume=" + place));
    return lines;
  }

  private static void addOmitted(List<String> lines, long count, String reason) {
    if (count > 0) {
      lines.add("left out " + TextTable.count(count, "message") + ": " + reason);
    }
  }
}
