package io.herald.broker.tls;

import java.net.http.HttpClient;
import java.util.function.Supplier;

/** An HTTP client that is created on first use, and re-created when certificates are renewed. */
public final class TrustedClient implements Supplier<HttpClient> {
  private final Supplier<ClientTls> tls;
  private final HttpClient.Builder builder;
  private ClientTls trusted;
  private HttpClient client;

  public TrustedClient(Supplier<ClientTls> tls, HttpClient.Builder builder) {
    this.tls = tls;
    this.builder = builder.version(HttpClient.Version.HTTP_1_1);
  }

  @Override
  public synchronized HttpClient get() {
    ClientTls newest = tls.get();
    if (!newest.equals(trusted)) {
      trusted = newest;
      client = builder.sslContext(trusted.context()).sslParameters(trusted.parameters()).build();
    }
    return client;
  }
}
