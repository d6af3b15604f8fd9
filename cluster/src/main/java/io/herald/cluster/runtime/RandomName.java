package io.herald.cluster.runtime;

import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;

/** Names for temporary files and actors, which need to be unique but not secret. */
public final class RandomName {
  private RandomName() {}

  /** The prefix and 16 random hex digits. */
  public static String of(String prefix) {
    return prefix + HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
  }
}
