package io.herald.persistence.backup;

import io.herald.persistence.backup.Index.Entry;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Chooses the logs whose packed pieces a follower fetches again as one piece. Otherwise an idle log
 * would keep an old pack from expiring, and a restore would have to read every pack. Damaged pieces
 * are fetched again too, because the node may have been repaired, and so are lost ones.
 */
final class Rewrites {
  /** The pieces that all logs together may have in packs, which bounds the size of the index. */
  private static final int PIECES_MAX = 200_000;

  private static final int PIECES_PER_LOG_MIN = 16;

  /** What a log costs apart from its records, so that a point rewrites a limited number of them. */
  private static final int LOG_BYTES = 4096;

  private Rewrites() {}

  /**
   * The positions to which the follower goes back.
   *
   * @param dueMillis a piece is due if it was stored at or before this time
   * @param skipped the logs that must stay as they are
   * @param budgetBytes no further log is chosen once this much has been
   */
  static List<Position> choose(
      Index index, long dueMillis, long budgetBytes, Set<String> skipped, LostObjects lost) {
    int piecesMax = Math.max(PIECES_PER_LOG_MIN, PIECES_MAX / Math.max(1, index.logs().size()));
    List<Position> positions = new ArrayList<>();
    long bytes = 0;
    for (List<Entry> log : index.logs().values()) {
      OptionalInt firstLost = first(log, lost::has);
      int first = firstLost.orElseGet(() -> firstToFetch(log));
      List<Entry> rest = log.subList(first, log.size());
      boolean isDue =
          !rest.isEmpty()
              && bytes < budgetBytes
              && !skipped.contains(log.get(0).piece().id())
              && (rest.get(0).storedMillis() <= dueMillis || rest.size() > piecesMax);
      if (isDue || firstLost.isPresent()) {
        bytes += LOG_BYTES + rest.stream().mapToLong(Entry::bytes).sum();
        Position kept =
            first == 0 ? Position.start(log.get(0).piece().id()) : log.get(first - 1).piece().end();
        positions.add(new Position(kept.id(), kept.highest(), kept.fingerprint(), 0));
      }
    }
    return positions;
  }

  /** What precedes a damaged piece stays, because the node may no longer have it either. */
  private static int firstToFetch(List<Entry> log) {
    return first(log, entry -> entry.piece().isDamaged())
        .orElse(first(log, Entry::isPacked).orElse(log.size()));
  }

  private static OptionalInt first(List<Entry> log, Predicate<Entry> test) {
    return IntStream.range(0, log.size()).filter(at -> test.test(log.get(at))).findFirst();
  }
}
