package io.herald.persistence.replicated.settings;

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
 * Mutual TLS between replica nodes.
 *
 * @param keyManager queried for the key on each handshake, so that the key can be rotated; likewise
 *     {@code trustManager}
 * @param onHandshakeFailure receives the reason why an incoming connection failed
 */
public record RaftTls(
    KeyManager keyManager, TrustManager trustManager, Consumer<Throwable> onHandshakeFailure) {
  private static final String[] PROTOCOLS = {"TLSv1.3"};

  /** ChaCha20 if the JVM runs without C2, because only C2 uses the CPU's AES-GCM instructions. */
  private static final String CIPHER =
      System.getProperty("java.vm.info", "").contains("emulated-client")
          ? "TLS_CHACHA20_POLY1305_SHA256"
          : "TLS_AES_128_GCM_SHA256";

  /** Creates a context per connection, because a resumed session skips certificate validation. */
  private SSLSocketFactory sockets() {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(new KeyManager[] {keyManager}, new TrustManager[] {trustManager}, null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  public Socket connect(Socket plain, Endpoint other) throws IOException {
    var socket = (SSLSocket) sockets().createSocket(plain, other.host(), other.port(), true);
    socket.setEnabledProtocols(PROTOCOLS);
    socket.setEnabledCipherSuites(new String[] {CIPHER});
    socket.startHandshake();
    return socket;
  }

  public Socket accept(Socket plain) throws IOException {
    var socket = (SSLSocket) sockets().createSocket(plain, null, true);
    socket.setEnabledProtocols(PROTOCOLS);
    socket.setNeedClientAuth(true);
    try {
      socket.startHandshake();
    } catch (SSLException failure) {
      // Do not log port probes that disconnect immediately.
      if (failure.getCause() instanceof SSLException
          || !(failure.getCause() instanceof IOException)) {
        onHandshakeFailure.accept(failure);
      }
      throw failure;
    }
    return socket;
  }
}
