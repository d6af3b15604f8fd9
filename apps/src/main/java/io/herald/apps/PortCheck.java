package io.herald.apps;

import io.herald.config.Endpoint;
import io.herald.config.Settings;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;

/**
 * Checks that a node's client ports are free before it writes anything. If they are not, the data
 * directory probably belongs to the server that has them, such as a running nsqd.
 *
 * <p>The ports are released again, because clients must be refused until the store has recovered.
 */
final class PortCheck {
  private PortCheck() {}

  /**
   * Binds and releases each port. Port 0, unix sockets and unknown hosts are left to the listeners.
   *
   * @throws IllegalStateException naming the flag of the first address that cannot be bound
   */
  static void requireFree(Settings settings) {
    requireFree("--tcp-address", settings.broker().tcpAddress());
    requireFree("--http-address", settings.http().httpAddress());
    if (settings.tls().isEnabled()) {
      settings.http().httpsAddress().ifPresent(address -> requireFree("--https-address", address));
    }
    requireFree("--lookup-tcp-address", settings.lookup().lookupTcpAddress());
    requireFree("--lookup-http-address", settings.lookup().lookupHttpAddress());
  }

  private static void requireFree(String flag, Endpoint address) {
    if (address.port() <= 0 || !address.isResolvable()) {
      return;
    }
    try (SocketChannel probe = SocketChannel.open()) { // does not listen, so no client can connect
      probe.setOption(StandardSocketOptions.SO_REUSEADDR, true).bind(address.socketAddress());
    } catch (IOException taken) {
      throw new IllegalStateException(flag + ": cannot listen on " + address, taken);
    }
  }
}
