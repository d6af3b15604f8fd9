package io.herald.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Allocates loopback ports for servers whose address must be known before startup and stay reserved
 * while they are down. The ports are below the ephemeral range. All other servers bind to port 0
 * and report their port.
 *
 * <p>Several test JVMs run at once, and none can tell a free port from that of another's stopped
 * server. So each takes its ports from blocks that it claims by listening on their first port until
 * it exits.
 */
public final class FreePort {
  private static final int FIRST = 20_000;
  private static final int COUNT = 12_000;
  private static final int BLOCK_PORTS = 100;

  /** Leaves half of the blocks to other JVMs. After that many, the oldest ports are used again. */
  private static final int BLOCKS_MAX = COUNT / BLOCK_PORTS / 2;

  /** Starts at a varying block, because the servers of an aborted run can outlive its claims. */
  private static final FreePort SHARED =
      new FreePort((int) (ProcessHandle.current().pid() % COUNT) * BLOCK_PORTS);

  private final Map<Integer, ServerSocket> claims = new HashMap<>();
  private int offset;

  FreePort(int offset) {
    this.offset = offset;
  }

  /** An unused address. */
  public static InetSocketAddress onLoopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), SHARED.next());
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

  synchronized int next() {
    for (int tried = 0; tried < COUNT; tried++) {
      int port = FIRST + offset++ % COUNT;
      if (port % BLOCK_PORTS == 0) {
        claim(port);
      } else if (claims.containsKey(port - port % BLOCK_PORTS) && isUnused(port)) {
        return port;
      }
    }
    throw new UncheckedIOException(new IOException("no free port from " + FIRST));
  }

  private void claim(int block) {
    if (claims.size() < BLOCKS_MAX) {
      listen(block).ifPresent(socket -> claims.put(block, socket));
    }
  }

  private static boolean isUnused(int port) {
    try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return probe.isBound();
    } catch (IOException taken) {
      return false;
    }
  }

  private static Optional<ServerSocket> listen(int port) {
    try {
      return Optional.of(new ServerSocket(port, 1, InetAddress.getLoopbackAddress()));
    } catch (IOException taken) {
      return Optional.empty();
    }
  }
}
