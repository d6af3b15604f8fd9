package io.herald.persistence;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.journal.Checkpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.partition.PartitionId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Contributes all or selected topics of this node's store to a {@link Backup}. */
public final class LocalBackupPart implements Backup.Part {
  private static final String TOPIC = "topic|";
  private static final String SEGMENT = "segment|";

  private final EmbeddedStore store;
  private final Predicate<String> isWanted;
  private final Replica replica;
  private final Checkpoint files;

  /** The local replica from which the backup reads. */
  public interface Replica {
    /** Blocks until the store contains all previously acknowledged writes. */
    void catchUp();

    /** Fails if this node's replica may have lacked data at any time during the backup. */
    default void checkIsComplete() throws IOException {}
  }

  /** Prepares a backup of the persistence IDs that {@code isWanted} selects. */
  public LocalBackupPart(EmbeddedStore store, Predicate<String> isWanted, Replica replica) {
    this.store = store;
    this.isWanted = isWanted;
    this.replica = replica;
    this.files = new Checkpoint(store);
  }

  /** Matches the persistence IDs of the given topics, or all IDs if no topic is given. */
  public static Predicate<String> ofTopics(Collection<String> topics) {
    return id -> topics.isEmpty() || topics.contains(id.split("\\|", -1)[1]);
  }

  @Override
  public void checkpoint(Backup.Step step) throws IOException {
    replica.catchUp();
    if (step == Backup.Step.MESSAGES) {
      addPartitions();
    } else {
      addOthers(step);
    }
    replica.checkIsComplete();
  }

  private void addOthers(Backup.Step step) throws IOException {
    for (String id : ids()) {
      boolean isTopic = id.startsWith(TOPIC);
      boolean isMessages = id.startsWith(SEGMENT) || PartitionId.isManifest(id);
      if (!isMessages && isTopic == (step == Backup.Step.TOPICS)) {
        files.add(id);
      }
    }
  }

  private List<String> ids() throws IOException {
    // Also list damaged and missing logs, which may have no files, so that the backup does not
    // omit them silently.
    return Stream.of(store.ids(), store.damaged().keySet(), store.markedSegments())
        .flatMap(Collection::stream)
        .distinct()
        .filter(isWanted)
        .toList();
  }

  /** Adds each partition's manifest and segments. Retries if the manifest changed meanwhile. */
  private void addPartitions() throws IOException {
    Set<String> segments = new HashSet<>();
    Map<String, Long> manifests = new HashMap<>();
    ids().stream().filter(PartitionId::isManifest).forEach(id -> manifests.put(id, 0L));
    while (!manifests.isEmpty()) {
      manifests.replaceAll(
          (id, before) -> NodeRuntime.current().await(store.highestSequenceNr(id)));
      ids().stream().filter(id -> id.startsWith(SEGMENT)).forEach(segments::add);
      for (String id : segments) {
        if (manifests.containsKey(manifestOf(id))) {
          files.add(id);
        }
      }
      for (String id : List.copyOf(manifests.keySet())) {
        if (files.add(id) == manifests.get(id)) {
          manifests.remove(id);
        }
      }
    }
  }

  private static String manifestOf(String segment) {
    return "manifest|" + segment.substring(SEGMENT.length(), segment.lastIndexOf('|'));
  }

  @Override
  public long bytes() {
    return files.bytes();
  }

  @Override
  public ByteBuffer page() throws IOException {
    return files.page();
  }

  @Override
  public void close() throws IOException {
    files.close();
  }
}
