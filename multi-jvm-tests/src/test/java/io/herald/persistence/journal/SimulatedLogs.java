package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Durability;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.fencing.FencedEvents.NoOpEvent;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.stream.LongStream;

/** Opens, changes and reads a replica's store without an actor system, which is slow to start. */
public final class SimulatedLogs {
  private static final byte[] NONE = {};
  private static final RecordSerializer RECORDS = new RecordSerializer();
  private static final ManifestEvent FIRST_SEGMENT = new ManifestEvent.SegmentOpened(1, 0);

  private SimulatedLogs() {}

  /**
   * What a log contains. Each event and snapshot is identified by a serial number.
   *
   * @param events the serial numbers by sequence number
   * @param snapshot the serial number of the latest snapshot; 0 if there is none
   */
  public record Content(long highest, long deletedTo, Map<Long, Long> events, long snapshot) {
    public static final Content EMPTY = new Content(0, 0, Map.of(), 0);
  }

  /** Opens a store with the durability and the sync interval of a replicated node. */
  public static EmbeddedStore open(DataDirectory data, Replication replication, Executor threads) {
    var settings =
        new EmbeddedStoreSettings(
            data.path(),
            Durability.PROCESS,
            Duration.ofMinutes(1),
            2,
            2048,
            4096,
            1024,
            4096,
            1024,
            16,
            1024,
            4096);
    return EmbeddedStore.open(
        data, settings, new Storage.Disk(), Optional.of(replication), threads);
  }

  /** An atomic write of {@code count} events. */
  public static ByteBuffer append(String id, long first, int count, long serial, int bytes) {
    List<LogRecord> events =
        LongStream.range(first, first + count)
            .mapToObj(n -> record(n, serial, bytes, eventOf(id, n)))
            .toList();
    return StoreChange.write(new LogRecord.Batch(id, List.of(events)));
  }

  public static ByteBuffer saveSnapshot(String id, long sequenceNr, long serial) {
    return StoreChange.saveSnapshot(id, record(sequenceNr, serial, 100, stateOf(id)), serial);
  }

  public static ByteBuffer deleteSnapshotsBefore(String id, long serial) {
    return StoreChange.deleteSnapshots(
        id, SnapshotSelectionCriteria.create(Long.MAX_VALUE, serial - 1));
  }

  public static ByteBuffer deleteEvents(String id, long toSequenceNr) {
    return StoreChange.deleteEvents(id, toSequenceNr);
  }

  public static ByteBuffer purge(String id) {
    return StoreChange.purge(id);
  }

  /** A backup replays manifests and topics, and copies only the segments that are listed. */
  private static Object eventOf(String id, long sequenceNr) {
    return PartitionId.isManifest(id) && sequenceNr == 1 ? FIRST_SEGMENT : NoOpEvent.INSTANCE;
  }

  private static Object stateOf(String id) {
    return PartitionId.isManifest(id) ? ManifestState.EMPTY.apply(FIRST_SEGMENT) : TopicState.NONE;
  }

  /**
   * The serial number is the timestamp. The metadata is padding, of which half can be compressed.
   */
  private static LogRecord record(long sequenceNr, long serial, int bytes, Object content) {
    var noise = new byte[bytes / 2];
    new SplittableRandom(serial + sequenceNr).nextBytes(noise);
    ByteBuffer[] payload = {ByteBuffer.wrap(RECORDS.toBinary(content))};
    byte[] type = RECORDS.manifest(content).getBytes(StandardCharsets.UTF_8);
    var names = new LogRecord.Names(type, NONE, NONE, Arrays.copyOf(noise, bytes));
    return new LogRecord(sequenceNr, serial, 0, 1, names, payload);
  }

  /** Blocks, and fails if the log is damaged. */
  public static Content read(EmbeddedStore store, String id) throws IOException {
    EventLog log;
    try {
      log = NodeRuntime.current().await(store.afterWrites(id));
    } catch (CompletionException damaged) {
      throw new IOException(damaged.getCause());
    }
    long snapshot = 0;
    for (var name : store.snapshots().find(id, any -> true)) {
      if (snapshot == 0) {
        snapshot =
            store.snapshots().read(id, name, (header, body) -> header.timestamp()).orElse(0L);
      }
    }
    Map<Long, Long> events = new TreeMap<>();
    var reader = new LogReader(log, 1, Long.MAX_VALUE);
    while (reader.read(
        (header, body) -> events.put(header.sequenceNr(), header.timestamp()) == null)) {
      // Each call reads one chunk.
    }
    log.checkIsComplete();
    return new Content(log.view().highestSequenceNr(), log.view().deletedTo(), events, snapshot);
  }

  /** Whether the store has noticed that a log is damaged, and has continued without a repair. */
  public static boolean isAccepted(EmbeddedStore store, String id) {
    return store.isAccepted(id);
  }
}
