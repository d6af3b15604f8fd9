package io.herald.common.net;

import java.io.IOException;
import java.net.Socket;
import jdk.net.ExtendedSocketOptions;

/**
 * TCP keepalive with the timing that Go, and thus nsqd, uses. The probes keep an idle connection in
 * the tables of NAT gateways and firewalls, and reveal a dead peer. By default, the first probe
 * would be sent after two hours.
 */
public final class KeepAlive {
  /** The idle time before the first probe, and the time between probes. */
  public static final int SECONDS = 15;

  private KeepAlive() {}

  public static void enable(Socket socket) throws IOException {
    socket.setKeepAlive(true);
    if (socket.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
      socket.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, SECONDS);
      socket.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, SECONDS);
    }
  }
}
