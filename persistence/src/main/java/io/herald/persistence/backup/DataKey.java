package io.herald.persistence.backup;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The key of an object with the blocks of one or more pieces. The keys of a log's objects sort in
 * the order of its pieces.
 *
 * @param number of the point that it was stored for
 */
record DataKey(String key, long number, int bytes, int checksum) implements Comparable<DataKey> {
  static final String PREFIX = "data/";

  private static final Pattern KEY =
      Pattern.compile("data/\\d+/(\\d{12})-\\p{XDigit}{16}-\\d{12}-(\\d{1,10})-(\\p{XDigit}{8})");

  /** {@code count} numbers the objects of one follower process. */
  static DataKey of(long number, long follower, long count, ByteBuffer content) {
    int checksum = Frames.checksum(content);
    String key =
        PointKey.start(PREFIX, number)
            + String.format(
                Locale.ROOT, "%016x-%012d-%d-%08x", follower, count, content.remaining(), checksum);
    return new DataKey(key, number, content.remaining(), checksum);
  }

  /** Empty if Herald did not write the object. */
  static Optional<DataKey> parse(String key) {
    Matcher parts = KEY.matcher(key);
    if (!parts.matches()) {
      return Optional.empty();
    }
    int bytes = (int) Long.parseLong(parts.group(2));
    int checksum = HexFormat.fromHexDigits(parts.group(3));
    return Optional.of(new DataKey(key, Long.parseLong(parts.group(1)), bytes, checksum));
  }

  @Override
  public int compareTo(DataKey other) {
    return key.compareTo(other.key);
  }
}
