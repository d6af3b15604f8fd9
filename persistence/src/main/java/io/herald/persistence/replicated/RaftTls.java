package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.util.function.Consumer;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;

/**
 * Mutual TLS between the nodes that keep copies.
 *
 * @param shown is asked for the key in each handshake, so that it can change; likewise {@code
 *     accepted}
 * @param refused told why an incoming connection failed
 */
public record RaftTls(KeyManager shown, TrustManager accepted, Consumer<Throwable> refused) {
  private static final String[] PROTOCOLS = {"TLSv1.3"};

  /** Only Java's second compiler uses the processor's instructions for AES-GCM. */
  private static final String CIPHER =
      System.getProperty("java.vm.info", "").contains("emulated-client")
          ? "TLS_CHACHA20_POLY1305_SHA256"
          : "TLS_AES_128_GCM_SHA256";

  /** A context for each connection: a resumed session would skip the check of certificates. */
  private SSLSocketFactory sockets() {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(new KeyManager[] {shown}, new TrustManager[] {accepted}, null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  Socket connect(Socket plain, Endpoint other) throws IOException {
    var socket = (SSLSocket) sockets().createSocket(plain, other.host(), other.port(), true);
    socket.setEnabledProtocols(PROTOCOLS);
    socket.setEnabledCipherSuites(new String[] {CIPHER});
    socket.startHandshake();
    return socket;
  }

  Socket accept(Socket plain) throws IOException {
    var socket = (SSLSocket) sockets().createSocket(plain, null, true);
    socket.setEnabledProtocols(PROTOCOLS);
    socket.setNeedClientAuth(true);
    try {
      socket.startHandshake();
    } catch (SSLException failure) {
      // Whoever only checks the port and hangs up is not logged.
      if (failure.getCause() instanceof SSLException
          || !(failure.getCause() instanceof IOException)) {
        refused.accept(failure);
      }
      throw failure;
    }
    return socket;
  }
}
