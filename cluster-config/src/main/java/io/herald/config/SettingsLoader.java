package io.herald.config;

import io.herald.common.text.TextFile;
import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Loads settings from all sources. The order of precedence is flags, environment, {@code --config},
 * {@code --nsqd-config} and defaults. Overridden values are still validated.
 */
public final class SettingsLoader {
  static final Setting<String> CONFIG =
      Setting.of("config", ValueType.TEXT, "")
          .describedAs(
              "HOCON file containing any of these settings: herald { tcp-address = ... }."
                  + " An nsqd config file also works.");

  static final Setting<String> NSQD_CONFIG =
      Setting.of("nsqd-config", ValueType.TEXT, "")
          .describedAs("nsqd TOML config file, as passed to nsqd --config.");

  /**
   * The settings that point to a config file; they can only come from a flag or the environment.
   */
  static final List<Setting<?>> FILES = List.of(CONFIG, NSQD_CONFIG);

  /** nsqd accepts these without a value, which an unset variable in a Compose file causes. */
  private static final Set<Setting<?>> DEFAULT_IF_EMPTY =
      Set.of(BrokerSettings.BROADCAST_ADDRESS, NodeSettings.DATA_PATH);

  private final Program program;
  private final Map<String, Object> valuesByName = new HashMap<>();
  private final Map<String, SettingOrigin> originsByName = new HashMap<>();
  private final List<String> warnings = new ArrayList<>();

  private SettingsLoader(Program program) {
    this.program = program;
  }

  /** Loads the settings for {@link Program#HERALD}. */
  public static LoadedSettings load(List<String> arguments, Map<String, String> environment) {
    return load(Program.HERALD, arguments, environment);
  }

  /**
   * Loads a server's settings from flags, files and {@code HERALD_} environment variables. Throws a
   * SettingException with a one-line message if a setting is invalid.
   */
  public static LoadedSettings load(
      Program program, List<String> arguments, Map<String, String> environment) {
    SettingsLoader loader = new SettingsLoader(program);
    List<GivenValue> flags = FlagSource.read(program, arguments);
    List<GivenValue> variables = EnvironmentSource.read(environment);
    if (program == Program.NSQADMIN) {
      EnvironmentSource.rejectClientSecurity(environment);
    }
    flags.forEach(loader::take);
    variables.forEach(loader::takeNodeSetting);
    named(CONFIG, flags, variables)
        .ifPresent(given -> readConfig(given, loader.warnings).forEach(loader::takeNodeSetting));
    named(NSQD_CONFIG, flags, variables)
        .ifPresent(
            given ->
                new NsqdTomlSource(program, ConfigText.of(given), loader.warnings)
                    .read()
                    .forEach(loader::take));
    SettingTable.all().forEach(loader::fallBack);
    UpstreamSettings.ALL.forEach(loader::fallBack);
    if (program.isNode()) {
      loader.placeAddedListeners(program);
      loader.applyPortOffset();
      loader.applyReplicatedDefaults();
      loader.deriveClusterAddress();
      loader.announceClusterAddress();
    }
    return loader.loaded();
  }

  /**
   * Throws a SettingException if a command that reads no variables would ignore one for security.
   */
  public static void rejectSecurityVariables(Map<String, String> environment, String command) {
    environment.forEach(
        (key, text) -> {
          if (key.startsWith(EnvironmentSource.PREFIX)
              && SecuritySettings.isSet(EnvironmentSource.name(key), text)) {
            throw new SettingException(
                "%s (environment): %s takes settings only from flags; unset this variable"
                    .formatted(key, command));
          }
        });
  }

  /**
   * Takes a value from a source that uses a node's names, which the other programs only partly
   * support.
   */
  private void takeNodeSetting(GivenValue given) {
    boolean isSecurity =
        SecuritySettings.isSet(given.name(), given.text())
            || (SecuritySettings.CLUSTER.contains(given.name()) && !given.text().isEmpty());
    if (isSecurity && program.setting(given.name()).isEmpty()) {
      throw SecuritySettings.unsupported(given.written(), given.origin(), program.word());
    }
    take(given);
  }

  /** Reads a Herald or nsqd config file, because nsqd's flag has the same name. */
  private static List<GivenValue> readConfig(GivenValue named, List<String> warnings) {
    ConfigText file = ConfigText.of(named);
    return file.isNsqdFile()
        ? new NsqdTomlSource(Program.NSQD, file, warnings).read()
        : new HoconSource(file, warnings).read();
  }

  /** The file that a setting points to; an empty name means no file. */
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
    if (!setting.type().equals(ValueType.SECRET)) { // a password may be in quotes
      given.requireNoQuotes(setting.type());
    }
    if (!given.text().isEmpty() || !DEFAULT_IF_EMPTY.contains(setting)) {
      valuesByName.putIfAbsent(setting.name(), read(setting, given));
      originsByName.putIfAbsent(setting.name(), given.origin());
    }
  }

  private <T> T read(Setting<T> setting, GivenValue given) {
    try {
      return setting.read(given.texts());
    } catch (IllegalArgumentException outOfRange) {
      SettingException error = given.masked(setting.type()).reject(outOfRange.getMessage());
      String last = given.texts().get(given.texts().size() - 1);
      T nearest = setting.nearest().apply(last).orElseThrow(() -> error);
      warnings.add(error.getMessage() + "; using " + setting.write(nearest));
      return nearest;
    }
  }

  private void fallBack(Setting<?> setting) {
    valuesByName.putIfAbsent(setting.name(), setting.defaultValue());
    originsByName.putIfAbsent(setting.name(), SettingOrigin.DEFAULT);
  }

  /** Replaces the value of a setting that no source provides. */
  private <T> void putDefault(Setting<T> setting, T value) {
    if (originsByName.get(setting.name()).kind() == SettingOrigin.Kind.DEFAULT) {
      valuesByName.put(setting.name(), value);
    }
  }

  /**
   * Chooses the defaults for the listeners that nsqd does not have. They never expose a node to
   * more networks than its HTTP port does. In the place of an nsqd, they stay closed, because an
   * nsqlookupd or an nsqadmin may need their ports.
   */
  private void placeAddedListeners(Program program) {
    Endpoint http = value(HttpSettings.HTTP_ADDRESS);
    putDefaultHost(ConsoleSettings.CONSOLE_ADDRESS, http, program != Program.NSQD);
    putDefaultHost(LookupSettings.LOOKUP_HTTP_ADDRESS, http, program != Program.NSQD);

    boolean authenticates =
        value(AuthSettings.AUTH) != AuthSettings.Auth.NONE
            || !value(AuthSettings.AUTH_HTTP_ADDRESS).isEmpty()
            || value(TlsSettings.TLS_CLIENT_AUTH_POLICY)
                == TlsSettings.ClientAuthPolicy.REQUIRE_VERIFY;
    boolean takesNsqds =
        program != Program.NSQD
            && !authenticates
            && value(LookupSettings.LOOKUP_HTTP_ADDRESS).isPresent();
    Endpoint followed = http.isAllInterfaces() ? value(BrokerSettings.TCP_ADDRESS) : http;
    putDefaultHost(LookupSettings.LOOKUP_TCP_ADDRESS, followed, takesNsqds);
  }

  /** Moves a listener's default port to the host of another; loopback stands in for a path. */
  private void putDefaultHost(
      Setting<Optional<Endpoint>> listener, Endpoint followed, boolean isOpen) {
    String host = followed.isPath() ? "127.0.0.1" : followed.host();
    int port = listener.defaultValue().orElseThrow().port();
    putDefault(listener, isOpen ? Optional.of(new Endpoint(host, port)) : Optional.empty());
  }

  @SuppressWarnings("unchecked") // the map has the value that this same setting parsed
  private <T> T value(Setting<T> setting) {
    return (T) valuesByName.get(setting.name());
  }

  private int portOffset() {
    return value(NodeSettings.PORT_OFFSET);
  }

  /** Moves the ports that no source provides, and keeps nodes on one machine distinguishable. */
  private void applyPortOffset() {
    if (portOffset() == 0) {
      return;
    }
    for (var port : List.of(BrokerSettings.TCP_ADDRESS, HttpSettings.HTTP_ADDRESS)) {
      putDefault(port, shifted(port.defaultValue()));
    }
    for (var port :
        List.of(
            HttpSettings.HTTPS_ADDRESS,
            LookupSettings.LOOKUP_TCP_ADDRESS,
            LookupSettings.LOOKUP_HTTP_ADDRESS,
            ConsoleSettings.CONSOLE_ADDRESS)) {
      putDefault(port, value(port).map(this::shifted));
    }
    putDefault(NodeSettings.NODE_NAME, NodeSettings.defaultName("-" + portOffset()));
  }

  private Endpoint shifted(Endpoint address) {
    return address.withPort(address.port() + portOffset());
  }

  private boolean isReplicated() {
    return value(StoreSettings.STORE) == StoreSettings.Kind.REPLICATED;
  }

  private void applyReplicatedDefaults() {
    if (isReplicated()) {
      putDefault(ClusterSettings.REBALANCE_INTERVAL, Duration.ofSeconds(2));
    }
  }

  /**
   * Only the replicated store always needs a fixed address. The others stay on the loopback
   * interface unless they are configured to join another machine.
   */
  private void deriveClusterAddress() {
    ClusterSettings cluster = (ClusterSettings) group(ClusterSettings.class);
    Path data = value(NodeSettings.DATA_PATH);
    var own = new OwnAddress(cluster.clusterSeed(), Endpoint.CLUSTER_PORT + portOffset(), data);
    boolean mayBeReached = cluster.isAuthenticated() || cluster.clusterOpen();
    if (cluster.clusterAddress().isEmpty()
        && (isReplicated() || (mayBeReached && own.hasRemoteSeed()))) {
      boolean isTranslated = cluster.clusterBindAddress().isPresent(); // as behind NAT
      putDefault(
          ClusterSettings.CLUSTER_ADDRESS,
          isTranslated ? own.amongSeeds() : own.amongSeeds().or(own::besideSeeds));
    }
  }

  /**
   * Advertises the host of --cluster-address, because clients may be unable to resolve this
   * machine's name.
   */
  private void announceClusterAddress() {
    value(ClusterSettings.CLUSTER_ADDRESS)
        .filter(Endpoint::isExternal)
        .ifPresent(address -> putDefault(BrokerSettings.BROADCAST_ADDRESS, address.host()));
  }

  private LoadedSettings loaded() {
    Settings settings = RecordReader.read(Settings.class, group -> group(group.getType()));
    new SettingRules(settings, this::effective).check();
    List<LoadedSettings.Value> values = SettingTable.all().stream().map(this::effective).toList();
    return new LoadedSettings(settings, values, warnings);
  }

  private Object group(Class<?> type) {
    return RecordReader.read(
        type, each -> valuesByName.get(RecordReader.kebabCase(each.getName())));
  }

  private <T> LoadedSettings.Value effective(Setting<T> setting) {
    return new LoadedSettings.Value(
        setting.name(), setting.write(value(setting)), originsByName.get(setting.name()));
  }

  /**
   * Fills a settings record by name: component {@code maxMsgSize} gets the value of {@code
   * max-msg-size}. In a constructor call with 30 arguments, two swapped arguments would go
   * unnoticed.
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

  /** Reads flags as Go does: {@code -x} is {@code --x}, {@code --x=v} is {@code --x v}. */
  private static final class FlagSource {

    static List<GivenValue> read(Program program, List<String> arguments) {
      Map<String, List<String>> textsByName = new LinkedHashMap<>();
      int next = 0;
      while (next < arguments.size()) {
        String argument = arguments.get(next++);
        if (!argument.startsWith("-") || argument.length() < 2) {
          throw new SettingException(
              "unexpected argument '" + argument + "'; write settings as --name=value");
        }
        String flag = argument.substring(argument.startsWith("--") ? 2 : 1);
        int equals = flag.indexOf('=');
        String name = equals < 0 ? flag : flag.substring(0, equals);
        Setting<?> setting = program.setting(name).orElseThrow(() -> unknown(program, name));
        String text;
        if (equals >= 0) {
          text = flag.substring(equals + 1);
        } else if (setting.type().alone() != null) {
          text = setting.type().alone();
        } else if (next < arguments.size()) {
          text = arguments.get(next++);
        } else {
          throw new SettingException(
              "--" + name + " (flag): needs a value: " + setting.validRange());
        }
        textsByName.computeIfAbsent(name, key -> new ArrayList<>()).add(TextFile.line(text));
      }
      List<GivenValue> given = new ArrayList<>();
      textsByName.forEach(
          (flag, texts) -> {
            String name = program.setting(flag).orElseThrow().name();
            given.add(new GivenValue(name, "--" + flag, texts, SettingOrigin.FLAG));
          });
      return given;
    }

    private static SettingException unknown(Program program, String name) {
      String hint =
          SettingTable.near(name)
              .filter(near -> program.setting(near).isPresent())
              .map(near -> "did you mean --" + near + "?")
              .orElse(
                  program.isNode()
                      ? "herald start --help-all lists all settings"
                      : program.word() + " --help lists all flags");
      return new SettingException("unknown flag --" + name + ": " + hint);
    }
  }

  /**
   * Reads environment variables such as {@code HERALD_TCP_ADDRESS}; commas separate the elements of
   * a list.
   */
  private static final class EnvironmentSource {
    private static final String PREFIX = "HERALD_";

    /** Variables that the launcher script reads. */
    private static final Set<String> LAUNCHER =
        Set.of("HERALD_HEAP", "HERALD_GC", "HERALD_JAVA_OPTS", "HERALD_HOME");

    /** Variables of the commands that call a node, which may run in the same shell. */
    private static final Pattern COMMANDS =
        Pattern.compile("HERALD_(SERVER|TOKEN|TOKEN_FILE|CLIENT_(CA_FILE|CERT|KEY))");

    /** Variables that Kubernetes and Docker links set for a service called herald. */
    private static final Pattern SERVICE_LINK =
        Pattern.compile("HERALD_(.+_)?(SERVICE_HOST|SERVICE_PORT.*|PORT|PORT_\\d+_(TCP|UDP).*)");

    static List<GivenValue> read(Map<String, String> environment) {
      List<GivenValue> given = new ArrayList<>();
      for (Map.Entry<String, String> variable : new TreeMap<>(environment).entrySet()) {
        String key = variable.getKey();
        if (key.startsWith(PREFIX) && !LAUNCHER.contains(key) && !COMMANDS.matcher(key).matches()) {
          String name = name(key);
          if (SettingTable.byEnvironment(key).isPresent() || UnusedFlag.byName(name).isPresent()) {
            given.add(
                new GivenValue(
                    name,
                    key,
                    texts(name, TextFile.line(variable.getValue())),
                    SettingOrigin.ENVIRONMENT));
          } else if (!SERVICE_LINK.matcher(key).matches()) {
            throw unknown(key, name);
          }
        }
      }
      return given;
    }

    static String name(String key) {
      return key.substring(PREFIX.length()).toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** nsqadmin calls nodes as the commands do, but has its own flags for TLS, and no token. */
    static void rejectClientSecurity(Map<String, String> environment) {
      environment.forEach(
          (key, text) -> {
            if (COMMANDS.matcher(key).matches()
                && !key.equals("HERALD_SERVER")
                && !text.isEmpty()) {
              throw SecuritySettings.unsupported(
                  key, SettingOrigin.ENVIRONMENT, Program.NSQADMIN.word());
            }
          });
    }

    private static List<String> texts(String name, String value) {
      boolean repeatable =
          SettingTable.byName(name).map(setting -> setting.type().repeatable()).orElse(false);
      return repeatable ? ValueType.elements(value) : List.of(value);
    }

    private static SettingException unknown(String key, String name) {
      String hint =
          SettingTable.near(name)
              .flatMap(SettingTable::byName)
              .<String>map(near -> "did you mean " + near.environmentName() + "?")
              .orElse("herald start --help-all lists all settings");
      return new SettingException("unknown variable " + key + " (environment): " + hint);
    }
  }
}
