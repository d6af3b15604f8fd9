package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.stats.Count;
import io.herald.common.text.TimeText;
import io.herald.http.diagnosis.ChannelWarning;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.response.ResponseBodies.ChannelCreated;
import io.herald.http.response.ResponseBodies.ChannelKeys;
import io.herald.http.response.ResponseBodies.Moved;
import io.herald.http.response.ResponseBodies.Unblocked;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "channel",
    addMethodSubcommands = false,
    description = "Manage channels: list, create, peek, seek, ...")
public final class ChannelCommand extends CommandGroup {
  private static final String PLACES =
      "beginning, end, offset:N, id:ID or a time: " + TimeText.FORMS + ".";

  private final PrintStream out;
  private final Confirmation confirmation;
  private boolean isBeforeOldest; // whether the "no messages that old" warning was printed

  public ChannelCommand(PrintStream out, Confirmation confirmation) {
    this.out = out;
    this.confirmation = confirmation;
  }

  @Command(name = "list", description = "List channels with their depths, consumers and rates.")
  void list(
      @Mixin NodeOptions node,
      @Parameters(paramLabel = "TOPIC", arity = "0..1", description = "The topic. [all topics]")
          String topic,
      @Mixin Traffic.Interval interval)
      throws NodeException {
    Subject subject = topic == null ? null : Subject.topic(spec, topic);
    Traffic traffic = interval.measure(node, subject);
    if (subject != null) {
      traffic.requireKnown(node, subject);
    }
    List<Listed> rows =
        traffic.channels().stream()
            .map(
                each ->
                    new Listed((topic == null ? each.topic() + "/" : "") + each.channel(), each))
            .toList();
    TextTable table =
        TextTable.of(rows)
            .only(
                "CHANNEL=NAME",
                "DEPTH",
                "IN FLIGHT",
                "DEFERRED",
                "CONSUMERS",
                "IN/S=IN RATE",
                "OUT/S=OUT RATE",
                "PAUSED",
                "ORDER BY")
            .optional("ORDER BY");
    node.printList(out, traffic.responses(), "channels", traffic.channels(), table.lines());
  }

  private record Listed(String name, @JsonUnwrapped Traffic.Channel channel) {}

  @Command(name = "peek", description = "Show a channel's messages without consuming them.")
  void peek(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Option(
              names = "--state",
              paramLabel = "STATE",
              defaultValue = "ready",
              description =
                  "ready, inflight, deferred, waiting_for_key, blocked, dead or gave_up."
                      + " [${DEFAULT-VALUE}]")
          String state,
      @Option(
              names = {"-n", "--limit"},
              paramLabel = "N",
              defaultValue = "10",
              description = ChannelMessages.LIMIT)
          int limit,
      @Mixin ContentFilter filter)
      throws NodeException {
    ChannelMessages.print(out, node, channel.subject(), filter, state, limit);
  }

  @Command(
      name = "create",
      description =
          "Create a channel if it does not exist. Use --from to start at an earlier message.")
  void create(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Option(
              names = "--from",
              paramLabel = "POSITION",
              description = "Where to start: " + PLACES + " [the next message]")
          String from,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    Subject subject = channel.subject();
    if (from == null) {
      int before = node.nodesWith(subject);
      NodeResponses created = node.call(subject.at(ChannelOperations.CREATE));
      boolean existed = before == created.byNode().size();
      node.report(out, subject, created, "created", existed ? "already exists" : "");
      return;
    }
    String start = node.position("--from", from);
    node.print(
        out,
        confirmation.change(
            spec,
            consent.isGiven(),
            "create",
            subject,
            subject.at(ChannelOperations.CREATE),
            request -> position(node, request, "from", start)),
        ChannelCreated.class,
        ChannelCreated::plus,
        begun -> lines(subject, begun));
  }

  private static List<String> lines(Subject channel, ChannelCreated created) {
    List<String> lines = new ArrayList<>(List.of("created " + channel));
    lines.addAll(
        TextTable.of(created.partitions())
            .only("NODE", "PARTITION", "OFFSET", "FIRST MESSAGE=TIME")
            .lines());
    return TextTable.withWarnings(lines, created.warnings());
  }

  /**
   * Sends a request whose parameter {@code name} is a position in the topic's log. If the position
   * is a time before the oldest message, prints a warning and retries with "beginning".
   */
  private NodeResponses position(NodeOptions node, RequestTarget target, String name, String place)
      throws NodeException {
    try {
      return node.call(target.with(name, place));
    } catch (NodeException failure) {
      if (!failure.isBeforeOldest()) {
        throw failure;
      }
      if (!isBeforeOldest) {
        isBeforeOldest = true;
        node.warn("the topic has no messages that old; starting at the oldest one");
      }
      return node.call(target.with(name, "beginning"));
    }
  }

  @Command(
      name = "seek",
      description = "Move a channel backward or forward in the topic's retained messages.")
  void seek(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Option(
              names = "--to",
              required = true,
              paramLabel = "POSITION",
              description = "Where to continue: " + PLACES)
          String to,
      @Option(
              names = "--partition",
              paramLabel = "N",
              description = "Seek in this partition only. [all]")
          Integer partition,
      @Option(names = "--dry-run", description = "Show the effect without changing anything.")
          boolean dryRun,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    RequestTarget target =
        channel.subject().at(ChannelOperations.SEEK).with("partition", partition);
    String place = node.position("--to", to);
    NodeResponses moved = position(node, target.with("dry_run", true), "to", place);
    String warning = rewindWarning(moved);
    if (!warning.isEmpty()) {
      confirmation.warn(spec, dryRun || consent.isGiven(), "rewind", channel.subject(), warning);
    }
    if (dryRun || consent.isGiven()) { // otherwise the confirmation says it
      DiscardPolicy.ofNodes(moved.texts("undo")).ifPresent(node::warn);
    }
    if (!dryRun) {
      moved =
          confirmation.change(
              spec,
              consent.isGiven(),
              "seek",
              channel.subject(),
              target,
              request -> position(node, request, "to", place));
    }
    node.print(out, moved, Moved.class, Moved::plus, ChannelCommand::lines);
  }

  /** Says how many messages a seek delivers again; empty if there are none. */
  private static String rewindWarning(NodeResponses preview) throws NodeException {
    long replayed = preview.read(Moved.class).stream().mapToLong(Moved::replayed).sum();
    return replayed == 0
        ? ""
        : "this delivers %s%s again, including any that were canceled, deferred or redriven"
            .formatted(
                preview.isComplete() ? "" : "at least ", TextTable.count(replayed, "message"));
  }

  private static List<String> lines(Moved moved) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s%d replayed, %d skipped, %d in flight dropped"
            .formatted(
                moved.isDryRun() ? "dry run: " : "",
                moved.replayed(),
                moved.skipped(),
                moved.dropped()));
    lines.addAll(
        TextTable.of(moved.partitions())
            .only("NODE", "PARTITION", "WAS", "OFFSET", "REPLAYED", "SKIPPED", "DROPPED")
            .lines());
    return TextTable.withWarnings(lines, moved.warnings());
  }

  @Command(
      name = "describe",
      description = "Show a channel's counters and clients, and why it has a backlog.")
  void describe(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    Subject subject = channel.subject();
    NodeStats stats = NodeStats.of(node, subject);
    ObjectNode sum = stats.sum();
    List<String> lines = new ArrayList<>(lines(sum, stats.parts()));
    if (sum.has("order_by")) {
      lines.add("");
      lines.addAll(TextTable.wrapped(KeyText.order(KeyText.totals(subject, sum))));
      long unkeyed = sum.path(Count.UNKEYED.field()).asLong();
      if (unkeyed > 0) {
        lines.add(TextTable.count(unkeyed, "message") + " had no key and no order");
      }
    }
    long gaveUp = sum.path(Count.GAVE_UP.field()).asLong();
    if (gaveUp > 0) {
      lines.add("");
      lines.addAll(
          TextTable.wrapped(ChannelWarning.gaveUp(subject.topic(), subject.channel(), gaveUp)));
    }
    Optional<Diagnosis> diagnosis = stats.diagnosis(node);
    if (diagnosis.isPresent()) {
      sum.putPOJO("diagnosis", diagnosis.get());
      lines.add("");
      lines.addAll(TextTable.wrapped(diagnosis.get().text()));
    }
    node.print(out, sum, lines);
    stats.responses().requireAll();
  }

  @Command(name = "keys", description = "Show an ordered channel's blocked and busiest keys.")
  void keys(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Option(
              names = {"-n", "--limit"},
              paramLabel = "N",
              defaultValue = "20",
              description = "Maximum number of keys, 1 to 100. [${DEFAULT-VALUE}]")
          int limit)
      throws NodeException {
    node.requireLimit(ChannelOperations.KEYS, limit);
    node.print(
        out,
        node.call(channel.subject().at(ChannelOperations.KEYS).with("limit", limit)),
        ChannelKeys.class,
        (sum, more) -> sum.plus(more, limit),
        KeyText::lines);
  }

  @Command(name = "unblock", description = "Retry or skip messages that block their keys.")
  void unblock(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Parameters(
              index = "2",
              arity = "0..1",
              paramLabel = "ID",
              description = "The blocked message. [all blocked messages]")
          String id,
      @Option(names = "--retry", description = "Redeliver, with the attempt count reset.")
          boolean retry,
      @Option(names = "--skip", description = "Dead-letter, and continue with the next message.")
          boolean skip)
      throws NodeException {
    node.require(retry != skip, "specify either --retry or --skip");
    String action = retry ? "retry" : "skip";
    RequestTarget target =
        channel.subject().at(ChannelOperations.UNBLOCK).with("action", action).with("id", id);
    node.print(out, node.call(target), Unblocked.class, Unblocked::plus, KeyText::lines);
  }

  @Command(name = "config", description = "Show or change a channel's settings.")
  void config(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Parameters(
              arity = "0..*",
              index = "2..*",
              paramLabel = "NAME=VALUE",
              description = ConfigTable.CHANGES)
          List<String> changes,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    ConfigTable.print(out, node, channel.subject(), changes, spec, confirmation, consent);
  }

  @Command(name = "pause", description = "Stop delivery from a channel.")
  void pause(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    node.pause(out, channel.subject(), true);
  }

  @Command(name = "unpause", description = "Resume delivery from a channel.")
  void unpause(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    node.pause(out, channel.subject(), false);
  }

  @Command(
      name = "empty",
      description = "Drop a channel's messages: waiting, deferred and in flight.")
  void empty(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    confirmation.demand(spec, consent.isGiven(), "empty", channel.subject(), node);
    node.empty(out, channel.subject());
  }

  @Command(name = "delete", description = "Delete a channel and disconnect its consumers.")
  void delete(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    confirmation.demand(spec, consent.isGiven(), "delete", channel.subject(), node);
    node.delete(out, channel.subject());
  }

  private record ChannelRow(
      String channel,
      long depth,
      long inFlight,
      long deferred,
      @JsonUnwrapped Map<String, Long> counters,
      boolean isPaused) {
    static ChannelRow of(String name, JsonNode channel) {
      Map<String, Long> counters = new LinkedHashMap<>();
      for (Count count : Count.CHANNEL_COUNTERS) {
        counters.put(count.label(), channel.path(count.field()).asLong());
      }
      return new ChannelRow(
          name,
          channel.path("depth").asLong() + channel.path("blocked_depth").asLong(),
          channel.path("in_flight_count").asLong(),
          channel.path("deferred_count").asLong(),
          counters,
          channel.path("paused").asBoolean());
    }
  }

  private record ClientRow(
      String client,
      String address,
      long ready,
      long inFlight,
      long finished,
      long requeued,
      boolean slow,
      Duration age) {
    static ClientRow of(JsonNode client) {
      return new ClientRow(
          client.path("client_id").asText(),
          client.path("remote_address").asText(),
          client.path("ready_count").asLong(),
          client.path("in_flight_count").asLong(),
          client.path("finish_count").asLong(),
          client.path("requeue_count").asLong(),
          client.path("slow").asBoolean(),
          Duration.between(
              Instant.ofEpochSecond(client.path("connect_ts").asLong()), Instant.now()));
    }
  }

  /** Formats a channel and its clients; {@code parts} contains the channel's statistics by node. */
  private static List<String> lines(JsonNode sum, Map<String, JsonNode> parts) {
    List<ChannelRow> rows = new ArrayList<>();
    rows.add(ChannelRow.of(sum.path("channel_name").asText(), sum));
    if (parts.size() > 1) {
      parts.forEach((node, part) -> rows.add(ChannelRow.of("  " + node, part)));
    }
    List<String> lines = new ArrayList<>(TextTable.of(rows).lines());
    List<ClientRow> clients = new ArrayList<>();
    sum.path("clients").forEach(client -> clients.add(ClientRow.of(client)));
    if (!clients.isEmpty()) {
      lines.add("");
      lines.addAll(TextTable.of(clients).lines());
    }
    return lines;
  }
}
