package io.herald.persistence.cassandra;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.DriverTimeoutException;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.driver.api.core.metadata.schema.KeyspaceMetadata;
import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;

/** Herald's tables in Cassandra. Only {@code herald schema apply} creates them, never a node. */
public final class CassandraSchema {
  /** The version of the tables that this release needs. */
  public static final int VERSION = 1;

  /** How a keyspace records {@link DataFormat#V4}. It records later formats by their numbers. */
  private static final int EVENT_FORMAT = 2;

  /** A write time beyond any clock, so that applying the schema again cannot lower the format. */
  private static final long RAISED_MICROS = 1L << 62;

  private static final String VERSION_TABLE = "schema_version";
  private static final String TABLES = "herald";
  private static final String EVENTS = "events";
  private static final int REPLICAS_WANTED = 3;
  private static final Duration STATEMENT_LIMIT = Duration.ofSeconds(60);

  private final CassandraConnection connection;
  private final String keyspace;

  public CassandraSchema(CassandraConnection connection) {
    this.connection = connection;
    this.keyspace = connection.contact().keyspace();
  }

  /** All CQL statements, starting with the keyspace, for review or for use with {@code cqlsh}. */
  public static String text(CassandraContact contact, int replicationFactor) {
    return "%s;\n\n%s\n%s;\n%s;\n"
        .formatted(
            createKeyspace(contact, replicationFactor),
            tables(contact.keyspace()),
            writeVersion(contact.keyspace(), EVENTS, EVENT_FORMAT),
            writeVersion(contact.keyspace(), TABLES, VERSION));
  }

  /** The version of the existing tables; empty if there is no schema. */
  public OptionalInt version() {
    KeyspaceMetadata found = keyspaceMetadata();
    return found == null || found.getTable(VERSION_TABLE).isEmpty()
        ? OptionalInt.empty()
        : versionOf(TABLES);
  }

  private OptionalInt versionOf(String part) {
    List<Row> rows =
        connection.rows("SELECT version FROM " + keyspace + ".schema_version WHERE part = ?", part);
    return rows.isEmpty() ? OptionalInt.empty() : OptionalInt.of(rows.get(0).getInt("version"));
  }

  /** The newest format that the keyspace may contain. Blocks. */
  public DataFormat format() throws LaterFormatException {
    return format(versionOf(EVENTS));
  }

  private DataFormat format(OptionalInt recorded) throws LaterFormatException {
    return DataFormat.of(recorded.orElse(EVENT_FORMAT), "keyspace " + keyspace);
  }

  /** Raises the {@link #format()} above format 4. Of concurrent writes, the highest one stays. */
  public void allow(DataFormat format) {
    long micros = RAISED_MICROS + format.number();
    execute(writeVersion(keyspace, EVENTS, format.number()) + " USING TIMESTAMP " + micros);
  }

  /** A globally unique ID for the keyspace: that of its version table, which must exist. */
  public String id() {
    return keyspaceMetadata()
        .getTable(VERSION_TABLE)
        .orElseThrow()
        .getId()
        .orElseThrow()
        .toString();
  }

  /** The keyspace's replication settings in Cassandra's format; empty if there is no keyspace. */
  public Map<String, String> replication() {
    KeyspaceMetadata found = keyspaceMetadata();
    return found == null ? Map.of() : new TreeMap<>(found.getReplication());
  }

  /**
   * Creates any missing tables. Idempotent.
   *
   * @param replicationFactor for a new keyspace; 0 means three if there are enough nodes, otherwise
   *     one
   * @return the steps taken, one line each
   * @throws CassandraException if the schema belongs to a newer release, or Cassandra rejects a
   *     statement
   */
  public List<String> apply(int replicationFactor) throws CassandraException {
    // Turn off schema metadata, or the driver reloads the whole schema after each burst of changes.
    connection.session().setSchemaMetadataEnabled(false);
    try {
      OptionalInt before = version();
      if (before.isPresent() && before.getAsInt() > VERSION) {
        throw new CassandraException(isNewer(before.getAsInt()));
      }
      if (before.isPresent()) {
        checkEvents();
      }
      String keyspaceStep = ensureKeyspace(replicationFactor);
      for (String statement : statements(tables(keyspace))) {
        define(statement);
      }
      execute(writeVersion(keyspace, EVENTS, EVENT_FORMAT));
      execute(writeVersion(keyspace, TABLES, VERSION)); // marks the schema as complete
      String outcome = before.isPresent() ? " was already applied" : " applied";
      return List.of(keyspaceStep, "schema version " + VERSION + outcome);
    } catch (DriverTimeoutException slow) {
      throw new CassandraException(
          "the schema is not complete yet: "
              + CassandraConnection.reason(slow)
              + "; run this command again to continue",
          slow);
    } catch (DriverException failure) {
      throw new CassandraException(
          "cannot apply the schema: " + CassandraConnection.reason(failure), failure);
    } finally {
      connection.session().setSchemaMetadataEnabled(null); // restores the configured value
    }
  }

  /** Creates the keyspace if it is missing, and returns a line for the operator. */
  private String ensureKeyspace(int replicationFactor) throws CassandraException {
    Map<String, String> replication = replication();
    if (!replication.isEmpty()) {
      return "keyspace " + keyspace + " exists; keeping its replication " + replication;
    }
    int replicas = replicas(replicationFactor);
    define(createKeyspace(connection.contact(), replicas));
    return "created keyspace " + keyspace + ", replication factor " + replicas;
  }

  /** Checks that this release can use the schema. If not, the exception says what to do. */
  public void check() throws CassandraException {
    String apply =
        "run: herald schema apply --cassandra "
            + connection.contact().addresses().get(0)
            + " --cassandra-keyspace "
            + keyspace;
    if (keyspaceMetadata() == null) {
      throw new CassandraException("Cassandra has no keyspace " + keyspace + "; " + apply);
    }
    OptionalInt found = version();
    if (found.isEmpty()) {
      throw new CassandraException("keyspace " + keyspace + " has no schema; " + apply);
    }
    if (found.getAsInt() < VERSION) {
      throw new CassandraException(
          "the schema in keyspace %s has version %d, but this release needs %d; %s"
              .formatted(keyspace, found.getAsInt(), VERSION, apply));
    }
    if (found.getAsInt() > VERSION) {
      throw new CassandraException(isNewer(found.getAsInt()));
    }
    checkEvents();
  }

  /** Rejects events in another format, which could be misread. */
  private void checkEvents() throws CassandraException {
    OptionalInt found = versionOf(EVENTS);
    try {
      if (format(found) != DataFormat.V4) {
        return;
      }
    } catch (LaterFormatException later) {
      throw new CassandraException(later.getMessage(), later);
    }
    if (found.isEmpty() || found.getAsInt() != EVENT_FORMAT) {
      throw new CassandraException(
          "keyspace "
              + keyspace
              + " has "
              + (found.isEmpty()
                  ? "data without a format number"
                  : "data in format " + found.getAsInt())
              + ", but this release reads format "
              + EVENT_FORMAT
              + ": start with another --cassandra-keyspace, or with the release that wrote it");
    }
  }

  private String isNewer(int found) {
    return ("the schema in keyspace %s has version %d, but this release supports only %d:"
            + " use a newer Herald")
        .formatted(keyspace, found, VERSION);
  }

  /**
   * Chooses the replication factor. Two replicas are worse than one, because every write needs
   * both. Rejects a factor above the node count, because QUORUM writes could fail until the
   * operator changes the keyspace.
   */
  private int replicas(int wanted) throws CassandraException {
    long nodes = connection.nodesByDatacenter().get(connection.contact().datacenter());
    if (wanted > nodes) {
      throw new CassandraException(
          "replication factor %d needs %d Cassandra nodes in %s, but there %s"
              .formatted(
                  wanted,
                  wanted,
                  connection.contact().datacenter(),
                  nodes == 1 ? "is 1" : "are " + nodes));
    }
    if (wanted > 0) {
      return wanted;
    }
    return nodes >= REPLICAS_WANTED ? REPLICAS_WANTED : 1;
  }

  private KeyspaceMetadata keyspaceMetadata() {
    return connection.session().refreshSchema().getKeyspace(keyspace).orElse(null);
  }

  /**
   * Changes the schema and waits for schema agreement, because the next statement may go to another
   * node. The driver waits only if schema metadata is enabled.
   */
  private void define(String cql) throws CassandraException {
    execute(cql);
    long start = System.nanoTime();
    while (!connection.session().checkSchemaAgreement()) {
      if (System.nanoTime() - start > STATEMENT_LIMIT.toNanos()) {
        throw new CassandraException(
            "cannot apply the schema: the Cassandra nodes have not reached schema agreement after "
                + STATEMENT_LIMIT.toSeconds()
                + " s; check nodetool describecluster, then apply it again");
      }
    }
  }

  private void execute(String cql) {
    connection.session().execute(CassandraConnection.statement(cql).setTimeout(STATEMENT_LIMIT));
  }

  /** Formats numbers with {@code %s}, because {@code %d} uses locale-specific digits. */
  private static String createKeyspace(CassandraContact contact, int replicationFactor) {
    return ("CREATE KEYSPACE IF NOT EXISTS %s WITH replication ="
            + " {'class': 'NetworkTopologyStrategy', '%s': %s}")
        .formatted(contact.keyspace(), contact.datacenter().replace("'", "''"), replicationFactor);
  }

  private static String writeVersion(String keyspace, String part, int version) {
    return "INSERT INTO %s.schema_version (part, version) VALUES ('%s', %s)"
        .formatted(keyspace, part, version);
  }

  private static String tables(String keyspace) {
    try (InputStream file = CassandraSchema.class.getResourceAsStream("schema-1.cql")) {
      return new String(file.readAllBytes(), UTF_8).replace("${keyspace}", keyspace);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Splits a CQL script at its semicolons. Comments must be on separate lines. */
  private static List<String> statements(String cql) {
    String code = String.join("\n", cql.lines().filter(line -> !line.startsWith("--")).toList());
    return Arrays.stream(code.split(";")).map(String::strip).filter(s -> !s.isEmpty()).toList();
  }
}
