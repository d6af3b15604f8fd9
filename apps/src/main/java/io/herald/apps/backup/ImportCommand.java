package io.herald.apps.backup;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ImportService.Target;
import io.herald.common.file.FileStatus;
import io.herald.http.operation.BackupOperations;
import io.herald.http.operation.Operation;
import io.herald.node.nsqd.ImportConflict;
import io.herald.node.nsqd.ImportTarget;
import io.herald.node.nsqd.Inventory;
import io.herald.node.nsqd.NsqdFiles;
import io.herald.node.nsqd.NsqdImport;
import io.herald.node.nsqd.StartupImport;
import io.herald.persistence.journal.FileErrors;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code herald import}: an {@link NsqdImport} into a running node or cluster. */
@Command(
    name = "import",
    description = {
      "Import the topics, channels, pauses and messages of a stopped nsqd into a running cluster or"
          + " node.",
      "nsqd's files are not changed. The file herald-import beside them records the progress, so"
          + " repeating the command resumes an interrupted import, and skips a finished one."
    })
public final class ImportCommand implements Callable<Integer> {
  private final PrintStream out;
  private final PrintStream err;

  @Parameters(paramLabel = "DIRECTORY", description = "The --data-path of the stopped nsqd.")
  private Path directory;

  @Option(
      names = "--dry-run",
      description = "Only print the topics, their messages and the space that they need.")
  private boolean isDryRun;

  @Mixin private HttpOptions node;

  public ImportCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() throws NodeException {
    ImportTarget cluster = new Remote(node.client());
    try (NsqdFiles files = lock()) {
      NsqdImport nsqd = new NsqdImport(files, cluster, NsqdImport.RETRY_TIMEOUT, err::println);
      switch (nsqd.state()) {
        case FINISHED ->
            out.println("nsqd's files in " + files.directory() + " are already imported");
        case OTHER_STORE, OTHER_FILES -> throw new NodeException(conflict(nsqd, files));
        case INTERRUPTED -> run(nsqd);
        case NEW -> {
          StartupImport.requireNoLog(files.directory());
          run(nsqd);
        }
      }
    } catch (IOException failure) {
      throw new NodeException("cannot import: " + FileErrors.describe(failure), failure);
    }
    return 0;
  }

  private NsqdFiles lock() throws IOException {
    Path path = directory.toAbsolutePath().normalize();
    if (!FileStatus.isDirectory(path) || !NsqdFiles.areIn(path)) {
      throw new IOException(path + " has neither nsqd.dat nor a *.diskqueue.* file");
    }
    return NsqdFiles.lock(path, warning -> err.println("warning: " + warning))
        .orElseThrow(
            () ->
                new IOException(
                    path
                        + " is in use by nsqd, by another import or by a Herald node; stop it first"));
  }

  private static String conflict(NsqdImport nsqd, NsqdFiles files) {
    return ("%s. Leave them if their messages have been delivered. To import all that they contain"
            + " now, which may repeat messages, run rm %s and repeat this command")
        .formatted(nsqd.conflict(), ImportConflict.quoted(files.recordFile()));
  }

  private void run(NsqdImport nsqd) throws IOException {
    err.println("reading nsqd's files");
    Inventory inventory = nsqd.inventory();
    String total =
        TextTable.count(inventory.topics(), "topic")
            + " and "
            + TextTable.count(inventory.messages(), "message");
    if (nsqd.imported() > 0) {
      err.println("an earlier run has imported " + TextTable.count(nsqd.imported(), "message"));
    }
    if (isDryRun) {
      table(inventory).forEach(out::println);
      out.println("nsqd has " + total);
      nsqd.describeSpace().forEach(out::println);
      var unused = nsqd.findPauses(); // for its warnings
      nsqd.requireSpace();
      return;
    }
    try {
      nsqd.run();
    } catch (IOException failure) {
      if (nsqd.imported() == 0) {
        throw failure;
      }
      throw new IOException(
          "%s. %d of %d messages are imported; fix the cause, and repeat the command to continue"
              .formatted(FileErrors.describe(failure), nsqd.imported(), inventory.messages()),
          failure);
    }
    out.println("imported " + total);
  }

  private static List<String> table(Inventory inventory) {
    List<List<String>> rows = new ArrayList<>();
    rows.add(List.of("TOPIC", "CHANNEL", "MESSAGES", "SIZE", "PAUSED"));
    for (Inventory.Entry each : inventory.entries()) {
      rows.add(
          List.of(
              each.target().topic().value(),
              each.target().channel().map(ChannelName::value).orElse("-"),
              Long.toString(each.messages()),
              Human.size(each.bytes()),
              each.isPaused() ? "yes" : "no"));
    }
    return TextTable.lines(rows);
  }

  private record Remote(NodeClient client) implements ImportTarget {
    private interface Request<T> {
      T send() throws NodeException;
    }

    @Override
    public String location() {
      return client.url();
    }

    @Override
    public StoreInfo describe() throws IOException {
      return send(() -> client.readQuickly(BackupOperations.IMPORT_STORE, StoreInfo.class));
    }

    @Override
    public Status status(Target target) throws IOException {
      return send(
          () -> client.read(client.call(of(BackupOperations.IMPORT_STATUS, target)), Status.class));
    }

    @Override
    public void declare(String siteId, Target target, boolean pauses) throws IOException {
      RequestTarget request = of(BackupOperations.IMPORT_DECLARE, target).with("site_id", siteId);
      send(() -> client.call(request.with("pause", pauses)));
    }

    @Override
    public void append(String siteId, Target target, String key, ImportBatch batch)
        throws IOException {
      RequestTarget request =
          of(BackupOperations.IMPORT_MESSAGES, target).with("site_id", siteId).with("once", key);
      send(() -> client.call(request, batch.encode()));
    }

    private static RequestTarget of(Operation operation, Target target) {
      return RequestTarget.of(operation)
          .with("topic", target.topic())
          .with("channel", target.channel().orElse(null));
    }

    private static <T> T send(Request<T> request) throws IOException {
      try {
        return request.send();
      } catch (NodeException failure) {
        throw failure.isTemporary()
            ? new Unavailable(failure.getMessage())
            : new IOException(failure.getMessage(), failure);
      }
    }
  }
}
