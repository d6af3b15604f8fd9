package io.herald.config;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** The servers that Herald can run as, each with its own flags. */
public enum Program {
  /** {@code herald start}: a full node with all settings. */
  HERALD(Map.of()),

  /** A node that opens only nsqd's ports, unless the others have an address. */
  NSQD(Map.of()),

  /** Only the lookup service. */
  NSQLOOKUPD(
      flags(
          "tcp-address", LookupSettings.LOOKUP_TCP_ADDRESS,
          "http-address", LookupSettings.LOOKUP_HTTP_ADDRESS,
          "broadcast-address", BrokerSettings.BROADCAST_ADDRESS,
          "allowed-host", HttpSettings.ALLOWED_HOST,
          "admin-open", AuthSettings.ADMIN_OPEN,
          "inactive-producer-timeout", LookupSettings.INACTIVE_PRODUCER_TIMEOUT,
          "tombstone-lifetime", LookupSettings.TOMBSTONE_LIFETIME,
          "log-level", NodeSettings.LOG_LEVEL,
          "log-prefix", NodeSettings.LOG_PREFIX,
          "config", SettingsLoader.NSQD_CONFIG)),

  /** Only the console, for the nsqds that its flags or nsqlookupds list. */
  NSQADMIN(
      flags(
          "http-address", ConsoleSettings.CONSOLE_ADDRESS,
          "lookupd-http-address", UpstreamSettings.UPSTREAM_LOOKUPDS,
          "nsqd-http-address", UpstreamSettings.UPSTREAM_NSQDS,
          "allowed-host", HttpSettings.ALLOWED_HOST,
          "admin-open", AuthSettings.ADMIN_OPEN,
          "base-path", ConsoleSettings.BASE_PATH,
          "admin-user", ConsoleSettings.ADMIN_USER,
          "acl-http-header", ConsoleSettings.ACL_HTTP_HEADER,
          "allow-config-from-cidr", ConsoleSettings.ALLOW_CONFIG_FROM_CIDR,
          "notification-http-endpoint", ConsoleSettings.NOTIFICATION_HTTP_ENDPOINT,
          "graphite-url", ConsoleSettings.GRAPHITE_URL,
          "proxy-graphite", ConsoleSettings.PROXY_GRAPHITE,
          "statsd-interval", StatsdSettings.STATSD_INTERVAL,
          "http-client-connect-timeout", AuthSettings.HTTP_CLIENT_CONNECT_TIMEOUT,
          "http-client-request-timeout", AuthSettings.HTTP_CLIENT_REQUEST_TIMEOUT,
          "http-client-tls-root-ca-file", TlsSettings.TLS_ROOT_CA_FILE,
          "http-client-tls-cert", TlsSettings.TLS_CERT,
          "http-client-tls-key", TlsSettings.TLS_KEY,
          "http-client-tls-insecure-skip-verify", UpstreamSettings.UPSTREAM_UNVERIFIED,
          "log-level", NodeSettings.LOG_LEVEL,
          "log-prefix", NodeSettings.LOG_PREFIX,
          "config", SettingsLoader.NSQD_CONFIG));

  /**
   * Keys in the original program's config file that are not just the flag name with underscores.
   */
  private static final Map<String, String> KEYS =
      Map.of(
          "nsqlookupd_http_addresses", "lookupd-http-address",
          "nsqd_http_addresses", "nsqd-http-address",
          "admin_users", "admin-user");

  /** Flags of the original program that have no effect, mapped to a similar {@link UnusedFlag}. */
  private static final Map<String, String> ALIKE = Map.of("statsd-prefix", "statsd-gauge-format");

  @SuppressWarnings("ImmutableEnumChecker") // never modified
  private final Map<String, Setting<?>> flags;

  Program(Map<String, Setting<?>> flags) {
    this.flags = flags;
  }

  private static Map<String, Setting<?>> flags(Object... namesAndSettings) {
    Map<String, Setting<?>> flags = new LinkedHashMap<>(); // in help order
    for (int i = 0; i < namesAndSettings.length; i += 2) {
      flags.put((String) namesAndSettings[i], (Setting<?>) namesAndSettings[i + 1]);
    }
    return flags;
  }

  /** The program with this name; empty if there is none. */
  public static Optional<Program> named(String word) {
    return List.of(NSQD, NSQLOOKUPD, NSQADMIN).stream()
        .filter(program -> program.word().equals(word))
        .findFirst();
  }

  /** The program's command name. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Whether the program accepts all settings under their own names. */
  public boolean isNode() {
    return flags.isEmpty();
  }

  /** The setting for a flag, which may be an {@link UnusedFlag}. */
  Optional<Setting<?>> setting(String flag) {
    Optional<Setting<?>> own =
        isNode() ? SettingTable.byName(flag) : Optional.ofNullable(flags.get(flag));
    return own.or(() -> UnusedFlag.byName(ALIKE.getOrDefault(flag, flag)));
  }

  /** The setting for a key in the original program's config file. */
  Optional<Setting<?>> settingOfKey(String key) {
    return isNode()
        ? SettingTable.byNsqdKey(key).or(() -> UnusedFlag.byName(key.replace('_', '-')))
        : setting(KEYS.getOrDefault(key, key.replace('_', '-')));
  }

  /** The help for each of its flags; see {@link SettingsHelp}. */
  public List<String> help() {
    List<String> lines = new ArrayList<>();
    flags.forEach((flag, setting) -> lines.addAll(SettingsHelp.lines(flag, setting)));
    return lines;
  }
}
