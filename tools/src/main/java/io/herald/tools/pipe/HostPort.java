package io.herald.tools.pipe;

import io.herald.protocol.name.ServerAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import picocli.CommandLine.TypeConversionException;

/**
 * An address in an option: {@code HOST:PORT}, or a port alone.
 *
 * @param host a name or an IP address, without brackets; may be empty
 * @param port 0 to 65535
 */
public record HostPort(String host, int port) {
  public static HostPort parse(String text) {
    int colon = text.lastIndexOf(':');
    String port = text.substring(colon + 1);
    String host = text.substring(0, Math.max(0, colon)).replaceFirst("^\\[(.*)]$", "$1");
    if (!port.matches("\\d{1,5}")
        || Integer.parseInt(port) > ServerAddress.PORT_MAX
        || !host.matches("[^\\[\\]\\s]*")) {
      throw new TypeConversionException(text + " is not HOST:PORT");
    }
    return new HostPort(host, Integer.parseInt(port));
  }

  /**
   * The address to connect to; without a host, this machine. Resolved each time, because it may
   * change.
   *
   * @throws IOException if the name cannot be resolved
   */
  public InetSocketAddress toConnect() throws IOException {
    return resolved(host.isEmpty() ? "127.0.0.1" : host);
  }

  /**
   * The address to listen on; without a host, all interfaces.
   *
   * @throws IOException if the name cannot be resolved
   */
  public InetSocketAddress toListen() throws IOException {
    return host.isEmpty() ? new InetSocketAddress(port) : resolved(host);
  }

  private InetSocketAddress resolved(String name) throws IOException {
    InetSocketAddress address = new InetSocketAddress(name, port);
    if (address.isUnresolved()) {
      throw new IOException("unknown host " + name);
    }
    return address;
  }

  @Override
  public String toString() {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }
}
