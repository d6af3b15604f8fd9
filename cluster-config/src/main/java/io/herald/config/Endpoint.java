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
 * An address to listen on or to reach, written as in nsqd's flags: {@code host:port}, {@code :port}
 * for all interfaces, {@code [::1]:port} for IPv6. Port 0 asks the system for a free one. Where a
 * setting allows it, the path of a unix socket.
 *
 * @param host name or IP address without brackets; {@code 0.0.0.0} for all interfaces; or a path
 * @param port 0 to 65535, or -1 if the host is a path
 */
public record Endpoint(String host, int port) {
  /** Where nodes reach each other if the settings name no port. */
  static final int CLUSTER_PORT = 4550;

  private static final int NO_PORT = -1;

  /** The port on every network interface, {@code 0.0.0.0:port}. */
  static Endpoint allInterfaces(int port) {
    return new Endpoint("0.0.0.0", port);
  }

  /** Parses {@code host:port}, or a path, which must have a slash. */
  static Endpoint parseWithPath(String text) {
    return text.indexOf('/') < 0 ? parse(text) : new Endpoint(text, NO_PORT);
  }

  /** Parses {@code host:port}, or a host alone, as a cluster address. */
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
    if (host.indexOf('/') >= 0 || host.chars().anyMatch(Character::isWhitespace)) {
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

  /** Whether other machines can use the host, which a loopback address is not for. */
  public boolean isForOtherMachines() {
    try {
      return !InetAddress.getByName(host).isLoopbackAddress();
    } catch (UnknownHostException notYet) { // DNS may learn it later
      return true;
    }
  }

  /** Whether this machine can resolve the host. */
  public boolean isKnown() {
    return !socketAddress().isUnresolved();
  }

  /** Names the hosts that cannot be resolved, as the end of an error message; may be empty. */
  public static String unknownAmong(Collection<Endpoint> nodes) {
    String names =
        nodes.stream()
            .filter(node -> !node.isKnown())
            .map(Endpoint::host)
            .distinct()
            .collect(Collectors.joining(", "));
    return names.isEmpty() ? "" : ". DNS does not know yet: " + names;
  }

  /**
   * The URL of the web server there.
   *
   * @param scheme {@code http} or {@code https}
   * @throws IllegalArgumentException if the host, which another machine has supplied, is invalid
   *     and would change the URL's meaning; the message continues a sentence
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

  /** The same host with the port that was really bound; -1 for a path. */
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
