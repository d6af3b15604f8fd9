package io.herald.tools.source;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Lookup;
import io.herald.client.Producer;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.PartOptions;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The addresses of brokers or lookup services, with the flags of the NSQ utilities. */
public final class BrokerOptions {
  /** The help text for {@code --consumer-opt} and {@code --producer-opt}. */
  public static final String SETTING_HELP =
      "Client setting, as in go-nsq; repeatable. auth_secret,@FILE reads the secret from a file.";

  private static final String LOCAL_BROKER = "127.0.0.1:4150";
  private static final String LOCAL_LOOKUP = "127.0.0.1:4161";
  private static final int CONNECT_MILLIS = 2000;

  @Option(
      names = "--nsqd-tcp-address",
      paramLabel = "HOST:PORT",
      description = "TCP address of a broker (port 4150); repeatable.")
  private final List<String> brokers = new ArrayList<>();

  @Option(
      names = "--lookupd-http-address",
      paramLabel = "HOST:PORT",
      description =
          "HTTP address of a Herald node or nsqlookupd that lists the brokers (port 4161);"
              + " repeatable.")
  private final List<String> lookups = new ArrayList<>();

  private String assumed = ""; // the default broker, if none was given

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

  /** Defaults to the local node if no address is given. */
  public void orLocal() {
    if (brokers.isEmpty() && lookups.isEmpty()) {
      assume(LOCAL_BROKER);
    }
  }

  /**
   * If no address is given, defaults to the local node and its peers, because each may hold part of
   * a topic.
   */
  public void orLocalNodes() {
    orNodesOf(LOCAL_BROKER, LOCAL_LOOKUP);
  }

  void orNodesOf(String broker, String lookup) {
    if (brokers.isEmpty() && lookups.isEmpty()) {
      if (hasOthers(lookup)) {
        lookups.add(lookup);
      } else {
        assume(broker);
      }
    }
  }

  /**
   * Fails if the default local broker is not running, because the user may have intended a
   * different broker.
   */
  public void requireRunning() {
    if (assumed.isEmpty()) {
      return;
    }
    try (Socket socket = new Socket()) {
      socket.connect(HostPort.parse(assumed).toConnect(), CONNECT_MILLIS);
    } catch (IOException unreachable) {
      throw new IllegalArgumentException(
          assumed
              + " is unreachable; choose another node with --nsqd-tcp-address=HOST:PORT or"
              + " --lookupd-http-address=HOST:PORT",
          unreachable);
    }
  }

  private void assume(String broker) {
    brokers.add(broker);
    assumed = broker;
  }

  private static boolean hasOthers(String lookup) {
    try {
      return new Lookup(lookup, ClientSettings.DEFAULTS).brokersToPublish().size() > 1;
    } catch (IOException none) {
      return false;
    }
  }

  /** A producer for these brokers. */
  public Producer.Builder producer(ClientSettings settings) {
    return Producer.builder()
        .brokers(brokers.toArray(String[]::new))
        .lookup(lookups.toArray(String[]::new))
        .settings(settings);
  }

  /** A consumer of a channel on these brokers. */
  public Consumer.Builder consumer(String topic, String channel, ClientSettings settings) {
    return Consumer.of(topic, channel)
        .brokers(brokers.toArray(String[]::new))
        .lookup(lookups.toArray(String[]::new))
        .settings(settings);
  }

  /** The lookup services to query for topics and brokers. */
  List<Lookup> asked(ClientSettings settings) {
    return lookups.stream().map(address -> new Lookup(address, settings)).toList();
  }

  /** Rejects invalid combinations, with the same messages as the NSQ utilities. */
  public void check() {
    require(
        !brokers.isEmpty() || !lookups.isEmpty(),
        "--nsqd-tcp-address or --lookupd-http-address required");
    require(
        brokers.isEmpty() || lookups.isEmpty(),
        "use --nsqd-tcp-address or --lookupd-http-address not both");
  }

  /** Applies {@code --consumer-opt} or {@code --producer-opt} values to the settings. */
  public static ClientSettings with(ClientSettings settings, List<String> options) {
    ClientSettings changed = settings;
    for (String option : options) {
      int comma = option.indexOf(',');
      String name = comma < 0 ? option : option.substring(0, comma);
      String value = comma < 0 ? "true" : option.substring(comma + 1);
      changed =
          changed.with(name, name.matches("auth[_-]secret") ? PartOptions.secret(value) : value);
    }
    return changed;
  }
}
