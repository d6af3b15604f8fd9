package io.herald.broker.tls;

import io.herald.common.http.WebClient;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/** An HTTP client that is created on first use, and re-created when certificates are renewed. */
public final class TrustedClient implements Supplier<WebClient> {
  private final Supplier<ClientTls> tls;
  private final Function<ClientTls, WebClient> factory;
  private ClientTls trusted;
  private WebClient client;

  public TrustedClient(
      Supplier<ClientTls> tls,
      WebClient.Servers servers,
      Duration connectTimeout,
      Executor executor) {
    this.tls = tls;
    this.factory =
        each ->
            new WebClient(
                servers,
                each.context(),
                each.parameters().getProtocols(),
                connectTimeout,
                executor);
  }

  @Override
  public synchronized WebClient get() {
    ClientTls newest = tls.get();
    if (!newest.equals(trusted)) {
      trusted = newest;
      client = factory.apply(newest);
    }
    return client;
  }
}
