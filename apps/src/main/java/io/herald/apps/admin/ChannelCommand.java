package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.stats.Count;
import io.herald.http.response.ResponseBodies.ChannelCreated;
import io.herald.http.response.ResponseBodies.Moved;
import io.herald.protocol.text.TimeText;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code herald channel}: shows and changes channels through a node's HTTP API. */
@Command(name = "channel", description = "Manage channels: list, create, describe, seek, ...")
public final class ChannelCommand extends CommandGroup {
  private static final String PLACES =
      "beginning, end, offset:N, id:ID or a time: " + TimeText.FORMS + ".";

  private final PrintStream out;
  private final Confirmation confirmation;

  public ChannelCommand(PrintStream out, Confirmation confirmation) {
    this.out = out;
    this.confirmation = confirmation;
  }

  @Command(name = "list", description = "List the channels of a topic.")
  void list(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    NodeStats stats = NodeStats.of(node, topic.subject());
    node.printNames(out, "channels", stats.channels());
    stats.requireAll();
  }

  @Command(
      name = "create",
      description =
          "Create a channel if it does not exist. Use --from to start at an earlier" + " message.")
  void create(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Option(
              names = "--from",
              paramLabel = "POSITION",
              description = "Where to start: " + PLACES + " [the next message]")
          String from)
      throws NodeException {
    if (from == null) {
      node.act(out, channel.subject(), "/channel/create", "created");
      return;
    }
    Subject subject = channel.subject();
    NodeResponses created = node.change(subject.at("/channel/create").withPlace("from", from));
    node.print(
        out,
        created,
        ChannelCreated.class,
        ChannelCreated::plus,
        begun -> TextTable.of(begun.partitions()).lines());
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
          boolean dryRun)
      throws NodeException {
    RequestTarget target =
        channel
            .subject()
            .at("/channel/seek")
            .withPlace("to", to)
            .with("dry_run", dryRun)
            .with("partition", partition);
    node.print(out, node.change(target), Moved.class, Moved::plus, ChannelCommand::lines);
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
    lines.addAll(TextTable.of(moved.partitions()).lines());
    return lines;
  }

  @Command(name = "describe", description = "Show a channel's counters and clients.")
  void describe(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    NodeStats stats = NodeStats.of(node, channel.subject());
    JsonNode sum = stats.sum();
    node.print(out, sum, lines(sum, stats.parts()));
    stats.requireAll();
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
          List<String> changes)
      throws NodeException {
    RequestTarget target = channel.subject().at("/channel/config");
    ConfigTable.print(out, node, target, changes, spec);
  }

  @Command(name = "pause", description = "Stop delivery from a channel.")
  void pause(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    node.act(out, channel.subject(), "/channel/pause", "paused");
  }

  @Command(name = "unpause", description = "Resume delivery from a channel.")
  void unpause(@Mixin NodeOptions node, @Mixin Subject.OfChannel channel) throws NodeException {
    node.act(out, channel.subject(), "/channel/unpause", "unpaused");
  }

  @Command(
      name = "empty",
      description = "Drop a channel's messages: waiting, deferred and in flight.")
  void empty(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    confirmation.demand(spec, consent.isGiven(), "empty", channel.subject());
    node.act(out, channel.subject(), "/channel/empty", "emptied");
  }

  @Command(name = "delete", description = "Delete a channel and disconnect its consumers.")
  void delete(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    confirmation.demand(spec, consent.isGiven(), "delete", channel.subject());
    node.act(out, channel.subject(), "/channel/delete", "deleted");
  }

  private record ChannelRow(
      String channel,
      String node,
      long depth,
      long inFlight,
      long deferred,
      @JsonUnwrapped Map<String, Long> counters,
      long clients,
      boolean isPaused) {
    static ChannelRow of(String node, JsonNode channel) {
      Map<String, Long> counters = new LinkedHashMap<>();
      for (Count count : Count.CHANNEL_COUNTERS) {
        counters.put(count.label(), channel.path(count.field()).asLong());
      }
      return new ChannelRow(
          channel.path("channel_name").asText(),
          node,
          channel.path("depth").asLong(),
          channel.path("in_flight_count").asLong(),
          channel.path("deferred_count").asLong(),
          counters,
          channel.path("client_count").asLong(),
          channel.path("paused").asBoolean());
    }
  }

  private record ClientRow(
      String client,
      String host,
      String address,
      String node,
      long ready,
      long inFlight,
      long finished,
      long requeued,
      Instant since) {
    static ClientRow of(JsonNode client) {
      return new ClientRow(
          client.path("client_id").asText(),
          client.path("hostname").asText(),
          client.path("remote_address").asText(),
          client.path("node").asText(),
          client.path("ready_count").asLong(),
          client.path("in_flight_count").asLong(),
          client.path("finish_count").asLong(),
          client.path("requeue_count").asLong(),
          Instant.ofEpochSecond(client.path("connect_ts").asLong()));
    }
  }

  /** A channel and its clients; {@code parts} holds the channel's statistics for each node. */
  private static List<String> lines(JsonNode sum, Map<String, JsonNode> parts) {
    List<ChannelRow> rows = new ArrayList<>();
    rows.add(ChannelRow.of("all", sum));
    if (parts.size() > 1) {
      parts.forEach((node, part) -> rows.add(ChannelRow.of(node, part)));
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
