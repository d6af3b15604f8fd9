package io.herald.persistence.cassandra;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Optional;

/**
 * Checks whether a server speaks CQL, without using the driver. The driver would fall back to
 * 127.0.0.1 for an unknown host, and log a stack trace for a server that is not Cassandra.
 */
public final class CqlProbe {
  private static final int TIMEOUT_MILLIS = 5000;
  private static final int HEADER_BYTES = 9;
  private static final int OPCODE = 4;
  private static final byte SUPPORTED = 0x06;

  /** Version 4, no flags, stream 0, opcode OPTIONS, no body. */
  private static final byte[] OPTIONS = {4, 0, 0, 0, 5, 0, 0, 0, 0};

  private CqlProbe() {}

  /** Whether the server responds to an OPTIONS request. */
  public static boolean responds(String host, int port) {
    return problem(new InetSocketAddress(host, port)).isEmpty();
  }

  /** A short reason why an OPTIONS request failed; empty if it succeeded. */
  static Optional<String> problem(InetSocketAddress address) {
    if (address.isUnresolved()) {
      return Optional.of("unknown host " + address.getHostString());
    }
    try (Socket socket = new Socket()) {
      socket.connect(address, TIMEOUT_MILLIS);
      return problem(socket);
    } catch (IOException unreachable) {
      return Optional.of(unreachable.getMessage());
    }
  }

  private static Optional<String> problem(Socket socket) throws IOException {
    socket.setSoTimeout(TIMEOUT_MILLIS);
    socket.getOutputStream().write(OPTIONS);
    byte[] header = new byte[HEADER_BYTES];
    try {
      new DataInputStream(socket.getInputStream()).readFully(header);
    } catch (EOFException hungUp) {
      return Optional.of("it closed the connection");
    } catch (SocketTimeoutException silent) {
      return Optional.of("it does not respond");
    }
    return header[OPCODE] == SUPPORTED ? Optional.empty() : Optional.of("it does not speak CQL");
  }
}
