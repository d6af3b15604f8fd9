package io.herald.tools.source;

import static java.util.stream.Collectors.groupingBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices when a program seems to continue its log in a file that no pattern matches. Winston and
 * Serilog go from app.log to app1.log or app_001.log without renaming anything. Such a file may
 * also be another program's, so it is reported instead of read.
 */
final class UnreadFiles {
  private static final Logger LOG = LoggerFactory.getLogger(UnreadFiles.class);
  private static final Duration INTERVAL = Duration.ofSeconds(5);

  /** {@code changed} is the directory's modification time; null to list it again in any case. */
  private record Listing(FileTime changed, List<String> warnings) {}

  private Map<Path, Listing> listings = Map.of();
  private Instant since; // older files are history
  private Instant lastSearch = Instant.EPOCH;

  /** Returns a warning for each such file. */
  List<String> find(FollowedLog.Scan scan, Collection<FollowedLog> logs) {
    since = since == null ? Collections.min(List.of(scan.previous(), scan.now())) : since;
    if (Duration.between(lastSearch, scan.now()).abs().compareTo(INTERVAL) >= 0) {
      lastSearch = scan.now();
      Map<Path, Listing> found = new HashMap<>();
      logs.stream()
          .collect(groupingBy(FollowedLog::directory))
          .forEach((directory, own) -> found.put(directory, list(directory, own, scan)));
      listings = found;
    }
    return listings.values().stream().flatMap(each -> each.warnings().stream()).toList();
  }

  private Listing list(Path directory, List<FollowedLog> logs, FollowedLog.Scan scan) {
    Listing before = listings.getOrDefault(directory, new Listing(null, List.of()));
    try {
      FileTime changed = Files.getLastModifiedTime(directory);
      if (changed.equals(before.changed())) {
        return before;
      }
      FollowedLog.Siblings siblings = FollowedLog.Siblings.in(directory);
      List<String> warnings = new ArrayList<>();
      boolean isFinal = !ExistingFile.isFresh(changed, scan.now());
      for (FollowedLog log : logs) {
        isFinal &= log.isSettled();
        if (log.isSettled()) {
          search(log, siblings.logs().getOrDefault(log.stem(), List.of()), scan, warnings);
        }
      }
      return new Listing(isFinal ? changed : null, warnings);
    } catch (IOException e) {
      LOG.debug("cannot list {}: {}", directory, e.toString());
      return before;
    }
  }

  private void search(
      FollowedLog log, List<ExistingFile> named, FollowedLog.Scan scan, List<String> warnings)
      throws IOException {
    Set<String> read = log.files().stream().map(FollowedFile::key).collect(Collectors.toSet());
    for (ExistingFile each : named) {
      boolean isOldAndPacked = // a later step of rotation compresses history too
          !RotatedName.unpacked(each.name()).equals(each.name())
              && RotatedName.stem(each.name()).equals(log.stem());
      if (each.attributes().lastModifiedTime().toInstant().isAfter(since)
          && each.size() > 0
          && !isOldAndPacked
          && !read.contains(each.key())
          && scan.name(each) == null
          && !scan.patterns().isExcluded(each.path())
          && !isCopy(each, log)) {
        warnings.add(
            "%s may continue the log %s, but no pattern matches it; add one, or use --exclude"
                .formatted(each.path(), log.stem()));
      }
    }
  }

  private static boolean isCopy(ExistingFile found, FollowedLog log) throws IOException {
    for (FollowedFile file : log.files()) {
      if (!file.fingerprint().isEmpty() && file.fingerprint().head().isIn(FileText.of(found))) {
        return true;
      }
    }
    return false;
  }
}
