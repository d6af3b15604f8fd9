package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.TextTable;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.ConnectionList;
import io.herald.http.response.ConnectionList.Connection;
import io.herald.http.response.ConnectionList.ConnectionTraffic;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "connection", description = "List or close client connections.")
public final class ConnectionCommand extends CommandGroup {
  private final PrintStream out;

  public ConnectionCommand(PrintStream out) {
    this.out = out;
  }

  @Command(name = "list", description = "List publishers and consumers, the busiest first.")
  void list(
      @Mixin NodeOptions node,
      @Option(
              names = "--topic",
              paramLabel = "TOPIC",
              description = "Only connections that use this topic.")
          String topic,
      @Option(
              names = "--contains",
              paramLabel = "TEXT",
              description =
                  "Only connections with this text in their client ID, identity, hostname, address or user agent.")
          String text,
      @Option(
              names = "--limit",
              paramLabel = "N",
              description = "Maximum number of connections, 1 to 1000. [100]")
          Integer limit)
      throws NodeException {
    int max = Objects.requireNonNullElse(limit, ConnectionList.LIMIT_DEFAULT);
    NodeResponses found =
        node.call(
            RequestTarget.of(MonitorOperations.CONNECTIONS)
                .with("topic", topic)
                .with("contains", text)
                .with("limit", max));
    node.print(
        out,
        found,
        ConnectionList.class,
        (sum, more) -> sum.plus(more, max),
        all -> lines(all, found.isComplete()));
  }

  @Command(name = "close", description = "Close a connection. Most clients reconnect.")
  void close(
      @Mixin NodeOptions node,
      @Parameters(paramLabel = "ID", description = "The connection ID, 16 hex digits.") String id)
      throws NodeException {
    // Only one node has the connection, so missing responses from others do not matter.
    Connection closed =
        node.call(RequestTarget.of(MonitorOperations.CLOSE_CONNECTION).with("id", id))
            .read(Connection.class)
            .get(0);
    node.print(
        out,
        closed,
        List.of(
            "closed connection %s of %s at %s"
                .formatted(closed.id(), closed.clientId(), closed.remoteAddress())));
  }

  private record Row(
      String id,
      String client,
      String identity,
      Double published,
      Double delivered,
      String address,
      String protocol,
      String tls,
      Duration age,
      String node,
      String topics) {
    static Row of(Connection each) {
      ConnectionTraffic traffic = each.traffic();
      return new Row(
          each.id(),
          each.clientId(),
          each.identity(),
          traffic == null ? null : traffic.publishedPerSecond(),
          traffic == null ? null : traffic.deliveredPerSecond(),
          each.remoteAddress(),
          each.protocol(),
          each.tls() ? each.tlsVersion() : "no",
          Duration.between(each.connectedAt(), Instant.now()).abs(),
          each.node(),
          topics(each));
    }

    private static String topics(Connection each) {
      List<String> uses = new ArrayList<>();
      if (!each.publishesTo().isEmpty()) {
        uses.add("publishes to " + String.join(", ", each.publishesTo()));
      }
      if (each.topic() != null) {
        uses.add("consumes " + each.topic() + "/" + each.channel());
      }
      if (each.hasMoreTopics()) {
        uses.add("uses more topics");
      }
      return String.join("; ", uses);
    }
  }

  private static List<String> lines(ConnectionList all, boolean isComplete) {
    if (all.connections().isEmpty()) {
      return List.of(isComplete ? "no connections" : "no connections on the nodes that responded");
    }
    TextTable table = TextTable.of(all.connections().stream().map(Row::of).toList());
    List<String> lines =
        new ArrayList<>(
            table
                .only("ID", "CLIENT", "IDENTITY", "IN/S=PUBLISHED", "OUT/S=DELIVERED", "TOPICS")
                .optional("IDENTITY")
                .lines());
    lines.add("");
    lines.addAll(table.only("ID", "NODE", "ADDRESS", "PROTOCOL", "TLS", "AGE").lines());
    if (all.total() > all.connections().size()) {
      lines.add("");
      lines.add(
          "showing the busiest %d of %d; use --topic, --contains or --limit"
              .formatted(all.connections().size(), all.total()));
    }
    return lines;
  }
}
