package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.inspect.DescribePartition.AppliedSettings;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.DescribePartition.TopicOrder;
import io.herald.broker.inspect.SkipLost.LostMessages;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.config.TopicSettings.WhenFull;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.ResponseBodies.Declared;
import io.herald.http.response.ResponseBodies.LostSkipped;
import io.herald.http.response.ResponseBodies.TopicDescription;
import io.herald.http.response.TopicPublishers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Priority;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

@Command(
    name = "topic",
    addMethodSubcommands = false,
    description = "Manage topics: list, create, describe, ...")
public final class TopicCommand extends CommandGroup {
  private static final int PARTITIONS_MAX = 1024;

  private final PrintStream out;
  private final Confirmation confirmation;

  public TopicCommand(PrintStream out, Confirmation confirmation) {
    this.out = out;
    this.confirmation = confirmation;
  }

  @Command(
      name = "list",
      description = "List the topics with their depths, rates and sizes on disk.")
  void list(@Mixin NodeOptions node, @Mixin Traffic.Interval interval) throws NodeException {
    Traffic traffic = interval.measure(node, null);
    TextTable table =
        TextTable.of(traffic.topics())
            .only(
                "TOPIC",
                "CHANNELS",
                "DEPTH",
                "CONSUMERS",
                "IN/S=IN RATE",
                "OUT/S=OUT RATE",
                traffic.hasDiskSizes() ? "ON DISK=DISK BYTES" : "UNCOMPRESSED=BYTES",
                "PAUSED",
                "ORDERED")
            .optional("ORDERED");
    List<String> lines = new ArrayList<>(table.lines());
    if (!traffic.hasDiskSizes()) {
      lines.add("the size on disk is not known with Cassandra");
    }
    node.printList(out, traffic.responses(), "topics", traffic.topics(), lines);
  }

  @Command(name = "create", description = "Create a topic if it does not exist.")
  void create(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Option(
              names = "--partitions",
              paramLabel = "N",
              defaultValue = "0",
              description =
                  "The number of partitions, 1 to 1024. [the node's --default-partitions]")
          int partitions,
      @Option(
              names = "--ordered",
              description =
                  "Deliver each partition strictly in order, one message at a time per channel.")
          boolean ordered)
      throws NodeException {
    Subject subject = topic.subject();
    if (partitions < 0 || partitions > PARTITIONS_MAX) {
      throw new ParameterException(
          spec.commandLine(), "--partitions=" + partitions + ": must be 1 to " + PARTITIONS_MAX);
    }
    RequestTarget target =
        subject
            .at(TopicOperations.CREATE)
            .with("partition_num", partitions == 0 ? null : partitions)
            .with("ordered", ordered ? "true" : null);
    int before = partitions(node.client(), subject);
    node.client().call(target);
    // If the topic did not exist, read its partition count again: another client may have
    // created it meanwhile with a different count.
    int actual = before > 0 || partitions == 0 ? before : partitions(node.client(), subject);
    String exists = "already exists with " + TextTable.count(actual, "partition");
    if (partitions > 0 && actual > 0 && actual != partitions) {
      String advice =
          actual < partitions ? "use herald topic expand to add more" : "it cannot shrink";
      throw new NodeException("%s %s, not %d; %s".formatted(subject, exists, partitions, advice));
    }
    out.println(subject.done("created", before > 0 ? exists : "", List.of(), node.isJson()));
  }

  /** The number of partitions; 0 if the node does not have the topic or cannot describe it. */
  private static int partitions(NodeClient client, Subject topic) throws NodeException {
    try {
      return partitions(client.call(topic.at(TopicOperations.DESCRIBE)));
    } catch (NodeException failure) {
      if (failure.isNotFound() || failure.isPermanent()) {
        return 0;
      }
      throw failure;
    }
  }

  @Command(
      name = "apply",
      description = {
        "Create the topics and channels declared in a file, and update settings that differ.",
        "Topics, channels and settings that are not in the file are left unchanged. Example:",
        "",
        "  orders:",
        "    partitions: 4          # at least this many",
        "    ordered: true          # only when the topic is created",
        "    retention-age: 168h    # any setting of herald topic config",
        "    channels:",
        "      billing:",
        "        max-attempts: 3    # any setting of herald channel config",
        "      shipping:",
        "    schedules:",
        "      nightly: {cron: '30 2 * * *', zone: Europe/Berlin, body: run}",
        ""
      })
  void apply(
      @Mixin NodeOptions node,
      @Parameters(paramLabel = "FILE", description = "YAML or JSON; - is standard input.")
          String file,
      @Option(names = "--dry-run", description = "Show the changes without making them.")
          boolean dryRun,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    Map<Subject, JsonNode> topics = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> wanted : declarations(file).properties()) {
      topics.put(Subject.topic(spec, wanted.getKey()), wanted.getValue());
    }
    var unused = node.client(); // invalid options are a usage error, not a failure of each topic
    List<NodeException> failures = new ArrayList<>();
    for (Map.Entry<Subject, JsonNode> wanted : topics.entrySet()) {
      try {
        apply(node, wanted.getKey(), wanted.getValue(), dryRun, consent);
      } catch (NodeException failure) { // one failure does not affect other topics
        failures.add(failure);
      }
    }
    if (!failures.isEmpty()) {
      throw NodeException.of(failures);
    }
  }

  private void apply(
      NodeOptions node,
      Subject subject,
      JsonNode wanted,
      boolean dryRun,
      Confirmation.Consent consent)
      throws NodeException {
    byte[] body = wanted.toString().getBytes(StandardCharsets.UTF_8);
    RequestTarget request = subject.at(TopicOperations.APPLY).with("dry_run", dryRun ? true : null);
    NodeResponses responses;
    try {
      responses =
          confirmation.change(
              spec,
              consent.isGiven(),
              "configure",
              subject,
              wanted.has("schedules") ? node.forSchedules(request) : request,
              target -> node.call(target, body));
    } catch (NodeException | ParameterException failure) {
      throw new NodeException(subject + ": " + failure.getMessage(), failure);
    }
    node.print(
        out, responses, Declared.class, Declared::plus, done -> lines(subject, done, dryRun));
  }

  private static List<String> lines(Subject topic, Declared done, boolean dryRun) {
    String changes = done.changes().isEmpty() ? "unchanged" : String.join(", ", done.changes());
    List<String> warnings = new ArrayList<>(done.warnings());
    done.discards().ifPresent(warnings::add);
    return TextTable.withWarnings(
        List.of((dryRun ? "dry run: " : "") + topic + ": " + changes), warnings);
  }

  private JsonNode declarations(String file) {
    try {
      return DeclarationFile.read(file, System.in);
    } catch (IOException wrong) {
      throw new ParameterException(spec.commandLine(), wrong.getMessage(), wrong);
    }
  }

  @Command(
      name = "expand",
      description = "Add partitions to a topic. Ordered keys stay on their partitions.")
  void expand(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Option(
              names = "--partitions",
              paramLabel = "N",
              required = true,
              description = "The new number of partitions, at most 1024; it cannot shrink.")
          int partitions,
      @Option(
              names = "--remap-keys",
              description =
                  "Spread ordered keys over all partitions. Stop the publishers and let the"
                      + " channels drain first, or messages may be reordered.")
          boolean remapsKeys)
      throws NodeException {
    Subject subject = topic.subject();
    boolean hasThem =
        node.call(subject.at(TopicOperations.DESCRIBE)).byNode().values().stream()
            .allMatch(described -> partitions(described) == partitions);
    NodeResponses responses =
        node.call(
            subject
                .at(TopicOperations.EXPAND)
                .with("partition_num", partitions)
                .with("remap-keys", remapsKeys ? "true" : null));
    String state = "already has " + TextTable.count(partitions, "partition");
    Set<String> warnings = new LinkedHashSet<>();
    for (JsonNode answer : responses.byNode().values()) {
      answer.path("warnings").forEach(warning -> warnings.add(warning.asText()));
    }
    String done =
        subject.done(
            hasThem ? "remapped" : "expanded",
            hasThem && !remapsKeys ? state : "",
            List.copyOf(responses.byNode().keySet()),
            node.isJson());
    TextTable.withWarnings(List.of(done), node.isJson() ? List.of() : List.copyOf(warnings))
        .forEach(out::println);
    responses.requireAll();
  }

  @Command(
      name = "describe",
      description = "Show what a topic has stored and how far its channels lag.")
  void describe(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    NodeResponses described = node.call(topic.subject().at(TopicOperations.DESCRIBE));
    node.print(out, described, TopicDescription.class, TopicDescription::plus, TopicCommand::lines);
  }

  @Command(name = "publishers", description = "Show a topic's busiest publishers.")
  void publishers(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    NodeResponses found = node.call(topic.subject().at(TopicOperations.PUBLISHERS));
    node.print(out, found, TopicPublishers.class, TopicPublishers::plus, PublisherTable::lines);
  }

  @Command(name = "config", description = "Show or change a topic's settings.")
  void config(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Parameters(
              arity = "0..*",
              index = "1..*",
              paramLabel = "NAME=VALUE",
              description = ConfigTable.CHANGES)
          List<String> changes,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    ConfigTable.print(out, node, topic.subject(), changes, spec, confirmation, consent);
  }

  @Command(name = "pause", description = "Stop passing a topic's messages to its channels.")
  void pause(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    node.pause(out, topic.subject(), true);
  }

  @Command(name = "unpause", description = "Resume a paused topic.")
  void unpause(@Mixin NodeOptions node, @Mixin Subject.OfTopic topic) throws NodeException {
    node.pause(out, topic.subject(), false);
  }

  @Command(
      name = "empty",
      description =
          "Drop the messages that wait in a topic because it is paused or has no channel.")
  void empty(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Option(names = "--channels", description = "Also drop the messages of all its channels.")
          boolean withChannels,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    Subject subject = topic.subject();
    if (withChannels) {
      confirmation.demand(spec, consent.isGiven(), "empty", subject, node);
      node.empty(out, subject);
    } else {
      confirmation.demand(spec, consent.isGiven(), "empty", subject, node, Traffic::held);
      node.dropHeld(out, subject);
    }
  }

  @Command(
      name = "skip-lost",
      description =
          "Make all channels skip the messages whose files or archived objects are permanently lost.")
  void skipLost(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Option(names = "--dry-run", description = "Show the effect without changing anything.")
          boolean dryRun,
      @Option(
              names = "--archive-lost",
              description =
                  "Proceed even if the objects were uploaded to a different archive, because that one is permanently lost.")
          boolean isArchiveLost,
      @Mixin Confirmation.Consent consent)
      throws NodeException {
    Subject subject = topic.subject();
    RequestTarget target =
        subject
            .at(TopicOperations.SKIP_LOST)
            .with("dry_run", dryRun)
            .with("archive_lost", isArchiveLost);
    NodeResponses skipped =
        confirmation.change(spec, consent.isGiven(), "skip-lost", subject, target, node::call);
    node.print(out, skipped, LostSkipped.class, LostSkipped::plus, TopicCommand::lines);
  }

  private static List<String> lines(LostSkipped lost) {
    List<String> lines = new ArrayList<>();
    for (Row<LostMessages> row : lost.partitions()) {
      if (row.answer().objects() > 0) {
        lines.add("partition %d: %s".formatted(row.partition(), lostOffsets(row.answer())));
        row.answer()
            .channels()
            .forEach(
                each ->
                    lines.add("  %s: %d unfinished".formatted(each.channel(), each.discarded())));
      }
    }
    boolean isIncomplete = lost.partitions().stream().anyMatch(row -> row.answer().isIncomplete());
    String verb = lost.isDryRun() ? "would skip " : "skipped ";
    String count = TextTable.count(lost.messages(), "lost message");
    String result = verb + (isIncomplete ? "at least " : "") + count;
    lines.add((lines.isEmpty() ? "found no lost messages" : result) + " in topic " + lost.topic());
    if (lost.remaining() > 0) {
      lines.add(
          TextTable.count(lost.remaining(), "more segment")
              + " may be lost; run the command again");
    }
    return lines;
  }

  private static String lostOffsets(LostMessages lost) {
    String known = "offsets " + String.join(", ", lost.offsets());
    if (!lost.isIncomplete()) {
      return known;
    }
    String open = "the open segment, whose end is unknown";
    return lost.offsets().isEmpty() ? open : known + ", and the rest of " + open;
  }

  @Command(name = "delete", description = "Delete a topic with its channels and messages.")
  void delete(
      @Mixin NodeOptions node, @Mixin Subject.OfTopic topic, @Mixin Confirmation.Consent consent)
      throws NodeException {
    confirmation.demand(spec, consent.isGiven(), "delete", topic.subject(), node);
    node.delete(out, topic.subject());
  }

  private static List<String> lines(TopicDescription topic) {
    List<String> sentences = new ArrayList<>(List.of(summary(topic)));
    boolean isCompressed = topic.diskBytes() != 0 && topic.diskBytes() < topic.bytes();
    if (isCompressed || topic.archivedBytes() != 0) {
      sentences.add(space(topic));
    }
    sentences.add(retention(topic.settings()));
    overflow(topic).ifPresent(sentences::add);
    sentences.addAll(order(topic));
    List<String> lines = new ArrayList<>();
    sentences.forEach(sentence -> lines.addAll(TextTable.wrapped(sentence)));
    lines.add("");
    lines.addAll(
        TextTable.of(topic.partitions())
            .only("NODE", "PARTITION", "MESSAGES", "SIZE=BYTES", "HELD", "OLDEST=OLDEST MESSAGE AT")
            .lines());
    if (!topic.channels().isEmpty()) {
      lines.add("");
      lines.addAll(
          TextTable.of(channels(topic))
              .only(
                  "CHANNEL=NAME",
                  "DEPTH",
                  "IN FLIGHT",
                  "DEFERRED",
                  "DROPPED",
                  "LAG=LAG BYTES",
                  "OLDEST=OLDEST UNFINISHED AGE MS",
                  "PAUSED")
              .lines());
    }
    return lines;
  }

  private static String summary(TopicDescription topic) {
    long nodes = topic.partitions().stream().map(Row::node).distinct().count();
    return "topic %s: %s, %s in %s%s%s%s"
        .formatted(
            topic.topic(),
            TextTable.count(topic.messages(), "message"),
            Human.size(topic.bytes()),
            TextTable.count(normalPartitions(topic).size(), "partition"),
            nodes < 2 ? "" : " on " + nodes + " nodes",
            topic.order().isOrdered() ? ", ordered" : "",
            topic.isPaused() ? ", paused" : "");
  }

  private static String retention(AppliedSettings settings) {
    long bytes = settings.retentionBytes();
    long ttl = settings.ttlMs();
    return "finished messages are kept for %s%s; %s%s"
        .formatted(
            duration(settings.retentionAgeMs()),
            bytes == 0 ? "" : " and up to " + Human.size(bytes) + " per partition",
            limit(settings),
            ttl == 0 ? "" : "; no message is delivered after " + duration(ttl));
  }

  private static String space(TopicDescription topic) {
    String archived = " and " + Human.size(topic.archivedBytes()) + " in the archive";
    return "sizes and limits are uncompressed; the messages take %s on disk%s"
        .formatted(Human.size(topic.diskBytes()), topic.archivedBytes() == 0 ? "" : archived);
  }

  /** The number of partitions in a topic's description, excluding the overflow partition. */
  private static int partitions(JsonNode described) {
    int count = 0;
    for (JsonNode row : described.path("partitions")) {
      count += row.path("priority").asText().equals(Priority.LOW.toString()) ? 0 : 1;
    }
    return count;
  }

  private static boolean isOverflow(Row<PartitionContents> row) {
    return row.answer().priority().equals(Priority.LOW.toString());
  }

  private static List<Row<PartitionContents>> normalPartitions(TopicDescription topic) {
    return topic.partitions().stream().filter(row -> !isOverflow(row)).toList();
  }

  private static Optional<String> overflow(TopicDescription topic) {
    String text = "the overflow, listed as partition " + MessageId.OVERFLOW_PARTITION + ", has ";
    return topic.partitions().stream()
        .filter(TopicCommand::isOverflow)
        .map(row -> row.answer().messages())
        .reduce(Long::sum)
        .map(count -> text + TextTable.count(count, "low-priority message"));
  }

  /** Sentences that say what each channel is ordered by, and where that ordering does not apply. */
  private static List<String> order(TopicDescription topic) {
    List<String> sentences = new ArrayList<>();
    for (ChannelLag sum : topic.channels()) {
      boolean differs =
          topic.partitions().stream()
              .flatMap(partition -> partition.answer().channels().stream())
              .anyMatch(
                  part ->
                      part.channel().equals(sum.channel())
                          && !part.orderBy().equals(sum.orderBy()));
      if (!sum.orderBy().isEmpty()) {
        sentences.add(
            "channel %s is ordered by %s%s"
                .formatted(sum.channel(), sum.orderBy(), differs ? ", but not on all nodes" : ""));
      }
    }
    TopicOrder order = topic.order();
    if (topic.isOrderPerNode() && (order.isOrdered() || !sentences.isEmpty())) {
      sentences.add(
          "order is guaranteed only per node: send all messages of a key to the same node");
    }
    if (normalPartitions(topic).stream()
        .anyMatch(row -> row.partition() >= order.keyPartitions())) {
      sentences.add(
          order.keyPartitions() == 1
              ? "messages with a key go only to partition 0"
              : "messages with a key go only to partitions 0 to " + (order.keyPartitions() - 1));
    }
    return sentences;
  }

  private static String limit(AppliedSettings settings) {
    String action =
        settings.whenFull().equals(WhenFull.REJECT.toString())
            ? "publishes are rejected"
            : "the oldest messages are dropped";
    return settings.limitBytes() == 0
        ? "a partition may grow without limit"
        : "at " + Human.size(settings.limitBytes()) + " per partition " + action;
  }

  private record ChannelRow(String name, @JsonUnwrapped ChannelLag lag) {}

  /** One row for each channel, and one for each partition if there are several. */
  private static List<ChannelRow> channels(TopicDescription topic) {
    List<ChannelRow> rows = new ArrayList<>();
    boolean areSeveral = topic.partitions().stream().map(Row::node).distinct().count() > 1;
    for (ChannelLag sum : topic.channels()) {
      rows.add(new ChannelRow(sum.channel().value(), sum));
      if (topic.partitions().size() > 1) {
        for (Row<PartitionContents> partition : topic.partitions()) {
          String prefix = areSeveral ? "  " + partition.node() + "/" : "  ";
          String number = (areSeveral ? "" : "partition ") + partition.partition();
          String name = prefix + (isOverflow(partition) ? "overflow" : number);
          partition.answer().channels().stream()
              .filter(part -> part.channel().equals(sum.channel()))
              .map(part -> new ChannelRow(name, part))
              .forEach(rows::add);
        }
      }
    }
    return rows;
  }

  private static String duration(long millis) {
    return Human.duration(Duration.ofMillis(millis));
  }
}
