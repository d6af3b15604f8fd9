package io.herald.persistence.cassandra;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.persistence.PersistencePlugins;
import java.util.LinkedHashMap;
import java.util.Map;

/** The configuration of the journal plugin and of the driver. */
public final class CassandraConfig {
  public static final PersistencePlugins PLUGINS =
      new PersistencePlugins(
          "akka.persistence.cassandra.journal",
          "akka.persistence.cassandra.snapshot",
          "akka.persistence.cassandra.query");

  static {
    // Otherwise the driver loads a native library to get the process ID.
    System.setProperty("com.datastax.oss.driver.PID", Long.toString(ProcessHandle.current().pid()));
  }

  private CassandraConfig() {}

  /** The settings that an ActorSystem needs, on top of the defaults, to use the Cassandra store. */
  public static Config of(CassandraContact contact) {
    Map<String, Object> own = new LinkedHashMap<>();
    own.put("akka.persistence.cassandra.journal.keyspace", contact.keyspace());
    own.put("akka.persistence.cassandra.snapshot.keyspace", contact.keyspace());
    own.put("datastax-java-driver.basic.contact-points", contact.addresses());
    own.put(
        "datastax-java-driver.basic.load-balancing-policy.local-datacenter", contact.datacenter());
    if (!contact.username().isEmpty()) {
      own.put("datastax-java-driver.advanced.auth-provider.class", "PlainTextAuthProvider");
      own.put("datastax-java-driver.advanced.auth-provider.username", contact.username());
      own.put("datastax-java-driver.advanced.auth-provider.password", contact.password());
    }
    return ConfigFactory.parseMap(own, "Cassandra settings")
        .withFallback(ConfigFactory.parseResources("herald-cassandra.conf"));
  }

  /** The driver's configuration for Herald's own session. */
  static Config driver(CassandraContact contact) {
    return of(contact)
        .withFallback(ConfigFactory.defaultReferenceUnresolved())
        .resolve()
        .withOnlyPath("datastax-java-driver");
  }
}
