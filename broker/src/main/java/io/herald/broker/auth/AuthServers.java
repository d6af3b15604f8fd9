package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.TrustedClient;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.config.AuthSettings;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URLEncoder;
import java.net.http.HttpConnectTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queries the servers configured with {@code --auth-http-address}. Each query runs on a separate
 * thread, never on an event loop. It starts with a random server and tries the others in turn until
 * one responds. Concurrent queries are limited; the rest are queued for up to the query timeout.
 * Failures are logged with the server's host and the client's address, at most once per second per
 * server, because any client can send invalid secrets.
 *
 * <p>Redirects and proxies are never used, because they would expose the secret to a third party.
 *
 * <p>Thread-safe.
 */
public final class AuthServers implements AutoCloseable {
  static final int QUERIES_MAX = 64;
  static final int RESPONSE_BYTES_MAX = 1 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(AuthServers.class);
  private static final Duration QUIET = Duration.ofSeconds(1);
  private static final int SHOWN_CHARACTERS_MAX = 200;

  private final AuthSettings settings;
  private final List<AuthServer> servers;
  private final LogLimit busyLimit = new LogLimit(QUIET);
  private final Duration timeout;
  private final TrustedClient http;
  private final ExecutorService threads = new DaemonThread("herald-auth").pool(QUERIES_MAX);

  /**
   * Queries are kept here and not in the queued tasks, so a canceled query's secret is not
   * retained.
   */
  private final Map<CompletableFuture<AuthGrant>, AuthQuery> pendingQueries =
      new ConcurrentHashMap<>();

  /**
   * Creates a client for the configured servers.
   *
   * @param tls used for HTTPS servers
   * @throws IllegalStateException if an address is invalid
   */
  public AuthServers(AuthSettings settings, Supplier<ClientTls> tls) {
    this.settings = settings;
    this.servers = settings.authHttpAddress().stream().map(AuthServer::at).toList();
    this.timeout = settings.httpClientRequestTimeout().multipliedBy(servers.size());
    this.http =
        new TrustedClient(
            tls,
            WebClient.Servers.DIRECT,
            settings.httpClientConnectTimeout(),
            new DaemonThread("herald-auth-dns").pool(QUERIES_MAX));
    var unused = http.get(); // so that the first query does not wait for it
  }

  /**
   * Queries a client's permissions without blocking. Fails with {@link AuthFailure} if no server
   * returns a valid response. Canceling the future cancels the query.
   */
  public CompletableFuture<AuthGrant> query(AuthQuery query) {
    CompletableFuture<AuthGrant> answer = new CompletableFuture<>();
    long sinceNanos = System.nanoTime();
    pendingQueries.put(answer, query);
    var unused = answer.whenComplete((grant, failure) -> pendingQueries.remove(answer));
    try {
      threads.execute(
          () -> {
            try {
              AuthQuery pending = pendingQueries.get(answer);
              if (pending != null) {
                ask(pending, answer, System.nanoTime() - sinceNanos);
              }
            } finally { // even after an unexpected exception
              answer.completeExceptionally(new AuthFailure("the query failed"));
            }
          });
    } catch (RejectedExecutionException closed) {
      answer.completeExceptionally(stopping());
    }
    return answer;
  }

  private void ask(AuthQuery query, CompletableFuture<AuthGrant> answer, long waitedNanos) {
    if (waitedNanos > timeout.toNanos() && !answer.isDone()) {
      String ending = busyLimit.suffix(System.nanoTime());
      if (ending != null) {
        LOG.warn(
            "auth servers are busy: rejecting client {} after it waited more than {} ms{}",
            query.remoteIp(),
            timeout.toMillis(),
            ending);
      }
      answer.completeExceptionally(new AuthFailure("the auth servers are busy"));
    }
    AuthFailure denial = null; // outranks the failures of other servers, whatever their order
    int first = ThreadLocalRandom.current().nextInt(servers.size());
    for (int left = servers.size() - 1; !answer.isDone(); left--) {
      AuthServer server = servers.get((first + left) % servers.size());
      try {
        answer.complete(ask(server, query, answer));
      } catch (AuthFailure failure) {
        String ending = answer.isDone() ? null : server.failures.suffix(System.nanoTime());
        if (ending != null) {
          LOG.warn(
              "auth server {} failed for client {}: {}; {}{}",
              server.name,
              query.remoteIp(),
              failure.getMessage(),
              left > 0 ? "trying the next server" : "rejecting the client",
              ending);
        }
        denial = failure.isDenial ? failure : denial;
        if (left == 0) {
          answer.completeExceptionally(denial == null ? failure : denial);
        }
      }
    }
  }

  /** Queries one server. The timeout covers the entire response, including the body. */
  private AuthGrant ask(AuthServer server, AuthQuery query, CompletableFuture<AuthGrant> answer)
      throws AuthFailure {
    Duration limit = settings.httpClientRequestTimeout();
    long end = System.nanoTime() + limit.toNanos();
    for (boolean mayRepeat = true; ; mayRepeat = false) {
      CompletableFuture<WebResponse> exchange = send(server, query);
      var unused = answer.whenComplete((grant, failure) -> exchange.cancel(true));
      try {
        return parse(exchange.get(end - System.nanoTime(), TimeUnit.NANOSECONDS).body);
      } catch (TimeoutException late) {
        exchange.cancel(true);
        throw new AuthFailure("no response within " + limit.toMillis() + " ms");
      } catch (CancellationException | InterruptedException withdrawn) {
        throw stopping();
      } catch (ExecutionException failure) {
        if (!mayRepeat || !mayBeStale(failure.getCause())) {
          throw new AuthFailure(
              reason(failure.getCause()), AuthFailure.isDenial(failure.getCause()));
        }
      }
    }
  }

  private CompletableFuture<WebResponse> send(AuthServer server, AuthQuery query)
      throws AuthFailure {
    try {
      return http.get().send(server.request(settings, query).limit(AuthServers::check));
    } catch (IllegalArgumentException rejected) {
      throw new AuthFailure("the HTTP client rejected the URL"); // the cause may contain the URL
    }
  }

  /** Synchronized to limit heap usage: the compiled regexes of one response can use 60 MB. */
  private synchronized AuthGrant parse(byte[] answer) throws AuthFailure {
    return AuthGrant.parse(answer);
  }

  /** Whether the server may have closed a keep-alive connection from an earlier request. */
  private static boolean mayBeStale(Throwable failure) {
    return failure instanceof IOException
        && !(failure instanceof HttpConnectTimeoutException)
        && !(failure instanceof ConnectException)
        && !(failure instanceof SSLException);
  }

  /** Describes a failure without quoting the request or the response. */
  private String reason(Throwable failure) {
    if (failure instanceof AuthFailure) {
      return failure.getMessage();
    }
    if (failure instanceof HttpConnectTimeoutException) {
      return "no connection within " + settings.httpClientConnectTimeout().toMillis() + " ms";
    }
    if (failure instanceof ConnectException) {
      return "cannot connect";
    }
    if (failure instanceof SSLException) {
      String alert = String.valueOf(failure.getMessage()); // a TLS alert or a certificate error
      return "TLS failed: " + Printable.of(alert, SHOWN_CHARACTERS_MAX);
    }
    return "the request failed (" + failure.getClass().getSimpleName() + ")";
  }

  private static AuthFailure stopping() {
    return new AuthFailure("the node is stopping");
  }

  /** Fails all pending and future queries. */
  @Override
  public void close() {
    threads.shutdown();
    pendingQueries.keySet().forEach(answer -> answer.completeExceptionally(stopping()));
  }

  /** Aborts the request if the body is too large or the status is not 200. */
  private static void check(int status, long bodyBytes) throws AuthFailure {
    if (status != 200) {
      throw new AuthFailure("returned status " + status, status == 401 || status == 403);
    }
    if (bodyBytes > RESPONSE_BYTES_MAX) {
      throw new AuthFailure("returned more than " + RESPONSE_BYTES_MAX + " bytes");
    }
  }

  /**
   * What an auth server is told about a client.
   *
   * @param commonName from the client's TLS certificate; empty if it presented none
   * @param secret the body of AUTH; must not be modified
   */
  public record AuthQuery(String remoteIp, boolean tls, String commonName, byte[] secret) {

    /** Omits the secret. */
    @Override
    public String toString() {
      return "AuthQuery[" + remoteIp + ", tls=" + tls + ", " + commonName + "]";
    }
  }

  /** An auth server gave no valid response. The reason is logged, so it must contain no secret. */
  public static final class AuthFailure extends Exception {
    private static final long serialVersionUID = 1L;

    private final boolean isDenial;

    public AuthFailure(String reason) {
      this(reason, false);
    }

    private AuthFailure(String reason, boolean isDenial) {
      super(reason, null, false, false);
      this.isDenial = isDenial;
    }

    /**
     * Whether a query failed because a server rejected the secret with 401 or 403. After any other
     * failure, the secret may still be valid.
     */
    public static boolean isDenial(Throwable failure) {
      return failure instanceof AuthFailure known && known.isDenial;
    }
  }

  /**
   * The address of one auth server. Builds requests in nsqd's auth protocol: {@code GET
   * …?common_name=&remote_ip=&secret=&tls=}, or {@code POST} with a JSON object that maps the same
   * keys to single-element string arrays.
   */
  private static final class AuthServer {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final LogLimit failures = new LogLimit(QUIET);
    private final String endpoint;
    private final String name; // host and port, for log lines: the rest of the URL may be secret

    private AuthServer(String url) {
      this.name = HttpUrl.of(url).server();
      this.endpoint = url.replaceFirst("#.*", "");
    }

    /**
     * Parses either {@code host:port}, which implies the path {@code /auth}, or a URL, which may
     * include a username and password.
     *
     * @throws IllegalStateException if the address is neither. The message omits the address
     *     because it may contain a password
     */
    static AuthServer at(String address) {
      try {
        return new AuthServer(address.contains("://") ? address : "http://" + address + "/auth");
      } catch (IllegalArgumentException broken) {
        throw new IllegalStateException(
            "--auth-http-address: expected host:port or an http or https URL"
                + " (with https, the host name cannot contain _)");
      }
    }

    WebRequest request(AuthSettings settings, AuthQuery query) {
      Duration timeout = settings.httpClientRequestTimeout().multipliedBy(2); // ask() ends it first
      WebRequest request =
          settings.authHttpRequestMethod() == AuthSettings.RequestMethod.POST
              ? new WebRequest(endpoint, timeout).post("application/json", json(query))
              : new WebRequest(withQuery(query), timeout);
      return request.header("Accept", "application/vnd.nsq; version=1.0");
    }

    private String withQuery(AuthQuery query) {
      String secret = new String(query.secret(), ISO_8859_1); // may be binary
      return endpoint
          + (endpoint.indexOf('?') < 0 ? "?" : "&")
          + ("common_name=" + URLEncoder.encode(query.commonName(), UTF_8))
          + ("&remote_ip=" + URLEncoder.encode(query.remoteIp(), UTF_8))
          + ("&secret=" + URLEncoder.encode(secret, ISO_8859_1))
          + ("&tls=" + query.tls());
    }

    private static byte[] json(AuthQuery query) {
      Map<String, List<String>> form =
          Map.of(
              "common_name", List.of(query.commonName()),
              "remote_ip", List.of(query.remoteIp()),
              "secret", List.of(new String(query.secret(), UTF_8)),
              "tls", List.of(Boolean.toString(query.tls())));
      try {
        return JSON.writeValueAsBytes(form);
      } catch (JsonProcessingException impossible) {
        throw new IllegalStateException(
            "cannot write the query as JSON"); // the cause may contain the secret
      }
    }
  }
}
