package io.herald.multijvm.harness;

import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraSchema;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store.CloseableResource;

/**
 * A Cassandra shared by all test classes in a run, started on first use. Tests isolate themselves
 * with separate keyspaces. A test that kills or pauses Cassandra must start a dedicated instance.
 */
public final class SharedCassandra implements BeforeAllCallback, AfterTestExecutionCallback {
  /** A keyspace for nodes that never get far enough to store anything; see {@link #common}. */
  public static final String COMMON = "common";

  private static final AtomicInteger KEYSPACES = new AtomicInteger();
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private ExtensionContext.Store ofTheRun;

  @Override
  public void beforeAll(ExtensionContext context) {
    ofTheRun = context.getRoot().getStore(Namespace.create(SharedCassandra.class));
  }

  @Override
  public void afterTestExecution(ExtensionContext context) {
    Running running = ofTheRun.get(SharedCassandra.class, Running.class);
    if (context.getExecutionException().isPresent() && running != null) {
      System.err.println(context.getDisplayName() + " failed; " + running.cassandra().logTail());
    }
  }

  public CassandraProcess process() {
    return ofTheRun
        .getOrComputeIfAbsent(SharedCassandra.class, key -> Running.start(), Running.class)
        .cassandra();
  }

  /** Options of a node with this store, in a new keyspace with Herald's schema. */
  public LaunchOptions node() throws Exception {
    return node(process());
  }

  /** Options for a node in the shared keyspace, because creating tables takes seconds. */
  public LaunchOptions common() throws Exception {
    applySchema(process(), COMMON);
    return onKeyspace(process(), COMMON);
  }

  /** Like {@link #node()}, but with a dedicated Cassandra. */
  static LaunchOptions node(CassandraProcess cassandra) throws Exception {
    String keyspace = newKeyspace();
    applySchema(cassandra, keyspace);
    return onKeyspace(cassandra, keyspace);
  }

  /** Options for a node with this store, regardless of the keyspace's contents. */
  public static LaunchOptions onKeyspace(CassandraProcess cassandra, String keyspace) {
    return LaunchOptions.defaults()
        .withHerald("--store", "cassandra")
        .withHerald("--cassandra", cassandra.address())
        .withHerald("--cassandra-keyspace", keyspace);
  }

  /** A name that no other test uses. */
  public static String newKeyspace() {
    return "keyspace" + KEYSPACES.incrementAndGet();
  }

  /** Creates Herald's tables if they do not exist. */
  public static void applySchema(CassandraProcess cassandra, String keyspace) throws Exception {
    CassandraContact contact =
        new CassandraContact(List.of(cassandra.address()), "datacenter1", keyspace, "", "");
    try (CassandraConnection connection = CassandraConnection.open(contact, TIMEOUT)) {
      new CassandraSchema(connection).apply(1);
    }
  }

  private record Running(CassandraProcess cassandra) implements CloseableResource {
    static Running start() {
      try {
        CassandraProcess cassandra = CassandraProcess.startForOneLife();
        ClassArchive.learn(node(cassandra));
        return new Running(cassandra);
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    }

    @Override
    public void close() throws Exception {
      cassandra.close();
    }
  }
}
