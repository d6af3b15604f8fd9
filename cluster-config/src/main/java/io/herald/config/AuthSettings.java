package io.herald.config;

import static io.herald.config.ValueType.DURATION;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** How clients authenticate: against the callers file, against nsqd's auth servers, or both. */
public record AuthSettings(
    Auth auth,
    String authFile,
    String adminTokenFile,
    boolean adminOpen,
    List<String> authHttpAddress,
    RequestMethod authHttpRequestMethod,
    Duration httpClientConnectTimeout,
    Duration httpClientRequestTimeout) {
  private static final Duration HOUR = Duration.ofHours(1);

  static final Setting<Auth> AUTH =
      Setting.of("auth", ValueType.words(Auth.class), Auth.NONE)
          .describedAs(
              "How clients authenticate, on all ports: with a token, with a client certificate,"
                  + " or not at all, which leaves NSQ's own API open to anyone. NSQ clients send"
                  + " the token as their AUTH secret.");
  static final Setting<String> AUTH_FILE =
      Setting.of("auth-file", ValueType.TEXT, "")
          .describedAs(
              "File that lists the callers for --auth, one per line: name, token hash or"
                  + " certificate subject, roles and topics. Use herald token to edit it.");
  static final Setting<String> ADMIN_TOKEN_FILE =
      Setting.of("admin-token-file", ValueType.TEXT, "")
          .describedAs(
              "File with the token that other machines need to read stored messages, rewind, back"
                  + " up or administer, if there is no --auth. A missing file is created with a"
                  + " new token. Empty = admin-token in the data directory.");
  static final Setting<Boolean> ADMIN_OPEN =
      Setting.of("admin-open", ValueType.SWITCH, false)
          .describedAs(
              "Let anyone who can reach a port read stored messages, rewind, back up and"
                  + " administer, without the admin token.");
  static final Setting<List<String>> AUTH_HTTP_ADDRESS =
      Setting.ofNsqd("auth-http-address", ValueType.listOf(ValueType.SERVER), List.<String>of())
          .describedAs(
              "Auth server as host:port or URL; may be repeated. If set, NSQ clients must send"
                  + " AUTH before they publish or subscribe, and HTTP consumers a bearer token. With --auth, the servers decide"
                  + " about callers that --auth-file does not list, also over HTTP.");
  static final Setting<RequestMethod> AUTH_HTTP_REQUEST_METHOD =
      Setting.ofNsqd(
              "auth-http-request-method", ValueType.words(RequestMethod.class), RequestMethod.GET)
          .describedAs(
              "HTTP method for requests to auth servers: get sends a query string, post"
                  + " sends a JSON body.");

  static final Setting<Duration> HTTP_CLIENT_CONNECT_TIMEOUT =
      Setting.ofNsqd(
              "http-client-connect-timeout",
              DURATION.spelled("0+\\D*|-.*", "1h"),
              Duration.ofSeconds(2))
          .clampedTo(Duration.ofMillis(1), HOUR)
          .describedAs("Timeout for connecting to an auth server.");

  static final Setting<Duration> HTTP_CLIENT_REQUEST_TIMEOUT =
      Setting.ofNsqd(
              "http-client-request-timeout",
              DURATION.spelled("0+\\D*|-.*", "1h"),
              Duration.ofSeconds(5))
          .clampedTo(Duration.ofMillis(1), HOUR)
          .describedAs(
              "Timeout for a complete response from an auth server, or from an nsqlookupd"
                  + " that is queried for a new topic's channels.");

  public AuthSettings {
    authHttpAddress = List.copyOf(authHttpAddress);
  }

  /** The file of {@code --admin-token-file}, if it is set. */
  public Optional<Path> namedAdminTokenFile() {
    return adminTokenFile.isEmpty() ? Optional.empty() : Optional.of(Path.of(adminTokenFile));
  }

  /** Whether any auth server is configured. */
  public boolean hasServers() {
    return !authHttpAddress.isEmpty();
  }

  /** The credential that identifies a client in {@code --auth-file}. */
  public enum Auth {
    /** There is no callers file. */
    NONE,

    /** A token whose hash is listed, as a bearer token or as the secret of AUTH. */
    TOKEN,

    /** A client certificate whose subject is listed. */
    CERTIFICATE
  }

  /** HTTP method of a request to an auth server. */
  public enum RequestMethod {
    /** Sends the secret and client details in the query string. */
    GET,
    /** Sends them in a JSON body. */
    POST
  }
}
