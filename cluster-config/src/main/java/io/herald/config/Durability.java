package io.herald.config;

import java.util.Locale;

/** Which failures an acknowledged write survives. The replicated store ignores it. */
public enum Durability {
  /** Acknowledged after fsync; survives power loss. */
  POWER,
  /**
   * Acknowledged once it is in the OS page cache, and fsynced within the sync interval. Survives
   * {@code kill -9}, but the latest writes may be lost on power loss.
   */
  PROCESS;

  /** The word used in configuration: {@code power} or {@code process}. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
