package io.herald.spark;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.protocol.message.DedupKey;
import java.io.IOException;
import java.io.Serializable;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.spark.sql.catalyst.InternalRow;
import org.apache.spark.sql.catalyst.util.MapData;
import org.apache.spark.sql.connector.write.BatchWrite;
import org.apache.spark.sql.connector.write.DataWriter;
import org.apache.spark.sql.connector.write.DataWriterFactory;
import org.apache.spark.sql.connector.write.LogicalWriteInfo;
import org.apache.spark.sql.connector.write.PhysicalWriteInfo;
import org.apache.spark.sql.connector.write.Write;
import org.apache.spark.sql.connector.write.WriteBuilder;
import org.apache.spark.sql.connector.write.WriterCommitMessage;
import org.apache.spark.sql.connector.write.streaming.StreamingDataWriterFactory;
import org.apache.spark.sql.connector.write.streaming.StreamingWrite;
import org.apache.spark.sql.types.BinaryType;
import org.apache.spark.sql.types.MapType;
import org.apache.spark.sql.types.StringType;
import org.apache.spark.sql.types.StructType;

/**
 * Publishes rows. Each row gets a deduplication key derived from its task and content, so Herald
 * stores it once even if a task or batch is retried with the rows in a different order.
 */
final class TopicWrite implements Write, BatchWrite, StreamingWrite {
  private final Writers writers;

  private TopicWrite(Writers writers) {
    this.writers = writers;
  }

  static WriteBuilder builder(LogicalWriteInfo query) {
    Writers writers =
        new Writers(new QueryOptions(query.options()), query.queryId(), Columns.of(query.schema()));
    return new WriteBuilder() {
      @Override
      public Write build() {
        return new TopicWrite(writers);
      }
    };
  }

  @Override
  public BatchWrite toBatch() {
    return this;
  }

  @Override
  public StreamingWrite toStreaming() {
    return this;
  }

  @Override
  public DataWriterFactory createBatchWriterFactory(PhysicalWriteInfo plan) {
    return writers;
  }

  @Override
  public StreamingDataWriterFactory createStreamingWriterFactory(PhysicalWriteInfo plan) {
    return writers;
  }

  @Override
  public boolean useCommitCoordinator() {
    return false; // both attempts of a task publish the same keys
  }

  @Override
  public void commit(WriterCommitMessage[] tasks) {}

  @Override
  public void commit(long epoch, WriterCommitMessage[] tasks) {}

  @Override
  public void abort(WriterCommitMessage[] tasks) {}

  @Override
  public void abort(long epoch, WriterCommitMessage[] tasks) {}

  /**
   * The column indexes of the value and of the optional topic, partition key and headers; -1 =
   * absent.
   */
  private record Columns(int value, boolean isBinary, int topic, int key, int headers)
      implements Serializable {
    private static final long serialVersionUID = 1L;

    static Columns of(StructType schema) {
      int value = index(schema, "value");
      if (value < 0 || !(isText(schema, value) || isBinary(schema, value))) {
        throw new IllegalArgumentException(
            "rows must have a value column of type string or binary");
      }
      for (String name : List.of("topic", "key")) {
        if (index(schema, name) >= 0 && !isText(schema, index(schema, name))) {
          throw new IllegalArgumentException("the " + name + " column must be a string");
        }
      }
      int headers = index(schema, "headers");
      if (headers >= 0
          && !(schema.apply(headers).dataType() instanceof MapType map
              && map.keyType() instanceof StringType
              && map.valueType() instanceof StringType)) {
        throw new IllegalArgumentException("the headers column must be a map of strings");
      }
      return new Columns(
          value, isBinary(schema, value), index(schema, "topic"), index(schema, "key"), headers);
    }

    private static boolean isText(StructType schema, int column) {
      return schema.apply(column).dataType() instanceof StringType;
    }

    private static boolean isBinary(StructType schema, int column) {
      return schema.apply(column).dataType() instanceof BinaryType;
    }

    private static int index(StructType schema, String name) {
      return Arrays.asList(schema.fieldNames()).indexOf(name);
    }

    private static String text(InternalRow row, int column, String otherwise) {
      return column < 0 || row.isNullAt(column) ? otherwise : row.getUTF8String(column).toString();
    }

    Publication publication(InternalRow row, String topic) {
      byte[] body = new byte[0]; // will be rejected
      if (!row.isNullAt(value)) {
        body = isBinary ? row.getBinary(value) : row.getUTF8String(value).getBytes();
      }
      Map<String, String> named = new HashMap<>();
      if (headers >= 0 && !row.isNullAt(headers)) {
        MapData map = row.getMap(headers);
        for (int n = 0; n < map.numElements(); n++) {
          if (!map.valueArray().isNullAt(n)) {
            named.put(
                map.keyArray().getUTF8String(n).toString(),
                map.valueArray().getUTF8String(n).toString());
          }
        }
      }
      return Publication.of(topic.isEmpty() ? text(row, this.topic, "") : topic, body)
          .withPartitionKey(text(row, key, ""))
          .withHeaders(named);
    }
  }

  /** Creates writers on the executors. */
  private record Writers(QueryOptions options, String query, Columns columns)
      implements DataWriterFactory, StreamingDataWriterFactory {
    private static final long serialVersionUID = 1L;

    @Override
    public DataWriter<InternalRow> createWriter(int partition, long task) {
      return new Writer(options, columns, "spark-%s-%d-".formatted(query, partition));
    }

    @Override
    public DataWriter<InternalRow> createWriter(int partition, long task, long epoch) {
      return new Writer(options, columns, "spark-%s-%d-%d-".formatted(query, epoch, partition));
    }
  }

  private record Done() implements WriterCommitMessage {
    private static final long serialVersionUID = 1L;
  }

  private static final class Writer implements DataWriter<InternalRow> {
    private final Columns columns;
    private final String topic; // empty = taken from each row
    private final String keyPrefix;
    private final Producer producer;
    private final ArrayDeque<CompletableFuture<?>> unanswered = new ArrayDeque<>();
    private final Map<String, Integer> equalRows = new HashMap<>(); // by digest

    Writer(QueryOptions options, Columns columns, String keyPrefix) {
      this.columns = columns;
      this.keyPrefix = DedupKey.AUTOMATIC_PREFIX + keyPrefix;
      this.topic = options.get("topic", "");
      Producer.Builder builder = Producer.builder().settings(options.settings());
      Optional.of(options.get("brokers", ""))
          .filter(brokers -> !brokers.isEmpty())
          .ifPresentOrElse(
              brokers -> builder.brokers(brokers.split(",")),
              () -> builder.lookup(options.get("lookup", "127.0.0.1:4161").split(",")));
      producer = builder.start();
    }

    @Override
    public void write(InternalRow row) throws IOException {
      Publication message = columns.publication(row, topic);
      String digest = digest(message);
      int equal = equalRows.merge(digest, 1, Integer::sum);
      unanswered.add(producer.send(message.withDedupKey(keyPrefix + digest + "-" + equal)));
      while (!unanswered.isEmpty() && unanswered.peek().isDone()) {
        await(unanswered.remove());
      }
    }

    /** Hashes everything that is stored; 96 bits are enough to avoid collisions. */
    private static String digest(Publication message) {
      try {
        MessageDigest sha = MessageDigest.getInstance("SHA-256");
        Object headers = new TreeMap<>(message.headers()); // deterministic order
        String rest = message.topic() + "\n" + message.partitionKey() + "\n" + headers;
        sha.update(rest.getBytes(UTF_8));
        sha.update((byte) 0);
        byte[] digest = sha.digest(message.body());
        return Base64.getEncoder().encodeToString(Arrays.copyOf(digest, 12));
      } catch (NoSuchAlgorithmException e) {
        throw new IllegalStateException(e); // every JVM supports the algorithm
      }
    }

    private static void await(CompletableFuture<?> answer) throws IOException {
      try {
        answer.get();
      } catch (ExecutionException e) {
        throw new IOException("a row was not stored: " + e.getCause().getMessage(), e.getCause());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("the task was interrupted", e);
      }
    }

    @Override
    public WriterCommitMessage commit() throws IOException {
      while (!unanswered.isEmpty()) {
        await(unanswered.remove());
      }
      return new Done();
    }

    @Override
    public void abort() {}

    @Override
    public void close() {
      producer.close();
    }
  }
}
