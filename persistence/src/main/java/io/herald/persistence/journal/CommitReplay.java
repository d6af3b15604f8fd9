package io.herald.persistence.journal;

import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * After a crash, replays the batches in the {@link CommitLog} into the log files before any log is
 * recovered. Also restores a file that lost data in a failed fsync. Rewriting a batch at the same
 * position is idempotent, so a crash during replay is safe. A log file that is missing or has been
 * replaced is assumed to have been deleted, and its batches are dropped.
 */
final class CommitReplay {
  private static final Logger LOG = LoggerFactory.getLogger(CommitReplay.class);

  private final Storage storage;
  private final DataDirectory data;
  private final int openFilesMax;
  private final Map<Path, Storage.File> targets = new HashMap<>();
  private final Set<Path> skipped = new HashSet<>();
  private final Set<Path> damaged = new HashSet<>(); // commit files with corrupt data
  private Path only; // the only log file to restore; null to restore all
  private long end = Long.MAX_VALUE;
  private long batches;
  private long bytes;

  private record Source(Path path, Storage.File file, CommitLog.Reader groups) {}

  CommitReplay(Storage storage, DataDirectory data, int openFilesMax) {
    this.storage = storage;
    this.data = data;
    this.openFilesMax = openFilesMax;
  }

  /** Empties the commit log into the log files and makes them durable. */
  void run() throws IOException {
    List<Source> sources = replayAll();
    for (Source source : sources) {
      if (damaged.contains(source.path())) {
        keep(source.path());
      } else {
        Files.delete(source.path());
      }
    }
    if (!sources.isEmpty()) {
      storage.syncDirectory(data.commit());
      LOG.info("Restored {} batches ({} bytes) from the commit log", batches, bytes);
    }
  }

  /** Renames a damaged commit file, because replaying it again could overwrite newer events. */
  private static void keep(Path path) throws IOException {
    String name = path.getFileName() + "." + NodeClock.millis() + ".damaged";
    Path kept = Files.move(path, path.resolveSibling(name));
    Incident.DISK_DAMAGE.report();
    LOG.warn(
        "Found damaged data: the commit log is unreadable before its end, so acknowledged writes"
            + " may be lost. The file is kept as {}; delete it if you do not need them",
        kept);
  }

  /** Restores one log file from the commit log, up to a position in the file. */
  void restore(LogFile file, long to) throws IOException {
    only = file.path();
    end = to;
    var unused = replayAll();
  }

  private List<Source> replayAll() throws IOException {
    List<Source> sources = new ArrayList<>();
    try {
      for (Path path : files()) {
        Storage.File file = storage.open(path);
        sources.add(new Source(path, file, new CommitLog.Reader(file)));
      }
      sources.sort(Comparator.comparingLong(source -> source.groups().firstGroup()));
      for (Source source : sources) {
        replay(source.groups());
        if (only == null && source.groups().hasUnreachableGroups()) {
          damaged.add(source.path());
        }
      }
      finishTargets();
    } finally {
      for (Storage.File target : targets.values()) {
        target.close();
      }
      for (Source source : sources) {
        source.file().close();
      }
    }
    return sources;
  }

  private void finishTargets() throws IOException {
    for (Storage.File target : targets.values()) {
      target.force();
      target.close();
    }
    targets.clear();
  }

  private List<Path> files() throws IOException {
    return FileStatus.list(data.commit()).stream()
        .filter(path -> path.toString().endsWith(CommitLog.SUFFIX))
        .toList();
  }

  private void replay(CommitLog.Reader groups) throws IOException {
    for (ByteBuffer body = groups.next(); body != null; body = groups.next()) {
      while (body.hasRemaining()) {
        replay(CommitLog.Group.Entry.read(body));
      }
    }
  }

  private void replay(CommitLog.Group.Entry batch) throws IOException {
    Path directory = data.journal().resolve(batch.name());
    Path path = directory.resolve(LogFile.name(batch.firstSequenceNr()));
    boolean isWanted = only == null || only.equals(path);
    if (!isWanted || batch.position() + batch.records().remaining() > end) {
      return;
    }
    Storage.File target = target(path, batch.incarnation());
    if (target == null) {
      return;
    }
    if (batch.position() > target.bytes()) {
      // The log file ends before this batch's position. The data in between was written without
      // fsync, under another durability setting, and was lost in the crash.
      LOG.warn(
          "{} ends before position {}, where its entries in the commit log start; the"
              + " data in between was lost, so later events cannot be restored",
          path,
          batch.position());
      skipped.add(path);
      return;
    }
    batches++;
    bytes += batch.records().remaining();
    target.writeFully(batch.records(), batch.position());
  }

  private Storage.File target(Path path, int incarnation) throws IOException {
    if (skipped.contains(path)) {
      return null;
    }
    Storage.File target = targets.get(path);
    if (target == null) {
      try {
        target = storage.open(path);
      } catch (NoSuchFileException e) {
        skipped.add(path);
        return null;
      }
      if (targets.size() >= openFilesMax) {
        finishTargets();
      }
      targets.put(path, target);
    }
    OptionalInt found = LogFile.incarnationOf(target);
    return found.isPresent() && found.getAsInt() == incarnation ? target : null;
  }
}
