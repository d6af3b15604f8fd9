package io.herald.persistence.backup;

import java.util.HexFormat;

/**
 * Describes a complete copy of a site. Every message that was acknowledged before it began is
 * unfinished in it, or was finished and has its consequences in it. It contains nothing from after
 * it ended.
 *
 * @param site the site ID of the node or cluster
 * @param id a random number
 * @param beganMillis in epoch milliseconds, by the node's clock
 * @param isFinal whether the site was frozen throughout, so that the point lacks nothing
 */
public record Point(String site, long id, long beganMillis, long endedMillis, boolean isFinal) {
  /** The site of a {@link FileCopy}. */
  public static final String UNKNOWN_SITE = "unknown";

  /**
   * Whether the point is from a {@link FileCopy}. Such a point lacks the evicted segments. Its
   * start is unknown, and its end is the time of its newest event.
   */
  public boolean isFileCopy() {
    return site.equals(UNKNOWN_SITE);
  }

  /** The point's ID as text, which starts with {@link #namePrefix} of its site. */
  public String name() {
    return namePrefix(site) + HexFormat.of().toHexDigits(id);
  }

  static String namePrefix(String site) {
    return site + "/";
  }
}
