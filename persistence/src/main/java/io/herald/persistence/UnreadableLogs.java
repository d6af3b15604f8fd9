package io.herald.persistence;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.StoreCheck;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.topic.TopicState;
import java.io.NotSerializableException;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Finds the logs with an event or snapshot that is intact but cannot be decoded, such as one from a
 * later release. It passes the others on to {@link MissingSegments}.
 */
public final class UnreadableLogs implements StoreCheck.Contents {
  private final RecordSerializer records = new RecordSerializer();
  private final MessagesAppended.Serializer messages = new MessagesAppended.Serializer();
  private final MissingSegments segments;
  private final SortedMap<String, String> reasons = new TreeMap<>();

  public UnreadableLogs(MissingSegments segments) {
    this.segments = segments;
  }

  @Override
  public boolean wants(String persistenceId) {
    return TopicState.isTopic(persistenceId)
        || PartitionId.isSegment(persistenceId)
        || segments.wants(persistenceId);
  }

  @Override
  public void read(String persistenceId, long sequenceNr, String manifest, byte[] payload) {
    if (reasons.containsKey(persistenceId)) {
      return;
    }
    try {
      var unused =
          PartitionId.isSegment(persistenceId) && manifest.startsWith("Messages")
              ? messages.fromBinary(payload, manifest)
              : records.fromBinary(payload, manifest);
    } catch (NotSerializableException failure) {
      reasons.put(persistenceId, LaterFormatException.messageOf(failure));
      segments.forget(persistenceId);
      return;
    }
    if (segments.wants(persistenceId)) {
      segments.read(persistenceId, sequenceNr, manifest, payload);
    }
  }

  @Override
  public List<String> missing(Predicate<String> exists) {
    return segments.missing(exists);
  }

  /** Why each of these logs cannot be read, by persistence ID. */
  public SortedMap<String, String> reasons() {
    return reasons;
  }
}
