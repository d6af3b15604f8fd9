package io.herald.common.http;

import io.herald.common.net.Dialer;
import java.lang.ref.Cleaner;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import javax.net.ssl.SSLContext;
import org.apache.hc.client5.http.SystemDefaultDnsResolver;
import org.apache.hc.client5.http.config.ConnectionConfig;
import org.apache.hc.client5.http.config.TlsConfig;
import org.apache.hc.client5.http.impl.DefaultClientConnectionReuseStrategy;
import org.apache.hc.client5.http.impl.async.CloseableHttpAsyncClient;
import org.apache.hc.client5.http.impl.async.HttpAsyncClients;
import org.apache.hc.client5.http.impl.nio.PoolingAsyncClientConnectionManager;
import org.apache.hc.client5.http.nio.AsyncConnectionEndpoint;
import org.apache.hc.client5.http.ssl.DefaultClientTlsStrategy;
import org.apache.hc.client5.http.ssl.HostnameVerificationPolicy;
import org.apache.hc.core5.concurrent.ComplexFuture;
import org.apache.hc.core5.concurrent.DefaultThreadFactory;
import org.apache.hc.core5.concurrent.FutureCallback;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.nio.ssl.TlsStrategy;
import org.apache.hc.core5.http.protocol.HttpContext;
import org.apache.hc.core5.http2.HttpVersionPolicy;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.pool.PoolConcurrencyPolicy;
import org.apache.hc.core5.pool.PoolReusePolicy;
import org.apache.hc.core5.reactor.ConnectionInitiator;
import org.apache.hc.core5.reactor.IOReactorConfig;
import org.apache.hc.core5.util.TimeValue;
import org.apache.hc.core5.util.Timeout;

/**
 * Sends HTTP/1.1 requests without blocking, with Apache HttpClient. It follows no redirects, keeps
 * no cookies and decompresses nothing. Its threads end once it has been garbage collected, so the
 * requests of a client that has been replaced can finish. Thread-safe.
 */
public final class WebClient {
  /** Some servers close a connection after five seconds, and a NAT gateway may drop it silently. */
  private static final TimeValue IDLE_TIMEOUT = TimeValue.ofSeconds(4);

  private static final int IDLE_CONNECTIONS_MAX = 256;
  private static final IOReactorConfig ONE_THREAD =
      IOReactorConfig.custom()
          .setIoThreadCount(1)
          .setSelectInterval(TimeValue.ofMilliseconds(250)) // the precision of the connect timeout
          .build();
  private static final Cleaner CLEANER = Cleaner.create();

  final CloseableHttpAsyncClient http;
  final Executor executor;

  /** The servers that a client calls, which determine its header limits and its use of proxies. */
  public enum Servers {
    /** The user has chosen them. */
    CONFIGURED(512, 16 << 10),
    /** Configured servers that receive secrets, which a proxy must not see. */
    DIRECT(512, 16 << 10),
    /** Anyone can register as an nsqd, so a response may use little memory. */
    NODES(64, 4 << 10);

    private final int headersMax;
    private final int lineBytesMax;

    Servers(int headersMax, int lineBytesMax) {
      this.headersMax = headersMax;
      this.lineBytesMax = lineBytesMax;
    }
  }

  /**
   * Starts a client.
   *
   * @param tls the context for https URLs; null selects the JVM's default
   * @param protocols the allowed TLS versions; null selects those of the context
   * @param connectTimeout the limit for each address of a host, and for the TLS handshake
   * @param executor starts the requests and opens connections, which blocks while a host name is
   *     resolved
   */
  public WebClient(
      Servers servers,
      SSLContext tls,
      String[] protocols,
      Duration connectTimeout,
      Executor executor) {
    Pool pool = new Pool(tls, protocols, connectTimeout, executor);
    CloseableHttpAsyncClient client =
        HttpAsyncClients.custom()
            .setConnectionManager(pool)
            .setIOReactorConfig(ONE_THREAD)
            .setThreadFactory(new DefaultThreadFactory("herald-http-client", true))
            .setHttp1Config(
                Http1Config.custom()
                    .setMaxHeaderCount(servers.headersMax)
                    .setMaxLineLength(servers.lineBytesMax)
                    .build())
            .setProxySelector(servers == Servers.DIRECT ? null : ProxySelector.getDefault())
            .setUserAgent("herald")
            .setKeepAliveStrategy((response, context) -> IDLE_TIMEOUT)
            .evictIdleConnections(IDLE_TIMEOUT)
            .setConnectionReuseStrategy(
                (request, response, context) ->
                    pool.getTotalStats().getAvailable() < IDLE_CONNECTIONS_MAX
                        && DefaultClientConnectionReuseStrategy.INSTANCE.keepAlive(
                            request, response, context))
            .disableConnectionState() // or connections with a client certificate are not shared
            .disableAutomaticRetries()
            .disableRedirectHandling()
            .disableCookieManagement()
            .disableContentCompression()
            .setIoReactorExceptionCallback(failure -> {}) // its request fails with it
            .addExecInterceptorFirst("cancellation", WebExchange::cancelable)
            .addRequestInterceptorLast((request, body, context) -> WebExchange.of(context).sent())
            .build();
    client.start();
    CLEANER.register(this, () -> client.close(CloseMode.IMMEDIATE));
    this.http = client;
    this.executor = executor;
  }

  /**
   * Sends a request. Canceling or failing the future closes the connection.
   *
   * @return fails with a {@code ConnectException} or {@code HttpConnectTimeoutException} if there
   *     is no connection, an {@code HttpTimeoutException} if the headers are late, and a {@code
   *     TimeoutException} if the body is
   */
  public CompletableFuture<WebResponse> send(WebRequest request) {
    return new WebExchange(this, request).start(executor);
  }

  /**
   * Like {@link #send}, but starts the request on this thread, which saves a thread switch. Not for
   * event loops, because the first request loads many classes.
   */
  public CompletableFuture<WebResponse> sendDirectly(WebRequest request) {
    return new WebExchange(this, request).start(Runnable::run);
  }

  /** Has no limit, because the callers limit their requests. Orders addresses as {@link Dialer}. */
  private static final class Pool extends PoolingAsyncClientConnectionManager {
    private final Executor executor;

    Pool(SSLContext tls, String[] protocols, Duration connectTimeout, Executor executor) {
      super(
          scheme -> scheme.equals("https") ? strategy(tls, protocols) : null,
          PoolConcurrencyPolicy.STRICT,
          PoolReusePolicy.LIFO,
          TimeValue.NEG_ONE_MILLISECOND,
          null,
          new SystemDefaultDnsResolver() {
            @Override
            public List<InetSocketAddress> resolve(String host, int port)
                throws UnknownHostException {
              return Dialer.inOrder(Dialer.addresses(host, port));
            }
          });
      this.executor = executor;
      setMaxTotal(Integer.MAX_VALUE);
      setDefaultMaxPerRoute(Integer.MAX_VALUE);
      setDefaultConnectionConfig(
          ConnectionConfig.custom().setConnectTimeout(Timeout.of(connectTimeout)).build());
      setDefaultTlsConfig(
          TlsConfig.custom().setVersionPolicy(HttpVersionPolicy.FORCE_HTTP_1).build());
    }

    private static TlsStrategy strategy(SSLContext tls, String[] protocols) {
      return tls == null
          ? DefaultClientTlsStrategy.createSystemDefault()
          : new DefaultClientTlsStrategy(
              tls, protocols, null, null, HostnameVerificationPolicy.BUILTIN, null);
    }

    @Override
    public Future<AsyncConnectionEndpoint> connect(
        AsyncConnectionEndpoint endpoint,
        ConnectionInitiator sockets,
        Timeout timeout,
        Object attachment,
        HttpContext context,
        FutureCallback<AsyncConnectionEndpoint> callback) {
      ConnectionInitiator observed = WebExchange.of(context).observing(sockets);
      var cancellation = new ComplexFuture<AsyncConnectionEndpoint>(null);
      executor.execute(
          () -> {
            try {
              cancellation.setDependency(
                  super.connect(endpoint, observed, timeout, attachment, context, callback));
            } catch (RuntimeException failure) {
              callback.failed(failure);
            }
          });
      return cancellation; // the library only cancels it, and gets the result from the callback
    }
  }
}
