package io.herald.apps.admin;

import static io.herald.client.ClientSettings.AUTH_SECRET;
import static io.herald.client.ClientSettings.LOOKUPD_POLL_TIMEOUT;
import static io.herald.client.ClientSettings.TLS_V1;
import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.client.ClientSettings;
import io.herald.client.Lookup;
import io.herald.client.Secret;
import io.herald.client.TlsFiles;
import io.herald.common.http.UrlDialer;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.StatsReading;
import io.herald.tools.StopSignals;
import io.herald.tools.Tool;
import io.herald.tools.pipe.ServerOptions;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code nsq_stat}: prints a channel's statistics periodically. */
@Command(
    abbreviateSynopsis = true,
    name = "nsq_stat",
    headerHeading =
        "Example:%n  herald nsq_stat --topic=t --channel=c --nsqd-http-address=127.0.0.1:4151%n%n",
    description = "Print a channel's rates and depth, summed over all brokers, every few seconds.")
public final class NsqStatCommand extends Tool {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final int LINES_PER_TITLE = 25;
  private static final String HTTPS = "https://";
  private static final int ERROR_BYTES_MAX = 1000;
  private static final Pattern HTTPS_PORT = Pattern.compile("\"https_port\": ?([1-9]\\d{0,4})\\b");

  private static final String TITLE =
      """
      ------rate------+----------------depth----------------+--------------metadata---------------
      ingress  egress |   total     mem    disk inflt   def |     req     t-o         msgs clients
      """;

  @Parameters(index = "0", arity = "0..1", paramLabel = "TOPIC", description = "Same as --topic.")
  private String namedTopic;

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "CHANNEL",
      description = "Same as --channel.")
  private String namedChannel;

  @Option(names = "--topic", paramLabel = "TOPIC", description = "The topic of the channel.")
  private String topic = "";

  @Option(names = "--channel", paramLabel = "CHANNEL", description = "The channel to watch.")
  private String channel = "";

  @Option(
      names = "--nsqd-http-address",
      paramLabel = "HOST:PORT",
      description = "HTTP address of a broker (port 4151), or its https:// URL; repeatable.")
  private final List<String> brokers = new ArrayList<>();

  @Option(
      names = "--lookupd-http-address",
      paramLabel = "HOST:PORT",
      description =
          "HTTP address of a Herald node or nsqlookupd"
              + " that lists the brokers (port 4161), or its https:// URL; repeatable.")
  private final List<String> lookups = new ArrayList<>();

  @Option(
      names = "--interval",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "Time between lines (default: ${DEFAULT-VALUE}).")
  private Duration interval;

  @Option(names = "--count", paramLabel = "N", description = "Exit after this many lines.")
  private Integer count;

  @Option(
      names = "--http-client-connect-timeout",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "Timeout for connecting (default: ${DEFAULT-VALUE}).")
  private Duration connectTimeout;

  @Option(
      names = "--http-client-request-timeout",
      paramLabel = "DURATION",
      defaultValue = "5s",
      description = "Timeout for the response (default: ${DEFAULT-VALUE}).")
  private Duration requestTimeout;

  /** The token and TLS come from the environment, because the original has no flags for them. */
  private final ServerOptions environment;

  /** The scheme, host and port at which each broker serves its statistics. */
  private final Map<String, String> urls = new HashMap<>();

  private ClientSettings settings;

  public NsqStatCommand(Console console) {
    this(console, System.getenv());
  }

  public NsqStatCommand(Console console, Map<String, String> variables) {
    super(console);
    environment = new ServerOptions(variables);
  }

  @Override
  protected int run() throws InterruptedException {
    check();
    settings =
        environment.applyTo(ClientSettings.DEFAULTS.with(LOOKUPD_POLL_TIMEOUT, requestTimeout));
    if (Stream.concat(brokers.stream(), lookups.stream())
        .anyMatch(each -> each.startsWith(HTTPS))) {
      settings = settings.with(TLS_V1, true);
    }
    if (!settings.value(TLS_V1) && !settings.value(AUTH_SECRET).isEmpty()) {
      environment.requireNoTlsVariable();
    }
    StopSignals signals = StopSignals.install();
    signals.started();
    StatsReading before = StatsReading.NONE;
    for (long round = 0; count == null || round <= count; round++) {
      StatsReading now;
      try {
        now = round == 0 ? ask() : askAgain(signals);
      } catch (IOException e) {
        return failed("ERROR: " + e.getMessage());
      }
      if (round % LINES_PER_TITLE == 0) {
        console().out().print(TITLE);
      }
      if (round > 0) {
        console().out().println(line(channel(now, before).orElseThrow()));
      }
      before = now;
      if ((count != null && round == count) || signals.await(interval)) {
        break;
      }
    }
    return 0;
  }

  /**
   * Retries while the token is rotated: its file and the nodes do not change at the same moment.
   */
  private StatsReading askAgain(StopSignals signals) throws IOException, InterruptedException {
    for (boolean isFirst = true; ; isFirst = false) {
      try {
        return ask();
      } catch (IOException e) {
        if (!settings.value(AUTH_SECRET).isInFile() || !hasStatus(e.getMessage(), "401")) {
          throw e;
        } else if (isFirst) {
          console().err().println(e.getMessage() + "; retrying");
        }
        if (signals.await(interval)) {
          throw e;
        }
      }
    }
  }

  private static boolean hasStatus(String problem, String statusRegex) {
    return problem.matches("(?s).*(code:|returned) " + statusRegex + "\\b.*");
  }

  private void check() {
    topic = namedTopic == null ? topic : namedTopic;
    channel = namedChannel == null ? channel : namedChannel;
    require(!topic.isEmpty() && !channel.isEmpty(), "--topic and --channel are required");
    require(!interval.isZero(), "--interval should be positive");
    require(!connectTimeout.isZero(), "--http-client-connect-timeout should be positive");
    require(!requestTimeout.isZero(), "--http-client-request-timeout should be positive");
    require(count == null || count > 0, "--count should be positive");
    require(
        !brokers.isEmpty() || !lookups.isEmpty(),
        "--nsqd-http-address or --lookupd-http-address required");
    require(
        brokers.isEmpty() || lookups.isEmpty(),
        "use --nsqd-http-address or --lookupd-http-address not both");
    checkAddresses("--nsqd-http-address", brokers);
    checkAddresses("--lookupd-http-address", lookups);
  }

  private void checkAddresses(String flag, List<String> addresses) {
    require(
        addresses.stream()
            .noneMatch(address -> address.contains("://") && !address.startsWith(HTTPS)),
        flag + " error - address should not contain scheme");
  }

  private static String line(ChannelSum sum) {
    Counts counts = sum.counts();
    long onDisk = counts.value(Count.BACKEND_DEPTH);
    return "%7s %7s | %7d %7d %7d %5d %5d | %7d %7d %12d %7d"
        .formatted(
            rate(sum.receivedPerSecond()),
            rate(sum.finishedPerSecond()),
            sum.waiting(),
            sum.waiting() - onDisk,
            onDisk,
            sum.inFlight(),
            sum.deferred(),
            counts.value(Count.REQUEUED),
            counts.value(Count.TIMED_OUT),
            counts.value(Count.MESSAGES),
            sum.consumers());
  }

  /** A negative rate is unknown. */
  private static String rate(double perSecond) {
    return perSecond < 0 ? "-" : Long.toString((long) perSecond);
  }

  private Optional<ChannelSum> channel(StatsReading now, StatsReading before) {
    return now.channels(before).stream()
        .filter(each -> each.isSelectedBy(topic, channel))
        .findAny();
  }

  /** The statistics of all brokers; fails if none has the channel. */
  private StatsReading ask() throws IOException {
    Collection<String> addresses = addresses();
    long nanos = System.nanoTime();
    Map<String, JsonNode> responses = new LinkedHashMap<>();
    for (String broker : addresses) {
      responses.put(broker, stats(broker, true)); // avoids counting a cluster's partitions twice
    }
    StatsReading reading = StatsReading.of(responses, nanos);
    if (channel(reading, StatsReading.NONE).isEmpty() && !addresses.isEmpty()) {
      String first = addresses.iterator().next(); // it may run on other nodes of that cluster
      reading = StatsReading.of(Map.of(first, stats(first, false)), nanos);
    }
    if (channel(reading, StatsReading.NONE).isEmpty()) {
      throw new IOException(
          "failed to find channel(%s) in stats metadata for topic(%s)".formatted(channel, topic));
    }
    return reading;
  }

  private Collection<String> addresses() throws IOException {
    if (!brokers.isEmpty()) {
      return brokers;
    }
    Collection<String> found = new TreeSet<>();
    for (String lookup : lookups) {
      try {
        boolean addsTls = settings.value(TLS_V1) && !lookup.startsWith(HTTPS);
        found.addAll(
            new Lookup(addsTls ? HTTPS + lookup : lookup, settings).httpAddressesOf(topic));
      } catch (IOException e) {
        throw failure(lookup, e);
      }
    }
    return found;
  }

  private JsonNode stats(String broker, boolean isLocal) throws IOException {
    String query =
        "/stats?format=json&topic=%s&channel=%s&include_clients=false&local=%s"
            .formatted(URLEncoder.encode(topic, UTF_8), URLEncoder.encode(channel, UTF_8), isLocal);
    try {
      if (!urls.containsKey(broker)) {
        urls.put(broker, url(broker));
      }
      return get(urls.get(broker) + query, this::read);
    } catch (IOException e) {
      throw failure(broker, e);
    }
  }

  /**
   * Lookups list only the HTTP port. A broker that requires TLS names its HTTPS port there, so a
   * request without the token comes first.
   */
  private String url(String broker) throws IOException {
    if (broker.startsWith(HTTPS)) {
      return broker.replaceFirst("/$", "");
    }
    boolean isTls = settings.value(TLS_V1);
    try {
      Matcher port = HTTPS_PORT.matcher(get("http://" + broker + "/ping", NsqStatCommand::error));
      if (port.find()) {
        return HTTPS + broker.replaceFirst(":\\d+$", "") + ":" + port.group(1);
      }
    } catch (IOException notHttp) {
      if (!isTls) {
        throw notHttp;
      }
    }
    return (isTls ? HTTPS : "http://") + broker;
  }

  private <T> T get(String url, UrlDialer.Exchange<T> reader) throws IOException {
    return UrlDialer.exchange(
        URI.create(url).toURL(),
        url.startsWith(HTTPS) ? TlsFiles.sockets(settings) : null,
        http -> {
          http.setConnectTimeout((int) connectTimeout.toMillis());
          http.setReadTimeout((int) requestTimeout.toMillis());
          return reader.run(http);
        });
  }

  private static String error(HttpURLConnection http) throws IOException {
    var unused = http.getResponseCode();
    try (InputStream body = http.getErrorStream()) {
      return body == null ? "" : new String(body.readNBytes(ERROR_BYTES_MAX), UTF_8);
    }
  }

  private JsonNode read(HttpURLConnection http) throws IOException {
    Secret token = settings.value(AUTH_SECRET);
    if (!token.isEmpty()) {
      http.setRequestProperty("Authorization", "Bearer " + token.value());
    }
    try (InputStream answer = http.getInputStream()) {
      return JSON.readTree(answer);
    }
  }

  /** Adds the address, which the JDK omits when a connection is refused. */
  private static IOException failure(String address, IOException e) {
    String reason =
        e instanceof UnknownHostException
            ? "unknown host"
            : String.valueOf(TlsFiles.explained(e).getMessage());
    String remedy = "";
    if (hasStatus(reason, "40[13]")) {
      remedy = "; set HERALD_TOKEN_FILE to a token with the monitor role";
    } else if (reason.contains("unknown CA")) {
      reason = reason.replace("tls-root-ca-file", "HERALD_CLIENT_CA_FILE");
    } else if (reason.contains("does not speak TLS")) {
      remedy = "; give each broker's HTTPS port with --nsqd-http-address=https://HOST:4152";
    }
    return new IOException(address + ": " + reason + remedy, e);
  }
}
