package io.herald.config;

import io.herald.protocol.name.ServerAddress;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.stream.Collectors;

/**
 * An address to listen on or connect to, written as in nsqd's flags: {@code host:port}, {@code
 * :port} for all interfaces, {@code [::1]:port} for IPv6. Port 0 picks a free port. Some settings
 * also accept the path of a Unix socket.
 *
 * @param host name or IP address without brackets; {@code 0.0.0.0} for all interfaces; or a path
 * @param port 0 to 65535, or -1 if the host is a path
 */
public record Endpoint(String host, int port) {
  /** The default cluster port. */
  static final int CLUSTER_PORT = 4550;

  private static final int NO_PORT = -1;

  /** The port on every network interface, {@code 0.0.0.0:port}. */
  static Endpoint allInterfaces(int port) {
    return new Endpoint("0.0.0.0", port);
  }

  /** Parses {@code host:port}, or a path, which must contain a slash or end in {@code .sock}. */
  static Endpoint parseWithPath(String text) {
    boolean isPath = text.contains("/") || text.endsWith(".sock");
    return isPath ? new Endpoint(text, NO_PORT) : parseListener(text);
  }

  /** Parses an address to listen on. As in Go, an empty port means 0. */
  static Endpoint parseListener(String text) {
    return parse(text.endsWith(":") ? text + 0 : text);
  }

  /** Parses a cluster address: {@code host:port}, or just a host. */
  public static Endpoint parseNode(String text) {
    boolean hasPort = text.lastIndexOf(':') > text.lastIndexOf(']');
    return parse(hasPort ? text : text + ":" + CLUSTER_PORT);
  }

  public static Endpoint parse(String text) {
    int colon = text.lastIndexOf(':');
    if (colon < 0) {
      throw new IllegalArgumentException("no port in " + text);
    }
    String host = text.substring(0, colon);
    if (host.startsWith("[") && host.endsWith("]")) {
      host = host.substring(1, host.length() - 1);
    } else if (host.indexOf(':') >= 0) {
      throw new IllegalArgumentException("an IPv6 address needs brackets");
    }
    if (host.chars().anyMatch(c -> "/[]".indexOf(c) >= 0 || Character.isWhitespace(c))) {
      throw new IllegalArgumentException("not a host name");
    }
    int port = Integer.parseInt(text.substring(colon + 1));
    if (port < 0 || port > ServerAddress.PORT_MAX) {
      throw new IllegalArgumentException("port out of range");
    }
    return new Endpoint(host.isEmpty() ? "0.0.0.0" : host, port);
  }

  boolean isHere() {
    try {
      return NetworkInterface.getByInetAddress(InetAddress.getByName(host)) != null;
    } catch (SocketException | UnknownHostException unknown) {
      return false;
    }
  }

  boolean isAllInterfaces() {
    return host.equals("0.0.0.0") || host.equals("::");
  }

  /** Whether other machines can connect to the host; false for loopback and for a path. */
  public boolean isExternal() {
    try {
      return !isPath() && !InetAddress.getByName(host).isLoopbackAddress();
    } catch (UnknownHostException notYet) { // the name may resolve later
      return true;
    }
  }

  /** Whether this machine can resolve the host. */
  public boolean isResolvable() {
    return !socketAddress().isUnresolved();
  }

  /** Lists the hosts that cannot be resolved, as a suffix for an error message; may be empty. */
  public static String unresolvedAmong(Collection<Endpoint> nodes) {
    String names =
        nodes.stream()
            .filter(node -> !node.isResolvable())
            .map(Endpoint::host)
            .distinct()
            .collect(Collectors.joining(", "));
    return names.isEmpty() ? "" : ". Not yet resolvable in DNS: " + names;
  }

  /**
   * The base URL for this address.
   *
   * @param scheme {@code http} or {@code https}
   * @throws IllegalArgumentException if the host, which another machine supplied, is invalid and
   *     would change the URL's meaning; the exception message is a sentence fragment without a
   *     subject
   */
  public String url(String scheme) {
    if (!ServerAddress.isValid(host, port)) {
      throw new IllegalArgumentException("has no valid address");
    }
    return scheme + "://" + this;
  }

  public boolean isPath() {
    return port == NO_PORT;
  }

  /** The same host with the port that was actually bound; -1 for a path. */
  public Endpoint withPort(int boundPort) {
    return new Endpoint(host, boundPort);
  }

  public SocketAddress listenAddress() {
    return isPath() ? UnixDomainSocketAddress.of(host) : socketAddress();
  }

  /** Resolves the host, which must not be a path; for binding and connecting. */
  public InetSocketAddress socketAddress() {
    return new InetSocketAddress(host, port);
  }

  @Override
  public String toString() {
    if (isPath()) {
      return host;
    }
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
  }
}
