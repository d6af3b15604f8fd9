package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.stats.LogLimit;
import io.herald.broker.tls.ClientTls;
import io.herald.config.AuthSettings;
import io.herald.persistence.journal.DaemonThread;
import io.herald.protocol.http.BoundedBody;
import io.herald.protocol.http.HttpUrl;
import io.herald.protocol.text.Printable;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.ResponseInfo;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The auth servers of {@code --auth-http-address}. Each query runs on a thread of its own, never on
 * an event loop. It goes to a random server first, and to the others in turn until one answers. The
 * number of concurrent queries is limited; others wait, but no longer than a query may take.
 * Failures are logged with the server's host and the client's address, at most one a second for
 * each server: anybody may send wrong secrets.
 *
 * <p>Redirects and proxies are never followed, because they would show the secret to a third party.
 *
 * <p>Thread-safe.
 */
public final class AuthServers implements AutoCloseable {
  static final int QUESTIONS_MAX = 64;
  static final int ANSWER_BYTES_MAX = 1 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(AuthServers.class);
  private static final Duration QUIET = Duration.ofSeconds(1);
  private static final int SHOWN_CHARACTERS_MAX = 200;

  private final AuthSettings settings;
  private final List<AuthServer> servers;
  private final LogLimit busyLimit = new LogLimit(QUIET);
  private final Duration patience;
  private final HttpClient http;
  private final ExecutorService threads = new DaemonThread("herald-auth").pool(QUESTIONS_MAX);

  /** The queries that are not answered yet. */
  private final Set<CompletableFuture<AuthGrant>> questions = ConcurrentHashMap.newKeySet();

  /**
   * Prepares to ask the servers of the settings.
   *
   * @param tls for servers with https
   * @throws IllegalStateException if an address cannot be used
   */
  public AuthServers(AuthSettings settings, ClientTls tls) {
    this.settings = settings;
    this.servers = settings.authHttpAddress().stream().map(AuthServer::at).toList();
    this.patience = settings.httpClientRequestTimeout().multipliedBy(servers.size());
    this.http =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.NEVER)
            .proxy(HttpClient.Builder.NO_PROXY)
            .connectTimeout(settings.httpClientConnectTimeout())
            .sslContext(tls.context())
            .sslParameters(tls.parameters())
            .build();
  }

  /**
   * Asks what a client may do; never blocks. Fails with {@link AuthFailure} if no server gives a
   * valid answer. Cancelling the future withdraws the query.
   */
  public CompletableFuture<AuthGrant> query(AuthQuery query) {
    CompletableFuture<AuthGrant> answer = new CompletableFuture<>();
    long sinceNanos = System.nanoTime();
    questions.add(answer);
    var unused = answer.whenComplete((grant, failure) -> questions.remove(answer));
    try {
      threads.execute(
          () -> {
            try {
              ask(query, answer, System.nanoTime() - sinceNanos);
            } finally { // also after a bug
              answer.completeExceptionally(new AuthFailure("the question has failed"));
            }
          });
    } catch (RejectedExecutionException closed) {
      answer.completeExceptionally(stopping());
    }
    return answer;
  }

  private void ask(AuthQuery query, CompletableFuture<AuthGrant> answer, long waitedNanos) {
    if (waitedNanos > patience.toNanos() && !answer.isDone()) {
      String ending = busyLimit.ending(System.nanoTime());
      if (ending != null) {
        LOG.warn(
            "auth servers are busy: refusing client {}, which has waited for more than {} ms{}",
            query.remoteIp(),
            patience.toMillis(),
            ending);
      }
      answer.completeExceptionally(new AuthFailure("the auth servers are busy"));
    }
    int first = ThreadLocalRandom.current().nextInt(servers.size());
    for (int left = servers.size() - 1; !answer.isDone(); left--) {
      AuthServer server = servers.get((first + left) % servers.size());
      try {
        answer.complete(ask(server, query, answer));
      } catch (AuthFailure failure) {
        String ending = answer.isDone() ? null : server.failures.ending(System.nanoTime());
        if (ending != null) {
          LOG.warn(
              "auth server {} failed for client {}: {}; {}{}",
              server.name,
              query.remoteIp(),
              failure.getMessage(),
              left > 0 ? "asking the next server" : "refusing the client",
              ending);
        }
        if (left == 0) {
          answer.completeExceptionally(failure);
        }
      }
    }
  }

  /** Asks one server. The time limit covers the whole answer, not only its beginning. */
  private AuthGrant ask(AuthServer server, AuthQuery query, CompletableFuture<AuthGrant> answer)
      throws AuthFailure {
    Duration limit = settings.httpClientRequestTimeout();
    long end = System.nanoTime() + limit.toNanos();
    for (boolean mayRepeat = true; ; mayRepeat = false) {
      CompletableFuture<HttpResponse<byte[]>> exchange = send(server, query);
      var unused = answer.whenComplete((grant, failure) -> exchange.cancel(true));
      try {
        return parse(exchange.get(end - System.nanoTime(), TimeUnit.NANOSECONDS).body());
      } catch (TimeoutException late) {
        exchange.cancel(true);
        throw new AuthFailure("no answer within " + limit.toMillis() + " ms");
      } catch (CancellationException | InterruptedException withdrawn) {
        throw stopping();
      } catch (ExecutionException failure) {
        if (!mayRepeat || !mayBeStale(failure.getCause())) {
          throw new AuthFailure(reason(failure.getCause()));
        }
      }
    }
  }

  private CompletableFuture<HttpResponse<byte[]>> send(AuthServer server, AuthQuery query)
      throws AuthFailure {
    try {
      HttpRequest request = server.request(settings.authHttpRequestMethod(), query);
      return http.sendAsync(request, AuthServers::body);
    } catch (IllegalArgumentException refused) {
      throw new AuthFailure("the HTTP client refuses its URL"); // whose message may quote it
    }
  }

  /** One at a time, because the regexes of an answer can take 60 MB. */
  private synchronized AuthGrant parse(byte[] answer) throws AuthFailure {
    return AuthGrant.parse(answer);
  }

  /** Whether the server may have closed a connection that was kept from an earlier request. */
  private static boolean mayBeStale(Throwable failure) {
    return failure instanceof IOException
        && !(failure instanceof HttpConnectTimeoutException)
        && !(failure instanceof ConnectException)
        && !(failure instanceof SSLException);
  }

  /** Describes a failure without quoting the request or the answer. */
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
      String alert = String.valueOf(failure.getMessage()); // or about certificates
      return "TLS failed: " + Printable.of(alert, SHOWN_CHARACTERS_MAX);
    }
    return "the exchange failed (" + failure.getClass().getSimpleName() + ")";
  }

  private static AuthFailure stopping() {
    return new AuthFailure("the node is stopping");
  }

  /** Fails all unanswered queries, and every later one. */
  @Override
  public void close() {
    threads.shutdown();
    questions.forEach(answer -> answer.completeExceptionally(stopping()));
  }

  /** A body that is too long, or a status other than 200, ends the exchange. */
  private static BoundedBody body(ResponseInfo response) {
    return new BoundedBody(
        bytes -> {
          if (response.statusCode() != 200) {
            throw new AuthFailure("answered status " + response.statusCode());
          }
          if (bytes > ANSWER_BYTES_MAX) {
            throw new AuthFailure("answered more than " + ANSWER_BYTES_MAX + " bytes");
          }
        });
  }

  /**
   * The query to an auth server: a description of the client.
   *
   * @param commonName of its TLS certificate; empty if it has shown none
   * @param secret the body of AUTH; must not be changed
   */
  public record AuthQuery(String remoteIp, boolean tls, String commonName, byte[] secret) {

    /** Leaves out the secret. */
    @Override
    public String toString() {
      return "AuthQuery[" + remoteIp + ", tls=" + tls + ", " + commonName + "]";
    }
  }

  /**
   * An auth server gave no valid answer. The reason never contains anything that a client or server
   * has sent, so it can be logged.
   */
  public static final class AuthFailure extends Exception {
    private static final long serialVersionUID = 1L;

    /**
     * Creates a failure.
     *
     * @param reason for the log; half a sentence, without secrets
     */
    public AuthFailure(String reason) {
      super(reason, null, false, false);
    }
  }

  /**
   * The address of one auth server, and the requests that it gets (nsqd's auth server protocol):
   * {@code GET …?common_name=&remote_ip=&secret=&tls=}, or {@code POST} with a JSON object of the
   * same keys, each with an array of one text.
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
     * A server at {@code host:port}, which is asked at {@code /auth}, or at a URL, which may
     * contain a user name and password.
     *
     * @throws IllegalStateException if the address is neither. The message does not repeat it,
     *     because it may contain a password
     */
    static AuthServer at(String address) {
      try {
        return new AuthServer(address.contains("://") ? address : "http://" + address + "/auth");
      } catch (IllegalArgumentException broken) {
        throw new IllegalStateException(
            "--auth-http-address: an address is neither host:port nor an http or https URL"
                + " (with https, a host name cannot contain _)");
      }
    }

    HttpRequest request(AuthSettings.RequestMethod method, AuthQuery query) {
      HttpRequest.Builder request =
          method == AuthSettings.RequestMethod.POST
              ? HttpUrl.request(endpoint)
                  .header("Content-Type", "application/json")
                  .POST(BodyPublishers.ofByteArray(json(query)))
              : HttpUrl.request(withQuery(query)).GET();
      return request.header("Accept", "application/vnd.nsq; version=1.0").build();
    }

    private String withQuery(AuthQuery query) {
      String secret = new String(query.secret(), ISO_8859_1); // need not be text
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
        throw new IllegalStateException("cannot write the query as JSON"); // the cause may quote it
      }
    }
  }
}
