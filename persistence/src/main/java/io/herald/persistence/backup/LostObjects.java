package io.herald.persistence.backup;

import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * What a point needs and its destination no longer has, as after a lifecycle rule has deleted
 * objects by their age. Later points would keep referring to it.
 *
 * @param lacksIndex whether an index of the point's chain is missing
 */
record LostObjects(Set<DataKey> data, boolean lacksIndex) {
  static final LostObjects NONE = new LostObjects(Set.of(), false);

  /** Lists the whole destination. {@code used} are the objects of the point. */
  static LostObjects find(Destination destination, PointKey point, Set<DataKey> used)
      throws IOException {
    Set<DataKey> missing = new TreeSet<>(used);
    destination
        .bucket()
        .list(
            DataKey.PREFIX,
            page ->
                page.forEach(
                    object ->
                        DataKey.parse(object.key())
                            .filter(key -> key.bytes() == object.bytes())
                            .ifPresent(missing::remove)));
    return new LostObjects(missing, !destination.hasChain(point));
  }

  boolean has(Index.Entry entry) {
    return entry.object().filter(data::contains).isPresent();
  }

  /** A sentence for the operator; empty if nothing is lost. */
  Optional<String> describe(String location) {
    String what =
        data.isEmpty()
            ? "an index was"
            : "objects such as " + data.iterator().next().key() + " were";
    String sentence =
        "%s missing from %s. That data has been stored again, but earlier points may not"
            + " restore. Check that no lifecycle rule deletes objects there";
    return Optional.of(sentence.formatted(what, location)).filter(any -> !equals(NONE));
  }
}
