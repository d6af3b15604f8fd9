package io.herald.apps.admin;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.TlsFiles;
import io.herald.config.Endpoint;
import io.herald.http.response.HeraldJson;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.URL;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/**
 * An HTTP client for one node. Uses HttpURLConnection, which starts and stops half a second faster
 * than HttpClient; that is most of a command's run time.
 */
final class NodeClient {
  /** The timeout for connecting and for queries. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** The timeout for changes; a node reports its own timeout after 60 s. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(65);

  /** The read timeout for streamed responses, equal to the node's idle connection timeout. */
  private static final Duration STREAM_TIMEOUT = Duration.ofMinutes(5);

  /**
   * The JDK's message for 127.0.0.1 in an IPv6-only container; there is no specific exception
   * class.
   */
  private static final String NO_NETWORK = "Network is unreachable";

  /** The request went to all nodes, and some did not respond. */
  private static final int MULTI_STATUS = 207;

  static {
    // By default the JDK retries a POST on a broken connection, which could publish a duplicate.
    System.setProperty("sun.net.http.retryPost", "false");
  }

  private final String option;
  private final Endpoint node;
  private final Optional<SSLContext> tls;
  private final Optional<String> token;

  /**
   * Creates a client that uses plain HTTP if {@code tls} is empty. {@code option} is the flag for
   * choosing a different node.
   */
  NodeClient(String option, Endpoint node, Optional<SSLContext> tls, Optional<String> token) {
    this.option = option;
    this.node = node;
    this.tls = tls;
    this.token = token;
  }

  Endpoint node() {
    return node;
  }

  JsonNode get(RequestTarget target) throws NodeException {
    return json(send(target, "GET", new byte[0], TIMEOUT));
  }

  private JsonNode json(byte[] body) throws NodeException {
    try {
      return HeraldJson.MAPPER.readTree(body);
    } catch (IOException notJson) {
      throw new NodeException(node + " is not a Herald node: its response is not JSON", notJson);
    }
  }

  /** Deserializes a JSON response into a record. */
  <T> T read(JsonNode answer, Class<T> type) throws NodeException {
    try {
      return HeraldJson.MAPPER.treeToValue(answer, type);
    } catch (JsonProcessingException notTheSame) {
      throw new NodeException(
          node
              + " sent a response that this version does not understand; use the herald"
              + " command that matches the node's version",
          notTheSame);
    }
  }

  /** Sends a query that involves several nodes or may take as long as a change. */
  JsonNode search(RequestTarget target) throws NodeException {
    return json(send(target, "GET", new byte[0], CHANGE_TIMEOUT));
  }

  /** Sends a POST and returns the JSON response. */
  JsonNode change(RequestTarget target) throws NodeException {
    return change(target, new byte[0]);
  }

  JsonNode change(RequestTarget target, byte[] body) throws NodeException {
    return json(send(target, "POST", body, CHANGE_TIMEOUT));
  }

  void post(RequestTarget target, byte[] body) throws NodeException {
    send(target, "POST", body, CHANGE_TIMEOUT);
  }

  /** Opens a streamed response; reading throws an IOException if it is truncated. */
  InputStream open(RequestTarget target) throws NodeException {
    return request(target, "GET", new byte[0], STREAM_TIMEOUT);
  }

  private byte[] send(RequestTarget target, String method, byte[] body, Duration timeout)
      throws NodeException {
    try {
      return answer(request(target, method, body, timeout));
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  private InputStream request(RequestTarget target, String method, byte[] body, Duration timeout)
      throws NodeException {
    try {
      HttpURLConnection request = connection(target);
      request.setRequestMethod(method);
      request.setConnectTimeout((int) TIMEOUT.toMillis());
      request.setReadTimeout((int) timeout.toMillis());
      request.setInstanceFollowRedirects(false);
      token.ifPresent(secret -> request.setRequestProperty("Authorization", "Bearer " + secret));
      if (method.equals("POST")) {
        request.setRequestProperty("Content-Type", "application/octet-stream");
        request.setDoOutput(true);
        try (OutputStream out = request.getOutputStream()) {
          out.write(body);
        }
      }
      int status = request.getResponseCode(); // -1 if it is not HTTP
      if (status < 0) {
        throw new NodeException(node + " is not a Herald node");
      }
      if (status != HttpURLConnection.HTTP_OK && status != MULTI_STATUS) {
        throw new NodeException(refusal(target, status, answer(request.getErrorStream())));
      }
      return request.getInputStream();
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  private HttpURLConnection connection(RequestTarget target) throws IOException {
    if (tls.isEmpty()) {
      return (HttpURLConnection) new URL("http://" + node + target).openConnection();
    }
    HttpsURLConnection secure =
        (HttpsURLConnection) new URL("https://" + node + target).openConnection();
    secure.setSSLSocketFactory(tls.get().getSocketFactory());
    return secure;
  }

  private static byte[] answer(InputStream body) throws IOException {
    if (body == null) { // an error without a body
      return new byte[0];
    }
    try (body) {
      return body.readAllBytes();
    }
  }

  private String problem(Throwable failure) {
    if (failure instanceof SocketTimeoutException) {
      return node + " did not respond in time";
    }
    if (failure instanceof ConnectException
        || failure instanceof NoRouteToHostException
        || failure instanceof UnknownHostException
        || NO_NETWORK.equals(failure.getMessage())) {
      return node + " is unreachable; choose another node with " + option + "=HOST:PORT";
    }
    return failure instanceof SSLException secure
        ? node + ": TLS failed: " + TlsFiles.explained(secure).getMessage()
        : node + " is not a Herald node (" + failure + ")";
  }

  private String refusal(RequestTarget target, int status, byte[] answer) {
    String path = target.toString().replaceAll("\\?.*", "");
    String refusal = "%s returned %d for %s".formatted(node, status, path);
    try {
      JsonNode json = HeraldJson.MAPPER.readTree(answer);
      String message = json.path("message").asText();
      int httpsPort = json.path("https_port").asInt();
      return refusal
          + (message.isEmpty() ? "" : ": " + message)
          + (httpsPort == 0 ? "" : " (HTTPS is on port " + httpsPort + ")");
    } catch (IOException notJson) {
      return refusal;
    }
  }
}
