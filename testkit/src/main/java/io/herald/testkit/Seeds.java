package io.herald.testkit;

/**
 * The seeds of randomized tests. A build always uses the same ones, so that its result depends only
 * on the commit. Campaigns search with new ones.
 */
public final class Seeds {
  private static final String PROPERTY = "seed";

  private Seeds() {}

  /** The seed of a test's first round: the one given with {@code -Dseed=N}, if any. */
  public static long first() {
    return Long.getLong(PROPERTY, Volume.isLong() ? System.nanoTime() : 1);
  }

  /** Whether one seed is being replayed, so that further rounds are not needed. */
  public static boolean isReplay() {
    return Long.getLong(PROPERTY) != null;
  }
}
