package io.herald.config;

import static java.util.stream.Collectors.partitioningBy;
import static java.util.stream.Collectors.toUnmodifiableMap;

import io.herald.common.text.NameSuggestion;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** All settings of a node, in groups. Every source rejects names that are not in this table. */
public final class SettingTable {
  /** Settings that the help lists under one heading. */
  public record Group(String title, List<Setting<?>> settings) {}

  private static final Map<Boolean, List<Setting<?>>> BROKER =
      Setting.of(BrokerSettings.class).stream().collect(partitioningBy(Setting::inNsqd));

  private static final List<Group> GROUPS =
      List.of(
          new Group("Node", join(Setting.of(NodeSettings.class), SettingsLoader.FILES)),
          new Group("NSQ protocol", BROKER.get(true)),
          new Group("Limits and event loops", BROKER.get(false)),
          new Group("TLS", Setting.of(TlsSettings.class)),
          new Group("Authentication", Setting.of(AuthSettings.class)),
          new Group("Store", Setting.of(StoreSettings.class)),
          new Group("Archive", Setting.of(ArchiveSettings.class)),
          new Group("Cassandra", Setting.of(CassandraSettings.class)),
          new Group("HTTP", Setting.of(HttpSettings.class)),
          new Group("Console", Setting.of(ConsoleSettings.class)),
          new Group("Lookup", Setting.of(LookupSettings.class)),
          new Group("statsd", Setting.of(StatsdSettings.class)),
          new Group("Cluster", Setting.of(ClusterSettings.class)));

  private static final Map<String, Setting<?>> BY_NAME = index(all(), Setting::name);
  private static final Map<String, Setting<?>> BY_ENVIRONMENT =
      index(all(), Setting::environmentName);
  private static final Map<String, Setting<?>> BY_NSQD_KEY =
      index(all().stream().filter(Setting::inNsqd).toList(), Setting::nsqdKey);

  private SettingTable() {}

  /** All settings by group, in help order. */
  public static List<Group> groups() {
    return GROUPS;
  }

  /** All settings in help order. */
  public static List<Setting<?>> all() {
    return GROUPS.stream().<Setting<?>>flatMap(group -> group.settings().stream()).toList();
  }

  static Optional<Setting<?>> byName(String name) {
    return Optional.ofNullable(BY_NAME.get(name));
  }

  static Optional<Setting<?>> byEnvironment(String name) {
    return Optional.ofNullable(BY_ENVIRONMENT.get(name));
  }

  static Optional<Setting<?>> byNsqdKey(String key) {
    return Optional.ofNullable(BY_NSQD_KEY.get(key));
  }

  /** The setting that a misspelled name may mean. */
  static Optional<String> near(String name) {
    return NameSuggestion.near(name, all().stream().map(Setting::name).toList());
  }

  private static List<Setting<?>> join(List<Setting<?>> first, List<Setting<?>> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  /** Indexes settings by key; fails if a key is declared twice. */
  private static Map<String, Setting<?>> index(
      List<Setting<?>> settings, Function<Setting<?>, String> key) {
    return settings.stream().collect(toUnmodifiableMap(key, Function.identity()));
  }
}
