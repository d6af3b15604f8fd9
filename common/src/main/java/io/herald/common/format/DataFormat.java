package io.herald.common.format;

import java.util.Arrays;

/**
 * A version of the data that nodes store, replicate and back up. A release reads all formats up to
 * its {@link #NEWEST}, and writes the newest one that every member of its cluster can read.
 */
public enum DataFormat {
  /** Events and snapshots have no version. Five kinds of them exist in two layouts. */
  V4(4, "1.0"),

  /** Events and snapshots name the format in which they were written. */
  V5(5, "1.1"),

  /** A channel can reserve a connection on another node, to retry a message alone. */
  V6(6, "1.1"),

  /** A restored message keeps its attempts and its publish time. */
  V7(7, "1.1"),

  /** Channels have a job policy and keep outcomes. Topics have reminders and schedules. */
  V8(8, "1.1"),

  /** A large batch of messages is replicated and stored as its leader has compressed it. */
  V9(9, "1.1"),

  /** Consumers can postpone messages, and a cursor keeps the leases of HTTP consumers. */
  V10(10, "1.2");

  /** The format of a node or a record that names none. */
  public static final DataFormat OLDEST = V4;

  public static final DataFormat NEWEST = V10;

  private final int number;
  private final String release;

  DataFormat(int number, String release) {
    this.number = number;
    this.release = release;
  }

  /**
   * The format with a number. Lower numbers than that of {@link #OLDEST} stand for it.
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
