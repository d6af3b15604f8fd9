package io.herald.broker.shard;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;

/**
 * The names by which nodes identify the types of their messages, from {@code manifests.properties}.
 * A name stays the same when its class is renamed or moved. Only the listed classes are ever loaded
 * for a peer.
 */
final class Manifests {
  private static final Map<String, String> CLASSES = read();
  private static final Map<String, String> NAMES =
      CLASSES.keySet().stream().collect(Collectors.toUnmodifiableMap(CLASSES::get, name -> name));

  private Manifests() {}

  private static Map<String, String> read() {
    Properties table = new Properties();
    try (InputStream in = Manifests.class.getResourceAsStream("manifests.properties")) {
      table.load(in);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return table.stringPropertyNames().stream()
        .collect(Collectors.toUnmodifiableMap(name -> name, table::getProperty));
  }

  /** Throws IllegalArgumentException if the type is not listed. */
  static String of(Class<?> type) {
    String name = NAMES.get(type.getName());
    if (name == null) {
      throw new IllegalArgumentException("not an inter-node message: " + type);
    }
    return name;
  }

  /** Throws IllegalArgumentException if the name is not listed. */
  static Class<?> typeOf(String manifest) {
    String type = CLASSES.get(manifest);
    if (type == null) {
      throw new IllegalArgumentException("unknown message type");
    }
    try {
      return Class.forName(type);
    } catch (ClassNotFoundException e) {
      throw new IllegalArgumentException("unknown message type", e);
    }
  }
}
