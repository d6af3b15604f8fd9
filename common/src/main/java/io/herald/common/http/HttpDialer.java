package io.herald.common.http;

import io.herald.common.net.Dialer;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.security.SecureRandom;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;

/**
 * Makes {@link HttpClient} try all addresses of a host; see {@link Dialer}. Each attempt keeps the
 * host name for the Host header and for verifying the certificate.
 */
public final class HttpDialer {
  private static final Pattern IP_ADDRESS = Pattern.compile("[\\d.]+|\\[.*");
  private static final int CLIENTS_MAX = 16;

  /** Each client has a thread, which ends once the client has been garbage collected. */
  private static final Map<ClientOfHost, HttpClient> CLIENTS =
      new LinkedHashMap<>(); // guarded by itself

  /** DNS lookups block. Like the JDK's own pool, this one is limited by the pending requests. */
  private static final Executor RESOLVERS =
      Executors.newCachedThreadPool(
          task -> {
            Thread thread = new Thread(task, "herald-dns");
            thread.setDaemon(true);
            return thread;
          });

  private record ClientOfHost(HttpClient client, String host) {}

  private HttpDialer() {}

  /**
   * Sends a request that {@link HttpUrl} has begun, without blocking. Canceling or failing the
   * future closes the connection.
   */
  public static <T> CompletableFuture<HttpResponse<T>> send(
      HttpClient client, HttpRequest request, BodyHandler<T> body) {
    var call = new Call<>(client, request, body);
    URI uri = request.uri();
    boolean isLeftToJdk =
        !HttpUrl.hasPlaceholder(uri)
            && (IP_ADDRESS.matcher(uri.getHost()).matches()
                || UrlDialer.hasProxy(client.proxy().orElseGet(ProxySelector::getDefault), uri));
    if (isLeftToJdk) {
      call.sendUnchanged();
    } else {
      client.executor().orElse(RESOLVERS).execute(call::resolve);
    }
    return call.result;
  }

  private static final class Call<T> {
    final CompletableFuture<HttpResponse<T>> result = new CompletableFuture<>();
    private final HttpClient client;
    private final HttpRequest request;
    private final BodyHandler<T> body;
    private List<InetSocketAddress> addresses;

    Call(HttpClient client, HttpRequest request, BodyHandler<T> body) {
      this.client = client;
      this.request = request;
      this.body = body;
    }

    void sendUnchanged() {
      var unused = exchange(client, request).whenComplete(this::complete);
    }

    void resolve() {
      try {
        addresses = Dialer.addresses(HttpUrl.host(request.uri()), port());
        tryNext(Dialer.inOrder(addresses).iterator());
      } catch (UnknownHostException unknown) {
        sendUnchanged(); // callers know how the JDK reports this
      }
    }

    private void tryNext(Iterator<InetSocketAddress> untried) {
      InetSocketAddress address = untried.next();
      var unused =
          CompletableFuture.completedFuture(address)
              .thenCompose(this::sendTo)
              .whenComplete(
                  (response, failure) -> {
                    if (failure == null) {
                      Dialer.reached(address);
                    } else if (Dialer.noteIfUnreachable(
                            address, Objects.requireNonNullElse(failure.getCause(), failure))
                        && untried.hasNext()
                        && !result.isDone()) {
                      tryNext(untried);
                      return;
                    }
                    complete(response, failure);
                  });
    }

    private CompletableFuture<HttpResponse<T>> sendTo(InetSocketAddress address) {
      URI uri = request.uri();
      if (address.equals(addresses.get(0)) && !HttpUrl.hasPlaceholder(uri)) {
        return exchange(client, request);
      }
      HttpClient sender = isSecure() ? verifying(client, uri.getHost()) : client;
      return exchange(sender, HttpUrl.sentTo(address.getAddress(), request));
    }

    private CompletableFuture<HttpResponse<T>> exchange(HttpClient sender, HttpRequest sent) {
      CompletableFuture<HttpResponse<T>> response = sender.sendAsync(sent, body);
      // After malformed headers, the JDK fails the future but leaves the connection open. Only a
      // derived future that is still incomplete can then cancel the exchange.
      CompletableFuture<Void> exchange = response.newIncompleteFuture();
      var unused =
          result.whenComplete(
              (done, failure) -> {
                if (failure != null) {
                  exchange.cancel(true); // closes the connection
                }
              });
      return response.copy();
    }

    private void complete(HttpResponse<T> response, Throwable failure) {
      if (failure == null) {
        result.complete(response);
      } else {
        result.completeExceptionally(failure);
      }
    }

    private boolean isSecure() {
      return request.uri().getScheme().equals("https");
    }

    private int port() {
      int standard = isSecure() ? 443 : 80;
      return request.uri().getPort() < 0 ? standard : request.uri().getPort();
    }
  }

  /** A copy of a client that requires the certificate of one host, whatever the URL says. */
  private static HttpClient verifying(HttpClient client, String host) {
    synchronized (CLIENTS) {
      HttpClient copy = CLIENTS.computeIfAbsent(new ClientOfHost(client, host), HttpDialer::copy);
      if (CLIENTS.size() > CLIENTS_MAX) {
        CLIENTS.remove(CLIENTS.keySet().iterator().next());
      }
      return copy;
    }
  }

  private static HttpClient copy(ClientOfHost wanted) {
    HttpClient client = wanted.client();
    SSLContext tls = client.sslContext();
    var engines = new EnginesForHost(tls, wanted.host());
    HttpClient.Builder copy =
        HttpClient.newBuilder() // follows no redirects, which could lead to another host
            .version(client.version())
            .proxy(HttpClient.Builder.NO_PROXY)
            .sslContext(new SSLContext(engines, tls.getProvider(), tls.getProtocol()) {})
            .sslParameters(client.sslParameters());
    client.connectTimeout().ifPresent(copy::connectTimeout);
    client.executor().ifPresent(copy::executor);
    return copy.build();
  }

  /** An engine's host name is sent to the server (SNI), and must match its certificate. */
  private static final class EnginesForHost extends SSLContextSpi {
    private final SSLContext tls;
    private final String host;

    EnginesForHost(SSLContext tls, String host) {
      this.tls = tls;
      this.host = host;
    }

    @Override
    protected SSLEngine engineCreateSSLEngine(String address, int port) {
      return tls.createSSLEngine(host, port);
    }

    @Override
    protected SSLEngine engineCreateSSLEngine() {
      return tls.createSSLEngine();
    }

    @Override
    protected void engineInit(KeyManager[] keys, TrustManager[] trust, SecureRandom random) {
      // The wrapped context is already initialized.
    }

    @Override
    protected SSLSocketFactory engineGetSocketFactory() {
      return tls.getSocketFactory();
    }

    @Override
    protected SSLServerSocketFactory engineGetServerSocketFactory() {
      return tls.getServerSocketFactory();
    }

    @Override
    protected SSLSessionContext engineGetServerSessionContext() {
      return tls.getServerSessionContext();
    }

    @Override
    protected SSLSessionContext engineGetClientSessionContext() {
      return tls.getClientSessionContext();
    }
  }
}
