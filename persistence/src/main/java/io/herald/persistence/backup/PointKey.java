package io.herald.persistence.backup;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A point in a {@link Destination}, as far as the key of its index describes it. Listing the points
 * therefore reads no object.
 *
 * @param number counts from 1. Two points have the same number only if one follower has replaced
 *     another in the middle of a point, or while an index is replaced by a complete one
 * @param id see {@link Point#id}
 * @param parent the ID of the point whose index this one's continues; 0 if its index is complete
 * @param bytes the stored size of all that the point contains
 * @param isDamaged whether the node could not read some records
 */
public record PointKey(
    long number,
    long beganMillis,
    long endedMillis,
    long id,
    long parent,
    long bytes,
    boolean isFinal,
    boolean isDamaged,
    int indexChecksum,
    long indexBytes) {
  static final String PREFIX = "points/";

  private static final HexFormat HEX = HexFormat.of();
  private static final Pattern KEY =
      Pattern.compile(
          "points/\\d+/(\\d{12})-(\\d{1,18})-(\\d{1,18})-(\\p{XDigit}{16})-(\\p{XDigit}{16})"
              + "-(\\d{1,18})-(f?)(d?)-(\\p{XDigit}{8})");

  /** The start of the keys of a point's objects. A thousand points share a directory. */
  static String start(String prefix, long number) {
    return directory(prefix, number) + String.format(Locale.ROOT, "%012d-", number);
  }

  static String directory(String prefix, long number) {
    return prefix + String.format(Locale.ROOT, "%09d/", number / 1000);
  }

  String key() {
    return start(PREFIX, number)
        + String.join(
            "-",
            Long.toString(beganMillis),
            Long.toString(endedMillis),
            HEX.toHexDigits(id),
            HEX.toHexDigits(parent),
            Long.toString(bytes),
            (isFinal ? "f" : "") + (isDamaged ? "d" : ""),
            HEX.toHexDigits(indexChecksum));
  }

  /** Empty if Herald did not write the object. */
  static Optional<PointKey> parse(String key, long indexBytes) {
    Matcher parts = KEY.matcher(key);
    if (!parts.matches()) {
      return Optional.empty();
    }
    return Optional.of(
        new PointKey(
            Long.parseLong(parts.group(1)),
            Long.parseLong(parts.group(2)),
            Long.parseLong(parts.group(3)),
            HexFormat.fromHexDigitsToLong(parts.group(4)),
            HexFormat.fromHexDigitsToLong(parts.group(5)),
            Long.parseLong(parts.group(6)),
            !parts.group(7).isEmpty(),
            !parts.group(8).isEmpty(),
            HexFormat.fromHexDigits(parts.group(9)),
            indexBytes));
  }

  boolean startsChain() {
    return parent == 0;
  }

  /** The same point with an index that is complete. */
  PointKey startingChain(ByteBuffer index) {
    return new PointKey(
        number,
        beganMillis,
        endedMillis,
        id,
        0,
        bytes,
        isFinal,
        isDamaged,
        Frames.checksum(index),
        index.remaining());
  }

  Point of(String site) {
    return new Point(site, id, beganMillis, endedMillis, isFinal);
  }
}
