package io.herald.persistence.journal;

import io.herald.common.format.LaterFormatException;

/** Tells a later version from a damaged one in a file header whose magic number is intact. */
public final class VersionField {
  private static final int PLAUSIBLE_MAX = 127;

  private VersionField() {}

  /**
   * Rejects a later version. Some headers have no checksum, and a later version may move it. So
   * without its proof, a version counts as later if it is small and no single flipped bit explains
   * it. Releases must therefore skip such numbers: 3, 5 and 9 cannot follow 1.
   *
   * @param isProven whether a checksum that covers the field is correct
   */
  public static void check(Object file, int version, int newest, boolean isProven)
      throws LaterFormatException {
    if (isProven || (version <= PLAUSIBLE_MAX && Integer.bitCount(version ^ newest) > 1)) {
      LaterFormatException.check(file, version, newest);
    }
  }
}
