package io.herald.node;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.schedule.ScheduleLimits;
import io.herald.cluster.membership.ClusterConfig;
import io.herald.config.Settings;
import java.util.HashMap;
import java.util.Map;

/** The ActorSystem's configuration: herald-node.conf with values from this node's settings. */
public final class NodeConfig {
  private NodeConfig() {}

  static Config of(Settings settings, EventLoops loops, Config store) {
    return forCore(settings, store)
        .withFallback(ConfigFactory.parseMap(ClusterConfig.of(settings)))
        .withFallback(loops.dispatchersConfig())
        .withFallback(ConfigFactory.parseURL(NodeConfig.class.getResource("/herald-node.conf")))
        .withFallback(ConfigFactory.defaultReferenceUnresolved())
        .resolve();
  }

  /** The values that do not depend on a {@link NodeEnvironment}. The store's take precedence. */
  public static Config forCore(Settings settings, Config store) {
    Map<String, Object> fromSettings = new HashMap<>();
    fromSettings.put("herald.embedded-store.durability", settings.store().durability().label());
    fromSettings.put(
        "herald.embedded-store.sync-interval", settings.store().syncInterval().toMillis() + "ms");
    fromSettings.put("herald.embedded-store.segment-file-bytes", settings.store().segmentBytes());
    fromSettings.put(
        "akka.remote.artery.advanced.maximum-frame-size",
        Math.max(settings.broker().appendBytesMax(), ScheduleLimits.MESSAGE_BYTES_MAX));
    return store
        .withFallback(ConfigFactory.systemProperties().withOnlyPath(IdleTimeout.PATH)) // for tests
        .withFallback(ConfigFactory.parseMap(fromSettings));
  }
}
