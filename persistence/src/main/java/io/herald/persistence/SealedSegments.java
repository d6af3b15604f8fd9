package io.herald.persistence;

import io.herald.persistence.journal.Compressor;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.RecordFollower;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Selects the segments to compress by tailing this node's replicas of the partition manifests. It
 * uses manifests rather than topics, because a manifest is in the same Raft group as its segments,
 * whereas the topic may be on other nodes.
 */
public final class SealedSegments implements Compressor.Policy {
  private static final String MANIFEST = "manifest|";
  private static final String SEGMENT = "segment|";

  /** The delay before compressing a sealed segment. Consumers may finish the segment meanwhile. */
  public static final Duration DELAY = Duration.ofSeconds(1);

  private final EmbeddedStore store;
  private final RecordSerializer serializer = new RecordSerializer();
  private final Map<String, Partition> partitions = new HashMap<>(); // by TOPIC|INCARNATION|INDEX

  public SealedSegments(EmbeddedStore store) {
    this.store = store;
  }

  /** Starts compressing a store's sealed segments; see {@link Compressor#start}. */
  public static void compress(EmbeddedStore store) {
    store.compression().start(new SealedSegments(store), DELAY);
  }

  @Override
  public boolean reads(String persistenceId) {
    return PartitionId.isManifest(persistenceId);
  }

  @Override
  public List<String> changed(String persistenceId) throws IOException {
    if (reads(persistenceId)) {
      return follow(persistenceId.substring(MANIFEST.length()));
    }
    if (!persistenceId.startsWith(SEGMENT)) {
      return List.of();
    }
    // If the manifest has not been read yet, skip the segment. follow() returns it later.
    Partition partition = partitionOf(persistenceId);
    long number = Long.parseLong(persistenceId.substring(persistenceId.lastIndexOf('|') + 1));
    return partition != null && partition.isSealed(number) ? List.of(persistenceId) : List.of();
  }

  @Override
  public boolean isEnabled(String persistenceId) {
    Partition partition = partitionOf(persistenceId);
    return partition != null && !partition.isUncompressed;
  }

  private Partition partitionOf(String segmentId) {
    return partitions.get(segmentId.substring(SEGMENT.length(), segmentId.lastIndexOf('|')));
  }

  private List<String> follow(String name) throws IOException {
    if (!RecordFollower.exists(store, MANIFEST + name)) {
      partitions.remove(name);
      return List.of();
    }
    return partitions.computeIfAbsent(name, Partition::new).follow().stream()
        .map(number -> SEGMENT + name + "|" + number)
        .toList();
  }

  /** Reads one partition's manifest to track which of its segments are sealed. */
  private final class Partition {
    private final RecordFollower manifest;
    private final Set<Long> compacted = new HashSet<>();
    private long open; // the number of the open segment; 0 if there is none yet
    private boolean isUncompressed;

    Partition(String name) {
      this.manifest = new RecordFollower(store, MANIFEST + name);
    }

    boolean isSealed(long number) {
      return number < 0 ? compacted.contains(number) : number < open;
    }

    /**
     * Reads new manifest events, and returns the numbers of the newly sealed segments, oldest
     * first. If compression has just been enabled, returns all sealed segments.
     */
    List<Long> follow() throws IOException {
      boolean wasUncompressed = isUncompressed;
      List<Long> sealed = read();
      if (wasUncompressed && !isUncompressed) {
        manifest.rewind();
        open = 0;
        compacted.clear();
        return read();
      }
      return sealed;
    }

    private List<Long> read() throws IOException {
      List<Long> sealed = new ArrayList<>();
      for (RecordFollower.Stored each : manifest.read()) {
        apply(serializer.fromBinary(each.payload().array(), each.manifest()), sealed);
      }
      return sealed;
    }

    private void apply(Object record, List<Long> sealed) {
      if (record instanceof ManifestState state) {
        for (Segment each : state.segments()) {
          if (!each.isOpen() && !isSealed(each.number())) {
            sealed.add(each.number());
          }
        }
        isUncompressed = state.isUncompressed();
        open = state.openSegment() == null ? state.nextSegment() : state.openSegment().number();
        compacted.clear();
        state.segments().stream()
            .filter(Segment::isCompacted)
            .map(Segment::number)
            .forEach(compacted::add);
      } else if (record instanceof ManifestEvent.SegmentOpened opened) {
        long previous = opened.segment() - 1;
        sealed.add(open == 0 ? previous : Math.min(open, previous)); // numbers can have gaps
        open = opened.segment();
      } else if (record instanceof ManifestEvent.SegmentsCarriedOver carried) {
        if (carried.segment() != 0) {
          compacted.add(carried.segment());
          sealed.add(carried.segment());
        }
      } else if (record instanceof ManifestEvent.SegmentDeleted deleted) {
        compacted.remove(deleted.segment());
      } else if (record instanceof ManifestEvent.CompressionChanged changed) {
        isUncompressed = changed.isUncompressed();
      }
    }
  }
}
