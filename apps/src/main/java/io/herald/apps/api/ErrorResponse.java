package io.herald.apps.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.tools.pipe.HostPort;
import java.io.IOException;
import java.util.List;

/**
 * Turns a node's HTTP error response into a message for the CLI user. The message names the node
 * only if the error may be specific to that node. It includes the request path only if the response
 * gives no useful explanation.
 */
final class ErrorResponse {
  private static final String PLAIN_TO_HTTPS = "Client sent an HTTP request to an HTTPS server";

  private ErrorResponse() {}

  static NodeException of(HostPort node, RequestTarget target, int status, byte[] body) {
    JsonNode json = json(body);
    String message = json.path("message").asText();
    String code = json.path("code").asText(message); // nsqd's format has the code as its message
    String sentence = json.has("code") ? message : new HttpError(status, message).sentence();
    List<String> topics = target.values("topic");
    List<String> channels = target.values("channel");
    String where = target.values("cluster").isEmpty() ? " on " + node : "";
    int httpsPort = json.path("https_port").asInt();
    String problem;
    if (code.equals("TOPIC_NOT_FOUND") && topics.size() == 1) {
      problem = new Subject(topics.get(0), "").missing() + where;
    } else if (code.equals("CHANNEL_NOT_FOUND") && topics.size() == 1 && channels.size() == 1) {
      problem = new Subject(topics.get(0), channels.get(0)).missing() + where;
    } else if (code.equals("SCHEDULE_NOT_FOUND") && topics.size() == 1) {
      String name = String.join(", ", target.values("name"));
      problem = "topic " + topics.get(0) + " has no schedule " + name + where;
    } else if (code.equals("UNAUTHORIZED")) {
      problem = node + " requires a token; pass it with --token-file=FILE or HERALD_TOKEN_FILE";
    } else if (code.equals("INVALID_TOKEN")) {
      problem =
          node + ": " + sentence + "; check --token-file, or HERALD_TOKEN and HERALD_TOKEN_FILE";
    } else if (status == 400 && new String(body, UTF_8).startsWith(PLAIN_TO_HTTPS)) {
      problem = node + " expects HTTPS; use --server=https://" + node;
    } else if (sentence.isEmpty() || code.matches("NOT_FOUND|METHOD_NOT_ALLOWED")) {
      problem =
          "%s returned %d for %s%s"
              .formatted(
                  node, status, target.operation().path, sentence.isEmpty() ? "" : ": " + sentence);
      problem += status == 404 || status == 405 ? portHint(node) : "";
    } else {
      boolean isAboutRequest = List.of(400, 404, 409, 413).contains(status);
      problem = isAboutRequest ? sentence : node + ": " + sentence;
    }
    return NodeException.ofResponse(
        status,
        code,
        json,
        problem + (httpsPort == 0 ? "" : " (HTTPS is on port " + httpsPort + ")"));
  }

  /**
   * Suggests the port that {@code --server} needs. The last two digits identify a port's role,
   * because {@code --port-offset} is usually a multiple of 100.
   */
  static String portHint(HostPort given) {
    int hundreds = given.port() / 100 * 100;
    return switch (given.port() - hundreds) {
      case 51 -> "";
      case 50, 60, 61, 71 ->
          "; try --server=%s, the node's HTTP port"
              .formatted(new HostPort(given.host(), hundreds + 51));
      default -> "; --server needs the node's HTTP port, which is 4151 by default";
    };
  }

  private static JsonNode json(byte[] body) {
    try {
      return HeraldJson.MAPPER.readTree(body);
    } catch (IOException notJson) {
      return MissingNode.getInstance();
    }
  }
}
