package io.herald.apps.admin;

import io.herald.persistence.MissingSegments;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.Restore;
import io.herald.persistence.journal.StoreCheck;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "restore",
    description = {
      "Create a data directory from a herald backup file. You can then start a node on it.",
      "A backup does not contain evicted segments. With --archive, they are checked afterwards, and the exit status is 1 if any are missing or corrupt.",
      "To restore a cluster, start one node with --store=replicated and this directory, and the"
          + " others with empty ones."
    })
public final class RestoreCommand implements Callable<Integer> {
  private final InputStream in;
  private final PrintStream err;

  @Parameters(paramLabel = "FILE", description = "The backup; - is standard input.")
  private String file;

  @Option(names = "--data-path", paramLabel = "DIR", description = "A new or empty directory.")
  private Path dataPath;

  @Option(
      names = "--topic",
      paramLabel = "TOPIC",
      description =
          "Instead of creating a directory, put this topic back into the running node or cluster"
              + " at --server, with its settings, unfinished messages and dead letters.")
  private String topic;

  @Mixin private ArchiveOptions archive;

  @Mixin private HttpOptions node;

  public RestoreCommand(InputStream in, PrintStream err) {
    this.in = in;
    this.err = err;
  }

  @Override
  public Integer call() throws NodeException {
    node.require((topic == null) != (dataPath == null), "specify either --data-path or --topic");
    if (topic != null) {
      node.require(!file.equals("-"), "--topic cannot read the backup from standard input");
      TopicRestore.run(node, topic, this::extract, err);
      return 0;
    }
    node.requireNoSecurityFlags("--data-path");
    try (InputStream backup = file.equals("-") ? in : Files.newInputStream(Path.of(file))) {
      Restore.run(
          new BufferedInputStream(backup),
          dataPath,
          BackupCommand.progress("restored", err, System::nanoTime));
    } catch (IOException failure) {
      throw new NodeException("nothing was restored: " + FileErrors.describe(failure), failure);
    } catch (IllegalStateException | UncheckedIOException failure) { // the directory is unusable
      throw new NodeException(failure.getMessage(), failure);
    }
    err.println(dataPath + " is complete");
    return archive.check(manifests(), err) ? 0 : 1;
  }

  private void extract(Set<String> topics, Path directory) throws IOException {
    try (InputStream backup = new BufferedInputStream(Files.newInputStream(Path.of(file)))) {
      Restore.run(backup, directory, BackupCommand.progress("read", err, System::nanoTime));
    }
  }

  private MissingSegments manifests() throws NodeException {
    var manifests = new MissingSegments();
    try {
      StoreCheck.read(dataPath, manifests);
    } catch (IOException failure) {
      throw new NodeException(
          "cannot read the restored manifests: " + FileErrors.describe(failure), failure);
    }
    return manifests;
  }
}
