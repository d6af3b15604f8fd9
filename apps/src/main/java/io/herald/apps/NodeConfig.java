package io.herald.apps;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValue;
import io.herald.apps.cluster.ClusterConfig;
import io.herald.broker.loop.EventLoops;
import io.herald.config.LibraryDefaults;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** The ActorSystem's configuration: herald-node.conf with values from this node's settings. */
final class NodeConfig {
  private static final String SERIALIZERS = "akka.actor.serializers";
  private static final String BINDINGS = "akka.actor.serialization-bindings";

  /** The serializers for persisted data, and Akka's serializers for primitive values. */
  private static final List<String> STORED =
      List.of("io.herald.persistence.", "akka.serialization.");

  private NodeConfig() {}

  /**
   * Builds the configuration; {@code store} is the additional configuration for the node's store.
   */
  static Config of(Settings settings, EventLoops loops, Config store) {
    Map<String, Object> fromSettings = new HashMap<>(ClusterConfig.of(settings));
    fromSettings.put("herald.embedded-store.durability", settings.store().durability().label());
    fromSettings.put(
        "herald.embedded-store.sync-interval", settings.store().syncInterval().toMillis() + "ms");
    fromSettings.put("herald.embedded-store.segment-file-bytes", settings.store().segmentBytes());
    fromSettings.put(
        "akka.remote.artery.advanced.maximum-frame-size", settings.broker().appendBytesMax());
    Config config =
        store
            .withFallback(ConfigFactory.parseMap(fromSettings))
            .withFallback(loops.dispatchersConfig())
            .withFallback(ConfigFactory.parseURL(NodeConfig.class.getResource("/herald-node.conf")))
            .withFallback(LibraryDefaults.read())
            .resolve();
    if (ClusterConfig.isAlone(settings)) {
      return onlySerializers(config, name -> STORED.stream().anyMatch(name::startsWith));
    }
    return settings.store().store() == StoreSettings.Kind.EMBEDDED
        ? onlySerializers(config, name -> !name.startsWith("akka.cluster."))
        : config;
  }

  /**
   * Removes unneeded serializers by class name, because Akka creates all of them at startup, which
   * is slow.
   */
  private static Config onlySerializers(Config config, Predicate<String> isNeeded) {
    Config lean = config;
    for (Map.Entry<String, ConfigValue> each : config.getConfig(SERIALIZERS).entrySet()) {
      if (!isNeeded.test(each.getValue().unwrapped().toString())) {
        lean = lean.withoutPath(SERIALIZERS + "." + each.getKey());
      }
    }
    for (Map.Entry<String, ConfigValue> each : config.getConfig(BINDINGS).entrySet()) {
      if (!lean.hasPath(SERIALIZERS + "." + each.getValue().unwrapped())) {
        lean = lean.withoutPath(BINDINGS + "." + each.getKey());
      }
    }
    return lean;
  }
}
