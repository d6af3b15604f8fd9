package io.herald.http;

import io.herald.testkit.Await;
import java.io.IOException;
import java.net.Socket;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;

/**
 * Connections that have completed the TLS handshake, optionally restricted to the given protocols.
 */
final class TlsSockets implements HttpProbe.Sockets {

  private final SSLContext context;
  private final List<String> protocols;

  TlsSockets(SSLContext context, List<String> protocols) {
    this.context = context;
    this.protocols = protocols;
  }

  @Override
  public Socket open(String host, int port) throws IOException {
    SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(host, port);
    socket.setSoTimeout(Await.limitMillis());
    if (!protocols.isEmpty()) {
      socket.setEnabledProtocols(protocols.toArray(String[]::new));
    }
    try {
      socket.startHandshake();
    } catch (IOException rejected) {
      socket.close();
      throw rejected;
    }
    return socket;
  }
}
