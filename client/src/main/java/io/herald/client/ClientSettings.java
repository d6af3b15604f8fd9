package io.herald.client;

import io.herald.protocol.text.GoDuration;
import io.opentelemetry.api.OpenTelemetry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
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
 * Settings of a {@link Producer} or {@link Consumer}. Names, defaults and ranges are those of
 * go-nsq; the settings at the end are Herald's own. Immutable.
 *
 * <pre>{@code
 * ClientSettings settings = ClientSettings.DEFAULTS.with(MAX_IN_FLIGHT, 200).with("msg_timeout", "30s");
 * }</pre>
 */
public final class ClientSettings {
  private static final Map<String, Setting<?>> ALL = new LinkedHashMap<>();
  private static final String HOST = hostName();

  /** Timeout for opening a TCP connection. */
  public static final Setting<Duration> DIAL_TIMEOUT = duration("dial_timeout", "1s", "1ms", "1h");

  /**
   * A connection that receives nothing for this long is closed; longer than the heartbeat interval.
   */
  public static final Setting<Duration> READ_TIMEOUT =
      duration("read_timeout", "60s", "100ms", "5m");

  /**
   * A connection that accepts no data for this long is closed. go-nsq's default is 1 s, but Herald
   * slows publishers down while its disk is slow, and connections should survive that.
   */
  public static final Setting<Duration> WRITE_TIMEOUT =
      duration("write_timeout", "30s", "100ms", "5m");

  /**
   * How often to ask the lookups for brokers. go-nsq's default is a minute, during which nobody
   * would consume from a broker that is new to the topic.
   */
  public static final Setting<Duration> LOOKUPD_POLL_INTERVAL =
      duration("lookupd_poll_interval", "5s", "10ms", "5m");

  /** Random part of the interval to add, so that clients do not ask at the same time: 0 to 1. */
  public static final Setting<Double> LOOKUPD_POLL_JITTER =
      number("lookupd_poll_jitter", 0.3, 0.0, 1.0, Double::parseDouble);

  /** Timeout for requests to a lookup. */
  public static final Setting<Duration> LOOKUPD_POLL_TIMEOUT =
      duration("lookupd_poll_timeout", "1m", "1ms", "1h");

  /** The longest delay of a message whose handler has failed. */
  public static final Setting<Duration> MAX_REQUEUE_DELAY =
      duration("max_requeue_delay", "15m", "0", "60m");

  /** The delay after the first failure; the nth waits n times as long. */
  public static final Setting<Duration> DEFAULT_REQUEUE_DELAY =
      duration("default_requeue_delay", "90s", "0", "60m");

  /** {@code exponential}, or {@code full_jitter} for a random part of that. */
  public static final Setting<String> BACKOFF_STRATEGY =
      choice("backoff_strategy", "exponential", "full_jitter");

  /** The longest pause of a consumer whose handlers fail; 0 = it never pauses. */
  public static final Setting<Duration> MAX_BACKOFF_DURATION =
      duration("max_backoff_duration", "2m", "0", "60m");

  /** The unit of these pauses, which last 2, 4, 8 … units. */
  public static final Setting<Duration> BACKOFF_MULTIPLIER =
      duration("backoff_multiplier", "1s", "0", "60m");

  /**
   * Deliveries after which a message that fails moves to the dead letters; 0 = the broker decides.
   */
  public static final Setting<Integer> MAX_ATTEMPTS = whole("max_attempts", 0, 0, 65_535);

  /**
   * With more brokers than {@code max_in_flight}, they take turns. A broker that has no messages
   * for this long loses its turn.
   */
  public static final Setting<Duration> LOW_RDY_IDLE_TIMEOUT =
      duration("low_rdy_idle_timeout", "10s", "1s", "5m");

  /** The longest turn of a broker. */
  public static final Setting<Duration> LOW_RDY_TIMEOUT =
      duration("low_rdy_timeout", "30s", "1s", "5m");

  /** How often turns are reassigned. */
  public static final Setting<Duration> RDY_REDISTRIBUTE_INTERVAL =
      duration("rdy_redistribute_interval", "5s", "1ms", "5s");

  /** Names this client in statistics; by default the host's short name. */
  public static final Setting<String> CLIENT_ID =
      text("client_id", HOST.replaceFirst("(?<=.)\\..*", ""));

  /** The host's name in statistics. */
  public static final Setting<String> HOSTNAME = text("hostname", HOST);

  /** Names this program in statistics, as in HTTP. */
  public static final Setting<String> USER_AGENT = text("user_agent", "herald-client");

  /** How often a broker asks whether this client is alive. */
  public static final Setting<Duration> HEARTBEAT_INTERVAL =
      duration("heartbeat_interval", "30s", "1s", "4m");

  /** Per cent of the channel's messages to receive; 0 = all. The channel loses the others. */
  public static final Setting<Integer> SAMPLE_RATE = whole("sample_rate", 0, 0, 99);

  /** Whether to encrypt. */
  public static final Setting<Boolean> TLS_V1 = flag("tls_v1", false);

  /** Certificates to use and to trust, instead of the files below. */
  public static final Setting<Optional<SSLContext>> TLS_CONFIG =
      object("tls_config", "an SSLContext");

  /** PEM file with the authorities to trust; by default those that come with Java. */
  public static final Setting<Optional<Path>> TLS_ROOT_CA_FILE = file("tls_root_ca_file");

  /** PEM file with this client's certificate. */
  public static final Setting<Optional<Path>> TLS_CERT = file("tls_cert");

  /** PEM file with its private key (PKCS#8, not encrypted). */
  public static final Setting<Optional<Path>> TLS_KEY = file("tls_key");

  /** Whether to accept any certificate: for trials only. */
  public static final Setting<Boolean> TLS_INSECURE_SKIP_VERIFY =
      flag("tls_insecure_skip_verify", false);

  /** The oldest version of TLS to accept. */
  public static final Setting<String> TLS_MIN_VERSION =
      choice("tls_min_version", "tls1.2", "tls1.3");

  /** Whether to compress with deflate. */
  public static final Setting<Boolean> DEFLATE = flag("deflate", false);

  /** 1 = fastest, 9 = smallest. */
  public static final Setting<Integer> DEFLATE_LEVEL = whole("deflate_level", 6, 1, 9);

  /** Whether to compress with snappy; needs {@code org.xerial.snappy:snappy-java}. */
  public static final Setting<Boolean> SNAPPY = flag("snappy", false);

  /** Size of the broker's output buffer for this client; -1 = no buffering. */
  public static final Setting<Integer> OUTPUT_BUFFER_SIZE =
      whole("output_buffer_size", 16_384, -1, Integer.MAX_VALUE);

  /** Longest time that the broker buffers output; 0 = until the buffer is full. */
  public static final Setting<Duration> OUTPUT_BUFFER_TIMEOUT =
      duration("output_buffer_timeout", "250ms", "0", "1h");

  /**
   * Maximum messages in flight to a consumer, over all connections. go-nsq's default is 1, with
   * which a consumer is idle until the broker has its answer. Few enough that slow messages are
   * shared among consumers.
   */
  public static final Setting<Integer> MAX_IN_FLIGHT =
      whole("max_in_flight", 16, 0, Integer.MAX_VALUE);

  /** Time after which a message that is not answered is redelivered; 0 = the broker's default. */
  public static final Setting<Duration> MSG_TIMEOUT = duration("msg_timeout", "0", "0", "24h");

  /** The secret for brokers that use an auth server; empty = none. */
  public static final Setting<String> AUTH_SECRET = text("auth_secret", "");

  /** Herald's own: how many threads run a consumer's handler. */
  public static final Setting<Integer> HANDLER_THREADS = whole("handler_threads", 1, 1, 10_000);

  /** Herald's own: whether to touch messages in flight automatically, so that none times out. */
  public static final Setting<Boolean> TOUCH = flag("touch", true);

  /** Herald's own: how long {@code close} waits for messages in flight. */
  public static final Setting<Duration> CLOSE_TIMEOUT =
      duration("close_timeout", "30s", "0", "24h");

  /** Herald's own: the longest pause before reconnecting. */
  public static final Setting<Duration> MAX_RECONNECT_DELAY =
      duration("max_reconnect_delay", "10s", "1ms", "5m");

  /** Herald's own: time without an OK after which a publish fails. */
  public static final Setting<Duration> PUBLISH_TIMEOUT =
      duration("publish_timeout", "30s", "1ms", "24h");

  /** Herald's own: maximum size of all messages that wait for their OK. */
  public static final Setting<Integer> MAX_PENDING_BYTES =
      whole("max_pending_bytes", 64 << 20, 1, Integer.MAX_VALUE);

  /** Herald's own: whether a publish beyond that waits (true) or fails at once. */
  public static final Setting<Boolean> WAIT_WHEN_FULL = flag("wait_when_full", true);

  /**
   * Herald's own: the largest MPUB that the producer combines messages into; nsqd's limit is 5 MiB.
   */
  public static final Setting<Integer> MAX_BATCH_BYTES =
      whole("max_batch_bytes", 1 << 20, 1, 1 << 30);

  /**
   * Herald's own: whether publishes carry keys, so that Herald stores a message once even if it is
   * sent again after a broken connection. nsqd ignores them and stores it again.
   */
  public static final Setting<Boolean> PUBLISH_ONCE = flag("publish_once", true);

  /**
   * Herald's own: the OpenTelemetry to make spans with, instead of the global one. The noop one
   * makes none.
   */
  public static final Setting<Optional<OpenTelemetry>> OPEN_TELEMETRY =
      object("open_telemetry", "an OpenTelemetry");

  /**
   * Herald's own: a consumer gets only messages with this header, such as {@code tenant=shop}. The
   * JSON of an {@code ext_filter} can say more.
   */
  public static final Setting<String> HEADER_FILTER =
      add(
          "header_filter",
          "",
          "name=value or a JSON object",
          text -> text,
          text -> text.isEmpty() || text.startsWith("{") || text.indexOf('=') > 0);

  /**
   * Herald's own: runs the handlers of consumers and the callbacks of publishes, in place of the
   * client's own threads. With {@code Executors.newVirtualThreadPerTaskExecutor()}, all messages in
   * flight are handled at the same time. The program shuts it down, after its clients.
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
    private final T fallback;
    private final String range;
    private final Function<String, T> parser;
    private final Predicate<T> check;

    private Setting(
        String name, T fallback, String range, Function<String, T> parser, Predicate<T> check) {
      this.name = name;
      this.fallback = fallback;
      this.range = range;
      this.parser = parser;
      this.check = check;
    }

    /** The name that go-nsq and the tools' {@code --consumer-opt} use: {@code max_in_flight}. */
    public String name() {
      return name;
    }

    /** The default value. */
    public T fallback() {
      return fallback;
    }

    /** Completes "must be …". */
    public String range() {
      return range;
    }

    private T parse(String text) {
      try {
        return parser.apply(text);
      } catch (IllegalArgumentException | ArithmeticException e) {
        throw refused(text);
      }
    }

    private T checked(T value) {
      if (!check.test(value)) {
        throw refused(value);
      }
      return value;
    }

    private IllegalArgumentException refused(Object value) {
      return new IllegalArgumentException(name + "=" + value + ": must be " + range);
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** All settings, in the order of this page. */
  public static Collection<Setting<?>> all() {
    return Collections.unmodifiableCollection(ALL.values());
  }

  /**
   * Returns a copy with another value.
   *
   * @throws IllegalArgumentException if it is out of range; the message says which is right
   */
  public <T> ClientSettings with(Setting<T> setting, T value) {
    Map<Setting<?>, Object> changed = new HashMap<>(values);
    changed.put(setting, setting.checked(value));
    return new ClientSettings(changed);
  }

  /**
   * Returns a copy with another value, given by name and as text, as go-nsq's {@code Set} and the
   * tools' {@code --consumer-opt} do.
   *
   * @param name with underscores or dashes
   * @param text a number, {@code true}, or a duration such as {@code 30s}; a plain number of a
   *     duration means milliseconds
   * @throws IllegalArgumentException if there is no such setting, or it cannot have this value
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
  @SuppressWarnings("unchecked") // "with" is the only way in, and its value has the setting's type
  public <T> T value(Setting<T> setting) {
    return (T) values.getOrDefault(setting, setting.fallback);
  }

  long nanos(Setting<Duration> setting) {
    return value(setting).toNanos();
  }

  /** The value in milliseconds, limited to what sockets accept. */
  int millis(Setting<Duration> setting) {
    return (int) Math.min(Integer.MAX_VALUE, value(setting).toMillis());
  }

  /**
   * Checks for contradictory settings and unusable files.
   *
   * @throws IllegalArgumentException which ones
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
        TlsFiles.context(this); // only to see whether it works; each connection reads them anew
      } catch (IOException e) {
        throw new IllegalArgumentException("TLS: " + e.getMessage(), e);
      }
    }
    return this;
  }

  private static <T> Setting<T> add(
      String name, T fallback, String range, Function<String, T> parser, Predicate<T> check) {
    Setting<T> setting = new Setting<>(name, fallback, range, parser, check);
    ALL.put(setting.name, setting);
    return setting;
  }

  private static Setting<Duration> duration(String name, String fallback, String from, String to) {
    Duration shortest = GoDuration.parse(from);
    Duration longest = GoDuration.parse(to);
    return add(
        name,
        GoDuration.parse(fallback),
        "a duration from " + from + " to " + to,
        ClientSettings::parseDuration,
        value -> value.compareTo(shortest) >= 0 && value.compareTo(longest) <= 0);
  }

  private static Duration parseDuration(String text) {
    return text.chars().allMatch(Character::isDigit)
        ? Duration.ofMillis(Long.parseLong(text))
        : GoDuration.parse(text);
  }

  private static Setting<Integer> whole(String name, int fallback, int from, int to) {
    return number(name, fallback, from, to, Integer::parseInt);
  }

  private static <T extends Comparable<T>> Setting<T> number(
      String name, T fallback, T from, T to, Function<String, T> parser) {
    return add(
        name,
        fallback,
        "a number from " + from + " to " + to,
        parser,
        value -> value.compareTo(from) >= 0 && value.compareTo(to) <= 0);
  }

  private static Setting<Boolean> flag(String name, boolean fallback) {
    return add(name, fallback, "true or false", ClientSettings::parseBoolean, value -> true);
  }

  private static boolean parseBoolean(String text) {
    return switch (text) {
      case "true", "1", "t", "T", "TRUE", "True" -> true;
      case "false", "0", "f", "F", "FALSE", "False" -> false;
      default -> throw new IllegalArgumentException();
    };
  }

  private static Setting<String> text(String name, String fallback) {
    return add(name, fallback, "a text", text -> text, value -> true);
  }

  private static Setting<String> choice(String name, String fallback, String other) {
    return add(
        name,
        fallback,
        fallback + " or " + other,
        text -> text,
        text -> text.equals(fallback) || text.equals(other));
  }

  private static Setting<Optional<Path>> file(String name) {
    return add(name, Optional.empty(), "a path", text -> Optional.of(Path.of(text)), path -> true);
  }

  private static <T> Setting<Optional<T>> object(String name, String kind) {
    return add(
        name,
        Optional.empty(),
        kind + "; only a program can set it",
        text -> {
          throw new IllegalArgumentException();
        },
        value -> true);
  }

  private static String hostName() {
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException e) {
      return "localhost"; // a name that nothing resolves; it is only shown
    }
  }
}
