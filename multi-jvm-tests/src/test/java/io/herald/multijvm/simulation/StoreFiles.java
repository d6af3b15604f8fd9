package io.herald.multijvm.simulation;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.journal.RepairReport.Kind;
import io.herald.persistence.journal.StoreCheck;
import java.io.ByteArrayInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** What an operator can do with the store on a disk that is not mounted. */
public final class StoreFiles {
  private StoreFiles() {}

  /**
   * The damage that {@code herald verify --data-path} finds in segments, except what an interrupted
   * write or deletion leaves.
   */
  public static List<RepairReport> damage(SimulatedDisk disk) {
    List<RepairReport> found = new ArrayList<>();
    try {
      if (StoreCheck.run(disk.path(), found::add, new MissingSegments()).waitingBatches() > 0) {
        return List.of(); // the commit log may repair it
      }
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
    return found.stream()
        .filter(each -> each.persistenceId().startsWith("segment|"))
        .filter(each -> each.kind() != Kind.TORN_TAIL && each.kind() != Kind.MISSING_FILE)
        .toList();
  }

  /** Empties the data directory. */
  public static void wipe(SimulatedDisk disk) throws IOException {
    PrivateDirectory.delete(disk.path());
    Files.createDirectory(disk.path());
    disk.syncAll();
  }

  /** Replaces all data with a backup. */
  public static PointCheck.Result restore(SimulatedDisk disk, byte[] backup) throws IOException {
    PrivateDirectory.delete(disk.path());
    return Restore.run(new ByteArrayInputStream(backup), disk.path(), Set.of(), Progress.NONE);
  }

  /** Replaces all data with a point of a destination. */
  public static PointCheck.Result restore(
      SimulatedDisk disk, Destination destination, PointKey point) throws IOException {
    PrivateDirectory.delete(disk.path());
    try (Restore restore = Restore.open(destination, disk.path(), Set.of(), false)) {
      restore.moveTo(point, Progress.NONE);
      return restore.complete();
    }
  }

  /**
   * Moves the directory of a segment, or one of its files, out of the data directory.
   *
   * @return puts it back, unless the segment has been deleted; empty if no segment can be hidden
   */
  public static Optional<Closeable> hideSegment(SimulatedDisk disk, int number, boolean isOneFile)
      throws IOException {
    Path root = disk.path();
    List<Path> segments =
        FileStatus.list(root.resolve("journal")).stream()
            .filter(each -> each.getFileName().toString().startsWith("segment|"))
            .toList();
    // Without a clean shutdown, the last batches may be only in the commit log.
    if (segments.isEmpty() || !Files.exists(root.resolve("clean"))) {
      return Optional.empty();
    }
    Path segment = segments.get(number % segments.size());
    List<Path> logFiles = list(segment, ".log");
    Path hidden =
        isOneFile && logFiles.size() > 1 ? logFiles.get(number % logFiles.size()) : segment;
    Path markers = root.resolve("snapshots").resolve(segment.getFileName());
    if (list(markers, ".exists").size() < Math.max(1, logFiles.size())) {
      return Optional.empty(); // a power cut or an injected failure has cost a marker
    }
    Path away = Files.move(hidden, root.resolveSibling("hidden"));
    return Optional.of(
        () -> {
          if (Files.exists(markers)) {
            Files.move(away, hidden);
          } else {
            PrivateDirectory.delete(away);
          }
          FileSupport.syncDirectory(away.getParent());
        });
  }

  private static List<Path> list(Path directory, String suffix) throws IOException {
    return FileStatus.listIfExists(directory).stream()
        .filter(each -> each.toString().endsWith(suffix))
        .toList();
  }
}
