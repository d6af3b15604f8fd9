package io.herald.spark;

import io.herald.client.TopicReader;
import io.herald.client.TopicReader.Cursor;
import io.herald.client.TopicReader.Partition;
import io.herald.client.TopicReader.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.spark.sql.catalyst.InternalRow;
import org.apache.spark.sql.catalyst.expressions.GenericInternalRow;
import org.apache.spark.sql.catalyst.util.ArrayBasedMapData;
import org.apache.spark.sql.catalyst.util.GenericArrayData;
import org.apache.spark.sql.connector.read.Batch;
import org.apache.spark.sql.connector.read.InputPartition;
import org.apache.spark.sql.connector.read.PartitionReader;
import org.apache.spark.sql.connector.read.PartitionReaderFactory;
import org.apache.spark.sql.connector.read.Scan;
import org.apache.spark.sql.connector.read.streaming.MicroBatchStream;
import org.apache.spark.sql.types.StructType;
import org.apache.spark.unsafe.types.UTF8String;

/** Reads from {@code from} to {@code to}, or continuously as a stream. */
final class TopicScan implements Scan, Batch {
  private final QueryOptions options;

  TopicScan(QueryOptions options) {
    this.options = options;
  }

  @Override
  public StructType readSchema() {
    return NsqDataSource.SCHEMA;
  }

  @Override
  public Batch toBatch() {
    return this;
  }

  @Override
  public MicroBatchStream toMicroBatchStream(String checkpoint) {
    return new TopicStream(options);
  }

  @Override
  public InputPartition[] planInputPartitions() {
    TopicReader history = options.history();
    List<InputPartition> ranges = new ArrayList<>();
    try {
      for (Partition each : history.partitions()) {
        long from = history.offset(each.index(), options.get("from", "beginning"));
        String to = options.get("to", "end");
        long end = to.equals("end") ? each.endOffset() : history.offset(each.index(), to);
        ranges.addAll(Range.split(history, each.index(), from, end, options));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return ranges.toArray(InputPartition[]::new);
  }

  @Override
  public PartitionReaderFactory createReaderFactory() {
    return new Readers(options);
  }

  /** The offsets that one task reads: {@code from} inclusive, {@code to} exclusive. */
  record Range(int partition, long from, long to) implements InputPartition {
    private static final long serialVersionUID = 1L;
    private static final long ROWS = 1_000_000;

    /**
     * The task count above which the scan checks for an offset gap, such as one left by a restore.
     */
    private static final long TASKS_UNCHECKED = 1_000;

    static List<Range> split(
        TopicReader history, int partition, long from, long to, QueryOptions options) {
      long rows = options.number("rowspertask", ROWS);
      List<Range> ranges = new ArrayList<>();
      for (long at = from; at < to; ) {
        long end = Math.min(to, at + rows);
        if ((to - end) / rows > TASKS_UNCHECKED) {
          end = Math.min(to, nextStored(history, partition, end));
        }
        ranges.add(new Range(partition, at, end));
        at = end;
      }
      return ranges;
    }

    /** The offset of the first message at or after {@code offset}, or the end offset. */
    static long nextStored(TopicReader history, int partition, long offset) {
      try {
        return Math.max(offset, history.offset(partition, "offset:" + offset));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** Creates readers on the executors. */
  record Readers(QueryOptions options) implements PartitionReaderFactory {
    private static final long serialVersionUID = 1L;

    @Override
    public PartitionReader<InternalRow> createReader(InputPartition range) {
      return new Reader(options, (Range) range);
    }
  }

  private static final class Reader implements PartitionReader<InternalRow> {
    private final UTF8String topic;
    private final int partition;
    private final Cursor reading;
    private final boolean isLossFatal;
    private Stored message; // set by next()

    Reader(QueryOptions options, Range range) {
      topic = UTF8String.fromString(options.topic());
      partition = range.partition();
      isLossFatal = options.isLossFatal();
      reading = options.history().read(partition, range.from(), range.to());
    }

    @Override
    public boolean next() throws IOException {
      Optional<Stored> next = reading.next();
      if (isLossFatal && reading.isIncomplete()) {
        throw new IOException(
            "retention deleted messages from %s, partition %d, before they were read. "
                    .formatted(topic, partition)
                + "Set failOnDataLoss=false to skip them");
      }
      message = next.orElse(null);
      return next.isPresent();
    }

    @Override
    public InternalRow get() {
      return new GenericInternalRow(
          new Object[] {
            topic,
            partition,
            message.offset(),
            UTF8String.fromString(message.id()),
            message.timestampNanos() / 1_000,
            map(message.headers()),
            message.body(),
            message.partitionKey().isEmpty() ? null : UTF8String.fromString(message.partitionKey())
          });
    }

    private static ArrayBasedMapData map(Map<String, String> texts) {
      Object[] names = texts.keySet().stream().map(UTF8String::fromString).toArray();
      Object[] values = texts.values().stream().map(UTF8String::fromString).toArray();
      return new ArrayBasedMapData(new GenericArrayData(names), new GenericArrayData(values));
    }

    @Override
    public void close() {}
  }
}
