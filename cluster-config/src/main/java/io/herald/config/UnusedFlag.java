package io.herald.config;

import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import java.util.List;
import java.util.Optional;

/**
 * nsqd and nsqadmin flags that do not apply to Herald. They are accepted with a warning that ends
 * with their description.
 */
final class UnusedFlag {
  private static final String NO_SCAN = "Herald does not scan queues for expired messages";
  private static final String OWN_GRAPHS =
      "the console's graphs come from the nodes, not from statsd";

  static final List<Setting<?>> ALL =
      List.of(
          tune("max-bytes-per-file", "use --segment-bytes"),
          tune("sync-every", "--durability power syncs every batch before acknowledging it"),
          tune("sync-timeout", "use --durability and --sync-interval"),
          tune("queue-scan-interval", NO_SCAN),
          tune("queue-scan-refresh-interval", NO_SCAN),
          tune("queue-scan-selection-count", NO_SCAN),
          tune("queue-scan-worker-pool-max", NO_SCAN),
          tune("queue-scan-dirty-percent", NO_SCAN),
          tune("enable-experiment", "--topology-zone and --topology-region are enough"),
          tune("lookupd-http-address", "the console discovers the cluster's nodes automatically"),
          tune(
              "nsqd-http-address",
              "start nsqd with --lookupd-tcp-address to make it appear in the console"),
          tune("statsd-counter-format", OWN_GRAPHS),
          tune("statsd-gauge-format", OWN_GRAPHS),
          tune("dev-static-dir", "it is only for nsqadmin development"),
          flip("verbose", "use --log-level=debug"),
          flip("worker-id", "use --node-id"));

  private UnusedFlag() {}

  static Optional<Setting<?>> byName(String name) {
    return ALL.stream().filter(flag -> flag.name().equals(name)).findFirst();
  }

  private static Setting<?> tune(String name, String why) {
    return Setting.of(name, TEXT, "").describedAs(why);
  }

  private static Setting<?> flip(String name, String why) {
    return Setting.of(name, SWITCH, false).describedAs(why);
  }
}
