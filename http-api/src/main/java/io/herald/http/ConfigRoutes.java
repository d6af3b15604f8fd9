package io.herald.http;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.herald.common.http.HttpUrl;
import io.herald.common.text.ByteSize;
import io.herald.common.text.GoDuration;
import io.herald.config.BrokerSettings;
import io.herald.config.Durability;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.config.TlsSettings;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.lookup.announce.Nsqlookupds;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** GET and PUT /config/:opt; {@link LogLevels} handles the log level. */
final class ConfigRoutes {
  private static final String LOG_LEVEL = "log_level";
  private static final String LOOKUPDS = "nsqlookupd_tcp_addresses";

  /**
   * The maximum size of a value. It is small because a parsed list of addresses uses far more
   * memory than its JSON.
   */
  private static final int VALUE_BYTES_MAX = 64 << 10;

  /** The connection to each nsqlookupd keeps two copies of all topic and channel names. */
  private static final int LOOKUPDS_MAX = 16;

  private final ConfigOptions options;
  private final BrokerSettings settings;
  private final Nsqlookupds lookupds;
  private final Supplier<NodeInfo> node;

  /** Creates the routes; {@code node} supplies the ports that the node listens on. */
  ConfigRoutes(LoadedSettings settings, Nsqlookupds lookupds, Supplier<NodeInfo> node) {
    this.lookupds = lookupds;
    this.options = new ConfigOptions(settings);
    this.settings = settings.settings().broker();
    this.node = node;
  }

  CompletionStage<?> config(Exchange exchange) {
    return exchange.method().equals("PUT")
        ? value(exchange, Math.min(settings.maxMsgSize(), VALUE_BYTES_MAX))
            .thenApply(value -> set(exchange, value))
        : CompletableFuture.completedFuture(show(exchange));
  }

  /** Reads the value of a PUT from its body, and records it for the audit log. */
  static CompletionStage<String> value(Exchange exchange, int bytesMax) {
    HttpError badLength = new HttpError(413, "INVALID_VALUE");
    return exchange
        .body(bytesMax, badLength)
        .thenApply(
            body -> {
              if (body.length == 0) {
                throw badLength;
              }
              String value = new String(body, StandardCharsets.UTF_8);
              exchange.remark(value);
              return value;
            });
  }

  private Object show(Exchange exchange) {
    String option = exchange.parameter();
    Object value =
        switch (option) {
          case LOG_LEVEL -> LogLevels.show(exchange);
          case LOOKUPDS -> lookupds.addresses().stream().map(Endpoint::toString).toList();
          case "broadcast_tcp_port" -> orBound(settings.broadcastTcpPort(), node.get().tcpPort());
          case "broadcast_http_port" ->
              orBound(settings.broadcastHttpPort(), node.get().httpPort());
          default -> options.find(option).orElseThrow(ConfigRoutes::invalidOption);
        };
    return value instanceof String text ? Responses.text(text) : value;
  }

  private static int orBound(int announced, int bound) {
    return announced == 0 ? bound : announced;
  }

  private Object set(Exchange exchange, String value) {
    return switch (exchange.parameter()) {
      case LOG_LEVEL -> LogLevels.set(exchange, value);
      case LOOKUPDS -> {
        List<Endpoint> addresses = endpoints(value);
        if (addresses.size() > LOOKUPDS_MAX) {
          throw HttpError.invalid(LOOKUPDS + ": must be at most " + LOOKUPDS_MAX + " addresses");
        }
        if (!lookupds.moveTo(addresses)) {
          throw new HttpError(
              503, "NOT_AVAILABLE", "earlier changes are still being applied; try again later");
        }
        yield show(exchange);
      }
      default -> throw invalidOption();
    };
  }

  private static List<Endpoint> endpoints(String value) {
    try {
      String[] texts = HeraldJson.MAPPER.readValue(value, String[].class);
      List<Endpoint> addresses =
          Stream.of(texts == null ? new String[0] : texts)
              .map(text -> Endpoint.parse(String.valueOf(text)))
              .toList();
      if (addresses.stream().noneMatch(address -> address.port() == 0)) {
        return addresses;
      }
    } catch (JsonProcessingException | IllegalArgumentException invalid) {
      // rejected below
    }
    throw new HttpError(400, "INVALID_VALUE");
  }

  private static HttpError invalidOption() {
    return new HttpError(400, "INVALID_OPTION");
  }

  /**
   * The values of /config/:opt. nsqd's options have nsqd's names and types, and features that
   * Herald lacks appear as disabled. Herald's own options are strings.
   */
  static final class ConfigOptions {
    /** nsqd and nsqadmin options that are numbers or booleans; sizes are in bytes. */
    private static final Set<String> NUMBERS =
        Set.of(
            "mem_queue_size",
            "max_msg_size",
            "max_body_size",
            "max_rdy_count",
            "max_output_buffer_size",
            "max_channel_consumers",
            "deflate",
            "max_deflate_level",
            "snappy",
            "statsd_mem_stats",
            "statsd_udp_packet_size",
            "statsd_exclude_ephemeral",
            "proxy_graphite");

    /** nsqd and nsqadmin options that are durations, in nanoseconds. */
    private static final Set<String> DURATIONS =
        Set.of(
            "msg_timeout",
            "max_msg_timeout",
            "max_req_timeout",
            "max_defer_timeout",
            "max_heartbeat_interval",
            "max_output_buffer_timeout",
            "min_output_buffer_timeout",
            "output_buffer_timeout",
            "e2e_processing_latency_window_time",
            "http_client_connect_timeout",
            "http_client_request_timeout",
            "statsd_interval");

    private final Map<String, Object> values = new HashMap<>();

    ConfigOptions(LoadedSettings loaded) {
      for (LoadedSettings.Value value : loaded.values()) {
        String name = value.key().replace('-', '_');
        values.put(name, typed(name, value.value()));
      }
      Settings settings = loaded.settings();
      BrokerSettings broker = settings.broker();
      rename("node_id", "id", broker.nodeId());
      rename(
          "e2e_processing_latency_percentile",
          "e2e_processing_latency_percentiles",
          broker.e2eProcessingLatencyPercentile());
      rename(
          "auth_http_address",
          "auth_http_addresses",
          settings.auth().authHttpAddress().stream().map(HttpUrl::shown).toList());
      rename("admin_user", "admin_users", settings.console().adminUser());
      values.put("max_bytes_per_file", settings.store().segmentBytes());
      values.put("sync_every", settings.store().durability() == Durability.POWER ? 1 : 0);
      values.put("sync_timeout", settings.store().syncInterval().toNanos());
      values.put("tls_required", requiredNumber(settings.tls().tlsRequired()));
      values.put("tls_min_version", versionNumber(settings.tls().tlsMinVersion()));
      values.put("queue_scan_selection_count", 0);
      values.put("queue_scan_worker_pool_max", 0);
      values.put("enable_experiment", List.of());
      // ConfigRoutes serves the current values of these, the first one under nsqd's name.
      List.of("lookupd_tcp_address", "broadcast_tcp_port", "broadcast_http_port")
          .forEach(values::remove);
    }

    /** The value of an option: a string is returned bare, anything else as JSON. */
    Optional<Object> find(String name) {
      return Optional.ofNullable(values.get(name));
    }

    private static Object typed(String name, String text) {
      if (DURATIONS.contains(name)) {
        return GoDuration.parse(text).toNanos();
      } else if (!NUMBERS.contains(name)) {
        return text;
      }
      if (text.equals("true") || text.equals("false")) {
        return Boolean.valueOf(text);
      }
      return ByteSize.parse(text);
    }

    private void rename(String ofHerald, String ofNsqd, Object value) {
      values.remove(ofHerald);
      values.put(ofNsqd, value);
    }

    /** The numeric values that nsqd uses (nsqd.go). */
    private static int requiredNumber(TlsSettings.Required required) {
      return switch (required) {
        case FALSE -> 0;
        case TCP_HTTPS -> 1;
        case TRUE -> 2;
      };
    }

    /** The TLS version codes, as in Go. */
    private static int versionNumber(TlsSettings.Version version) {
      return switch (version) {
        case TLS1_0 -> 0x0301;
        case TLS1_1 -> 0x0302;
        case TLS1_2 -> 0x0303;
        case TLS1_3 -> 0x0304;
      };
    }
  }
}
