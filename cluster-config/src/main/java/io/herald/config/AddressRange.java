package io.herald.config;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import java.util.regex.Pattern;

/** An IP address range in CIDR notation, such as {@code 10.0.0.0/8} or {@code fd00::/8}. */
public record AddressRange(InetAddress first, int prefixBits) {
  private static final String OCTET = "(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)";
  private static final Pattern RANGE =
      Pattern.compile(
          "(?:(?:" + OCTET + "\\.){3}" + OCTET + "|\\p{XDigit}*:[\\p{XDigit}:.]*)/\\d{1,3}");

  /** Parses a range; throws IllegalArgumentException if it is invalid. */
  public static AddressRange parse(String text) {
    return find(text).orElseThrow(() -> new IllegalArgumentException("not a range: " + text));
  }

  static boolean isValid(String text) {
    return find(text).isPresent();
  }

  private static Optional<AddressRange> find(String text) {
    // Anything else would trigger a DNS lookup, or be completed: 10.1 means 10.0.0.1 to the JDK.
    if (!RANGE.matcher(text).matches()) {
      return Optional.empty();
    }
    int slash = text.indexOf('/');
    int bits = Integer.parseInt(text.substring(slash + 1));
    try {
      String host = text.substring(0, slash);
      InetAddress first = InetAddress.getByName(host.contains(":") ? "[" + host + "]" : host);
      return bits <= first.getAddress().length * Byte.SIZE
          ? Optional.of(new AddressRange(first, bits))
          : Optional.empty();
    } catch (UnknownHostException invalid) {
      return Optional.empty();
    }
  }

  public boolean contains(InetAddress address) {
    byte[] one = first.getAddress();
    byte[] other = address.getAddress();
    BigInteger difference = new BigInteger(1, one).xor(new BigInteger(1, other));
    int hostBits = one.length * Byte.SIZE - prefixBits;
    return one.length == other.length && difference.shiftRight(hostBits).signum() == 0;
  }
}
