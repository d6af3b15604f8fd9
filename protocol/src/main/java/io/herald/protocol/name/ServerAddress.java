package io.herald.protocol.name;

import java.util.regex.Pattern;

/**
 * Validates addresses supplied by peers. They end up in URLs and logs, so a host must be a plain
 * hostname or IP address; {@code 10.0.0.9/admin?x=} would redirect requests. Docker names such as
 * {@code my_nsqd_1} are accepted.
 */
public final class ServerAddress {
  public static final int PORT_MAX = 65_535;

  private static final int LENGTH_MAX = 255;
  private static final Pattern HOST =
      Pattern.compile("[\\p{L}\\p{N}._-]+|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*(%[\\w.-]+)?");

  private ServerAddress() {}

  /** Whether this is a host name or an IP address, without brackets. */
  public static boolean isHost(String host) {
    return host.length() <= LENGTH_MAX && HOST.matcher(host).matches();
  }

  /** Whether a client could connect to this address. */
  public static boolean isValid(String host, int port) {
    return isHost(host) && port > 0 && port <= PORT_MAX;
  }
}
