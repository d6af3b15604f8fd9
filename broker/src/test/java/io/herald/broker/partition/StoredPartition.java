package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.DedupWindow;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import java.io.NotSerializableException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;

/**
 * A partition's stored state: its manifest, segments and snapshots. Every read and write passes
 * through serialization.
 */
final class StoredPartition {
  private static final int SNAPSHOT_EVENTS = 40;

  private final MessagesAppended.Serializer messages = new MessagesAppended.Serializer();
  private final RecordSerializer states = new RecordSerializer();
  private final SplittableRandom random;
  private final int keysMax;
  private final long windowMillis;
  private final NavigableMap<Long, MessageBatch> batches = new TreeMap<>(); // by first offset
  private final List<MessagesAppended> eventsSince = new ArrayList<>();
  private SegmentState segment = SegmentState.EMPTY;
  private ManifestState manifest;
  private byte[] segmentSnapshot;
  private String snapshotManifest;

  /** Creates an empty partition whose first message gets offset {@code first}. */
  StoredPartition(SplittableRandom random, long first, int keysMax, long windowMillis) {
    this.random = random;
    this.keysMax = keysMax;
    this.windowMillis = windowMillis;
    this.manifest =
        ManifestState.EMPTY
            .apply(new ManifestEvent.PartitionCreated(first))
            .apply(new ManifestEvent.SegmentOpened(1, first));
    newSegment();
  }

  ManifestState manifest() {
    return manifest;
  }

  /** The open segment. */
  SegmentState segment() {
    return segment;
  }

  /** The offset that the next message gets. */
  long tail() {
    return Math.max(segment.nextOffset(), manifest.openSegment().baseOffset());
  }

  /** The batch that contains this message, or null. */
  MessageBatch batchWith(long offset) {
    Map.Entry<Long, MessageBatch> before = batches.floorEntry(offset);
    return before == null || !before.getValue().contains(offset) ? null : before.getValue();
  }

  /** The first stored offset at or after this one; the tail if there is none. */
  long firstFrom(long offset) {
    Long base = batchWith(offset) == null ? batches.ceilingKey(offset) : Long.valueOf(offset);
    return base == null ? tail() : base;
  }

  void persist(MessageBatch batch) {
    MessagesAppended event = new MessagesAppended(batch);
    segment = segment.apply(event, segment.lastSequenceNr() + 1);
    eventsSince.add(event);
    batches.put(batch.baseOffset(), read(event).batch());
    if (eventsSince.size() >= SNAPSHOT_EVENTS && random.nextInt(3) == 0) {
      snapshot();
    }
    int brought = batch.metadata().keys().entries().size();
    if (brought > 0) { // otherwise the state is unchanged
      assertThat(segment.keys().size())
          .as("what is kept of the segment's keys")
          .isLessThanOrEqualTo(keysMax + brought);
    }
  }

  void persist(ManifestEvent event) {
    manifest =
        manifest.apply((ManifestEvent) states(states.toBinary(event), states.manifest(event)));
  }

  /** The deduplication keys to retain. */
  private KeyLog keys(long nowMillis) {
    return manifest
        .keys()
        .and(segment.keys())
        .newest(keysMax)
        .where((offset, millis, key) -> millis >= nowMillis - windowMillis);
  }

  /** A window with the stored keys, as a partition has after a restart. */
  DedupWindow recoveredWindow(long nowMillis) {
    DedupWindow window =
        new DedupWindow(() -> windowMillis, () -> keysMax, age -> true, 0x9E3779B97F4A7C15L);
    KeyLog keys = keys(nowMillis);
    for (int n = 0; n < keys.size(); n++) {
      window.add(keys.key(n), keys.offset(n), keys.millis(n));
    }
    return window;
  }

  /** Seals the open segment and opens another. */
  void roll(long nowMillis) {
    long end = tail();
    KeyLog keys = keys(nowMillis);
    long bytes = segment.bytes();
    persist(
        new ManifestEvent.SegmentSealed(end, bytes, nowMillis, 0, segment.index(), Audiences.NONE));
    persist(new ManifestEvent.SegmentOpened(manifest.nextSegment(), end));
    persist(new ManifestEvent.PublishKeysKept(keys));
    newSegment();
  }

  /** Deletes the data in {@code [from, to)}. */
  void purge(long from, long to) {
    batches.subMap(from, to).clear();
  }

  /** Recovers the state as a freshly started partition does. */
  void recover() {
    segment = (SegmentState) states(segmentSnapshot, snapshotManifest);
    for (MessagesAppended event : eventsSince) {
      segment = segment.apply(read(event), segment.lastSequenceNr() + 1);
    }
    manifest = (ManifestState) states(states.toBinary(manifest), states.manifest(manifest));
  }

  private void newSegment() {
    segment = SegmentState.EMPTY;
    snapshot();
  }

  private void snapshot() {
    segmentSnapshot = states.toBinary(segment);
    snapshotManifest = states.manifest(segment);
    eventsSince.clear();
  }

  private MessagesAppended read(MessagesAppended event) {
    try {
      return (MessagesAppended)
          messages.fromBinary(messages.toBinary(event), messages.manifest(event));
    } catch (NotSerializableException e) {
      throw new AssertionError(e);
    }
  }

  private Object states(byte[] bytes, String manifestName) {
    try {
      return states.fromBinary(bytes, manifestName);
    } catch (NotSerializableException e) {
      throw new AssertionError(e);
    }
  }
}
