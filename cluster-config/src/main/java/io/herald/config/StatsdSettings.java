package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import java.time.Duration;

/** Metrics sent to a statsd server. */
public record StatsdSettings(
    String statsdAddress,
    String statsdPrefix,
    Duration statsdInterval,
    boolean statsdMemStats,
    int statsdUdpPacketSize,
    boolean statsdExcludeEphemeral) {
  private static final int UDP_BYTES_MAX = 65_507;

  static final Setting<String> STATSD_ADDRESS =
      Setting.ofNsqd("statsd-address", TEXT, "")
          .matching(
              address -> address.isEmpty() || address.matches("\\S*:\\d{1,5}"),
              "host:port, or empty")
          .describedAs(
              "UDP address (host:port) of a statsd server to send metrics to; empty = disabled.");

  static final Setting<String> STATSD_PREFIX =
      Setting.ofNsqd("statsd-prefix", TEXT, "nsq.%s")
          .describedAs("Prefix for metric names; %s is replaced with this node's address.");

  static final Setting<Duration> STATSD_INTERVAL =
      Setting.ofNsqd("statsd-interval", DURATION, Duration.ofSeconds(60))
          .clampedTo(Duration.ofMillis(100), Duration.ofDays(1))
          .describedAs("How often metrics are sent.");

  static final Setting<Boolean> STATSD_MEM_STATS =
      Setting.ofNsqd("statsd-mem-stats", SWITCH, true)
          .describedAs("Include memory and garbage collection metrics.");

  static final Setting<Integer> STATSD_UDP_PACKET_SIZE =
      Setting.ofNsqd("statsd-udp-packet-size", COUNT, 508)
          .clampedTo(1, UDP_BYTES_MAX)
          .describedAs(
              "Maximum UDP packet size in bytes; a single line that exceeds it is not split.");

  static final Setting<Boolean> STATSD_EXCLUDE_EPHEMERAL =
      Setting.ofNsqd("statsd-exclude-ephemeral", SWITCH, false)
          .describedAs("Exclude ephemeral topics and channels.");

  public boolean isEnabled() {
    return !statsdAddress.isEmpty();
  }
}
