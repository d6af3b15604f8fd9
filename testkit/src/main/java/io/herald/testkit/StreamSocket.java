package io.herald.testkit;

import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;

/**
 * Presents a pair of streams as a socket, because an SSLSocket can only be layered on a socket, and
 * tests insert their own streams beneath TLS. Closing it leaves the streams open.
 */
final class StreamSocket extends Socket {
  private final InputStream in;
  private final OutputStream out;
  private final int remotePort;

  StreamSocket(InputStream in, OutputStream out, int remotePort) {
    this.in = in;
    this.out = out;
    this.remotePort = remotePort;
  }

  @Override
  public boolean isConnected() {
    return true;
  }

  @Override
  public InetAddress getInetAddress() {
    return null; // a session without a host is never resumed
  }

  @Override
  public int getPort() {
    return remotePort;
  }

  @Override
  public InputStream getInputStream() {
    return in;
  }

  @Override
  public OutputStream getOutputStream() {
    return out;
  }
}
