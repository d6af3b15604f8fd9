package io.herald.testkit;

/**
 * The number of iterations for randomized tests: moderate in CI, and much higher with {@code
 * -Dfaults.profile=long}. Expensive tests run fewer in a contributor's build.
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

  /** Like {@link #of(int, int)}, with a lower count for a {@link #isReduced reduced} build. */
  public static int of(int ifReduced, int inCi, int inLongProfile) {
    return isReduced() ? ifReduced : of(inCi, inLongProfile);
  }

  /** A fifth of the count in a {@link #isReduced reduced} build, and otherwise all of it. */
  public static int reduced(int count) {
    return isReduced() ? count / 5 : count;
  }

  /** Whether this is a contributor's build. CI sets {@code -Dherald.full-volume=true}. */
  public static boolean isReduced() {
    return !isLong() && !Boolean.getBoolean("herald.full-volume");
  }
}
