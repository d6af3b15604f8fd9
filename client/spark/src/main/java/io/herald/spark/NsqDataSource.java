package io.herald.spark;

import static org.apache.spark.sql.types.DataTypes.BinaryType;
import static org.apache.spark.sql.types.DataTypes.IntegerType;
import static org.apache.spark.sql.types.DataTypes.LongType;
import static org.apache.spark.sql.types.DataTypes.StringType;
import static org.apache.spark.sql.types.DataTypes.TimestampType;
import static org.apache.spark.sql.types.DataTypes.createMapType;

import java.util.Map;
import java.util.Set;
import org.apache.spark.sql.connector.catalog.SupportsRead;
import org.apache.spark.sql.connector.catalog.SupportsWrite;
import org.apache.spark.sql.connector.catalog.Table;
import org.apache.spark.sql.connector.catalog.TableCapability;
import org.apache.spark.sql.connector.catalog.TableProvider;
import org.apache.spark.sql.connector.expressions.Transform;
import org.apache.spark.sql.connector.read.ScanBuilder;
import org.apache.spark.sql.connector.write.LogicalWriteInfo;
import org.apache.spark.sql.connector.write.WriteBuilder;
import org.apache.spark.sql.sources.DataSourceRegister;
import org.apache.spark.sql.types.StructType;
import org.apache.spark.sql.util.CaseInsensitiveStringMap;

/**
 * The {@code nsq} data source for Spark. Reads retained messages by offset, and publishes rows.
 *
 * <pre>{@code
 * spark.read().format("nsq").option("topic", "orders").load();
 * }</pre>
 */
public final class NsqDataSource implements TableProvider, DataSourceRegister {
  static final StructType SCHEMA =
      new StructType()
          .add("topic", StringType, false)
          .add("partition", IntegerType, false)
          .add("offset", LongType, false)
          .add("id", StringType, false)
          .add("timestamp", TimestampType, false)
          .add("headers", createMapType(StringType, StringType, false), false)
          .add("value", BinaryType, false)
          .add("key", StringType, true);

  @Override
  public String shortName() {
    return "nsq";
  }

  @Override
  public StructType inferSchema(CaseInsensitiveStringMap options) {
    return SCHEMA;
  }

  @Override
  public Table getTable(StructType schema, Transform[] none, Map<String, String> properties) {
    return new Topic();
  }

  /** The table that a query reads or writes; the query options select the topic. */
  private static final class Topic implements SupportsRead, SupportsWrite {
    @Override
    public String name() {
      return "nsq";
    }

    @Override
    @SuppressWarnings("deprecation") // the only variant in Spark 3.5
    public StructType schema() {
      return SCHEMA;
    }

    @Override
    public Set<TableCapability> capabilities() {
      return Set.of(
          TableCapability.BATCH_READ,
          TableCapability.MICRO_BATCH_READ,
          TableCapability.BATCH_WRITE,
          TableCapability.STREAMING_WRITE,
          TableCapability.ACCEPT_ANY_SCHEMA);
    }

    @Override
    public ScanBuilder newScanBuilder(CaseInsensitiveStringMap options) {
      return () -> new TopicScan(new QueryOptions(options));
    }

    @Override
    public WriteBuilder newWriteBuilder(LogicalWriteInfo query) {
      return TopicWrite.builder(query);
    }
  }
}
