package io.herald.apps.backup;

import io.herald.tools.MetricsServer;
import io.herald.tools.pipe.HostPort;
import java.io.IOException;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options that a backup and a restore have only with {@code --follow}. */
final class FollowOptions {
  @Option(
      names = "--metrics-address",
      paramLabel = "HOST:PORT",
      description = "With --follow, serve Prometheus metrics at this address.")
  private HostPort metricsAddress;

  boolean isUsed() {
    return metricsAddress != null;
  }

  /** Starts the server if an address was given. */
  Optional<MetricsServer> serveMetrics() throws IOException {
    return isUsed() ? Optional.of(new MetricsServer(metricsAddress)) : Optional.empty();
  }
}
