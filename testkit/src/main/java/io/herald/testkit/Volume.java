package io.herald.testkit;

/**
 * How often tests repeat random cases: enough for each build, whose seeds differ, or many times
 * more with {@code -Dfaults.profile=long}. {@code make fast} takes a sixth.
 */
public final class Volume {
  private static final String PROFILE = System.getProperty("faults.profile", "short");

  private static final int DIVISOR = "fast".equals(System.getProperty("groups")) ? 6 : 1;

  private Volume() {}

  public static boolean isLong() {
    return PROFILE.equals("long");
  }

  /** The count for the chosen profile. */
  public static int of(int inEachBuild, int inLongProfile) {
    return isLong() ? inLongProfile : Math.max(1, inEachBuild / DIVISOR);
  }
}
