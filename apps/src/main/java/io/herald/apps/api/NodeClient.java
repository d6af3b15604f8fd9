package io.herald.apps.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.auth.TokenProof;
import io.herald.client.Reloaded;
import io.herald.client.Secret;
import io.herald.client.TlsFiles;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.http.UrlDialer;
import io.herald.http.operation.ClusterOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.operation.Operation;
import io.herald.http.response.HeraldJson;
import io.herald.protocol.message.MessageId;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.ServerOptions.Server;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.URL;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/**
 * An HTTP client for one node, or for the first of several that is reachable. Uses
 * HttpURLConnection, which starts and stops half a second faster than HttpClient; that is most of a
 * command's run time.
 */
public final class NodeClient {
  /** The timeout for connecting and for queries. */
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** The read timeout for streamed responses, equal to the node's idle connection timeout. */
  public static final Duration STREAM_TIMEOUT = Duration.ofMinutes(5);

  /**
   * The JDK's error message for a connection to 127.0.0.1 in an IPv6-only container. It is matched
   * as text, because there is no specific exception class.
   */
  private static final String NO_NETWORK = "Network is unreachable";

  /** The HTTP status of a cluster-wide request to which some nodes did not respond. */
  private static final int MULTI_STATUS = 207;

  private static final String MAY_BE_STORED =
      "messages without a printed ID may also be stored; --idempotency-key makes retries safe";

  /** How long a publish is retried. */
  private static final Duration RETRY_TIMEOUT = Timeouts.FAILOVER.multipliedBy(3);

  private static final Duration RETRY_INTERVAL = Duration.ofMillis(500);

  /** Caps the wait before a rate-limited publish is retried, because the limit may be raised. */
  private static final long LIMIT_RETRY_SECONDS_MAX = 5;

  static {
    // By default the JDK retries a POST on a broken connection, which could publish a duplicate.
    System.setProperty("sun.net.http.retryPost", "false");
  }

  private final List<Server> nodes;
  private final Optional<Reloaded<SSLContext>> tls;
  private final Secret token;
  private String proof = ""; // replaces the token if this user can read the admin token
  private int current; // the index of the node that was reached last
  private boolean hasConnected;
  private boolean hasResponded;
  private Boolean sharesStore; // null until a node has said so
  private boolean wasAccepted;
  private boolean hasWaitedForLimit;

  /** Creates a client; {@code tls} must be present if any node uses HTTPS. */
  NodeClient(List<Server> nodes, Optional<Reloaded<SSLContext>> tls, Secret token) {
    this.nodes = nodes;
    this.tls = tls;
    this.token = token;
  }

  /** Another client for the same nodes, for another thread. */
  public NodeClient copy() {
    return new NodeClient(nodes, tls, token);
  }

  public int nodeCount() {
    return nodes.size();
  }

  public HostPort node() {
    return nodes.get(current).address();
  }

  public String url() {
    return nodes.get(current).url();
  }

  /** The error message for a server that does not implement Herald's HTTP API. */
  public String notHerald() {
    return node() + " is not the HTTP API of a Herald node" + ErrorResponse.portHint(node());
  }

  /** Sends a request that a healthy node answers within a few seconds. */
  public JsonNode callQuickly(RequestTarget target) throws NodeException {
    return json(send(target, new byte[0], TIMEOUT));
  }

  /** The same for an operation without parameters, whose response is a record. */
  public <T> T readQuickly(Operation operation, Class<T> type) throws NodeException {
    return read(callQuickly(RequestTarget.of(operation)), type);
  }

  /** Sends a request that may be slow, or involve several nodes. */
  public JsonNode call(RequestTarget target) throws NodeException {
    return call(target, new byte[0]);
  }

  public JsonNode call(RequestTarget target, byte[] body) throws NodeException {
    return json(send(target, body, Timeouts.CLIENT_REQUEST));
  }

  /** Like {@link #call}, for a binary response. */
  public byte[] bytes(RequestTarget target) throws NodeException {
    return send(target, new byte[0], Timeouts.CLIENT_REQUEST);
  }

  private JsonNode json(byte[] body) throws NodeException {
    try {
      return HeraldJson.MAPPER.readTree(body);
    } catch (IOException notJson) {
      throw new NodeException(notHerald(), notJson);
    }
  }

  public <T> T read(JsonNode answer, Class<T> type) throws NodeException {
    try {
      return HeraldJson.MAPPER.treeToValue(answer, type);
    } catch (JsonProcessingException notTheSame) {
      throw new NodeException(
          node()
              + " sent a response that this version does not understand; use the herald"
              + " command that matches the node's version",
          notTheSame);
    }
  }

  /** The result of a publish; {@code id} is the first message's, or NONE from an nsqd. */
  public record Published(long id, boolean isDuplicate) {}

  /**
   * Publishes, and retries for up to {@link #RETRY_TIMEOUT} as long as a retry cannot store the
   * messages twice. Fails immediately if no node has ever been reachable. A rate-limited publish is
   * retried indefinitely.
   *
   * @param hasKey whether the target has an idempotency key
   */
  public Published publish(RequestTarget target, byte[] body, boolean hasKey) throws NodeException {
    long started = System.nanoTime();
    NodeException inDoubt = null; // the last failure with an unknown outcome
    while (true) {
      try {
        return attemptPublish(target, body);
      } catch (NodeException failure) {
        if (failure.rateLimitedSeconds() > 0) {
          awaitLimit(failure);
          started = System.nanoTime();
          continue;
        }
        Throwable cause = failure.getCause();
        boolean isNotStored = failure.isUnavailable() || isUnreachable(cause);
        boolean isUnknown =
            !isNotStored
                && (failure.isOutcomeUnknown()
                    || cause instanceof SocketException
                    || cause instanceof SocketTimeoutException);
        inDoubt = isUnknown ? failure : inDoubt;
        boolean isSafe = isNotStored || (isUnknown && hasKey);
        if (!isSafe || !hasConnected || System.nanoTime() - started >= RETRY_TIMEOUT.toNanos()) {
          throw inDoubt == null
              ? failure
              : NodeException.of(List.of(inDoubt, failure, new NodeException(MAY_BE_STORED)));
        }
        // Switch nodes only if nothing was stored, because deduplication may be per node.
        if (inDoubt == null) {
          useNextNode();
        }
        LockSupport.parkNanos(RETRY_INTERVAL.toNanos());
      }
    }
  }

  private void awaitLimit(NodeException limited) throws NodeException {
    if (!hasWaitedForLimit) {
      hasWaitedForLimit = true;
      System.err.println("herald: slowing down to the topic's publish limit");
    }
    long seconds = Math.min(limited.rateLimitedSeconds(), LIMIT_RETRY_SECONDS_MAX);
    LockSupport.parkNanos(Duration.ofSeconds(seconds).toNanos());
    if (Thread.currentThread().isInterrupted()) {
      throw limited;
    }
  }

  private Published attemptPublish(RequestTarget target, byte[] body) throws NodeException {
    try {
      HttpURLConnection response = request(target, body, Timeouts.CLIENT_REQUEST);
      if (!new String(answer(response.getInputStream()), StandardCharsets.UTF_8).equals("OK")) {
        throw new NodeException(notHerald());
      }
      String id = response.getHeaderField("Herald-Message-Id");
      return new Published(
          id == null ? MessageId.NONE : Long.parseUnsignedLong(id, 16),
          response.getHeaderField("Herald-Duplicate") != null);
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  /**
   * Opens a streamed response; reading throws an IOException if it is truncated.
   *
   * @param silenceMax how long the node may send nothing
   */
  public InputStream open(RequestTarget target, byte[] body, Duration silenceMax)
      throws NodeException {
    try {
      return request(target, body, silenceMax).getInputStream();
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  /** Makes the next request start with the next node, if there are several. */
  public void useNextNode() {
    current = (current + 1) % nodes.size();
  }

  /** After a temporary failure, the caller's retry goes to another node of a shared store. */
  private byte[] send(RequestTarget target, byte[] body, Duration timeout) throws NodeException {
    try {
      return sendOnce(target, body, timeout);
    } catch (NodeException failure) {
      int failed = current;
      if (nodes.size() > 1
          && failure.isTemporary()
          && hasResponded
          && sharesStore()
          && current == failed) {
        useNextNode();
      }
      throw failure;
    }
  }

  private byte[] sendOnce(RequestTarget target, byte[] body, Duration timeout)
      throws NodeException {
    try {
      return answer(request(target, body, timeout).getInputStream());
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  /**
   * Independent nodes have their own data, so a retry must stay with its node. False if unknown.
   */
  private boolean sharesStore() {
    try {
      if (sharesStore == null) {
        JsonNode cluster =
            json(sendOnce(RequestTarget.of(ClusterOperations.STATUS), new byte[0], TIMEOUT));
        sharesStore = !cluster.path("leader").asText().isEmpty();
      }
      return sharesStore;
    } catch (NodeException unknown) {
      return false;
    }
  }

  private HttpURLConnection request(RequestTarget target, byte[] body, Duration timeout)
      throws IOException, NodeException {
    if (nodes.size() > 1 && !hasResponded) {
      // A node that hangs still accepts connections, and a POST that it has received may not be
      // repeated.
      connect(RequestTarget.of(NodeOperations.PING), TIMEOUT).disconnect();
    }
    HttpURLConnection request = transmit(target, body, timeout);
    String challenge = request.getHeaderField(TokenProof.HEADER);
    if (challenge != null && token.isEmpty()) { // the node has rejected the request
      proof = TokenProof.answer(challenge, node().host(), node().port());
      if (!proof.isEmpty()) {
        request.disconnect();
        request = transmit(target, body, timeout);
      }
    }
    int status = request.getResponseCode(); // -1 if it is not HTTP
    if (status < 0) {
      throw new NodeException(notHerald());
    }
    hasResponded = true;
    wasAccepted |= status != HttpURLConnection.HTTP_UNAUTHORIZED;
    if (status != HttpURLConnection.HTTP_OK && status != MULTI_STATUS) {
      NodeException failure =
          ErrorResponse.of(node(), target, status, answer(request.getErrorStream()))
              .retryAfter(request.getHeaderFieldLong("Retry-After", 0))
              .duringRotation(wasAccepted && token.isInFile());
      String stored = request.getHeaderField("Herald-Published"); // count stored despite the error
      throw stored == null
          ? failure
          : new NodeException(failure.getMessage() + " (it stored " + stored + " of this batch)");
    }
    return request;
  }

  private HttpURLConnection transmit(RequestTarget target, byte[] body, Duration timeout)
      throws IOException {
    HttpURLConnection request = connect(target, timeout);
    if (request.getDoOutput()) {
      try (OutputStream out = request.getOutputStream()) {
        out.write(body);
      }
    }
    var unused = request.getResponseCode(); // throws the errors that reading a header would hide
    return request;
  }

  /**
   * Connects to the first reachable node, starting with the one used last. Trying another node
   * cannot apply a change twice, because a POST is sent only after this method returns.
   */
  private HttpURLConnection connect(RequestTarget target, Duration timeout) throws IOException {
    for (int tried = 1; ; tried++) {
      try {
        return UrlDialer.exchange(
            new URL(url() + target),
            tls.map(context -> context.current().getSocketFactory()).orElse(null),
            request -> {
              target.headers().forEach(request::setRequestProperty);
              return connect(request, target.operation().method, timeout);
            });
      } catch (IOException unreachable) {
        if (tried == nodes.size()) {
          throw unreachable;
        }
        useNextNode();
      }
    }
  }

  private HttpURLConnection connect(HttpURLConnection request, String method, Duration timeout)
      throws IOException {
    request.setRequestMethod(method);
    request.setConnectTimeout((int) TIMEOUT.toMillis());
    request.setReadTimeout((int) timeout.toMillis());
    request.setInstanceFollowRedirects(false);
    String bearer = token.isEmpty() ? proof : token.value();
    if (!bearer.isEmpty()) {
      request.setRequestProperty("Authorization", "Bearer " + bearer);
    }
    if (method.equals("POST")) {
      request.setRequestProperty("Content-Type", "application/octet-stream");
      request.setDoOutput(true);
    }
    request.connect();
    hasConnected = true;
    if (method.equals("GET")) { // send now, to fail over if a pooled connection is dead
      var unused = request.getResponseCode();
    }
    return request;
  }

  private static byte[] answer(InputStream body) throws IOException {
    if (body == null) { // an error without a body
      return new byte[0];
    }
    try (body) {
      return body.readAllBytes();
    }
  }

  private static boolean isUnreachable(Throwable failure) {
    return failure instanceof ConnectException
        || failure instanceof NoRouteToHostException
        || failure instanceof UnknownHostException
        || (failure != null && NO_NETWORK.equals(failure.getMessage()));
  }

  private String problem(Throwable failure) {
    if (failure instanceof SocketTimeoutException) {
      return node() + " did not respond in time";
    }
    if (isUnreachable(failure)) {
      List<String> all = nodes.stream().map(each -> each.address().toString()).toList();
      return String.join(", ", all)
          + (all.size() == 1 ? " is" : " are")
          + " unreachable; choose another node with --server=URL or HERALD_SERVER";
    }
    if (failure instanceof SocketException) {
      return node() + " closed the connection without a response (" + failure.getMessage() + ")";
    }
    return failure instanceof SSLException secure
        ? node() + ": TLS failed: " + TlsFiles.explainedForNode(secure).getMessage()
        : notHerald() + " (" + failure + ")";
  }
}
