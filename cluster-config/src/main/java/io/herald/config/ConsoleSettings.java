package io.herald.config;

import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT_OR_NONE;
import static io.herald.config.ValueType.SERVER;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;
import static io.herald.config.ValueType.listOf;

import io.herald.common.http.HttpUrl;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The web console. Settings without {@code console} in their names come from nsqadmin. */
public record ConsoleSettings(
    Optional<Endpoint> consoleAddress,
    Duration consoleIdleTimeout,
    Duration consoleLoginTimeout,
    String basePath,
    List<String> adminUser,
    String aclHttpHeader,
    String allowConfigFromCidr,
    String notificationHttpEndpoint,
    String graphiteUrl,
    boolean proxyGraphite) {
  private static final String PATH = "/?([\\w~-][\\w.~-]*(/[\\w~-][\\w.~-]*)*/?)?";
  private static final String URL =
      "an http or https URL, or empty; with https, the host name cannot contain _";

  static final Setting<Optional<Endpoint>> CONSOLE_ADDRESS =
      Setting.of("console-address", ENDPOINT_OR_NONE, Optional.of(Endpoint.allInterfaces(4171)))
          .describedAs(
              "Address of the web console, which also serves the nsqadmin API; empty ="
                  + " disabled. The host defaults to the host of --http-address.");

  static final Setting<Duration> CONSOLE_IDLE_TIMEOUT =
      Setting.of("console-idle-timeout", DURATION, Duration.ofHours(1))
          .within(Duration.ofSeconds(1), Duration.ofDays(365))
          .describedAs("How long a login session lasts while no console page is visible.");

  static final Setting<Duration> CONSOLE_LOGIN_TIMEOUT =
      Setting.of("console-login-timeout", DURATION, Duration.ofHours(12))
          .within(Duration.ofSeconds(1), Duration.ofDays(365))
          .describedAs("Maximum duration of a login session.");

  static final Setting<String> BASE_PATH =
      Setting.of("base-path", TEXT, "/")
          .matching(path -> path.matches(PATH), "a path such as /nsq")
          .describedAs(
              "URL path under which the console is served, for a reverse proxy that also"
                  + " serves other sites.");

  static final Setting<List<String>> ADMIN_USER =
      Setting.of("admin-user", listOf(TEXT), List.of())
          .describedAs(
              "User who is allowed to make changes in the console; may be repeated. If"
                  + " unset, only --auth controls access.");

  static final Setting<String> ACL_HTTP_HEADER =
      Setting.of("acl-http-header", TEXT, "X-Forwarded-User")
          .matching(name -> name.matches("[\\w-]+"), "the name of an HTTP header")
          .describedAs(
              "HTTP header that identifies the user for --admin-user."
                  + " A proxy in front of the console must set it,"
                  + " and the console must be reachable only through that proxy.");

  static final Setting<String> ALLOW_CONFIG_FROM_CIDR =
      Setting.of("allow-config-from-cidr", TEXT, "127.0.0.1/8")
          .matching(
              range -> range.isEmpty() || AddressRange.isValid(range),
              "an address range such as 10.0.0.0/8, or empty")
          .describedAs(
              "CIDR range from which the console accepts /config requests; empty = any address.");

  static final Setting<String> NOTIFICATION_HTTP_ENDPOINT =
      Setting.of("notification-http-endpoint", SERVER, "")
          .matching(ConsoleSettings::isUrlOrEmpty, URL)
          .describedAs(
              "URL to which the console posts a notification of each change, as nsqadmin"
                  + " does; empty = disabled.");

  static final Setting<String> GRAPHITE_URL =
      Setting.of("graphite-url", SERVER, "")
          .matching(ConsoleSettings::isUrlOrEmpty, URL)
          .describedAs(
              "URL of the Graphite server from which the console's /api/graphite reads"
                  + " rates; empty = disabled.");

  static final Setting<Boolean> PROXY_GRAPHITE =
      Setting.of("proxy-graphite", SWITCH, false)
          .describedAs(
              "Proxy the console's /render to Graphite, for browsers that cannot reach"
                  + " Graphite directly.");

  private static boolean isUrlOrEmpty(String text) {
    try {
      return text.isEmpty() || HttpUrl.of(text) != null;
    } catch (IllegalArgumentException rejected) {
      return false;
    }
  }

  /** The base path with a slash at both ends; {@code /} if the console is served at the root. */
  public String root() {
    return ("/" + basePath + "/").replaceAll("/+", "/");
  }
}
