package io.herald.apps.backup;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.Human;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.IoCallable;
import io.herald.common.format.LaterFormatException;
import io.herald.http.operation.BackupOperations;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.StopRequest;
import io.herald.persistence.journal.FileErrors;
import io.herald.tools.MetricsServer;
import io.herald.tools.StopSignals;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.apache.commons.io.input.TeeInputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "backup",
    description = {
      "Back up the topics of a running node, or of a cluster with"
          + " --store=replicated: messages, channels, progress and settings.",
      "Clients can keep publishing and consuming. A file has one point in time. A directory or a"
          + " bucket has many, and each stores only what has changed.",
      "The exit status is 1 if the node could not read some records; the rest is stored."
    })
public final class BackupCommand implements Callable<Integer> {
  private static final Duration INTERVAL_DEFAULT = Duration.ofSeconds(5);

  private final PrintStream out;
  private final PrintStream err;

  @Parameters(
      paramLabel = "DEST",
      description =
          "A directory, s3://BUCKET/PREFIX, or a file, which is replaced once the backup is"
              + " complete; - is standard output.")
  private String location;

  @Option(
      names = "--topic",
      paramLabel = "NAME",
      description = "Back up only this topic and its dead letters, to a file. Can be repeated.")
  private List<String> topics = List.of();

  @Option(
      names = "--follow",
      description = "Keep storing points in a directory or a bucket until stopped.")
  private boolean follows;

  @Option(
      names = "--interval",
      paramLabel = "DURATION",
      description = "With --follow, the time between two points (default: 5s).")
  private Duration interval;

  @Option(
      names = "--keep",
      paramLabel = "DURATION",
      description =
          "How far back a directory or a bucket can be restored; older points are deleted"
              + " (default: as before, or 7d).")
  private Duration keep;

  @Option(names = "--list", description = "List the points in DEST instead; contacts no node.")
  private boolean lists;

  @Mixin private FollowOptions follow;

  @Mixin private DestinationOptions destinations;

  @Mixin private HttpOptions node;

  public BackupCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() throws NodeException {
    checkOptions();
    try {
      boolean isDestination = follows || DestinationOptions.isDestination(location);
      node.require(!isDestination || topics.isEmpty(), "--topic needs a file as DEST");
      node.require(isDestination || keep == null, "--keep needs a directory or a bucket as DEST");
      if (lists) {
        list(isDestination);
      } else if (follows) {
        follow();
      } else {
        return end(isDestination ? storePoint() : storeFile());
      }
      return 0;
    } catch (IOException failure) {
      String action = lists ? "cannot list the backup: " : "backup failed: ";
      throw new NodeException(action + FileErrors.describe(failure), failure);
    }
  }

  private void checkOptions() {
    boolean isStream = location.equals(DestinationOptions.STANDARD_STREAM);
    node.require(!isStream || !(follows || lists), "- cannot be combined with --follow or --list");
    node.require(
        follows || (interval == null && !follow.isUsed()),
        "--interval and --metrics-address need --follow");
    node.require(
        !lists || (!follows && keep == null && topics.isEmpty()),
        "--list cannot be combined with --follow, --keep or --topic");
    node.require(
        interval == null || (interval.toMillis() >= 10 && interval.toDays() < 365),
        "--interval must be at least 10ms, and less than 365d");
    node.require(keep == null || keep.toSeconds() >= 1, "--keep must be at least 1s");
  }

  private int end(List<String> damage) {
    damage.forEach(err::println);
    err.println(
        damage.isEmpty() ? "the backup is complete" : "the backup lacks the damaged records above");
    return damage.isEmpty() ? 0 : 1;
  }

  private void list(boolean isDestination) throws IOException {
    if (!isDestination) {
      Point point = BackupStream.describe(Path.of(location));
      long bytes = Files.size(Path.of(location));
      print(point.beganMillis(), point.endedMillis(), bytes, point.isFinal() ? " final" : "");
      return;
    }
    try (Destination destination = destinations.open(location)) {
      List<PointKey> points = destination.points();
      for (PointKey point : points) {
        String flags = (point.isFinal() ? " final" : "") + (point.isDamaged() ? " damaged" : "");
        print(point.beganMillis(), point.endedMillis(), point.bytes(), flags);
      }
      if (points.isEmpty()) {
        err.println(destination.location() + " has no complete backup point");
      }
    }
  }

  private void print(long beganMillis, long endedMillis, long bytes, String flags) {
    out.printf(
        "began %s  ended %s  %s%s%n",
        beganMillis == 0 ? "unknown" : BackupText.time(beganMillis),
        BackupText.time(endedMillis),
        Human.size(bytes),
        flags);
  }

  private void follow() throws IOException {
    var site = new RemoteSite(node.client(), destinations.directory(location));
    StopSignals signals = StopSignals.install();
    Optional<MetricsServer> metrics = follow.serveMetrics();
    try (Destination destination = destinations.open(location)) {
      Duration every = interval == null ? INTERVAL_DEFAULT : interval;
      var output = new FollowerOutput(destination.location(), every, site::moveOn, err);
      var backup =
          new ContinuousBackup(site, destination, every, Optional.ofNullable(keep), output);
      metrics.ifPresent(server -> output.addMetrics(server, backup));
      var stop = new StopRequest();
      signals.started(stop::request);
      backup.follow(stop);
    } finally {
      metrics.ifPresent(MetricsServer::close);
    }
  }

  private List<String> storePoint() throws IOException {
    var site = new RemoteSite(node.client(), destinations.directory(location));
    try (Destination destination = destinations.open(location)) {
      var output = new FollowerOutput(destination.location(), Duration.ZERO, any -> {}, err);
      return fromAnyNode(
          site,
          () ->
              new ContinuousBackup(
                      site, destination, Duration.ZERO, Optional.ofNullable(keep), output)
                  .storeOne(BackupText.progress("saved", err), err::println));
    }
  }

  private <T> T fromAnyNode(RemoteSite site, IoCallable<T> attempt) throws IOException {
    while (true) {
      try {
        T result = attempt.run();
        site.omission().ifPresent(err::println);
        return result;
      } catch (IOException failure) {
        if (!site.moveOn(failure)) {
          throw failure;
        }
        err.println("retrying with the next node: " + FileErrors.describe(failure));
      }
    }
  }

  private List<String> storeFile() throws IOException {
    var site = new RemoteSite(node.client(), Optional.empty());
    PointCheck.Result result;
    if (location.equals(DestinationOptions.STANDARD_STREAM)) {
      site.prepare();
      site.useLongTimeout(); // what has been written cannot be taken back
      result = download(site, out, Optional.empty());
      site.omission().ifPresent(err::println);
      if (out.checkError()) {
        throw new IOException("cannot write to standard output");
      }
    } else {
      result = fromAnyNode(site, () -> save(site, Path.of(location).toAbsolutePath()));
      if (topics.isEmpty() && result.damage().isEmpty()) {
        site.reportStored(result.point().beganMillis(), Duration.ZERO).ifPresent(err::println);
      }
    }
    if (!topics.isEmpty()) {
      err.println("it has the topics " + String.join(", ", result.topics()));
    }
    return result.damage();
  }

  /** Saves the backup to a file that only the current user can read. */
  private PointCheck.Result save(RemoteSite from, Path target) throws IOException {
    if (FileStatus.of(target).filter(found -> !found.isRegularFile()).isPresent()) {
      throw new IOException(
          target + " is not a regular file; to write to it, use - and redirect the output");
    }
    Optional<String> site = siteOf(target);
    from.prepare();
    from.checkMounted(target);
    Path unfinished = Files.createTempFile(target.getParent(), target.getFileName() + ".", ".part");
    unfinished.toFile().deleteOnExit(); // also after Ctrl-C
    try (var copy = FileChannel.open(unfinished, StandardOpenOption.WRITE)) {
      PointCheck.Result result =
          download(
              from,
              Channels.newOutputStream(copy),
              site.filter(id -> !id.equals(Point.UNKNOWN_SITE)));
      copy.force(true);
      Path name = target;
      if (site.isPresent() && !result.damage().isEmpty()) {
        name = target.resolveSibling(target.getFileName() + ".damaged");
        err.printf("%s may have the damaged records, so the new backup is %s%n", target, name);
      }
      Files.move(unfinished, name, StandardCopyOption.ATOMIC_MOVE);
      FileSupport.syncDirectory(target.getParent());
      return result;
    } finally {
      Files.deleteIfExists(unfinished);
    }
  }

  /** The site whose backup a file has; empty if it does not exist or is not a backup. */
  private static Optional<String> siteOf(Path file) throws IOException {
    if (!FileStatus.exists(file)) {
      return Optional.empty();
    }
    try (InputStream in = Files.newInputStream(file)) {
      return BackupStream.siteOf(in.readNBytes(BackupStream.START_BYTES_MAX));
    } catch (LaterFormatException later) {
      throw new IOException("cannot replace " + file + ": " + later.getMessage(), later);
    }
  }

  private PointCheck.Result download(RemoteSite from, OutputStream copy, Optional<String> site)
      throws IOException {
    RequestTarget request = RequestTarget.of(BackupOperations.DOWNLOAD).withEach("topic", topics);
    try (InputStream backup = from.open(request)) {
      var stream = new BackupStream(new BufferedInputStream(new TeeInputStream(backup, copy)));
      if (site.filter(earlier -> !earlier.equals(stream.site())).isPresent()) {
        throw new IOException(
            ("%s has a backup of site %s, but this node belongs to site %s. If it has been wiped or"
                    + " restored, move that file away or choose another name")
                .formatted(location, site.get(), stream.site()));
      }
      return PointCheck.of(stream, false, BackupText.progress("saved", err));
    }
  }
}
