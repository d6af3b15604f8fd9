package io.herald.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Allocates loopback ports for servers whose address must be known before startup and stay reserved
 * while they are down. The ports are below the ephemeral range, and each is handed out once. All
 * other servers bind to port 0 and report their port.
 */
public final class FreePort {
  private static final int FIRST = 20_000;
  private static final int COUNT = 12_000;

  /** The next port to try. Concurrent test runs start at different ports. */
  private static final AtomicInteger NEXT =
      new AtomicInteger((int) (ProcessHandle.current().pid() * 97 % COUNT));

  private FreePort() {}

  /** An unused address. */
  public static InetSocketAddress onLoopback() {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    for (int tried = 0; tried < COUNT; tried++) {
      int port = FIRST + Math.floorMod(NEXT.getAndIncrement(), COUNT);
      try (ServerSocket probe = new ServerSocket(port, 1, loopback)) {
        return new InetSocketAddress(loopback, probe.getLocalPort());
      } catch (IOException taken) {
        // Try the next port.
      }
    }
    throw new UncheckedIOException(new IOException("no free port from " + FIRST));
  }

  /** An unused address whose next port is also unused. */
  public static InetSocketAddress pairOnLoopback() {
    InetSocketAddress first = onLoopback();
    InetSocketAddress second = onLoopback();
    while (second.getPort() != first.getPort() + 1) {
      first = second;
      second = onLoopback();
    }
    return first;
  }

  /** An unused address as a string, such as {@code 127.0.0.1:20001}. */
  public static String address() {
    return "127.0.0.1:" + onLoopback().getPort();
  }
}
