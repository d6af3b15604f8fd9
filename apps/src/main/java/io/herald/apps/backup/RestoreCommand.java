package io.herald.apps.backup;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeException;
import io.herald.apps.text.TextTable;
import io.herald.common.text.TimeText;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.backup.RestoredArchive;
import io.herald.persistence.backup.Standby;
import io.herald.persistence.backup.StopRequest;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import io.herald.tools.StopSignals;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "restore",
    description = {
      "Create a data directory from a backup, or put one topic back into a running cluster.",
      "To restore a cluster, restore the same point on every node, and then start them.",
      "The exit status is 1 if the backup lacks damaged records; the rest is restored."
    })
public final class RestoreCommand implements Callable<Integer> {
  private final InputStream in;
  private final PrintStream err;

  @Parameters(
      paramLabel = "BACKUP",
      description = "A directory, s3://BUCKET/PREFIX or a file; - is standard input.")
  private String location;

  @Option(names = "--data-path", paramLabel = "DIR", description = "A new or empty directory.")
  private Path dataPath;

  @Option(
      names = "--topic",
      paramLabel = "TOPIC",
      description =
          "Instead of creating a directory, put this topic back into the running node or cluster"
              + " at --server, with its settings, unfinished messages and dead letters.")
  private String topic;

  @Option(
      names = "--merge",
      description =
          "With --topic, add the backup to a topic that clients have created again, and keep its"
              + " new messages. This also continues an interrupted restore.")
  private boolean merges;

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description = "Use the newest point that ended by this past time: " + TimeText.FORMS + ".")
  private String at;

  @Option(
      names = "--follow",
      description =
          "Keep the directory at the newest point, as a standby. A node can start on it once this"
              + " command has been stopped or the backup has been promoted.")
  private boolean follows;

  @Option(
      names = "--promote",
      description =
          "Bring a standby directory to the last point, or to that of --at, and mark the original"
              + " site as superseded. Its herald backup --follow then freezes it.")
  private boolean promotes;

  @Mixin private FollowOptions follow;

  @Mixin private DestinationOptions destinations;

  @Mixin private ArchiveOptions archiveOptions;

  @Mixin private HttpOptions node;

  private RestoredArchive archive; // null without --archive

  /** Restores some topics, or all if there are none, from one and the same point. */
  private interface Source {
    PointCheck.Result restore(Set<String> topics, Path directory) throws IOException;
  }

  public RestoreCommand(InputStream in, PrintStream err) {
    this.in = in;
    this.err = err;
  }

  @Override
  public Integer call() throws NodeException {
    checkOptions();
    Optional<Instant> time = Optional.ofNullable(at).map(text -> node.time("--at", text));
    try (RestoredArchive opened = archiveOptions.openToRestore()) {
      archive = opened;
      if (!follows && !promotes && !DestinationOptions.isDestination(location)) {
        checkFile(time);
        return restore(this::fromFile);
      }
      try (Destination destination = destinations.open(location)) {
        if (time.isPresent()) {
          requirePast(time.get(), destination.select(time).endedMillis());
        }
        if (follows || promotes) {
          Optional<PointCheck.Result> result = asStandby(destination, time);
          if (result.isEmpty()) {
            err.println(dataPath + " has been handed over to herald restore --promote");
          }
          return result.map(this::end).orElse(0);
        }
        PointKey point = destination.select(time);
        destination.checkFormat(point);
        return restore((topics, directory) -> fromPoint(destination, point, topics, directory));
      }
    } catch (IOException failure) {
      throw new NodeException("the restore failed: " + FileErrors.describe(failure), failure);
    } catch (IllegalStateException | UncheckedIOException failure) { // the directory is unusable
      throw new NodeException(failure.getMessage(), failure);
    }
  }

  private void checkOptions() {
    node.require((topic == null) != (dataPath == null), "specify either --data-path or --topic");
    node.require(!merges || topic != null, "--merge needs --topic");
    boolean isStandby = follows || promotes;
    node.require(!(follows && promotes), "--follow cannot be combined with --promote");
    node.require(
        !isStandby || topic == null, "--follow and --promote cannot be combined with --topic");
    node.require(!follows || at == null, "--follow cannot be combined with --at");
    node.require(follows || !follow.isUsed(), "--metrics-address needs --follow");
    node.require(
        !isStandardInput() || (!isStandby && topic == null && at == null),
        "standard input can only be restored with --data-path alone");
    node.require(
        !archiveOptions.isUsed() || (!isStandardInput() && (topic == null || isFileCopy())),
        "--archive cannot be combined with --topic or standard input");
    if (dataPath != null) {
      node.requireNoSecurityFlags("--data-path");
    }
  }

  private boolean isStandardInput() {
    return location.equals(DestinationOptions.STANDARD_STREAM);
  }

  /** Whether the backup is one that leaves its evicted segments in the archive. */
  private boolean isFileCopy() {
    try (FileChannel file = FileChannel.open(Path.of(location))) {
      return BackupStream.of(file).isFileCopy();
    } catch (IOException notABackupFile) {
      return false;
    }
  }

  private void checkFile(Optional<Instant> time) throws IOException {
    if (time.isPresent()) {
      long ended = BackupStream.describe(Path.of(location)).endedMillis();
      if (Instant.ofEpochMilli(ended).isAfter(time.get())) {
        throw new IOException(
            "no point ended by %s; this one ended at %s"
                .formatted(time.get(), BackupText.time(ended)));
      }
      requirePast(time.get(), ended);
    }
  }

  /**
   * A future time is a mistake, and would select the newest point. Only the exact end of a point is
   * allowed, because that comes from the node's clock, which may be ahead.
   */
  private void requirePast(Instant time, long endedMillis) {
    Instant now = Instant.now();
    node.require(
        !time.isAfter(now) || time.equals(Instant.ofEpochMilli(endedMillis)),
        ("--at=%s: was read as %s, which is in the future; it is now %s, and times without a zone"
                + " are in %s. Add a zone, or use an ended time from herald backup --list")
            .formatted(at, time, now.truncatedTo(ChronoUnit.SECONDS), ZoneId.systemDefault()));
  }

  private PointCheck.Result fromFile(Set<String> topics, Path directory) throws IOException {
    Progress progress = BackupText.progress("restored", err);
    return isStandardInput()
        ? Restore.run(new BufferedInputStream(in), directory, topics, progress)
        : Restore.run(Path.of(location), directory, topics, archive, progress);
  }

  private PointCheck.Result fromPoint(
      Destination destination, PointKey point, Set<String> topics, Path directory)
      throws IOException {
    try (Restore restore = Restore.open(destination, directory, topics, false)) {
      restore.evictTo(archive);
      restore.moveTo(point, BackupText.progress("restored", err));
      return restore.complete();
    }
  }

  private int restore(Source source) throws IOException, NodeException {
    if (topic == null) {
      return end(source.restore(Set.of(), dataPath));
    }
    Set<String> said = new LinkedHashSet<>();
    Set<String> damage = new LinkedHashSet<>();
    TopicRestore.run(
        node,
        topic,
        merges,
        (topics, directory) -> {
          PointCheck.Result result = source.restore(topics, directory);
          String using = "reading " + BackupText.describe(result.point());
          Stream.of(using).filter(said::add).forEach(err::println);
          BackupText.omitted(result, "If they have unfinished messages, add that --archive")
              .filter(line -> archive == null && said.add(line))
              .ifPresent(err::println);
          damage.addAll(result.damage());
          return result.point();
        },
        err);
    damage.forEach(err::println);
    return damage.isEmpty() ? 0 : 1;
  }

  private Optional<PointCheck.Result> asStandby(Destination destination, Optional<Instant> time)
      throws IOException {
    var output = new StandbyOutput(dataPath, err);
    var standby = new Standby(destination, dataPath, archive, output);
    if (promotes) {
      return Optional.of(standby.promote(time, BackupText.progress("restored", err)));
    }
    StopSignals signals = StopSignals.install();
    Optional<MetricsServer> metrics = follow.serveMetrics();
    try {
      metrics.ifPresent(output::addMetrics);
      var stop = new StopRequest();
      signals.started(stop::request);
      return standby.follow(stop);
    } finally {
      metrics.ifPresent(MetricsServer::close);
    }
  }

  private int end(PointCheck.Result result) {
    Point point = result.point();
    result.damage().forEach(err::println);
    err.println("restored " + BackupText.describe(point));
    if (promotes) {
      err.println(
          point.isFinal()
              ? "it lacks nothing, unless the original site has been unfrozen since then"
              : "that point is not final: it lacks what the original site has acknowledged since");
    }
    if (archive != null && archive.segments() > 0) {
      err.printf(
          "wrote %s to %s. Start the nodes with that --archive. They copy these objects, which you"
              + " can delete once herald_archive_pending_bytes is 0 on all of them%n",
          TextTable.count(archive.segments(), "evicted segment"), archive.location());
    }
    BackupText.omitted(result, "Start the nodes with that --archive").ifPresent(err::println);
    boolean isIntact = result.damage().isEmpty();
    err.println(dataPath + (isIntact ? " is complete" : " lacks the damaged records above"));
    return isIntact ? 0 : 1;
  }
}
