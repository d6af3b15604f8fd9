package io.herald.config;

import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT;
import static io.herald.config.ValueType.ENDPOINT_OR_NONE;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The node's built-in nsqlookupd, and any external nsqlookupds that it registers with. */
public record LookupSettings(
    Optional<Endpoint> lookupTcpAddress,
    Optional<Endpoint> lookupHttpAddress,
    Duration inactiveProducerTimeout,
    Duration tombstoneLifetime,
    List<Endpoint> lookupdTcpAddress,
    Duration lookupdRetryTimeout) {
  private static final Duration YEAR = Duration.ofDays(365);

  static final Setting<Optional<Endpoint>> LOOKUP_TCP_ADDRESS =
      Setting.of("lookup-tcp-address", ENDPOINT_OR_NONE, Optional.of(Endpoint.allInterfaces(4160)))
          .describedAs(
              "Address of the nsqlookupd TCP protocol, where nsqd instances register. It has no"
                  + " authentication, so a Herald node closes it if this is empty, and by default"
                  + " if it authenticates clients.");
  static final Setting<Optional<Endpoint>> LOOKUP_HTTP_ADDRESS =
      Setting.of("lookup-http-address", ENDPOINT_OR_NONE, Optional.of(Endpoint.allInterfaces(4161)))
          .describedAs(
              "Address of the nsqlookupd HTTP API, where consumers look up topics. A Herald node"
                  + " closes it if this is empty, and uses the host of its HTTP port by default.");
  static final Setting<Duration> INACTIVE_PRODUCER_TIMEOUT =
      Setting.of("inactive-producer-timeout", DURATION, Duration.ofMinutes(5))
          .within(Duration.ofSeconds(1), YEAR)
          .describedAs(
              "How long an nsqd or an independent Herald node (embedded store) can be"
                  + " inactive before /lookup omits it.");

  static final Setting<Duration> TOMBSTONE_LIFETIME =
      Setting.of("tombstone-lifetime", DURATION, Duration.ofSeconds(45))
          .within(Duration.ZERO, YEAR)
          .describedAs("How long a tombstoned nsqd is hidden from consumers of the topic.");

  static final Setting<List<Endpoint>> LOOKUPD_TCP_ADDRESS =
      Setting.ofNsqd(
              "lookupd-tcp-address",
              ValueType.listOf(ENDPOINT).separatedByCommas(),
              List.<Endpoint>of())
          .matching(
              addresses -> addresses.stream().allMatch(address -> address.port() > 0),
              "host:port with a port from 1 to 65535")
          .describedAs(
              "TCP address of an external nsqlookupd with which this node also registers"
                  + " its topics; may be repeated. Not needed if consumers query Herald's own"
                  + " --lookup-http-address.");

  static final Setting<Duration> LOOKUPD_RETRY_TIMEOUT =
      Setting.of("lookupd-retry-timeout", DURATION, Duration.ofHours(1))
          .within(Duration.ZERO, YEAR)
          .describedAs(
              "How long a new topic retries if an external nsqlookupd or another node does not"
                  + " return its channels. Until then, the topic deletes no messages, and new"
                  + " channels start at the oldest one.");

  public LookupSettings {
    lookupdTcpAddress = List.copyOf(lookupdTcpAddress);
  }
}
