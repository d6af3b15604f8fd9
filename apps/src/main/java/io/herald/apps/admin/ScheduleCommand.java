package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.http.operation.Operation;
import io.herald.http.operation.ScheduleOperations;
import io.herald.http.response.ScheduleList;
import io.herald.http.response.ScheduleList.Entry;
import java.io.PrintStream;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "schedule", description = "Publish messages at recurring times.")
public final class ScheduleCommand extends CommandGroup {
  private static final int BODY_CHARACTERS_SHOWN = 40;

  private final PrintStream out;

  public ScheduleCommand(PrintStream out) {
    this.out = out;
  }

  static final class Named {
    @Mixin private Subject.OfTopic topic;

    @Parameters(index = "1", paramLabel = "NAME", description = "The schedule.")
    private String name;

    RequestTarget at(Operation operation) {
      return topic.subject().at(operation).with("name", name);
    }

    @Override
    public String toString() {
      return "schedule " + name + " of " + topic.subject();
    }
  }

  @Command(
      name = "set",
      description = "Create or replace a schedule. Creates the topic if it does not exist.")
  void set(
      @Mixin NodeOptions node,
      @Mixin Named schedule,
      @Option(
              names = "--cron",
              required = true,
              paramLabel = "EXPRESSION",
              description = "Minute, hour, day, month and weekday, in quotes: '30 2 * * *'.")
          String cron,
      @Option(
              names = "--zone",
              paramLabel = "ZONE",
              description = "The time zone of the expression, such as Europe/Berlin. [UTC]")
          String zone,
      @Option(
              names = "--body",
              required = true,
              paramLabel = "TEXT",
              description = "The body of each message.")
          String body)
      throws NodeException {
    RequestTarget target =
        node.forSchedules(
            schedule.at(ScheduleOperations.SET).with("cron", cron).with("zone", zone));
    NodeResponses responses = node.call(target, body.getBytes(UTF_8));
    ScheduleList set = responses.read(ScheduleList.class).get(0);
    Entry entry = set.schedules().get(0);
    String next = entry.nextAt() == null ? "" : "; it runs next at " + local(entry, entry.nextAt());
    node.print(out, set, List.of("set " + schedule + next));
    responses.requireAll();
  }

  @Command(name = "list", description = "List a topic's schedules with their next and last times.")
  void list(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    NodeResponses responses = node.call(topic.subject().at(ScheduleOperations.LIST));
    List<Entry> all = new ArrayList<>();
    for (Map.Entry<String, JsonNode> each : responses.byNode().entrySet()) {
      String name = responses.byNode().size() > 1 ? each.getKey() : null;
      ScheduleList found = node.client().read(each.getValue(), ScheduleList.class);
      found.schedules().forEach(entry -> all.add(entry.on(name)));
    }
    List<String> lines = TextTable.of(all.stream().map(Row::of).toList()).lines();
    node.printList(out, responses, "schedules", all, lines);
  }

  private record Row(
      String name, String node, String cron, String zone, String next, String last, String body) {
    static Row of(Entry entry) {
      String body = entry.body().replaceAll("\\s+", " ");
      return new Row(
          entry.name(),
          entry.node(),
          entry.cron(),
          entry.zone(),
          entry.nextAt() == null ? "unknown" : local(entry, entry.nextAt()),
          entry.lastAt() == null ? "never" : local(entry, entry.lastAt()),
          body.codePointCount(0, body.length()) <= BODY_CHARACTERS_SHOWN
              ? body
              : body.substring(0, body.offsetByCodePoints(0, BODY_CHARACTERS_SHOWN)) + "...");
    }
  }

  /** A time in the schedule's zone, so that it can be compared with the expression. */
  private static String local(Entry schedule, Instant time) {
    return DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time.atZone(ZoneId.of(schedule.zone())));
  }

  @Command(name = "delete", description = "Delete a schedule. Its published messages stay.")
  void delete(@Mixin NodeOptions node, @Mixin Named schedule) throws NodeException {
    NodeResponses done = node.call(schedule.at(ScheduleOperations.DELETE));
    node.print(out, done.first(), List.of("deleted " + schedule));
    done.requireAll();
  }

  @Command(name = "run", description = "Publish a schedule's message now, and print its ID.")
  void publish(@Mixin NodeOptions node, @Mixin Named schedule) throws NodeException {
    NodeResponses done = node.call(schedule.at(ScheduleOperations.RUN));
    for (JsonNode each : done.byNode().values()) {
      node.print(out, each, List.of(each.path("id").asText()));
    }
    done.requireAll();
  }
}
