package io.herald.persistence.journal;

import static java.util.stream.Collectors.joining;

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
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * After a crash, replays the batches in the {@link CommitLog} into the log files before any log is
 * recovered. Also restores a file that lost data in a failed fsync. Rewriting a batch at the same
 * position is idempotent, so a crash during replay is safe. The batches of a log file that is
 * missing or unreadable become {@link KeptBatches}; those of a deleted or replaced file are
 * dropped.
 */
final class CommitReplay {
  private static final Logger LOG = LoggerFactory.getLogger(CommitReplay.class);

  private final Storage storage;
  private final DataDirectory data;
  private final int openFilesMax;
  private final Map<Path, Storage.File> targets = new HashMap<>();
  private final Map<Path, Optional<KeptBatches>> absent = new HashMap<>(); // empty if deleted
  private final Set<Path> created = new HashSet<>(); // files with kept batches
  private final Map<Path, Long> tooShort = new HashMap<>(); // the position that each file lacks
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
    List<Source> sources = replayAll(files(), true);
    warnOfGaps();
    remove(sources);
  }

  /**
   * Writes the {@link KeptBatches} of a log file that has been put back. Call this before the file
   * is recovered, or new events would take their positions.
   *
   * @throws IOException also if the file is incomplete; the batches are then kept
   */
  void restoreKept(Path file, List<Path> kept) throws IOException {
    only = file;
    boolean isCompressed; // then it was complete, because a log is recovered before compression
    boolean hasHeader;
    try (Storage.File stored = storage.open(file)) {
      isCompressed = CompressedFile.open(stored).isPresent();
      hasHeader = LogFile.incarnationOf(stored).isPresent();
    }
    List<Source> sources = replayAll(kept, true);
    // Without a marker, the log may have continued in a new file with the same name.
    boolean isAwaited = !isCompressed && KeptBatches.isMarked(data, file);
    if (!tooShort.isEmpty() || !absent.isEmpty() || (isAwaited && !hasHeader)) {
      throw new IOException(
          ("%s is incomplete: it ends before the newer events in %s. Put the whole file back, or"
                  + " delete the newer events to continue without the missing ones")
              .formatted(file, kept.stream().map(Path::toString).collect(joining(" and "))));
    } else if (batches > 0 || !isAwaited) {
      storage.syncDirectory(file.getParent()); // the operator may not have done that
      storage.syncDirectory(data.journal());
      remove(sources);
    }
  }

  /** The data in a gap was written without fsync, and was lost in the crash. */
  private void warnOfGaps() {
    tooShort.forEach(
        (path, position) ->
            LOG.warn(
                "{} ends before position {}, where its entries in the commit log start; the"
                    + " data in between was lost, so later events cannot be restored",
                path,
                position));
  }

  private void remove(List<Source> sources) throws IOException {
    for (Source source : sources) {
      if (damaged.contains(source.path())) {
        keepDamaged(source.path());
      } else {
        Files.delete(source.path());
      }
    }
    if (!sources.isEmpty()) {
      storage.syncDirectory(sources.get(0).path().getParent());
      LOG.info("Restored {} batches ({} bytes) from the commit log", batches, bytes);
    }
  }

  /** Renames a damaged commit file, because replaying it again could overwrite newer events. */
  private static void keepDamaged(Path path) throws IOException {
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
    var unused = replayAll(files(), false);
    warnOfGaps();
  }

  private List<Source> replayAll(List<Path> files, boolean findsDamage) throws IOException {
    List<Source> sources = new ArrayList<>();
    try {
      for (Path path : files) {
        Storage.File file = storage.open(path);
        sources.add(new Source(path, file, new CommitLog.Reader(file)));
      }
      sources.sort(Comparator.comparingLong(source -> source.groups().firstGroup()));
      for (Source source : sources) {
        replay(source.groups());
        if (findsDamage && source.groups().hasUnreachableGroups()) {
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
      keep(batch, path);
    } else if (batch.position() > target.bytes()) {
      tooShort.put(path, batch.position());
    } else {
      batches++;
      bytes += batch.records().remaining();
      target.writeFully(batch.records(), batch.position());
    }
  }

  /** The open log file; null if it is absent, too short, or another file with the same name. */
  private Storage.File target(Path path, int incarnation) throws IOException {
    if (absent.containsKey(path) || tooShort.containsKey(path)) {
      return null;
    }
    makeRoomFor(path);
    try {
      Storage.File target = open(path);
      return LogFile.incarnationOf(target).equals(OptionalInt.of(incarnation)) ? target : null;
    } catch (IOException e) {
      boolean isMissing = e instanceof NoSuchFileException;
      if (only != null && !isMissing) {
        throw e;
      }
      Storage.File unreadable = targets.remove(path);
      if (unreadable != null) {
        unreadable.close();
      }
      absent.put(
          path,
          only == null ? KeptBatches.prepare(storage, data, path, isMissing) : Optional.empty());
      return null;
    }
  }

  /** Keeps a batch whose log file is missing or unreadable, unless it was deleted on purpose. */
  private void keep(CommitLog.Group.Entry batch, Path path) throws IOException {
    KeptBatches kept = absent.getOrDefault(path, Optional.empty()).orElse(null);
    if (kept == null || kept.isDeleted(batch)) {
      return;
    }
    if (created.add(kept.path())) {
      kept.create(storage);
      LOG.warn(
          "{} is missing or unreadable. Its newest events are kept in {}, and will be restored"
              + " when you put the file back",
          path,
          kept.path());
    }
    makeRoomFor(kept.path());
    kept.append(open(kept.path()), batch);
  }

  private void makeRoomFor(Path path) throws IOException {
    if (!targets.containsKey(path) && targets.size() >= openFilesMax) {
      finishTargets();
    }
  }

  private Storage.File open(Path path) throws IOException {
    if (!targets.containsKey(path)) {
      targets.put(path, storage.open(path));
    }
    return targets.get(path);
  }
}
