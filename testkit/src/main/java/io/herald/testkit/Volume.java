package io.herald.testkit;

/**
 * How often tests repeat random cases: enough for each build, whose seeds differ, or many times
 * more with {@code -Dfaults.profile=long}.
 */
public final class Volume {
  private static final String PROFILE = System.getProperty("faults.profile", "short");

  private Volume() {}

  public static boolean isLong() {
    return PROFILE.equals("long");
  }

  /** The steps of a model test; {@code make fast} takes fewer. */
  public static int steps() {
    return of("fast".equals(System.getProperty("groups")) ? 50_000 : 300_000, 1_000_000);
  }

  /** The count for the chosen profile. */
  public static int of(int inEachBuild, int inLongProfile) {
    return isLong() ? inLongProfile : inEachBuild;
  }
}
