package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.format.DataFormat;
import io.herald.config.Durability;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/** A store with real manifests, whose segments and cursors contain arbitrary bytes. */
public final class BackedUpStore implements AutoCloseable {
  private static final RecordSerializer SERIALIZER = new RecordSerializer();

  final RawStore raw;
  private long
      clockMillis; // distinguishes a log from an earlier one with the same ID, as on a node

  BackedUpStore(RawStore raw) {
    this.raw = raw;
  }

  public BackedUpStore(Path directory) {
    this(RawStore.withoutForce(RawStore.settings(directory, Durability.PROCESS)));
  }

  public BackupSource source() {
    return BackupSource.of(raw.store(), Optional.empty());
  }

  /** Serves points for a site that is never frozen. */
  public static Backups backups(BackupSource source, String site) {
    return new Backups(
        source,
        new Backups.Site() {
          @Override
          public String id() {
            return site;
          }

          @Override
          public OptionalLong completedFreeze() {
            return OptionalLong.empty();
          }
        });
  }

  public void append(String id, byte[] payload) {
    append(id, 4711, "m", payload);
  }

  private void append(String id, Record event) {
    append(id, SERIALIZER.identifier(), SERIALIZER.manifest(event), SERIALIZER.toBinary(event));
  }

  private void append(String id, int serializer, String type, byte[] bytes) {
    byte[] none = {};
    var names = new LogRecord.Names(type.getBytes(UTF_8), none, none, none);
    ByteBuffer[] payload = {ByteBuffer.wrap(bytes)};
    var record = new LogRecord(raw.highest(id) + 1, ++clockMillis, 0, serializer, names, payload);
    raw.write(id, List.of(record)).join();
  }

  /** Saves a snapshot of a log that has events, and deletes the older half of them. */
  public void snapshot(String id, byte[] state) throws IOException {
    long highest = raw.highest(id);
    raw.store().snapshots().save(id, RawStore.record(highest, 0, state), highest * 10);
    raw.deleteTo(id, highest / 2);
  }

  /** Flips a bit in the middle of a log's first file. */
  public void damage(String id) throws IOException {
    raw.store().syncAll();
    Path file = raw.log(id).view().files().get(0).path();
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
  }

  public void purge(String id) {
    raw.store().purgeHere(id).join();
  }

  /** Describes each log by its newest snapshot, the events after that, and its length. */
  public Map<String, String> contents() throws IOException {
    Map<String, String> all = new TreeMap<>();
    for (String id : raw.store().ids()) {
      List<Integer> hashes =
          new RecordFollower(raw.store(), id)
              .read().stream().map(each -> Arrays.hashCode(each.payload().array())).toList();
      all.put(
          id,
          "%d records, hash %d, to %d"
              .formatted(hashes.size(), hashes.hashCode(), raw.highest(id)));
    }
    return all;
  }

  /** The contents of a restored directory, in which a node must find nothing to repair. */
  public static Map<String, String> contents(Path directory) throws IOException {
    try (var restored = new BackedUpStore(directory)) {
      if (!restored.raw.useAll().isEmpty()) {
        throw new AssertionError(restored.raw.store().repairReports().toString());
      }
      return restored.contents();
    }
  }

  public void allow(DataFormat format) throws IOException {
    raw.store().dataDirectory().allow(format);
  }

  void createTopic(String name) {
    append("topic|" + name, new TopicEvent.TopicCreated(1, TopicSpec.of(1)));
  }

  /** Creates partition 0 of a topic, with one open segment. */
  public Partition partition(String topic) {
    return new Partition(topic + "|1|0");
  }

  public final class Partition {
    private final String name;
    private final Deque<Long> sealed = new ArrayDeque<>();
    private long open = 1; // segment n has the offsets from n to n + 1

    private Partition(String name) {
      this.name = name;
      append(manifest(), new ManifestEvent.PartitionCreated(1));
      append(manifest(), new ManifestEvent.SegmentOpened(1, 1));
    }

    public String manifest() {
      return "manifest|" + name;
    }

    public String cursor() {
      return "cursor|" + name + "|" + "c".repeat(200) + "|1"; // has an abbreviated directory
    }

    public String segment(long number) {
      return "segment|" + name + "|" + number;
    }

    public void publish(byte[] payload) {
      append(segment(open), payload);
    }

    public void roll() {
      append(
          manifest(),
          new ManifestEvent.SegmentSealed(
              open + 1, 1, clockMillis, 0, OffsetIndex.EMPTY, Audiences.NONE));
      sealed.add(open++);
      append(manifest(), new ManifestEvent.SegmentOpened(open, open));
    }

    /** Only changes the manifest. */
    void markEvicted(long number) {
      var copy = new ArchivedCopy(1, 1, 1, true, 0);
      append(manifest(), new ManifestEvent.SegmentArchived(number, number, copy));
    }

    /** Deletes the oldest sealed segment, if there is one, as retention does. */
    public void removeOldest() {
      Long oldest = sealed.poll();
      if (oldest != null) {
        append(manifest(), ManifestEvent.SegmentsCarriedOver.removal(oldest, oldest + 1));
        purge(segment(oldest));
        append(manifest(), new ManifestEvent.SegmentDeleted(oldest));
      }
    }

    public void delete() {
      sealed.forEach(number -> purge(segment(number)));
      List.of(segment(open), cursor(), manifest()).forEach(BackedUpStore.this::purge);
    }
  }

  @Override
  public void close() {
    raw.close();
  }
}
