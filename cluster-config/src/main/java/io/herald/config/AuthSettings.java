package io.herald.config;

import static io.herald.config.ValueType.DURATION;

import java.time.Duration;
import java.util.List;

/** Settings for the auth servers that the AUTH command queries. */
public record AuthSettings(
    List<String> authHttpAddress,
    RequestMethod authHttpRequestMethod,
    Duration httpClientConnectTimeout,
    Duration httpClientRequestTimeout) {
  private static final Duration HOUR = Duration.ofHours(1);

  static final Setting<List<String>> AUTH_HTTP_ADDRESS =
      Setting.ofNsqd("auth-http-address", ValueType.listOf(ValueType.SERVER), List.<String>of())
          .describedAs(
              "Auth server as host:port or URL; may be repeated. If set, clients must"
                  + " send AUTH before they publish or subscribe.");

  static final Setting<RequestMethod> AUTH_HTTP_REQUEST_METHOD =
      Setting.ofNsqd(
              "auth-http-request-method", ValueType.words(RequestMethod.class), RequestMethod.GET)
          .describedAs(
              "HTTP method for requests to auth servers: get sends a query string, post"
                  + " sends a JSON body.");

  static final Setting<Duration> HTTP_CLIENT_CONNECT_TIMEOUT =
      Setting.ofNsqd("http-client-connect-timeout", DURATION, Duration.ofSeconds(2))
          .within(Duration.ofMillis(1), HOUR)
          .describedAs("Timeout for connecting to an auth server.");

  static final Setting<Duration> HTTP_CLIENT_REQUEST_TIMEOUT =
      Setting.ofNsqd("http-client-request-timeout", DURATION, Duration.ofSeconds(5))
          .within(Duration.ofMillis(1), HOUR)
          .describedAs(
              "Timeout for a complete response from an auth server, or from an nsqlookupd"
                  + " that is queried for a new topic's channels.");

  public AuthSettings {
    authHttpAddress = List.copyOf(authHttpAddress);
  }

  /** Whether clients must AUTH before they publish or subscribe. */
  public boolean isEnabled() {
    return !authHttpAddress.isEmpty();
  }

  /** HTTP method of a request to an auth server. */
  public enum RequestMethod {
    /** Sends the secret and client details in the query string. */
    GET,
    /** Sends them in a JSON body. */
    POST
  }
}
