package io.herald.client;

import static io.herald.client.ClientSettings.AUTH_SECRET;
import static io.herald.client.ClientSettings.LOOKUPD_POLL_TIMEOUT;
import static io.herald.client.ClientSettings.TLS_INSECURE_SKIP_VERIFY;
import static io.herald.client.ClientSettings.TLS_V1;
import static io.herald.client.ClientSettings.USER_AGENT;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.common.http.UrlDialer;
import io.herald.common.text.Printable;
import io.herald.protocol.name.ServerAddress;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.UnknownHostException;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;

/**
 * Queries one nsqlookupd or Herald node for topics and brokers, using the nsqlookupd HTTP API. The
 * TLS settings apply to {@code https://} addresses regardless of {@code tls_v1}. Other addresses
 * use plain HTTP, because nsqlookupd has no TLS, and get no secret if {@code tls_v1} is set.
 */
public final class Lookup {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final int REASON_BYTES_MAX = 500;
  private static final String PORTS =
      "; check the port: the defaults are 4161 for lookups and 4151 for a broker's HTTP API";

  /** Matches an error from a Herald-specific endpoint, as formatted by {@link #reason}. */
  private static final Pattern REJECTION =
      Pattern.compile(": \\{\"code\":\"(\\w+)\",\"message\":\"(.*)\"}");

  /** The JDK's error messages for a server that closes the connection without responding. */
  private static final Pattern HUNG_UP =
      Pattern.compile(
          "Unexpected end of file.*|Error writing to server|Connection reset.*|Broken pipe.*");

  private static final String WITHOUT_NSQDS = "nsqds=false";
  private static final Pattern HTTPS_PORT = Pattern.compile("\"https_port\": ?([1-9][0-9]*)");

  private final URI address;
  private final ClientSettings settings;

  /**
   * Creates a client; nothing is sent yet.
   *
   * @param address host:port, or a URL
   * @throws IllegalArgumentException if it is neither
   */
  public Lookup(String address, ClientSettings settings) {
    this.address = URI.create(checkedAddress(address));
    this.settings = settings;
  }

  /**
   * Validates a user-supplied address and returns it as a URL.
   *
   * @throws IllegalArgumentException if it is neither host:port nor a URL
   */
  static String checkedAddress(String address) {
    String url = address.contains("://") ? address : "http://" + address;
    try {
      URI parsed = new URI(url);
      if (parsed.getRawAuthority() != null && parsed.getScheme().matches("https?")) {
        return url;
      }
    } catch (URISyntaxException e) {
      // rejected below, like any other invalid URL
    }
    throw new IllegalArgumentException(
        address + " must be host:port, or a URL with http:// or https://");
  }

  /**
   * Returns an address at which a Herald node lists only the nodes of its cluster, and not the
   * nsqds that are registered with it.
   *
   * @param url the node's URL, without a query
   */
  public static String withoutNsqds(String url) {
    return url + "?" + WITHOUT_NSQDS;
  }

  /** The names of all topics, excluding invalid names. */
  public Set<String> topics() throws IOException {
    Set<String> topics = new TreeSet<>();
    ask("/topics").path("topics").forEach(topic -> topics.add(topic.asText()));
    topics.removeIf(topic -> !TopicName.isValid(topic));
    return topics;
  }

  /** The TCP addresses (host:port) of the brokers that host a topic. */
  public Set<String> brokersOf(String topic) throws IOException {
    return brokers(topic, "tcp_port");
  }

  /** The HTTP addresses (host:port) of the brokers that host a topic. */
  public Set<String> httpAddressesOf(String topic) throws IOException {
    return brokers(topic, "http_port");
  }

  /**
   * The brokers that accept publishes, as host:port, with their topics. nsqlookupd lists every
   * running broker.
   */
  public Map<String, Set<String>> brokersToPublish() throws IOException {
    Map<String, Set<String>> brokers = new TreeMap<>();
    for (JsonNode producer : producers("/nodes?access=w")) {
      Set<String> topics = new HashSet<>();
      for (int n = 0; n < producer.path("topics").size(); n++) {
        if (!producer.path("tombstones").path(n).asBoolean()) {
          topics.add(producer.path("topics").path(n).asText());
        }
      }
      address(producer, "tcp_port").ifPresent(address -> brokers.put(address, topics));
    }
    return brokers;
  }

  private Set<String> brokers(String topic, String port) throws IOException {
    String query =
        "/lookup?topic=" + topic.replace("#", "%23"); // all other characters are URL-safe
    Set<String> brokers = new TreeSet<>();
    for (JsonNode producer : producers(query)) {
      address(producer, port).ifPresent(brokers::add);
    }
    return brokers;
  }

  private JsonNode producers(String query) throws IOException {
    boolean isFiltered = WITHOUT_NSQDS.equals(address.getRawQuery());
    return ask(isFiltered ? query + "&" + WITHOUT_NSQDS : query).path("producers");
  }

  /**
   * A producer's address; empty if it is invalid, since anyone can register arbitrary data with
   * nsqlookupd.
   */
  private static Optional<String> address(JsonNode producer, String portName) {
    String host = producer.path("broadcast_address").asText();
    int port = producer.path(portName).asInt();
    return ServerAddress.isValid(host, port)
        ? Optional.of((host.contains(":") ? "[" + host + "]" : host) + ":" + port)
        : Optional.empty();
  }

  /** Returns the response, which is empty if the lookup has no matching entry. */
  JsonNode ask(String query) throws IOException {
    Optional<HttpURLConnection> http = open("GET", query);
    if (http.isEmpty()) {
      return JSON.createObjectNode();
    }
    try (InputStream answer = http.get().getInputStream()) {
      JsonNode json = JSON.readTree(answer);
      return json.has("data") ? json.path("data") : json; // before NSQ 1.0
    } catch (JsonProcessingException e) {
      throw new IOException("its response to " + query + " is not JSON" + PORTS, e);
    }
  }

  /**
   * Sends a change to a Herald node; returns false if the lookup does not support it.
   *
   * @param subject describes the change in exception messages
   * @throws BrokerRejectedException if the change is invalid or not permitted
   */
  boolean change(String subject, String query, byte[] body) throws IOException {
    HttpURLConnection http = send("POST", query, Optional.of(body));
    int status = http.getResponseCode();
    if (status / 100 == 2) {
      http.getInputStream().close();
      return true;
    }
    String reason = reason(http);
    if (status / 100 == 4 && status != HttpURLConnection.HTTP_NOT_FOUND) {
      Matcher rejection = REJECTION.matcher(reason);
      throw new BrokerRejectedException(
          rejection.matches()
              ? rejection.group(1) + " " + subject + ": " + rejection.group(2)
              : status + " " + subject + reason);
    } else if (status != HttpURLConnection.HTTP_NOT_FOUND) {
      throw new IOException("it returned " + status + " for " + query + reason);
    }
    return false;
  }

  /** Returns a connection with a 200 response; empty if the topic does not exist. */
  Optional<HttpURLConnection> open(String method, String query) throws IOException {
    HttpURLConnection http = send(method, query, Optional.empty());
    int status = http.getResponseCode();
    if (status != HttpURLConnection.HTTP_OK) {
      String reason = reason(http); // reading the body releases the connection
      boolean isNotFound = status == HttpURLConnection.HTTP_NOT_FOUND;
      if (isNotFound && reason.contains("TOPIC_NOT_FOUND")) {
        return Optional.empty();
      }
      String hint = isNotFound ? PORTS : remedy(status, reason);
      throw new IOException("it returned " + status + " for " + query + reason + hint);
    }
    return Optional.of(http);
  }

  /** The fix for a missing token or missing TLS; empty for other errors. */
  private String remedy(int status, String reason) {
    if (reason.contains("TLS_REQUIRED")) {
      Matcher port = HTTPS_PORT.matcher(reason);
      String host = address.getRawAuthority().replaceAll("^.*@|:[0-9]+$", "");
      return "; use https://%s:%s, and name its CA with tls-root-ca-file"
          .formatted(host, port.find() ? port.group(1) : "4152");
    }
    return status == HttpURLConnection.HTTP_UNAUTHORIZED && settings.value(AUTH_SECRET).isEmpty()
        ? "; " + Connection.NO_SECRET
        : "";
  }

  private HttpURLConnection request(HttpURLConnection http, String method, Optional<byte[]> body)
      throws IOException {
    if (http instanceof HttpsURLConnection https && settings.value(TLS_INSECURE_SKIP_VERIFY)) {
      https.setHostnameVerifier((host, session) -> true);
    }
    http.setRequestMethod(method);
    http.setConnectTimeout(settings.millis(LOOKUPD_POLL_TIMEOUT));
    http.setReadTimeout(settings.millis(LOOKUPD_POLL_TIMEOUT));
    http.setRequestProperty("Accept", "application/vnd.nsq; version=1.0");
    http.setRequestProperty("User-Agent", Printable.of(settings.value(USER_AGENT)));
    String secret = withholdsSecret() ? "" : settings.value(AUTH_SECRET).value();
    if (secret.lines().count() == 1) { // the JDK would quote any other in an exception
      http.setRequestProperty("Authorization", "Bearer " + secret.strip());
    }
    http.setDoOutput(body.isPresent());
    if (body.isPresent() && body.get().length > 0) {
      http.getOutputStream().write(body.get());
    }
    var unused = http.getResponseCode();
    return http;
  }

  private boolean withholdsSecret() {
    return settings.value(TLS_V1) && !address.getScheme().equals("https");
  }

  /** The error reported by the lookup, such as UNAUTHORIZED. */
  private String reason(HttpURLConnection http) throws IOException {
    try (InputStream answer = http.getErrorStream()) {
      if (http.getResponseCode() == HttpURLConnection.HTTP_UNAUTHORIZED && withholdsSecret()) {
        return ": with TLS, the token is not sent over plain HTTP; use https://"
            + address.getRawAuthority();
      }
      return answer == null
          ? ""
          : ": " + Printable.of(new String(answer.readNBytes(REASON_BYTES_MAX), UTF_8).strip());
    }
  }

  /**
   * Sends a request and awaits the status. On failure, replaces the JDK's unhelpful error message,
   * which is just a hostname or a socket state.
   */
  private HttpURLConnection send(String method, String query, Optional<byte[]> body)
      throws IOException {
    URL url = address.resolve(query).toURL();
    boolean isSecure = url.getProtocol().equals("https");
    SSLSocketFactory tls = isSecure ? TlsFiles.sockets(settings) : null;
    IOException reason = null;
    try {
      HttpURLConnection http = UrlDialer.exchange(url, tls, each -> request(each, method, body));
      if (http.getResponseCode() >= 0) {
        return http;
      }
    } catch (UnknownHostException e) {
      throw new IOException("unknown host", e);
    } catch (IOException e) {
      reason = TlsFiles.explainedForNode(e);
      if (!HUNG_UP.matcher(String.valueOf(reason.getMessage())).matches()) {
        throw reason;
      }
    }
    throw new IOException(
        isSecure
            ? "it closed the connection; it may require a client certificate (tls-cert, tls-key)"
            : "it did not send an HTTP response; check the port, and whether it needs https://",
        reason);
  }

  @Override
  public String toString() {
    return address.toString().replace(withoutNsqds(""), "");
  }
}
