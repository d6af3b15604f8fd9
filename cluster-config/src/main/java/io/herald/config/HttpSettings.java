package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.ENDPOINT_OR_NONE;
import static io.herald.config.ValueType.ENDPOINT_OR_PATH;
import static io.herald.config.ValueType.TEXT;

import java.util.List;
import java.util.Optional;

/** The HTTP servers. */
public record HttpSettings(
    Endpoint httpAddress,
    Optional<Endpoint> httpsAddress,
    int httpMaxConnections,
    MetricsDetail metricsDetail,
    List<String> allowedHost) {
  /** A name, an IPv4 address, or an IPv6 address without brackets. */
  private static final String HOST = "[\\w.-]+|[\\da-fA-F.]*(:[\\da-fA-F.]*){2,}";

  static final Setting<Endpoint> HTTP_ADDRESS =
      Setting.ofNsqd("http-address", ENDPOINT_OR_PATH, Endpoint.allInterfaces(4151))
          .describedAs("Address of the nsqd HTTP API, or the path of a Unix socket.");

  static final Setting<Optional<Endpoint>> HTTPS_ADDRESS =
      Setting.ofNsqd("https-address", ENDPOINT_OR_NONE, Optional.of(Endpoint.allInterfaces(4152)))
          .describedAs(
              "Address of the nsqd HTTP API over TLS, used if --tls-cert is set;"
                  + " empty = disabled.");

  static final Setting<List<String>> ALLOWED_HOST =
      Setting.of("allowed-host", ValueType.listOf(TEXT).separatedByCommas(), List.<String>of())
          .matching(
              hosts -> hosts.stream().allMatch(host -> host.matches(HOST)),
              "a host name or an IP address, without a port")
          .describedAs(
              "Additional host name that browsers can use to reach this node, such as that of a"
                  + " proxy in front of the console, or a site whose pages may use the node; may"
                  + " be repeated. The node's own names and addresses are always allowed.");

  static final Setting<Integer> HTTP_MAX_CONNECTIONS =
      Setting.of("http-max-connections", COUNT, 1024)
          .within(1, 1_000_000)
          .describedAs(
              "Maximum number of concurrent connections per HTTP address. At the limit, a"
                  + " new connection replaces one that has not authenticated or is idle, or waits.");

  static final Setting<MetricsDetail> METRICS_DETAIL =
      Setting.of("metrics-detail", ValueType.words(MetricsDetail.class), MetricsDetail.CHANNELS)
          .describedAs(
              "Whether /metrics has series for each channel, for each topic, or only totals.");

  /** The finest level at which /metrics has series. */
  public enum MetricsDetail {
    CHANNELS,
    TOPICS,
    TOTALS
  }
}
