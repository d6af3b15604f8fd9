package io.herald.multijvm.faults.harness;

import io.herald.testkit.Await;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/**
 * A TCP proxy that can delay, throttle, fragment, drop and reset traffic on all existing and future
 * connections.
 *
 * <pre>
 *   client ─► address() ─► ProxiedConnection (rules) ─► target
 * </pre>
 */
public final class FaultProxy implements Closeable {
  private static final int BACKLOG = 200;
  private static final int CONNECT_LIMIT_MILLIS = 5000;

  private final InetSocketAddress target;
  private final Duration latency;
  private final LongAdder bytesToServer = new LongAdder();
  private final LongAdder bytesToClients = new LongAdder();
  private final ServerSocket listener;
  private final Thread acceptor;
  private final Set<ProxiedConnection> connections = ConcurrentHashMap.newKeySet();
  private volatile ProxyRules rules = ProxyRules.OPEN;
  private volatile boolean isRefusing;

  /** Listens on a free loopback port. */
  public FaultProxy(InetSocketAddress target) throws IOException {
    this(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), target);
  }

  /** Listens on the given address. */
  public FaultProxy(InetSocketAddress address, InetSocketAddress target) throws IOException {
    this(address, target, Duration.ZERO);
  }

  private FaultProxy(InetSocketAddress address, InetSocketAddress target, Duration latency)
      throws IOException {
    this.latency = latency;
    this.target = target;
    this.listener = new ServerSocket();
    listener.bind(address, BACKLOG);
    this.acceptor = new Thread(this::accept, "proxy-" + listener.getLocalPort());
    acceptor.setDaemon(true);
    acceptor.start();
  }

  /** A long link on a free loopback port, which has this latency in each direction. */
  public static FaultProxy withLatency(InetSocketAddress target, Duration latency)
      throws IOException {
    return new FaultProxy(
        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), target, latency);
  }

  Duration latency() {
    return latency;
  }

  /** The bytes passed on so far. */
  public long bytesToServer() {
    return bytesToServer.sum();
  }

  /** The bytes passed on so far. */
  public long bytesToClients() {
    return bytesToClients.sum();
  }

  void count(boolean isToServer, int bytes) {
    (isToServer ? bytesToServer : bytesToClients).add(bytes);
  }

  public InetSocketAddress address() {
    return (InetSocketAddress) listener.getLocalSocketAddress();
  }

  /** Applies these rules from now on. */
  public void rules(ProxyRules now) {
    rules = now;
  }

  ProxyRules rules() {
    return rules;
  }

  /** Resets all connections, even in the middle of a frame. */
  public void cut() {
    connections.forEach(ProxiedConnection::reset);
  }

  /** Closes all connections, including new ones, until {@link #heal}. */
  public void reject() {
    isRefusing = true;
    cut();
  }

  /** Passes all traffic unchanged again. */
  public void heal() {
    isRefusing = false;
    rules = ProxyRules.OPEN;
  }

  void forget(ProxiedConnection connection) {
    connections.remove(connection);
  }

  private void accept() {
    while (!listener.isClosed()) {
      try {
        connect(listener.accept());
      } catch (IOException closed) {
        // The proxy was closed, or this client has already disconnected.
      }
    }
  }

  private void connect(Socket client) throws IOException {
    Socket server = new Socket();
    try {
      if (isRefusing) {
        throw new IOException("rejecting");
      }
      server.connect(target, CONNECT_LIMIT_MILLIS);
    } catch (IOException unreachable) {
      client.setSoLinger(true, 0);
      client.close();
      server.close();
      return;
    }
    ProxiedConnection connection = new ProxiedConnection(client, server, this);
    connections.add(connection);
    connection.start();
  }

  @Override
  public void close() throws IOException {
    listener.close();
    // The port stays bound until the blocked accept() has returned.
    Await.until("the proxy stops accepting", () -> !acceptor.isAlive());
    cut();
  }
}
