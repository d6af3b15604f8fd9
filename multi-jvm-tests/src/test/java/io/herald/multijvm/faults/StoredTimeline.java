package io.herald.multijvm.faults;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.protocol.internal.util.Bytes;
import io.herald.multijvm.CassandraProcess;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.timeline.TimelineAppended;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import java.io.NotSerializableException;

/**
 * Reads timelines directly from Cassandra. A timeline entry may be buffered briefly before it is
 * stored, and a kill may lose it.
 */
final class StoredTimeline {
  private static final String NOTES = "SELECT event, ser_id, ser_manifest FROM %s.messages";

  private final CassandraProcess cassandra;
  private final String keyspace;

  StoredTimeline(CassandraProcess cassandra, String keyspace) {
    this.cassandra = cassandra;
    this.keyspace = keyspace;
  }

  /** Waits until this many entries for a message are stored. */
  void await(String id, int entries) throws Exception {
    long offset = MessageId.offset(Long.parseLong(id, 16));
    try (CqlSession session = cassandra.session()) {
      Await.until(
          entries + " entries about " + id + " are stored",
          TwoPartitionTopic.LIMIT,
          () -> count(session, offset),
          count -> count >= entries);
    }
  }

  private long count(CqlSession session, long offset) throws NotSerializableException {
    RecordSerializer serializer = new RecordSerializer();
    long count = 0;
    for (Row row : session.execute(NOTES.formatted(keyspace))) {
      String manifest = row.getString("ser_manifest");
      if (manifest.equals(TimelineAppended.class.getSimpleName())) {
        byte[] bytes = Bytes.getArray(row.getByteBuffer("event"));
        TimelineAppended appended = (TimelineAppended) serializer.fromBinary(bytes, manifest);
        count += appended.entries().stream().filter(entry -> entry.offset() == offset).count();
      }
    }
    return count;
  }
}
