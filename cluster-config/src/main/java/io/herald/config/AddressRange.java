package io.herald.config;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;

/** An IP address range in CIDR notation, such as {@code 10.0.0.0/8} or {@code fd00::/8}. */
public record AddressRange(InetAddress first, int prefixBits) {

  /** Parses a range; throws IllegalArgumentException if it is invalid. */
  public static AddressRange parse(String text) {
    return find(text).orElseThrow(() -> new IllegalArgumentException("not a range: " + text));
  }

  static boolean isValid(String text) {
    return find(text).isPresent();
  }

  private static Optional<AddressRange> find(String text) {
    if (!text.matches("[0-9a-fA-F:.]*[:.][0-9a-fA-F:.]*/[0-9]{1,3}")) {
      return Optional.empty(); // a host name would trigger a DNS lookup
    }
    int slash = text.indexOf('/');
    int bits = Integer.parseInt(text.substring(slash + 1));
    try {
      InetAddress first = InetAddress.getByName(text.substring(0, slash));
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
