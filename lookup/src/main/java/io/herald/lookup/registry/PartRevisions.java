package io.herald.lookup.registry;

import io.herald.cluster.membership.ReplicatedRegistry;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * The registry with the revision at which each part last changed, so that another node can be sent
 * only what it has not seen. Revisions count the changes to the local replica. Immutable.
 */
record PartRevisions(RegistryParts parts, long[] changedAt, long latest) {
  static final PartRevisions NONE =
      new PartRevisions(RegistryParts.EMPTY, new long[RegistryParts.COUNT], 0);

  PartRevisions {
    changedAt = changedAt.clone();
  }

  /**
   * The oldest changes after a revision, stopping once they exceed {@code bytesMax}. Includes at
   * least one.
   */
  ReplicatedRegistry.Changes since(long revision, int bytesMax) {
    Map<Integer, byte[]> changed = new LinkedHashMap<>();
    List<Integer> newer =
        IntStream.range(0, RegistryParts.COUNT)
            .filter(index -> changedAt[index] > revision)
            .boxed()
            .sorted(Comparator.comparingLong(index -> changedAt[index]))
            .toList();
    long upTo = revision;
    int bytes = 0;
    for (int index : newer) {
      if (bytes > bytesMax) {
        return new ReplicatedRegistry.Changes(upTo, changed);
      }
      byte[] part = PartSerializer.bytes(parts.part(index));
      changed.put(index, part);
      bytes += part.length;
      upTo = changedAt[index];
    }
    return new ReplicatedRegistry.Changes(latest, changed);
  }
}
