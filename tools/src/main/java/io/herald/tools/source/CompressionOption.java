package io.herald.tools.source;

import static io.herald.client.ClientSettings.DEFLATE;
import static io.herald.client.ClientSettings.DEFLATE_LEVEL;
import static io.herald.client.ClientSettings.SNAPPY;

import io.herald.client.ClientSettings;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xerial.snappy.Snappy;
import org.xerial.snappy.SnappyError;
import picocli.CommandLine.Option;

/** How a pipe compresses its connections to brokers. */
public final class CompressionOption {
  private static final Logger LOG = LoggerFactory.getLogger(CompressionOption.class);

  enum Algorithm {
    SNAPPY,
    DEFLATE,
    NONE
  }

  @Option(
      names = "--compression",
      paramLabel = "ALGORITHM",
      description =
          "Compression on the wire:"
              + " snappy, deflate (smaller but slower) or none (default: snappy).")
  private Algorithm algorithm = Algorithm.SNAPPY;

  /**
   * Adds the compression to the settings.
   *
   * @param options the values of {@code --consumer-opt} or {@code --producer-opt}, which take
   *     precedence if they enable an algorithm
   */
  public ClientSettings applyTo(ClientSettings settings, List<String> options) {
    ClientSettings chosen = BrokerOptions.with(settings, options);
    if (chosen.value(SNAPPY) || chosen.value(DEFLATE)) {
      return settings;
    }
    return switch (usable(algorithm)) {
      case SNAPPY -> settings.with(SNAPPY, true);
      case DEFLATE -> settings.with(DEFLATE, true).with(DEFLATE_LEVEL, 1);
      case NONE -> settings;
    };
  }

  /** Snappy extracts a native library, which fails if /tmp is full, read-only or noexec. */
  private static Algorithm usable(Algorithm wanted) {
    try {
      if (wanted == Algorithm.SNAPPY) {
        var unused = Snappy.maxCompressedLength(0);
      }
      return wanted;
    } catch (LinkageError | SnappyError e) {
      LOG.warn("snappy cannot load its native library from java.io.tmpdir; using deflate instead");
      return Algorithm.DEFLATE;
    }
  }
}
