package io.herald.apps.admin;

import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.Restore;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "backup",
    description = {
      "Back up the topics of a running node, or of a cluster with"
          + " --store=replicated: messages, channels, progress and settings.",
      "Clients can keep publishing and consuming. herald restore creates a data"
          + " directory from the file."
    })
public final class BackupCommand implements Callable<Integer> {
  private static final String STANDARD_OUTPUT = "-";

  private final PrintStream out;
  private final PrintStream err;

  @Parameters(
      paramLabel = "FILE",
      description = "The backup file, replaced once the backup is complete; - is standard output.")
  private String file;

  @Option(
      names = "--topic",
      paramLabel = "NAME",
      description = "Back up only this topic. Can be repeated.")
  private List<String> topics = List.of();

  @Mixin private HttpOptions node;

  public BackupCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  private static void checkIsReplaceable(Path target) throws NodeException {
    try {
      if (FileStatus.of(target).filter(found -> !found.isRegularFile()).isPresent()) {
        throw new NodeException(
            target + " is not a regular file; to write to it, use - and redirect the output");
      }
    } catch (IOException unknown) {
      throw new NodeException("cannot write " + FileErrors.describe(unknown));
    }
  }

  @Override
  public Integer call() throws NodeException {
    Path target = Path.of(file);
    checkIsReplaceable(target);
    RequestTarget request = RequestTarget.of("/backup").withEach("topic", topics);
    try (InputStream backup = node.client().open(request)) {
      if (file.equals(STANDARD_OUTPUT)) {
        Restore.copy(backup, out, progress("saved", err, System::nanoTime));
        if (out.checkError()) {
          throw new IOException("cannot write to standard output");
        }
      } else {
        save(backup, target.toAbsolutePath());
      }
    } catch (IOException failure) {
      throw new NodeException("backup failed: " + FileErrors.describe(failure), failure);
    }
    err.println("the backup is complete");
    return 0;
  }

  /** Saves the backup to a file that only the current user can read. */
  private void save(InputStream backup, Path target) throws IOException {
    Path unfinished = Files.createTempFile(target.getParent(), target.getFileName() + ".", ".part");
    unfinished.toFile().deleteOnExit(); // also after Ctrl-C
    try (var copy = FileChannel.open(unfinished, StandardOpenOption.WRITE)) {
      Restore.copy(
          backup, Channels.newOutputStream(copy), progress("saved", err, System::nanoTime));
      copy.force(true);
      Files.move(unfinished, target, StandardCopyOption.ATOMIC_MOVE);
      PrivateDirectory.sync(target.getParent());
    } finally {
      Files.deleteIfExists(unfinished);
    }
  }

  /** Prints progress every few seconds. */
  static Restore.Progress progress(String action, PrintStream err, LongSupplier nanoTime) {
    return new Restore.Progress() {
      private long printedNanos = nanoTime.getAsLong();

      @Override
      public void read(long bytes, long total) {
        if (nanoTime.getAsLong() - printedNanos > TimeUnit.SECONDS.toNanos(2)) {
          printedNanos = nanoTime.getAsLong();
          err.printf("%s %d of %d MiB%n", action, bytes >> 20, total >> 20);
        }
      }
    };
  }
}
