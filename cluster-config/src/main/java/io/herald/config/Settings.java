package io.herald.config;

import java.util.List;
import java.util.Map;

/** All settings of a node. Immutable; loaded once at startup by {@link SettingsLoader}. */
public record Settings(
    NodeSettings node,
    BrokerSettings broker,
    TlsSettings tls,
    AuthSettings auth,
    StatsdSettings statsd,
    StoreSettings store,
    ArchiveSettings archive,
    CassandraSettings cassandra,
    HttpSettings http,
    ConsoleSettings console,
    LookupSettings lookup,
    ClusterSettings cluster,
    UpstreamSettings upstream) {

  /** The settings of a node without any configuration. */
  public static Settings defaults() {
    return ofFlags();
  }

  /** The defaults with flags such as {@code --tcp-address=127.0.0.1:0}; no environment. */
  public static Settings ofFlags(String... flags) {
    return SettingsLoader.load(List.of(flags), Map.of()).settings();
  }
}
