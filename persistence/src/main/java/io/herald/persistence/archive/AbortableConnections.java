package io.herald.persistence.archive;

import io.herald.common.http.ForwardingSocketFactory;
import io.herald.common.http.UrlDialer;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.HttpExecuteResponse;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;

/**
 * Opens HTTP connections that are closed when their call to {@link Workers} times out. A socket has
 * no write timeout, so a stalled upload would otherwise block its thread forever.
 */
final class AbortableConnections implements SdkHttpClient {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  /** Shared by all requests, because the JDK reuses a connection only with the same factory. */
  private final SSLSocketFactory tls;

  private final Duration timeout;

  AbortableConnections(Duration timeout) {
    this(timeout, HttpsURLConnection.getDefaultSSLSocketFactory());
  }

  AbortableConnections(Duration timeout, SSLSocketFactory tls) {
    this.timeout = timeout;
    this.tls = new WithoutLinger(tls);
  }

  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
    return new ExecutableHttpRequest() {
      @Override
      public HttpExecuteResponse call() throws IOException {
        return exchange(
            request.httpRequest().getUri(),
            connection ->
                UrlConnectionHttpClient.create(uri -> connection).prepareRequest(request).call());
      }

      @Override
      public void abort() {
        // Only the SDK's own timeouts call this, and none is set.
      }
    };
  }

  <T> T exchange(URI uri, UrlDialer.Exchange<T> exchange) throws IOException {
    return UrlDialer.exchange(
        uri.toURL(),
        tls,
        connection -> {
          connection.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
          connection.setReadTimeout((int) timeout.toMillis());
          Workers.onTimeout(connection::disconnect);
          return exchange.run(connection);
        });
  }

  @Override
  public void close() {
    // Nothing to close: the JDK manages the idle connections.
  }

  /** Sets SO_LINGER to 0, so that closing a TLS socket aborts a blocked write. */
  private static final class WithoutLinger extends ForwardingSocketFactory {
    WithoutLinger(SSLSocketFactory standard) {
      super(standard);
    }

    @Override
    protected Socket configured(Socket socket) throws IOException {
      socket.setSoLinger(true, 0);
      return socket;
    }
  }
}
