package io.herald.node;

import static java.net.StandardSocketOptions.SO_REUSEADDR;

import io.herald.cluster.membership.ClusterConfig;
import io.herald.common.text.Printable;
import io.herald.config.Endpoint;
import io.herald.config.LookupSettings;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.LoggerFactory;

/**
 * Reserves a node's ports before the node writes anything or waits for its store or its peers. If
 * another server, such as nsqd, is using one of the ports, that server is probably using the data
 * directory too.
 *
 * <p>The ports are bound but do not listen, because a node cannot respond until it has opened its
 * store. TCP connections are refused, and a second node with the same ports fails immediately.
 */
public final class PortCheck implements AutoCloseable {
  private record Reserved(String flag, Endpoint address, SocketChannel socket) {}

  private final List<Reserved> clientPorts = new ArrayList<>();
  private final List<Reserved> clusterPorts = new ArrayList<>();

  private PortCheck() {}

  /**
   * Binds each configured port, except for port 0, Unix sockets and unresolvable hosts. If only the
   * console's port is in use, that is just a warning, because a node can run without its console.
   *
   * @throws IllegalStateException naming the flag of the first address that cannot be bound
   */
  public static PortCheck reserve(Settings settings) {
    return reserve(settings, false);
  }

  private static PortCheck reserve(Settings settings, boolean needsConsole) {
    PortCheck ports = new PortCheck();
    try {
      ports.bindClientPorts(settings);
      ports.bindClusterPorts(settings);
      settings
          .console()
          .consoleAddress()
          .ifPresent(address -> ports.bindConsole(settings, address, needsConsole));
      return ports;
    } catch (IllegalStateException taken) {
      ports.close();
      throw taken;
    }
  }

  /** Like {@link #reserve(Settings)}, but also fails if the console's port is in use. */
  public static PortCheck reserveWithConsole(Settings settings) {
    return reserve(settings, true);
  }

  /** The flag that determines where the node listens for other nodes. */
  static String clusterFlag(Settings settings) {
    return settings.cluster().clusterBindAddress().isPresent()
        ? "--cluster-bind-address"
        : "--cluster-address";
  }

  private void bindClientPorts(Settings settings) {
    bind(clientPorts, "--tcp-address", settings.broker().tcpAddress());
    bind(clientPorts, "--http-address", settings.http().httpAddress());
    if (settings.tls().isEnabled()) {
      settings
          .http()
          .httpsAddress()
          .ifPresent(https -> bind(clientPorts, "--https-address", https));
    }
    LookupSettings lookup = settings.lookup();
    try {
      lookup.lookupTcpAddress().ifPresent(tcp -> bind(clientPorts, "--lookup-tcp-address", tcp));
      lookup
          .lookupHttpAddress()
          .ifPresent(http -> bind(clientPorts, "--lookup-http-address", http));
    } catch (IllegalStateException taken) {
      if (lookup.lookupdTcpAddress().isEmpty() || taken.getCause() == null) {
        throw taken;
      }
      throw new IllegalStateException(
          Printable.cause(taken)
              + ". If nsqlookupd runs on this machine, close Herald's own lookup ports with"
              + " --lookup-tcp-address= --lookup-http-address=, or run Herald as nsqd");
    }
  }

  private void bindClusterPorts(Settings settings) {
    Endpoint address = settings.cluster().listenAddress();
    if (ClusterConfig.isAlone(settings) || address.port() == 0) {
      return;
    }
    bind(clusterPorts, clusterFlag(settings), address);
    if (settings.store().store() == StoreSettings.Kind.REPLICATED) {
      String flag = clusterFlag(settings) + " (the next port is for Raft)";
      bind(clusterPorts, flag, address.withPort(address.port() + 1));
    }
  }

  private void bindConsole(Settings settings, Endpoint address, boolean isNeeded) {
    try {
      bind(clientPorts, "--console-address", address);
    } catch (IllegalStateException taken) {
      if (isNeeded) {
        throw taken;
      }
      if (settings.store().store().isShared()) { // startup may be slow, so warn now
        LoggerFactory.getLogger(PortCheck.class)
            .warn("{}; this node starts without a console", Printable.cause(taken));
      }
    }
  }

  private void bind(List<Reserved> ports, String flag, Endpoint address) {
    if (address.port() <= 0 || !address.isResolvable()) {
      return;
    }
    String problem = flag + ": cannot listen on " + address;
    for (List<Reserved> own : List.of(clientPorts, clusterPorts)) {
      for (Reserved other : own) {
        if (overlap(address, other.address())) {
          throw new IllegalStateException(
              problem + ", because " + other.flag() + " uses that port");
        }
      }
    }
    try {
      ports.add(new Reserved(flag, address, bound(address)));
    } catch (IOException taken) {
      throw new IllegalStateException(problem, taken);
    }
  }

  private static boolean overlap(Endpoint one, Endpoint other) {
    InetAddress first = one.socketAddress().getAddress();
    InetAddress second = other.socketAddress().getAddress();
    return one.port() == other.port()
        && (first.equals(second) || first.isAnyLocalAddress() || second.isAnyLocalAddress());
  }

  /**
   * Binds without SO_REUSEADDR if possible, because only that keeps other nodes from binding the
   * port. Falls back to SO_REUSEADDR, which is needed while the previous process's connections are
   * in TIME_WAIT.
   */
  private static SocketChannel bound(Endpoint address) throws IOException {
    try {
      return bound(address, false);
    } catch (IOException perhapsTimeWait) {
      return bound(address, true);
    }
  }

  private static SocketChannel bound(Endpoint address, boolean reusesAddress) throws IOException {
    SocketChannel socket = SocketChannel.open();
    try {
      return socket.setOption(SO_REUSEADDR, reusesAddress).bind(address.socketAddress());
    } catch (IOException taken) {
      socket.close();
      throw taken;
    }
  }

  /** Releases the cluster ports, whose listeners start before those of the client ports. */
  void releaseClusterPorts() {
    release(clusterPorts);
  }

  /** Releases the ports that serve the health probes. */
  void releaseHttpPorts() {
    List<Reserved> http =
        clientPorts.stream().filter(port -> port.flag().contains("http")).toList();
    clientPorts.removeAll(http);
    release(new ArrayList<>(http));
  }

  @Override
  public void close() {
    release(clusterPorts);
    release(clientPorts);
  }

  private static void release(List<Reserved> ports) {
    for (Reserved port : ports) {
      try (SocketChannel socket = port.socket()) {
        // Allow rebinding at once, even if a child process that is being spawned keeps the
        // socket open for a moment longer.
        socket.setOption(SO_REUSEADDR, true);
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }
    ports.clear();
  }
}
