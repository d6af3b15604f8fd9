package io.herald.client;

import io.herald.common.net.HostName;
import io.herald.common.text.GoDuration;
import io.opentelemetry.api.OpenTelemetry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import javax.net.ssl.SSLContext;

/**
 * Immutable settings for a {@link Producer} or {@link Consumer}. Names, defaults and ranges follow
 * go-nsq unless noted; Herald extensions are listed last.
 *
 * <pre>{@code
 * ClientSettings settings = ClientSettings.DEFAULTS.with(MAX_IN_FLIGHT, 200).with("msg_timeout", "30s");
 * }</pre>
 */
public final class ClientSettings {
  private static final Map<String, Setting<?>> ALL = new LinkedHashMap<>();
  private static final String HOST = HostName.get();

  /** Timeout for opening a TCP connection. */
  public static final Setting<Duration> DIAL_TIMEOUT = duration("dial_timeout", "1s", "1ms", "1h");

  /**
   * The time after which a connection that receives nothing is closed. Must be longer than the
   * heartbeat interval.
   */
  public static final Setting<Duration> READ_TIMEOUT =
      duration("read_timeout", "60s", "100ms", "5m");

  /**
   * The time after which a connection with a blocked write is closed. go-nsq defaults to 1 s, but
   * Herald applies backpressure when its disk is slow, and connections should survive that.
   */
  public static final Setting<Duration> WRITE_TIMEOUT =
      duration("write_timeout", "30s", "100ms", "5m");

  /**
   * How often to poll the lookups for brokers. With go-nsq's default of one minute, a broker that
   * is new to the topic would have no consumers for that long.
   */
  public static final Setting<Duration> LOOKUPD_POLL_INTERVAL =
      duration("lookupd_poll_interval", "5s", "10ms", "5m");

  /**
   * The maximum random fraction (0 to 1) added to the poll interval, so that clients do not poll at
   * the same time.
   */
  public static final Setting<Double> LOOKUPD_POLL_JITTER =
      number("lookupd_poll_jitter", 0.3, 0.0, 1.0, Double::parseDouble);

  /** Timeout for requests to a lookup. */
  public static final Setting<Duration> LOOKUPD_POLL_TIMEOUT =
      duration("lookupd_poll_timeout", "1m", "1ms", "1h");

  /** The maximum requeue delay after a handler failure. */
  public static final Setting<Duration> MAX_REQUEUE_DELAY =
      duration("max_requeue_delay", "15m", "0", "60m");

  /**
   * The requeue delay after the first failure. After the nth failure, the delay is n times as long.
   */
  public static final Setting<Duration> DEFAULT_REQUEUE_DELAY =
      duration("default_requeue_delay", "90s", "0", "60m");

  /**
   * The backoff strategy: {@code exponential}, or {@code full_jitter} for a random fraction of the
   * exponential delay.
   */
  public static final Setting<String> BACKOFF_STRATEGY =
      choice("backoff_strategy", "exponential", "full_jitter");

  /** The maximum backoff of a consumer whose handler keeps failing; 0 disables backoff. */
  public static final Setting<Duration> MAX_BACKOFF_DURATION =
      duration("max_backoff_duration", "2m", "0", "60m");

  /** The backoff time unit. Successive backoffs last 2, 4, 8 … units. */
  public static final Setting<Duration> BACKOFF_MULTIPLIER =
      duration("backoff_multiplier", "1s", "0", "60m");

  /**
   * A message that fails in this attempt or a later one is dead-lettered; 0 leaves this to the
   * broker.
   */
  public static final Setting<Integer> MAX_ATTEMPTS = whole("max_attempts", 0, 0, 65_535);

  /**
   * The time after which an idle broker loses its share of the ready count. The ready count rotates
   * among brokers if there are more of them than {@code max_in_flight}.
   */
  public static final Setting<Duration> LOW_RDY_IDLE_TIMEOUT =
      duration("low_rdy_idle_timeout", "10s", "1s", "5m");

  /** The maximum time that a broker keeps its share while the ready count rotates. */
  public static final Setting<Duration> LOW_RDY_TIMEOUT =
      duration("low_rdy_timeout", "30s", "1s", "5m");

  /** How often the ready count is redistributed among brokers. */
  public static final Setting<Duration> RDY_REDISTRIBUTE_INTERVAL =
      duration("rdy_redistribute_interval", "5s", "1ms", "5s");

  /** Identifies this client in broker statistics. Defaults to the short hostname. */
  public static final Setting<String> CLIENT_ID =
      text("client_id", HOST.replaceFirst("(?<=.)\\..*", ""));

  /** The hostname shown in broker statistics. */
  public static final Setting<String> HOSTNAME = text("hostname", HOST);

  /** Identifies the application in broker statistics, like an HTTP User-Agent. */
  public static final Setting<String> USER_AGENT = text("user_agent", "herald-client");

  /** How often the broker sends heartbeats to this client. */
  public static final Setting<Duration> HEARTBEAT_INTERVAL =
      duration("heartbeat_interval", "30s", "1s", "4m");

  /**
   * The percentage of the channel's messages to receive; 0 = all. Herald offers the rest to other
   * consumers and drops them if there are none; nsqd always drops them.
   */
  public static final Setting<Integer> SAMPLE_RATE = whole("sample_rate", 0, 0, 99);

  /**
   * Whether to use TLS. Unlike in go-nsq, changing any other TLS setting turns it on, unless it is
   * set to false.
   */
  public static final Setting<Boolean> TLS_V1 = flag("tls_v1", false);

  /** The TLS context to use instead of the certificate files below. */
  public static final Setting<Optional<SSLContext>> TLS_CONFIG =
      object("tls_config", "an SSLContext");

  /** PEM file with the CA certificates to trust. Defaults to the JVM's trust store. */
  public static final Setting<Optional<Path>> TLS_ROOT_CA_FILE = file("tls_root_ca_file");

  /** PEM file with this client's certificate. */
  public static final Setting<Optional<Path>> TLS_CERT = file("tls_cert");

  /** PEM file with this client's unencrypted private key; PKCS#1 and SEC1 need Bouncy Castle. */
  public static final Setting<Optional<Path>> TLS_KEY = file("tls_key");

  /** Whether to skip certificate verification. For testing only. */
  public static final Setting<Boolean> TLS_INSECURE_SKIP_VERIFY =
      flag("tls_insecure_skip_verify", false);

  /** The minimum TLS version. */
  public static final Setting<String> TLS_MIN_VERSION =
      choice("tls_min_version", "tls1.2", "tls1.3");

  /** Whether to compress with deflate. */
  public static final Setting<Boolean> DEFLATE = flag("deflate", false);

  /** The deflate compression level, from 1 (fastest) to 9 (best compression). */
  public static final Setting<Integer> DEFLATE_LEVEL = whole("deflate_level", 6, 1, 9);

  /** Whether to compress with snappy; requires {@code org.xerial.snappy:snappy-java}. */
  public static final Setting<Boolean> SNAPPY = flag("snappy", false);

  /** Size of the broker's output buffer for this client; -1 = no buffering. */
  public static final Setting<Integer> OUTPUT_BUFFER_SIZE =
      whole("output_buffer_size", 16_384, -1, Integer.MAX_VALUE);

  /** The maximum time that the broker buffers output; 0 = until the buffer is full. */
  public static final Setting<Duration> OUTPUT_BUFFER_TIMEOUT =
      duration("output_buffer_timeout", "250ms", "0", "1h");

  /**
   * The maximum number of messages in flight to a consumer across all connections. go-nsq defaults
   * to 1, which leaves the consumer idle for a round trip after each message. This default is still
   * low enough to spread slow messages across consumers.
   */
  public static final Setting<Integer> MAX_IN_FLIGHT =
      whole("max_in_flight", 16, 0, Integer.MAX_VALUE);

  /**
   * Herald extension: the size of the message bodies that may wait for a consumer's handler. Above
   * it, the consumer stops reading from its connections.
   */
  public static final Setting<Integer> MAX_BUFFERED_BYTES =
      whole("max_buffered_bytes", Integer.MAX_VALUE, 1, Integer.MAX_VALUE);

  /** The time after which an unacknowledged message is redelivered; 0 = the broker's default. */
  public static final Setting<Duration> MSG_TIMEOUT = duration("msg_timeout", "0", "0", "24h");

  /**
   * The token, or the secret for brokers that use an auth server; empty = none. As a Herald
   * extension, {@code @FILE} reads it from a file that may be replaced at any time.
   */
  public static final Setting<Secret> AUTH_SECRET =
      add("auth_secret", Secret.NONE, "a text or @FILE", Secret::parse, value -> true);

  /** Herald extension: the number of threads that run a consumer's handler. */
  public static final Setting<Integer> HANDLER_THREADS = whole("handler_threads", 1, 1, 10_000);

  /**
   * Herald extension: whether to touch in-flight messages automatically to keep them from timing
   * out.
   */
  public static final Setting<Boolean> TOUCH = flag("touch", true);

  /** Herald extension: how long {@code close} waits for in-flight messages. */
  public static final Setting<Duration> CLOSE_TIMEOUT =
      duration("close_timeout", "30s", "0", "24h");

  /** Herald extension: the maximum delay before reconnecting. */
  public static final Setting<Duration> MAX_RECONNECT_DELAY =
      duration("max_reconnect_delay", "10s", "1ms", "5m");

  /** Herald extension: how long a publish waits for confirmation before it fails. */
  public static final Setting<Duration> PUBLISH_TIMEOUT =
      duration("publish_timeout", "30s", "1ms", "24h");

  /** Herald extension: the maximum total size of unconfirmed messages. */
  public static final Setting<Integer> MAX_PENDING_BYTES =
      whole("max_pending_bytes", 64 << 20, 1, Integer.MAX_VALUE);

  /**
   * Herald extension: whether a publish blocks (true) or fails immediately when {@code
   * max_pending_bytes} is reached.
   */
  public static final Setting<Boolean> WAIT_WHEN_FULL = flag("wait_when_full", true);

  /**
   * Herald extension: the maximum size of the MPUB batches that the producer builds. nsqd's limit
   * is 5 MiB.
   */
  public static final Setting<Integer> MAX_BATCH_BYTES =
      whole("max_batch_bytes", 1 << 20, 1, 1 << 30);

  /**
   * Herald extension: whether publishes carry deduplication keys, so that a message resent after a
   * connection failure is stored only once. nsqd ignores the keys and stores duplicates.
   */
  public static final Setting<Boolean> IDEMPOTENT = flag("idempotent", true);

  /**
   * Herald extension: the OpenTelemetry instance that creates spans, instead of the global one. Use
   * the no-op instance to disable spans.
   */
  public static final Setting<Optional<OpenTelemetry>> OPEN_TELEMETRY =
      object("open_telemetry", "an OpenTelemetry instance");

  /**
   * Herald extension: the consumer receives only messages with this header, such as {@code
   * tenant=shop}. For more complex filters, pass the JSON of an {@code ext_filter}.
   */
  public static final Setting<String> HEADER_FILTER =
      add(
          "header_filter",
          "",
          "name=value or a JSON object",
          text -> text,
          text -> text.isEmpty() || text.startsWith("{") || text.indexOf('=') > 0);

  /**
   * Herald extension: the executor that runs consumer handlers and publish callbacks instead of the
   * client's threads. With {@code Executors.newVirtualThreadPerTaskExecutor()}, all in-flight
   * messages are handled concurrently. The application must shut it down after closing its clients.
   */
  public static final Setting<Optional<Executor>> EXECUTOR = object("executor", "an Executor");

  /** The default settings. */
  public static final ClientSettings DEFAULTS = new ClientSettings(Map.of());

  private final Map<Setting<?>, Object> values;

  private ClientSettings(Map<Setting<?>, Object> values) {
    this.values = values;
  }

  /**
   * A setting with its name, default and range.
   *
   * @param <T> the type of its values
   */
  public static final class Setting<T> {
    private final String name;
    private final T defaultValue;
    private final String range;
    private final Function<String, T> parser;
    private final Predicate<T> check;

    private Setting(
        String name, T defaultValue, String range, Function<String, T> parser, Predicate<T> check) {
      this.name = name;
      this.defaultValue = defaultValue;
      this.range = range;
      this.parser = parser;
      this.check = check;
    }

    /**
     * The name used by go-nsq and by the tools' {@code --consumer-opt}, such as {@code
     * max_in_flight}.
     */
    public String name() {
      return name;
    }

    /** The default value. */
    public T defaultValue() {
      return defaultValue;
    }

    /** Describes the valid values, as a phrase that follows "must be". */
    public String range() {
      return range;
    }

    private T parse(String text) {
      try {
        return parser.apply(text);
      } catch (Secret.FileException e) {
        throw new IllegalArgumentException(name + ": " + e.getMessage(), e);
      } catch (IllegalArgumentException | ArithmeticException e) {
        throw rejected(text);
      }
    }

    private T checked(T value) {
      if (!check.test(value)) {
        throw rejected(value);
      }
      return value;
    }

    private IllegalArgumentException rejected(Object value) {
      return new IllegalArgumentException(name + "=" + value + ": must be " + range);
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** All settings, in declaration order. */
  public static Collection<Setting<?>> all() {
    return Collections.unmodifiableCollection(ALL.values());
  }

  /**
   * Returns a copy with one setting changed.
   *
   * @throws IllegalArgumentException if the value is out of range; the message states the valid
   *     range
   */
  public <T> ClientSettings with(Setting<T> setting, T value) {
    Map<Setting<?>, Object> changed = new HashMap<>(values);
    changed.put(setting, setting.checked(value));
    if (setting.name.startsWith("tls_") && !value.equals(setting.defaultValue)) {
      changed.putIfAbsent(TLS_V1, true);
    }
    return new ClientSettings(changed);
  }

  /**
   * Returns a copy with one setting changed, parsing the value from a string like go-nsq's {@code
   * Set} and the tools' {@code --consumer-opt}.
   *
   * @param name the setting's name, with underscores or dashes
   * @param text a number, a boolean, or a duration such as {@code 30s}; a duration without a unit
   *     is in milliseconds
   * @throws IllegalArgumentException if the setting is unknown or the value is invalid
   */
  public ClientSettings with(String name, String text) {
    Setting<?> setting = ALL.get(name.replace('-', '_'));
    if (setting == null) {
      throw new IllegalArgumentException("unknown setting " + name);
    }
    return withText(setting, text);
  }

  private <T> ClientSettings withText(Setting<T> setting, String text) {
    return with(setting, setting.parse(text));
  }

  /** The value of a setting. */
  @SuppressWarnings("unchecked") // "with" only stores values of the setting's type
  public <T> T value(Setting<T> setting) {
    return (T) values.getOrDefault(setting, setting.defaultValue);
  }

  long nanos(Setting<Duration> setting) {
    return value(setting).toNanos();
  }

  /** The value in milliseconds, limited to what sockets accept. */
  int millis(Setting<Duration> setting) {
    return (int) Math.min(Integer.MAX_VALUE, value(setting).toMillis());
  }

  /**
   * Validates the settings.
   *
   * @throws IllegalArgumentException if settings conflict or a file is unusable
   */
  ClientSettings checked() {
    if (value(SNAPPY) && value(DEFLATE)) {
      throw new IllegalArgumentException("snappy and deflate cannot be used together");
    }
    if (value(HEARTBEAT_INTERVAL).compareTo(value(READ_TIMEOUT)) >= 0) {
      throw new IllegalArgumentException("heartbeat_interval must be shorter than read_timeout");
    }
    if (value(TLS_CERT).isPresent() != value(TLS_KEY).isPresent()) {
      throw new IllegalArgumentException("tls_cert and tls_key must be set together");
    }
    if (value(TLS_CERT).isPresent() || value(TLS_ROOT_CA_FILE).isPresent()) {
      try {
        TlsFiles.context(this); // validation only; each connection rereads the files
      } catch (IOException e) {
        throw new IllegalArgumentException("TLS: " + e.getMessage(), e);
      }
    }
    return this;
  }

  private static <T> Setting<T> add(
      String name, T defaultValue, String range, Function<String, T> parser, Predicate<T> check) {
    Setting<T> setting = new Setting<>(name, defaultValue, range, parser, check);
    ALL.put(setting.name, setting);
    return setting;
  }

  private static Setting<Duration> duration(
      String name, String defaultValue, String from, String to) {
    Duration shortest = GoDuration.parse(from);
    Duration longest = GoDuration.parse(to);
    return add(
        name,
        GoDuration.parse(defaultValue),
        "a duration from " + from + " to " + to,
        ClientSettings::parseDuration,
        value -> value.compareTo(shortest) >= 0 && value.compareTo(longest) <= 0);
  }

  private static Duration parseDuration(String text) {
    return text.chars().allMatch(Character::isDigit)
        ? Duration.ofMillis(Long.parseLong(text))
        : GoDuration.parse(text);
  }

  private static Setting<Integer> whole(String name, int defaultValue, int from, int to) {
    return number(name, defaultValue, from, to, Integer::parseInt);
  }

  private static <T extends Comparable<T>> Setting<T> number(
      String name, T defaultValue, T from, T to, Function<String, T> parser) {
    return add(
        name,
        defaultValue,
        "a number from " + from + " to " + to,
        parser,
        value -> value.compareTo(from) >= 0 && value.compareTo(to) <= 0);
  }

  private static Setting<Boolean> flag(String name, boolean defaultValue) {
    return add(name, defaultValue, "true or false", ClientSettings::parseBoolean, value -> true);
  }

  private static boolean parseBoolean(String text) {
    return switch (text) {
      case "true", "1", "t", "T", "TRUE", "True" -> true;
      case "false", "0", "f", "F", "FALSE", "False" -> false;
      default -> throw new IllegalArgumentException();
    };
  }

  private static Setting<String> text(String name, String defaultValue) {
    return add(name, defaultValue, "a text", text -> text, value -> true);
  }

  private static Setting<String> choice(String name, String defaultValue, String other) {
    return add(
        name,
        defaultValue,
        defaultValue + " or " + other,
        text -> text,
        text -> text.equals(defaultValue) || text.equals(other));
  }

  private static Setting<Optional<Path>> file(String name) {
    return add(name, Optional.empty(), "a path", text -> Optional.of(Path.of(text)), path -> true);
  }

  private static <T> Setting<Optional<T>> object(String name, String kind) {
    return add(
        name,
        Optional.empty(),
        kind + "; it can only be set in code",
        text -> {
          throw new IllegalArgumentException();
        },
        value -> true);
  }
}
