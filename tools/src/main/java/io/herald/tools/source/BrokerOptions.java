package io.herald.tools.source;

import static io.herald.client.ClientSettings.TLS_V1;
import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Lookup;
import io.herald.client.Producer;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.ServerOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;

/**
 * The addresses of brokers or lookup services, with the flags of the NSQ utilities. Every command
 * gets its client settings from {@link #connect}, which applies the token and TLS.
 */
public final class BrokerOptions {
  /** The help text for {@code --consumer-opt} and {@code --producer-opt}. */
  public static final String SETTING_HELP =
      "Client setting, as in go-nsq; repeatable. auth_secret,@FILE reads the secret from a file.";

  private static final Duration DISCOVERY_TIMEOUT = Duration.ofSeconds(10);

  @Option(
      names = "--nsqd-tcp-address",
      paramLabel = "HOST:PORT",
      description = "TCP address of a broker (port 4150); repeatable.")
  private final List<String> brokers = new ArrayList<>();

  @Option(
      names = "--lookupd-http-address",
      paramLabel = "HOST:PORT",
      description =
          "HTTP address of a Herald node or nsqlookupd"
              + " that lists the brokers (port 4161); repeatable.")
  private final List<String> lookups = new ArrayList<>();

  private ServerOptions server; // null for an NSQ tool
  private boolean isConnected; // whether the addresses come from the server

  /** The brokers that a Herald node reports. */
  public static BrokerOptions of(ServerOptions server) {
    BrokerOptions options = new BrokerOptions();
    options.server = server;
    return options;
  }

  public static BrokerOptions of(List<String> brokers, List<String> lookups) {
    BrokerOptions options = new BrokerOptions();
    options.brokers.addAll(brokers);
    options.lookups.addAll(lookups);
    return options;
  }

  public List<String> brokers() {
    return brokers;
  }

  public List<String> lookups() {
    return lookups;
  }

  /** The options that apply if no NSQ address is given; empty for an NSQ tool. */
  public Optional<ServerOptions> server() {
    return Optional.ofNullable(server);
  }

  /** Whether {@link #connect} has yet to ask the server for addresses. */
  boolean usesServer() {
    return server != null && brokers.isEmpty() && lookups.isEmpty();
  }

  /** The token and TLS for any address. An NSQ tool has only the environment variables. */
  private ServerOptions security() {
    return server().orElseGet(ServerOptions::new);
  }

  /**
   * Like {@link #connect}, but always uses the server as the lookup, so that topics can be listed.
   */
  ClientSettings connectToLookups(ClientSettings defaults, List<String> options) {
    if (usesServer()) {
      isConnected = true;
      server.servers().forEach(each -> lookups.add(each.url()));
    }
    ClientSettings secured = security().applyTo(defaults);
    if (server != null && lookups.stream().anyMatch(address -> address.startsWith("https://"))) {
      secured = secured.with(TLS_V1, true);
    }
    ClientSettings settings = with(secured, options);
    if (!secured.value(TLS_V1)
        && !settings.value(TLS_V1)
        && !settings.value(ClientSettings.AUTH_SECRET).isEmpty()) {
      security().requireNoTlsVariable();
    }
    if (secured.value(TLS_V1) && settings.value(TLS_V1)) { // tls_v1 alone does not, as in go-nsq
      lookups.replaceAll(address -> address.contains("://") ? address : "https://" + address);
    }
    return settings;
  }

  /**
   * Determines the addresses, and returns the settings for connecting to them. A single node is
   * reached under the host name that the user gave, because its broadcast address may not resolve
   * here. Otherwise the server is the lookup, also if it is not running yet.
   *
   * @param options the values of {@code --consumer-opt} or {@code --producer-opt}
   */
  public ClientSettings connect(ClientSettings defaults, List<String> options) {
    boolean isOne = usesServer() && server.servers().size() == 1;
    ClientSettings settings = connectToLookups(defaults, options);
    List<String> nodes = isOne ? nodes(brokerLookups()[0], settings) : List.of();
    if (nodes.size() == 1) {
      String host = server.servers().get(0).address().host();
      lookups.clear();
      brokers.add(new HostPort(host, HostPort.parse(nodes.get(0)).port()).toString());
    }
    return settings;
  }

  private static List<String> nodes(String lookup, ClientSettings settings) {
    try {
      ClientSettings brief = settings.with(ClientSettings.LOOKUPD_POLL_TIMEOUT, DISCOVERY_TIMEOUT);
      return List.copyOf(new Lookup(lookup, brief).brokersToPublish().keySet());
    } catch (IOException unreachable) {
      return List.of(); // the client logs the reason and retries
    }
  }

  /** A server stands for its cluster, so a registered nsqd gets neither messages nor the token. */
  private String[] brokerLookups() {
    return lookups.stream()
        .map(address -> isConnected ? Lookup.withoutNsqds(address) : address)
        .toArray(String[]::new);
  }

  /** A producer for these brokers. */
  public Producer.Builder producer(ClientSettings settings) {
    return Producer.builder()
        .brokers(brokers.toArray(String[]::new))
        .lookup(brokerLookups())
        .settings(settings);
  }

  /** A consumer of a channel on these brokers. */
  public Consumer.Builder consumer(String topic, String channel, ClientSettings settings) {
    return Consumer.of(topic, channel)
        .brokers(brokers.toArray(String[]::new))
        .lookup(brokerLookups())
        .settings(settings);
  }

  /** The lookup services to query for topics and brokers. */
  List<Lookup> asked(ClientSettings settings) {
    return lookups.stream().map(address -> new Lookup(address, settings)).toList();
  }

  /** Rejects invalid combinations, with the same messages as the NSQ utilities. */
  public void check() {
    if (server != null) {
      var unused = server.applyTo(ClientSettings.DEFAULTS);
    }
    if (usesServer()) {
      var unusedServers = server.servers();
      return;
    }
    require(
        server == null || !server.isNamed() || isConnected,
        "use --server or an NSQ address, not both");
    require(
        !brokers.isEmpty() || !lookups.isEmpty(),
        "--nsqd-tcp-address or --lookupd-http-address required");
    require(
        brokers.isEmpty() || lookups.isEmpty(),
        "use --nsqd-tcp-address or --lookupd-http-address not both");
  }

  /** Applies {@code --consumer-opt} or {@code --producer-opt} values to the settings. */
  static ClientSettings with(ClientSettings settings, List<String> options) {
    ClientSettings changed = settings;
    for (String option : options) {
      int comma = option.indexOf(',');
      String name = comma < 0 ? option : option.substring(0, comma);
      String value = comma < 0 ? "true" : option.substring(comma + 1);
      changed = changed.with(name, value);
    }
    return changed;
  }
}
