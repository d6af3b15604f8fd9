package io.herald.cluster.membership;

import io.herald.config.ClusterSettings;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** The Akka configuration that depends on the node's settings; herald-node.conf has the rest. */
public final class ClusterConfig {
  private ClusterConfig() {}

  public static Map<String, Object> of(Settings settings) {
    ClusterSettings cluster = settings.cluster();
    Map<String, Object> values = new HashMap<>(ClusterAgreement.config(settings));
    values.put("akka.remote.artery.canonical.hostname", cluster.advertisedAddress().host());
    values.put("akka.remote.artery.canonical.port", cluster.advertisedAddress().port());
    values.put("akka.remote.artery.bind.hostname", cluster.listenAddress().host());
    values.put("akka.remote.artery.bind.port", cluster.listenAddress().port());
    values.put("akka.actor.provider", isAlone(settings) ? "local" : "remote");
    values.put(
        "akka.coordinated-shutdown.phases.before-service-unbind.timeout",
        millis(settings.broker().drainTimeout()));
    return values;
  }

  /**
   * Whether the node neither joins others nor accepts joins. It then skips remoting, which would
   * take a sixth of its startup time.
   */
  public static boolean isAlone(Settings settings) {
    return settings.store().store() == StoreSettings.Kind.EMBEDDED
        && settings.cluster().clusterAddress().isEmpty()
        && settings.cluster().clusterTlsPath().isEmpty()
        && Peers.first(settings).isEmpty();
  }

  private static String millis(Duration duration) {
    return duration.toMillis() + "ms";
  }
}
