package io.herald.broker.wire;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * Registry of the binary layouts between nodes. A manifest identifies a message type and the
 * version of its layout. A released layout is never changed; a new version is added instead.
 */
public final class WireFormat {
  private final Map<Class<?>, Layout<?>> byClass = new HashMap<>();
  private final Map<String, Layout<?>> byManifest = new HashMap<>();

  /** The layout of one message. */
  public record Layout<T>(
      Class<T> type,
      String manifest,
      BiConsumer<T, WireWriter> write,
      Function<WireReader, ? extends T> read) {

    public void write(Object message, WireWriter out) {
      write.accept(type.cast(message), out);
    }
  }

  /**
   * Adds a message.
   *
   * @param manifest such as {@code channel.Settle:1}
   * @param write writes all its components
   * @param read reads them in the same order; an IllegalArgumentException refuses them
   */
  public <T> void add(
      Class<T> type,
      String manifest,
      BiConsumer<T, WireWriter> write,
      Function<WireReader, ? extends T> read) {
    Layout<T> layout = new Layout<>(type, manifest, write, read);
    if (byClass.putIfAbsent(type, layout) != null
        || byManifest.putIfAbsent(manifest, layout) != null) {
      throw new IllegalArgumentException("layout registered twice: " + manifest);
    }
  }

  /** The layout of a message, if it is streamed. */
  public Optional<Layout<?>> of(Object message) {
    return Optional.ofNullable(byClass.get(message.getClass()));
  }

  public Optional<Layout<?>> named(String manifest) {
    return Optional.ofNullable(byManifest.get(manifest));
  }
}
