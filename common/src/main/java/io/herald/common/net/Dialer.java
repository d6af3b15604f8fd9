package io.herald.common.net;

import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Tries each address of a host name until one accepts the connection, as Go does. The JDK tries
 * only the first. An address that has failed is tried last, so that an address that drops packets
 * does not delay every connection. Thread-safe.
 */
public final class Dialer {
  private static final int REMEMBERED_MAX = 256;

  /** Failures of a connection attempt for which the JDK has no exception class. */
  private static final Pattern NOT_CONNECTED =
      Pattern.compile("(?i)connect timed out|network is unreachable|protocol family unavailable");

  private static final Set<InetSocketAddress> FAILED = new LinkedHashSet<>(); // guarded by itself

  private Dialer() {}

  /** Connects to one address. */
  public interface Attempt<T> {
    T run(InetSocketAddress address) throws IOException;
  }

  /** Receives a socket before it connects. */
  public interface Observer {
    void accept(Socket socket) throws IOException;
  }

  /**
   * Opens a TCP connection with {@link KeepAlive}.
   *
   * @param timeoutMillis the limit for each address
   * @param onCreated lets the caller keep each socket, so that another thread can close it
   */
  public static Socket connect(String host, int port, int timeoutMillis, Observer onCreated)
      throws IOException {
    return tryEach(
        addresses(host, port),
        address -> {
          Socket socket = new Socket();
          try {
            onCreated.accept(socket);
            socket.connect(address, timeoutMillis);
            KeepAlive.enable(socket);
            return socket;
          } catch (IOException failure) {
            socket.close();
            throw failure;
          }
        });
  }

  /** Resolves a host, which may block. The result is in the resolver's order and never empty. */
  public static List<InetSocketAddress> addresses(String host, int port)
      throws UnknownHostException {
    List<InetSocketAddress> addresses = new ArrayList<>();
    try {
      for (InetAddress address : InetAddress.getAllByName(host)) {
        addresses.add(new InetSocketAddress(address, port));
      }
    } catch (UnknownHostException unknown) { // its message may be just the name
      throw (UnknownHostException)
          new UnknownHostException("unknown host " + host).initCause(unknown);
    }
    return addresses;
  }

  /**
   * Repeats an attempt for as long as it fails before it has connected, and thus has sent nothing.
   *
   * @throws IOException the first failure, if no address is reachable
   */
  public static <T> T tryEach(List<InetSocketAddress> addresses, Attempt<T> attempt)
      throws IOException {
    IOException first = null;
    for (InetSocketAddress address : inOrder(addresses)) {
      try {
        T result = attempt.run(address);
        reached(address);
        return result;
      } catch (IOException failure) {
        if (!isUnreachable(failure)) {
          throw failure;
        }
        failed(address);
        first = first == null ? failure : first;
      }
    }
    throw first;
  }

  /** The order in which to try addresses. */
  public static List<InetSocketAddress> inOrder(List<InetSocketAddress> addresses) {
    synchronized (FAILED) {
      return addresses.stream().sorted(Comparator.comparing(FAILED::contains)).toList();
    }
  }

  /** Records that an address has accepted a connection. */
  public static void reached(InetSocketAddress address) {
    synchronized (FAILED) {
      FAILED.remove(address);
    }
  }

  /** Records a failure to connect. */
  public static void failed(InetSocketAddress address) {
    synchronized (FAILED) {
      if (FAILED.add(address) && FAILED.size() > REMEMBERED_MAX) {
        FAILED.remove(FAILED.iterator().next());
      }
    }
  }

  private static boolean isUnreachable(IOException failure) {
    return failure instanceof ConnectException
        || failure instanceof NoRouteToHostException
        || failure instanceof BindException
        || NOT_CONNECTED.matcher(String.valueOf(failure.getMessage())).lookingAt();
  }
}
