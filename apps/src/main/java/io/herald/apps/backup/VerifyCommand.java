package io.herald.apps.backup;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.admin.NodeOptions;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.inspect.CheckConsistency.ArchiveCheck;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.Discrepancy;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.ResponseBodies.ConsistencyReport;
import io.herald.http.response.ResponseBodies.OfTopic;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.UnreadableLogs;
import io.herald.persistence.journal.DataDirectoryException;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.journal.StoreCheck;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(
    name = "verify",
    description = {
      "Check message counts, replicas, a data directory or a backup.",
      "Each channel must account for all of its messages: published ="
          + " finished + dropped + ready + in flight + deferred + dead-lettered + expired"
          + " + skipped + held.",
      "Archived segments must exist, and are read for a few seconds per topic; the next run continues from there.",
      "With --replicas, compare the data on all replicas of a replicated store.",
      "With --data-path, check every checksum in the data directory of a stopped node, and with --archive also in its objects.",
      "With --backup, check every checksum in a backup, and that its newest point has every segment."
    },
    exitCodeListHeading = "%nExit status:%n",
    exitCodeList = {
      "0:No differences or damage were found.",
      "1:Differences or damage were found and are listed.",
      "2:The check could not be run; see standard error.",
      "3:Some nodes did not respond; the others have no differences."
    })
public final class VerifyCommand implements Callable<Integer> {
  private static final int CLEAN = 0;
  private static final int DIFFERENT = 1;
  private static final int NOT_ASKED = 2;
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final List<String> RARE_COUNTS =
      List.of("deferred", "dropped", "deadLettering", "deadLettered", "expired", "skipped", "held");

  private final PrintStream out;
  private final PrintStream err;

  @Spec private CommandSpec spec;

  @Parameters(paramLabel = "TOPIC", arity = "0..1", description = "Check this topic only.")
  private String topic;

  @Mixin private NodeOptions node;

  @Option(
      names = "--data-path",
      paramLabel = "DIR",
      description = "The data directory of a stopped node; it is not changed.")
  private Path dataPath;

  @Mixin private ArchiveOptions archive;

  @Option(
      names = "--backup",
      paramLabel = "BACKUP",
      description = "A backup file, directory or s3://BUCKET/PREFIX; it is not changed.")
  private String backup;

  @Mixin private DestinationOptions destinations;

  @Option(
      names = "--replicas",
      description =
          "Compare all events across replicas and wait for the result. Uses at most"
              + " half of one CPU and half of the disk's time.")
  private boolean replicas;

  public VerifyCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() {
    if (dataPath != null) {
      node.requireNoSecurityFlags("--data-path");
    }
    if (backup != null) {
      rejectTopic("--backup");
      node.require(
          dataPath == null && !replicas,
          "--backup cannot be combined with --data-path or --replicas");
      node.requireNoSecurityFlags("--backup");
    }
    try {
      if (backup != null) {
        return new BackupCheck(out, err, node.isJson()).run(backup, destinations)
            ? CLEAN
            : DIFFERENT;
      } else if (replicas) {
        return verifyReplicas();
      }
      return dataPath == null ? verifyCounts() : verifyStore();
    } catch (NodeException | DataDirectoryException failure) {
      err.println("herald: " + failure.getMessage());
      return NOT_ASKED;
    } catch (IOException unreadable) {
      err.println("herald: cannot read " + unreadable.getMessage()); // it starts with the path
      return NOT_ASKED;
    }
  }

  private int verifyCounts() throws NodeException {
    RequestTarget target =
        topic == null
            ? RequestTarget.of(MonitorOperations.VERIFY)
            : Subject.topic(spec, topic).at(MonitorOperations.VERIFY);
    NodeResponses counts = node.call(target);
    boolean isBalanced = true;
    for (JsonNode each : counts.byNode().values()) {
      if (!each.path("consistent").isBoolean()) {
        throw new NodeException(node.client().notHerald());
      }
      isBalanced &= each.path("consistent").asBoolean();
    }
    try {
      node.print(
          out, counts, ConsistencyReport.class, ConsistencyReport::plus, VerifyCommand::lines);
    } catch (NodeException incomplete) {
      err.println("herald: " + incomplete.getMessage());
      return isBalanced ? incomplete.exitCode() : DIFFERENT;
    }
    int status = CLEAN;
    for (ConsistencyReport report : counts.read(ConsistencyReport.class)) {
      for (ArchiveRow row : archives(report)) {
        String error = row.check().error();
        if (!error.isEmpty()) {
          err.println("herald: cannot check the archive of " + row.partition() + ": " + error);
          status = NOT_ASKED;
        }
      }
    }
    return isBalanced ? status : DIFFERENT;
  }

  private record ArchiveRow(String partition, ArchiveCheck check) {}

  private static List<ArchiveRow> archives(ConsistencyReport report) {
    List<ArchiveRow> rows = new ArrayList<>();
    for (OfTopic<PartitionMessageCounts> topic : report.topics()) {
      for (Row<PartitionMessageCounts> each : topic.partitions()) {
        rows.add(new ArchiveRow(topic.topic() + "/" + each.partition(), each.answer().archive()));
      }
    }
    rows.removeIf(row -> row.check() == null || row.check().objects() <= 0);
    return rows;
  }

  private record CountsRow(
      String node, TopicName topic, int partition, @JsonUnwrapped ChannelMessageCounts counts) {}

  private static List<String> lines(ConsistencyReport counts) {
    List<CountsRow> rows = new ArrayList<>();
    for (OfTopic<PartitionMessageCounts> topic : counts.topics()) {
      for (Row<PartitionMessageCounts> partition : topic.partitions()) {
        for (ChannelMessageCounts channel : partition.answer().channels()) {
          rows.add(new CountsRow(partition.node(), topic.topic(), partition.partition(), channel));
        }
      }
    }
    List<String> found = differences(counts, rows);
    int differences = found.size();
    List<String> lines = new ArrayList<>(table(rows).lines());
    lines.addAll(found);
    long objects = archives(counts).stream().mapToLong(row -> row.check().objects()).sum();
    long read = archives(counts).stream().mapToLong(row -> row.check().read()).sum();
    if (objects > 0) {
      String all = TextTable.count(objects, "object");
      lines.add("archive: %d of %s were read in full and are intact".formatted(read, all));
    }
    long channels =
        rows.stream()
            .map(row -> row.node() + " " + row.topic() + " " + row.counts().channel())
            .distinct()
            .count();
    lines.add(
        (differences == 0 ? "no differences" : TextTable.count(differences, "difference"))
            + " in "
            + TextTable.count(channels, "channel"));
    return lines;
  }

  /** One line for each difference: those in channels, then in logs, and then in the archive. */
  private static List<String> differences(ConsistencyReport counts, List<CountsRow> channels) {
    List<String> lines = new ArrayList<>();
    for (CountsRow row : channels) {
      String place = row.topic() + "/" + row.partition() + " " + row.counts().channel();
      row.counts().differences().forEach(each -> lines.add(line(place, each)));
    }
    for (OfTopic<PartitionMessageCounts> topic : counts.topics()) {
      for (Row<PartitionMessageCounts> row : topic.partitions()) {
        String place = topic.topic() + "/" + row.partition();
        row.answer().missing().ifPresent(each -> lines.add(line(place, each)));
      }
    }
    for (ArchiveRow row : archives(counts)) {
      String place = "the archive of " + row.partition();
      row.check().differences().forEach(each -> lines.add(line(place, each)));
    }
    return lines;
  }

  private record Shown(
      String channel, String node, int partition, @JsonUnwrapped Map<String, Long> counts) {}

  /** The table of message counts. A rarely used column is omitted if it is zero in every row. */
  private static TextTable table(List<CountsRow> rows) {
    List<Shown> shown = new ArrayList<>();
    for (CountsRow row : rows) {
      ChannelMessageCounts of = row.counts();
      Map<String, Long> counts = new LinkedHashMap<>();
      counts.put("published", of.published());
      counts.put("finished", of.finished());
      counts.put("ready", of.ready());
      counts.put("inFlight", of.inFlight());
      counts.put("deferred", of.deferred());
      counts.put("dropped", of.dropped());
      counts.put("deadLettering", of.deadLettering());
      counts.put("deadLettered", of.deadLettered());
      counts.put("expired", of.expired());
      counts.put("skipped", of.skipped());
      counts.put("held", of.held());
      shown.add(new Shown(row.topic() + "/" + of.channel(), row.node(), row.partition(), counts));
    }
    for (String rare : RARE_COUNTS) {
      if (shown.stream().allMatch(row -> row.counts().get(rare) == 0)) {
        shown.forEach(row -> row.counts().remove(rare));
      }
    }
    return TextTable.of(shown);
  }

  private static String line(String place, Discrepancy found) {
    String start = "difference in " + place + ": " + found.what();
    String offsets = String.join(", ", found.offsets());
    return found.offsets().isEmpty()
        ? start
        : start + ": " + found.messages() + " messages at " + offsets;
  }

  private int verifyReplicas() throws NodeException {
    rejectTopic("--replicas");
    RequestTarget target = RequestTarget.of(MonitorOperations.VERIFY_REPLICAS);
    NodeResponses responses = node.call(target.with("start", "true"));
    while (!responses.read(ReplicaReport.class).stream().allMatch(ReplicaReport::isComplete)) {
      LockSupport.parkNanos(POLL_NANOS);
      responses = node.call(target);
    }
    ReplicaReport found =
        responses.read(ReplicaReport.class).stream().reduce(ReplicaReport::plus).orElseThrow();
    node.print(out, responses, ReplicaReport.class, ReplicaReport::plus, VerifyCommand::lines);
    if (!found.differences().isEmpty()) {
      return DIFFERENT;
    }
    if (found.unreachable().isEmpty()) {
      return CLEAN;
    }
    err.println("herald: incomplete: not compared: " + String.join(", ", found.unreachable()));
    return NodeException.INCOMPLETE;
  }

  private static List<String> lines(ReplicaReport found) {
    List<String> lines = new ArrayList<>();
    for (ReplicaReport.Difference each : found.differences()) {
      String messages =
          each.fromOffset() < 0
              ? ""
              : "messages %d to %d, ".formatted(each.fromOffset(), each.toOffset());
      String last = each.toEvent() == 0 ? "on" : "to " + each.toEvent();
      lines.add(
          "difference in %s/%d on %s: %sevents %d %s of %s: %s"
              .formatted(
                  each.topic(),
                  each.partition(),
                  each.node(),
                  messages,
                  each.fromEvent(),
                  last,
                  each.log(),
                  each.what()));
    }
    found
        .unreachable()
        .forEach(silent -> lines.add("not compared: " + silent + " is not responding"));
    lines.add(
        found.differences().isEmpty()
            ? "no differences between replicas"
            : TextTable.count(found.differences().size(), "difference") + " between replicas");
    return lines;
  }

  private void rejectTopic(String option) {
    node.require(topic == null, option + " checks all topics; omit TOPIC");
  }

  private int verifyStore() throws IOException, NodeException {
    rejectTopic("--data-path");
    StoreReport report = new StoreReport(out, node.isJson());
    var manifests = new MissingSegments();
    var unreadable = new UnreadableLogs(manifests);
    report.end(StoreCheck.run(dataPath, report::damaged, unreadable), unreadable.reasons());
    boolean isArchiveIntact = archive.check(manifests, node.isJson() ? err : out);
    return report.isClean && isArchiveIntact ? CLEAN : DIFFERENT;
  }

  /** Prints the findings of a {@link StoreCheck}: damage as it is found, then a summary. */
  private static final class StoreReport {
    /** The maximum number of damaged locations in the JSON output; the rest are only counted. */
    private static final int LISTED_MAX = 1000;

    private final PrintStream out;
    private final boolean isJson;
    private final List<RepairReport> listed = new ArrayList<>();
    private boolean isClean = true;

    private record Report(
        List<RepairReport> damage,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> unreadable,
        boolean isClean,
        @JsonUnwrapped StoreCheck.Summary seen) {}

    StoreReport(PrintStream out, boolean isJson) {
      this.out = out;
      this.isJson = isJson;
    }

    void damaged(RepairReport damage) {
      isClean = false;
      if (!isJson) {
        out.println("damage: " + damage);
      } else if (listed.size() < LISTED_MAX) {
        listed.add(damage);
      }
    }

    /** {@code unreadable} has the reason for each log that is intact but cannot be decoded. */
    void end(StoreCheck.Summary seen, Map<String, String> unreadable) {
      isClean &= unreadable.isEmpty();
      if (isJson) {
        out.println(HeraldJson.text(new Report(listed, unreadable, isClean, seen)));
        return;
      }
      unreadable.forEach((log, reason) -> out.println("unreadable: " + log + ": " + reason));
      out.println(
          "read %d records in %d files of %d logs (%s), and %d snapshots"
              .formatted(
                  seen.records(),
                  seen.files(),
                  seen.logs(),
                  Human.size(seen.bytes()),
                  seen.snapshots()));
      if (seen.waitingBatches() > 0) {
        out.println(
            seen.waitingBatches()
                + " batches in the commit log will be written to their logs at the next start,"
                + " or when their missing files are back, which may repair damage at the ends of logs");
      }
      if (seen.damagedPlaces() > 0 || isClean) {
        out.println(isClean ? "nothing is damaged" : seen.damagedPlaces() + " damaged locations");
      }
      if (!unreadable.isEmpty()) {
        out.println(TextTable.count(unreadable.size(), "log") + " cannot be read by this release");
      }
    }
  }
}
