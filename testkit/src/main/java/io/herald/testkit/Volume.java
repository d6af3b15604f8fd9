package io.herald.testkit;

/**
 * The number of iterations for randomized tests: moderate in a normal build, where seeds differ
 * each time, and much higher with {@code -Dfaults.profile=long}.
 */
public final class Volume {
  private static final String PROFILE = System.getProperty("faults.profile", "short");

  private Volume() {}

  public static boolean isLong() {
    return PROFILE.equals("long");
  }

  /** The count for the chosen profile. */
  public static int of(int inEachBuild, int inLongProfile) {
    return isLong() ? inLongProfile : inEachBuild;
  }
}
