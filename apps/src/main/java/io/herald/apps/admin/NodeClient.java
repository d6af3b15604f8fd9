package io.herald.apps.admin;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.TlsFiles;
import io.herald.config.Endpoint;
import io.herald.http.answer.HeraldJson;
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
 * An HTTP client for one node. Java's old client takes half a second less than the new one to start
 * and to end, and that is most of what a command takes.
 */
final class NodeClient {
  /** The timeout for connecting and for questions. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /** The timeout for changes: a node gives up after 60 s and says so. */
  private static final Duration PATIENCE_WITH_CHANGES = Duration.ofSeconds(65);

  /** How long an answer may pause: as long as a node keeps a connection that does nothing. */
  private static final Duration PATIENCE_WITH_STREAMS = Duration.ofMinutes(5);

  /** What Java says of 127.0.0.1 in a container that has IPv6 only; it has no class for this. */
  private static final String NO_NETWORK = "Network is unreachable";

  /** All nodes were asked, and some gave no answer. */
  private static final int SOME_ANSWERED = 207;

  static {
    // Java would repeat a POST if the connection broke, and a message would be published twice.
    System.setProperty("sun.net.http.retryPost", "false");
  }

  private final String option;
  private final Endpoint node;
  private final Optional<SSLContext> tls;
  private final Optional<String> token;

  /**
   * {@code option} is the flag that names another node; without {@code tls}, it uses plain HTTP.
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
    return json(send(target, "GET", new byte[0], PATIENCE));
  }

  private JsonNode json(byte[] body) throws NodeException {
    try {
      return HeraldJson.MAPPER.readTree(body);
    } catch (IOException notJson) {
      throw new NodeException(node + " is not a Herald node: its answer is not JSON", notJson);
    }
  }

  /** Reads a JSON answer as the record it was written from. */
  <T> T read(JsonNode answer, Class<T> type) throws NodeException {
    try {
      return HeraldJson.MAPPER.treeToValue(answer, type);
    } catch (JsonProcessingException notTheSame) {
      throw new NodeException(
          node
              + " sent an answer that this version does not understand; use the herald command of"
              + " the node's version",
          notTheSame);
    }
  }

  /** The same for a question that several nodes answer, or that may take as long as a change. */
  JsonNode search(RequestTarget target) throws NodeException {
    return json(send(target, "GET", new byte[0], PATIENCE_WITH_CHANGES));
  }

  /** Sends a POST and returns the JSON answer. */
  JsonNode change(RequestTarget target) throws NodeException {
    return change(target, new byte[0]);
  }

  JsonNode change(RequestTarget target, byte[] body) throws NodeException {
    return json(send(target, "POST", body, PATIENCE_WITH_CHANGES));
  }

  void post(RequestTarget target, byte[] body) throws NodeException {
    send(target, "POST", body, PATIENCE_WITH_CHANGES);
  }

  /** Opens an answer of any length; reading it throws an IOException if it is truncated. */
  InputStream open(RequestTarget target) throws NodeException {
    return request(target, "GET", new byte[0], PATIENCE_WITH_STREAMS);
  }

  private byte[] send(RequestTarget target, String method, byte[] body, Duration patience)
      throws NodeException {
    try {
      return answer(request(target, method, body, patience));
    } catch (IOException failure) {
      throw new NodeException(problem(failure), failure);
    }
  }

  private InputStream request(RequestTarget target, String method, byte[] body, Duration patience)
      throws NodeException {
    try {
      HttpURLConnection request = connection(target);
      request.setRequestMethod(method);
      request.setConnectTimeout((int) PATIENCE.toMillis());
      request.setReadTimeout((int) patience.toMillis());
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
      if (status != HttpURLConnection.HTTP_OK && status != SOME_ANSWERED) {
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
      return node + " did not answer in time";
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
    String refusal = "%s answers %d to %s".formatted(node, status, path);
    try {
      JsonNode json = HeraldJson.MAPPER.readTree(answer);
      String message = json.path("message").asText();
      int httpsPort = json.path("https_port").asInt();
      return refusal
          + (message.isEmpty() ? "" : ": " + message)
          + (httpsPort == 0 ? "" : " (HTTPS is at port " + httpsPort + ")");
    } catch (IOException notJson) {
      return refusal;
    }
  }
}
