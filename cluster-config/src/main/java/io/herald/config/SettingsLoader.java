package io.herald.config;

import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Loads settings from all sources. A flag wins over the environment, then {@code --config}, {@code
 * --nsqd-config} and the default. Values that lose are validated all the same.
 */
public final class SettingsLoader {
  static final Setting<String> CONFIG =
      Setting.of("config", ValueType.TEXT, "")
          .meaning(
              "HOCON file that holds any of these settings: herald { tcp-address = ... }. nsqd's"
                  + " own file works as well.");

  static final Setting<String> NSQD_CONFIG =
      Setting.of("nsqd-config", ValueType.TEXT, "")
          .meaning("nsqd's own TOML file, as given to nsqd --config.");

  /** The settings that name a file with settings; they come from a flag or the environment only. */
  static final List<Setting<?>> FILES = List.of(CONFIG, NSQD_CONFIG);

  private final Map<String, Object> valuesByName = new HashMap<>();
  private final Map<String, SettingOrigin> originsByName = new HashMap<>();
  private final List<String> warnings = new ArrayList<>();

  private SettingsLoader() {}

  /** The same for {@link Program#HERALD}. */
  public static LoadedSettings load(List<String> arguments, Map<String, String> environment) {
    return load(Program.HERALD, arguments, environment);
  }

  /**
   * Loads a server's settings from its flags, from files, and from variables that begin with {@code
   * HERALD_}. A SettingException says in one line what is wrong.
   */
  public static LoadedSettings load(
      Program program, List<String> arguments, Map<String, String> environment) {
    SettingsLoader loader = new SettingsLoader();
    List<GivenValue> flags = FlagSource.read(program, arguments);
    List<GivenValue> variables = EnvironmentSource.read(environment);
    flags.forEach(loader::take);
    variables.forEach(loader::take);
    named(CONFIG, flags, variables)
        .ifPresent(given -> readConfig(given, loader.warnings).forEach(loader::take));
    named(NSQD_CONFIG, flags, variables)
        .ifPresent(
            given -> NsqdTomlSource.read(program, given, loader.warnings).forEach(loader::take));
    SettingTable.all().forEach(loader::fallBack);
    UpstreamSettings.ALL.forEach(loader::fallBack);
    if (program.isNode()) {
      loader.keepConsoleBesideHttp();
      loader.applyReplicatedDefaults();
      loader.announceClusterAddress();
    }
    if (program == Program.NSQD) {
      loader.leaveLookupsToOthers();
    }
    return loader.loaded();
  }

  /** Reads Herald's file, or nsqd's, because the flag of nsqd has the same name. */
  private static List<GivenValue> readConfig(GivenValue named, List<String> warnings) {
    return NsqdTomlSource.isNsqdFile(named.text())
        ? NsqdTomlSource.read(Program.NSQD, named, warnings)
        : HoconSource.read(named);
  }

  /** The file that a setting names; an empty name is none. */
  private static Optional<GivenValue> named(
      Setting<?> setting, List<GivenValue> flags, List<GivenValue> variables) {
    return Stream.concat(flags.stream(), variables.stream())
        .filter(given -> given.name().equals(setting.name()))
        .findFirst()
        .filter(given -> !given.text().isEmpty());
  }

  private void take(GivenValue given) {
    Optional<Setting<?>> unused = UnusedFlag.byName(given.name());
    if (unused.isPresent()) {
      String why = unused.get().description();
      warnings.add(given.written() + " has no effect (" + given.origin() + "): " + why);
      return;
    }
    Setting<?> setting =
        SettingTable.byName(given.name())
            .or(() -> UpstreamSettings.byName(given.name()))
            .orElseThrow();
    Object value;
    try {
      value = setting.read(given.texts());
    } catch (IllegalArgumentException outOfRange) {
      throw (setting.type().equals(ValueType.SECRET) ? given.masked() : given)
          .refuse(outOfRange.getMessage());
    }
    if (valuesByName.putIfAbsent(setting.name(), value) == null) {
      originsByName.put(setting.name(), given.origin());
    }
  }

  private void fallBack(Setting<?> setting) {
    if (valuesByName.putIfAbsent(setting.name(), setting.defaultValue()) == null) {
      originsByName.put(setting.name(), SettingOrigin.DEFAULT);
    }
  }

  /**
   * An nsqd that registers with nsqlookupds may run beside one of them, and beside an nsqadmin,
   * which need their ports, whichever starts first.
   */
  private void leaveLookupsToOthers() {
    List<?> lookupds = (List<?>) valuesByName.get(LookupSettings.LOOKUPD_TCP_ADDRESS.name());
    if (!lookupds.isEmpty()) {
      Endpoint unseen = new Endpoint("127.0.0.1", 0);
      putDefault(LookupSettings.LOOKUP_TCP_ADDRESS, unseen);
      putDefault(LookupSettings.LOOKUP_HTTP_ADDRESS, unseen);
      putDefault(ConsoleSettings.CONSOLE_ADDRESS, Optional.empty());
    }
  }

  /** Replaces the value of a setting that no source provides. */
  private <T> void putDefault(Setting<T> setting, T value) {
    if (originsByName.get(setting.name()).kind() == SettingOrigin.Kind.DEFAULT) {
      valuesByName.put(setting.name(), value);
    }
  }

  /** The console listens on the host of HTTP, so that it is not open to further networks. */
  private void keepConsoleBesideHttp() {
    Endpoint http = (Endpoint) valuesByName.get(HttpSettings.HTTP_ADDRESS.name());
    putDefault(ConsoleSettings.CONSOLE_ADDRESS, Optional.of(ConsoleSettings.addressBeside(http)));
  }

  /**
   * Defaults for a replicated store: a node finds its own address among the seeds, and timeouts are
   * shorter than with Cassandra.
   */
  private void applyReplicatedDefaults() {
    if (valuesByName.get(StoreSettings.STORE.name()) != StoreSettings.Kind.REPLICATED) {
      return;
    }
    List<?> seeds = (List<?>) valuesByName.get(ClusterSettings.CLUSTER_SEED.name());
    List<Endpoint> own = seeds.stream().map(Endpoint.class::cast).filter(Endpoint::isHere).toList();
    if (own.size() == 1) {
      putDefault(ClusterSettings.CLUSTER_ADDRESS, Optional.of(own.get(0)));
    }
    putDefault(ClusterSettings.CLUSTER_JOIN_TIMEOUT, ClusterSettings.YEAR);
    putDefault(ClusterSettings.CLUSTER_STABLE_AFTER, Duration.ofSeconds(1));
    putDefault(ClusterSettings.REBALANCE_INTERVAL, Duration.ofSeconds(2));
    putDefault(CassandraSettings.LEASE_DURATION, Duration.ofSeconds(3));
  }

  /** Clients get the host of --cluster-address: they may not resolve this machine's name. */
  private void announceClusterAddress() {
    Optional<?> cluster = (Optional<?>) valuesByName.get(ClusterSettings.CLUSTER_ADDRESS.name());
    cluster
        .map(Endpoint.class::cast)
        .filter(Endpoint::isForOtherMachines)
        .ifPresent(address -> putDefault(BrokerSettings.BROADCAST_ADDRESS, address.host()));
  }

  private LoadedSettings loaded() {
    Settings settings = RecordReader.read(Settings.class, group -> group(group.getType()));
    new SettingRules(settings, this::effective).check();
    List<LoadedSettings.Value> values = new ArrayList<>();
    SettingTable.all().forEach(setting -> values.add(effective(setting)));
    return new LoadedSettings(settings, values, warnings);
  }

  private Object group(Class<?> type) {
    return RecordReader.read(
        type, each -> valuesByName.get(RecordReader.kebabCase(each.getName())));
  }

  @SuppressWarnings("unchecked") // the map holds what this very setting read
  private <T> LoadedSettings.Value effective(Setting<T> setting) {
    T value = (T) valuesByName.get(setting.name());
    return new LoadedSettings.Value(
        setting.name(), setting.write(value), originsByName.get(setting.name()));
  }

  /**
   * Fills a settings record by name: component {@code maxMsgSize} takes the value of {@code
   * max-msg-size}. In a constructor call with 30 arguments, two swapped ones would go unnoticed.
   */
  static final class RecordReader {
    private RecordReader() {}

    static <R> R read(Class<R> type, Function<RecordComponent, Object> value) {
      RecordComponent[] components = type.getRecordComponents();
      try {
        return type.getDeclaredConstructor(
                Stream.of(components).map(RecordComponent::getType).toArray(Class<?>[]::new))
            .newInstance(Stream.of(components).map(value).toArray());
      } catch (ReflectiveOperationException | IllegalArgumentException mismatch) {
        throw new AssertionError("components and keys differ: " + type.getName(), mismatch);
      }
    }

    static String kebabCase(String camelCase) {
      return camelCase.replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
    }
  }
}
