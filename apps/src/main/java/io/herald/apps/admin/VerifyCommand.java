package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.CopyReport;
import io.herald.broker.inspect.CheckBooks.BookDifference;
import io.herald.broker.inspect.CheckBooks.ChannelBooks;
import io.herald.broker.inspect.CheckBooks.PartitionBooks;
import io.herald.broker.request.PartitionAnswers.Row;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpAnswers.Books;
import io.herald.http.answer.HttpAnswers.OfTopic;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.journal.DataDirectoryException;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.journal.StoreCheck;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code herald verify}: checks a node's books, the copies of a store, or a data directory. */
@Command(
    name = "verify",
    description = {
      "Check that each channel has all of its messages: published = finished + dropped + ready +"
          + " in flight + deferred + dead-lettered + expired.",
      "With --copies, compare what the nodes of a replicated store have on their disks.",
      "With --data-path, check every checksum in the data directory of a stopped node."
    },
    exitCodeListHeading = "%nExit status:%n",
    exitCodeList = {
      "0:The books balance; nothing is damaged.",
      "1:There are differences or damage, which are listed.",
      "2:The check failed; standard error says why.",
      "3:Some nodes did not answer; the others have no differences."
    })
public final class VerifyCommand implements Callable<Integer> {
  private static final int CLEAN = 0;
  private static final int DIFFERENT = 1;
  private static final int NOT_ASKED = 2;
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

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

  @Option(
      names = "--copies",
      description =
          "Compare all events on the nodes that keep copies, and wait for the end. Takes at most"
              + " half of the time of a processor and a disk.")
  private boolean copies;

  /** Prints findings to {@code out}, and to {@code err} why it cannot check. */
  public VerifyCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() {
    try {
      if (copies) {
        return verifyCopies();
      }
      return dataPath == null ? verifyBooks() : verifyStore();
    } catch (NodeException | DataDirectoryException refusal) {
      err.println("herald: " + refusal.getMessage());
      return NOT_ASKED;
    } catch (IOException unreadable) {
      err.println("herald: cannot read " + unreadable.getMessage()); // which begins with the path
      return NOT_ASKED;
    }
  }

  private int verifyBooks() throws NodeException {
    RequestTarget target =
        topic == null ? RequestTarget.of("/verify") : Subject.topic(spec, topic).at("/verify");
    Answers books = node.ask(target);
    boolean isBalanced = true;
    for (JsonNode each : books.byNode().values()) {
      if (!each.path("balanced").isBoolean()) {
        throw new NodeException(node.client().node() + " is not a Herald node");
      }
      isBalanced &= each.path("balanced").asBoolean();
    }
    try {
      node.print(out, books, Books.class, Books::plus, VerifyCommand::lines);
    } catch (NodeException incomplete) {
      err.println("herald: " + incomplete.getMessage());
      return isBalanced ? incomplete.exitCode() : DIFFERENT;
    }
    return isBalanced ? CLEAN : DIFFERENT;
  }

  private record BooksRow(
      String node, TopicName topic, int partition, @JsonUnwrapped ChannelBooks books) {}

  private static List<String> lines(Books books) {
    List<BooksRow> rows = new ArrayList<>();
    for (OfTopic<PartitionBooks> topic : books.topics()) {
      for (Row<PartitionBooks> partition : topic.partitions()) {
        for (ChannelBooks channel : partition.answer().channels()) {
          rows.add(new BooksRow(partition.node(), topic.topic(), partition.partition(), channel));
        }
      }
    }
    List<String> lines = new ArrayList<>(TextTable.of(rows).lines());
    int differences = 0;
    for (BooksRow row : rows) {
      for (BookDifference difference : row.books().differences()) {
        differences++;
        lines.add(
            "difference in %s/%d %s: %s"
                .formatted(row.topic(), row.partition(), row.books().channel(), text(difference)));
      }
    }
    lines.add(
        (differences == 0 ? "no differences" : TextTable.count(differences, "difference"))
            + " in "
            + TextTable.count(rows.size(), "channel"));
    return lines;
  }

  private static String text(BookDifference difference) {
    return difference.offsets().isEmpty()
        ? difference.what()
        : "%s: %d messages at %s"
            .formatted(
                difference.what(), difference.messages(), String.join(", ", difference.offsets()));
  }

  private int verifyCopies() throws NodeException {
    refuseTopic("--copies");
    RequestTarget target = RequestTarget.of("/verify/copies");
    Answers answers = node.ask(target.with("begin", "true"));
    while (!answers.read(CopyReport.class).stream().allMatch(CopyReport::isComplete)) {
      LockSupport.parkNanos(POLL_NANOS);
      answers = node.ask(target);
    }
    CopyReport found =
        answers.read(CopyReport.class).stream().reduce(CopyReport::plus).orElseThrow();
    node.print(out, answers, CopyReport.class, CopyReport::plus, VerifyCommand::lines);
    if (!found.differences().isEmpty()) {
      return DIFFERENT;
    }
    return found.silent().isEmpty() ? CLEAN : NodeException.INCOMPLETE;
  }

  private static List<String> lines(CopyReport found) {
    List<String> lines = new ArrayList<>();
    for (CopyReport.Difference each : found.differences()) {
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
    found.silent().forEach(silent -> lines.add("not compared: " + silent + " does not answer"));
    lines.add(
        found.differences().isEmpty()
            ? "no differences between the copies"
            : TextTable.count(found.differences().size(), "difference") + " between the copies");
    return lines;
  }

  private void refuseTopic(String option) {
    if (topic != null) {
      throw new ParameterException(
          spec.commandLine(), option + " checks all topics; leave out TOPIC");
    }
  }

  private int verifyStore() throws IOException {
    refuseTopic("--data-path");
    StoreReport report = new StoreReport(out, node.isJson());
    report.end(StoreCheck.run(dataPath, report::damaged, new MissingSegments()));
    return report.isClean() ? CLEAN : DIFFERENT;
  }

  /** Prints the findings of a {@link StoreCheck}: damage as it is found, then a summary. */
  private static final class StoreReport {
    /** The most damaged places in the JSON output; more are only counted. */
    private static final int LISTED_MAX = 1000;

    private final PrintStream out;
    private final boolean isJson;
    private final List<RepairReport> listed = new ArrayList<>();
    private boolean isClean = true;

    private record Report(
        List<RepairReport> damage, boolean isClean, @JsonUnwrapped StoreCheck.Summary seen) {}

    StoreReport(PrintStream out, boolean isJson) {
      this.out = out;
      this.isJson = isJson;
    }

    boolean isClean() {
      return isClean;
    }

    void damaged(RepairReport damage) {
      isClean = false;
      if (!isJson) {
        out.println("damage: " + damage);
      } else if (listed.size() < LISTED_MAX) {
        listed.add(damage);
      }
    }

    void end(StoreCheck.Summary seen) {
      if (isJson) {
        out.println(HeraldJson.text(new Report(listed, isClean, seen)));
        return;
      }
      out.println(
          "read %d records in %d files of %d logs (%d bytes), and %d snapshots"
              .formatted(
                  seen.records(), seen.files(), seen.logs(), seen.bytes(), seen.snapshots()));
      if (seen.waitingBatches() > 0) {
        out.println(
            "%d batches in the commit log are written to their logs by the next start, which may repair"
                    .formatted(seen.waitingBatches())
                + " damage at the ends of logs");
      }
      out.println(isClean ? "nothing is damaged" : seen.damagedPlaces() + " damaged places");
    }
  }
}
