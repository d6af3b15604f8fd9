package io.herald.spark;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.client.TopicReader;
import io.herald.client.TopicReader.Partition;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.spark.sql.connector.read.InputPartition;
import org.apache.spark.sql.connector.read.PartitionReaderFactory;
import org.apache.spark.sql.connector.read.streaming.MicroBatchStream;
import org.apache.spark.sql.connector.read.streaming.Offset;
import org.apache.spark.sql.connector.read.streaming.ReadLimit;
import org.apache.spark.sql.connector.read.streaming.ReadMaxRows;
import org.apache.spark.sql.connector.read.streaming.SupportsTriggerAvailableNow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resumes reading where the last batch ended. Offsets are stored in the Spark checkpoint, so each
 * message belongs to exactly one batch, even if that batch is retried.
 */
final class TopicStream implements MicroBatchStream, SupportsTriggerAvailableNow {
  private static final Logger LOG = LoggerFactory.getLogger(TopicStream.class);
  private static final JsonMapper JSON = JsonMapper.builder().build();

  private final QueryOptions options;
  private final TopicReader history;
  private SortedMap<Integer, Long> last; // where to stop; null = never

  TopicStream(QueryOptions options) {
    this.options = options;
    this.history = options.history();
  }

  /** The offset of the next message in each partition. */
  private static final class Offsets extends Offset {
    private final SortedMap<Integer, Long> byPartition;

    Offsets(SortedMap<Integer, Long> byPartition) {
      this.byPartition = byPartition;
    }

    @Override
    public String json() {
      try {
        return JSON.writeValueAsString(byPartition);
      } catch (JsonProcessingException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  @Override
  public Offset deserializeOffset(String json) {
    try {
      return new Offsets(JSON.readValue(json, new TypeReference<TreeMap<Integer, Long>>() {}));
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("invalid offsets for the nsq data source: " + json, e);
    }
  }

  private List<Partition> partitions() {
    try {
      return history.partitions();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private SortedMap<Integer, Long> ends() {
    SortedMap<Integer, Long> ends = new TreeMap<>();
    partitions().forEach(each -> ends.put(each.index(), each.endOffset()));
    return ends;
  }

  @Override
  public Offset initialOffset() {
    SortedMap<Integer, Long> starts = new TreeMap<>();
    for (Partition each : partitions()) {
      try {
        starts.put(each.index(), history.offset(each.index(), options.get("from", "end")));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return new Offsets(starts);
  }

  @Override
  public void prepareForTriggerAvailableNow() {
    last = ends();
  }

  @Override
  public ReadLimit getDefaultReadLimit() {
    return options.get("rowspertrigger", "").isEmpty()
        ? ReadLimit.allAvailable()
        : ReadLimit.maxRows(options.number("rowspertrigger", 1));
  }

  @Override
  public Offset latestOffset() {
    return new Offsets(ends());
  }

  @Override
  public Offset latestOffset(Offset from, ReadLimit limit) {
    List<Partition> partitions = partitions();
    Map<Integer, Long> starts = ((Offsets) from).byPartition;
    SortedMap<Integer, Long> waiting = new TreeMap<>();
    for (Partition each : partitions) {
      long start = start(each, starts);
      long stop = last == null ? each.endOffset() : last.getOrDefault(each.index(), start);
      waiting.put(each.index(), Math.max(0, stop - start));
    }
    long rows = limit instanceof ReadMaxRows most ? most.maxRows() : Long.MAX_VALUE;
    SortedMap<Integer, Long> ends = shares(waiting, rows);
    for (Partition each : partitions) {
      long start = start(each, starts);
      long stop = start + waiting.get(each.index());
      long end = start + ends.get(each.index());
      if (end < stop) { // skip an offset gap, e.g. after a restore, in one batch
        end = Math.min(stop, TopicScan.Range.nextStored(history, each.index(), end));
      }
      ends.put(each.index(), end);
    }
    return new Offsets(ends);
  }

  /**
   * Divides the row limit among the partitions. If a partition cannot fill its share, the others
   * get the remainder.
   */
  static SortedMap<Integer, Long> shares(Map<Integer, Long> waiting, long rows) {
    List<Map.Entry<Integer, Long>> shortestFirst = new ArrayList<>(waiting.entrySet());
    shortestFirst.sort(Map.Entry.comparingByValue());
    SortedMap<Integer, Long> shares = new TreeMap<>();
    long left = rows;
    for (Map.Entry<Integer, Long> each : shortestFirst) {
      long share = Math.min(each.getValue(), left / (waiting.size() - shares.size()));
      shares.put(each.getKey(), share);
      left -= share;
    }
    return shares;
  }

  /** The offset to resume from, allowing for deleted messages and new partitions. */
  private static long start(Partition partition, Map<Integer, Long> starts) {
    return Math.max(
        partition.firstOffset(), starts.getOrDefault(partition.index(), partition.firstOffset()));
  }

  @Override
  public InputPartition[] planInputPartitions(Offset from, Offset to) {
    List<InputPartition> ranges = new ArrayList<>();
    Map<Integer, Long> starts = ((Offsets) from).byPartition;
    Map<Integer, Long> ends = ((Offsets) to).byPartition;
    for (Partition each : partitions()) {
      long start = start(each, starts);
      long end = ends.getOrDefault(each.index(), start);
      long read = starts.getOrDefault(each.index(), start);
      if (read < Math.min(start, end) && options.isLossFatal()) {
        throw new IllegalStateException(
            "partition %d of %s starts at offset %d, but the query has only read up to %d;"
                    .formatted(each.index(), options.topic(), start, read)
                + " retention deleted the messages in between. Set failOnDataLoss=false to skip them");
      }
      ranges.addAll(TopicScan.Range.split(history, each.index(), start, end, options));
    }
    return ranges.toArray(InputPartition[]::new);
  }

  @Override
  public PartitionReaderFactory createReaderFactory() {
    return new TopicScan.Readers(options);
  }

  /**
   * Records the query's progress in the NSQ channel, if one is set. If this fails, the next batch
   * catches up.
   */
  @Override
  public void commit(Offset done) {
    String channel = options.get("channel", "");
    if (!channel.isEmpty()) {
      ((Offsets) done)
          .byPartition.forEach(
              (partition, offset) -> {
                try {
                  history.commitOffset(channel, partition, offset);
                } catch (IOException e) {
                  LOG.warn(
                      "cannot move channel {} to offset {}: {}", channel, offset, e.getMessage());
                }
              });
    }
  }

  @Override
  public void stop() {}
}
