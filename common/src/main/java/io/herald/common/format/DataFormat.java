package io.herald.common.format;

import java.util.Arrays;

/**
 * A version of the data that nodes store, replicate and back up. A release reads all formats up to
 * its {@link #NEWEST}, and writes that one once every member of its cluster can read it. A release
 * adds at most one format.
 */
public enum DataFormat {
  /** Events and snapshots have no version. Five kinds of them exist in two layouts. */
  V4(4, "1.0"),

  /**
   * Events and snapshots name their format. It adds reminders, schedules, outcomes, blocks of
   * deduplication keys, the origins of restored messages, and compressed batches.
   */
  V9(9, "1.1"),

  /** Consumers can postpone messages, and a cursor keeps the leases of HTTP consumers. */
  V10(10, "1.2");

  /** The format of a record that names none. */
  public static final DataFormat OLDEST = V4;

  /** What a node writes until {@link #NEWEST} is on. Every release that it can join reads this. */
  public static final DataFormat OLDEST_WRITTEN = V9;

  public static final DataFormat NEWEST = V10;

  private final int number;
  private final String release;

  DataFormat(int number, String release) {
    this.number = number;
    this.release = release;
  }

  /**
   * The format with a number. A number that no format has stands for the next higher one.
   *
   * @param subject what has this format, for the error message
   */
  public static DataFormat of(long number, Object subject) throws LaterFormatException {
    LaterFormatException.check(subject, number, NEWEST.number);
    return Arrays.stream(values()).filter(each -> each.number >= number).findFirst().orElseThrow();
  }

  /** What files and messages contain. */
  public int number() {
    return number;
  }

  /** The major and minor version of the first release that reads this format. */
  public String release() {
    return release;
  }

  public boolean isAtLeast(DataFormat other) {
    return number >= other.number;
  }
}
