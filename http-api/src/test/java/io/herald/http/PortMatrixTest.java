package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.auth.Authenticator;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.ServerTls;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.config.AuthSettings.Auth;
import io.herald.config.Endpoint;
import io.herald.config.SettingException;
import io.herald.config.Settings;
import io.herald.config.TlsSettings.ClientAuthPolicy;
import io.herald.config.TlsSettings.Required;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpListener;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpPort.Requirements;
import io.herald.http.server.HttpPort.Scheme;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpServer;
import io.herald.http.server.HttpSite;
import io.herald.testkit.Await;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** The requirements of each HTTP port, for every valid combination of settings. */
class PortMatrixTest {
  private static final String MATRIX = "/port-matrix.csv";
  private static final int OK = 200;

  /** Ports with the same requirements are served the same way, so only one of them is tested. */
  private static final Set<Requirements> TRIED = new HashSet<>();

  @TempDir private static Path directory;
  private static Tls tls;
  private static Callers callers;
  private static TestLookup nsqlookupd;
  private static HttpProbe.Sockets anonymous;
  private static HttpProbe.Sockets untrusted;
  private static HttpProbe.Sockets caller;

  @BeforeAll
  static void start() {
    tls = new Tls(directory, KeyKind.EC_P256);
    callers = new Callers(directory).token("ops", "admin").line("app cn:app admin *").write();
    nsqlookupd = TestLookup.start();
    anonymous = client(tls.authority.clientContext());
    untrusted =
        client(
            tls.authority.clientContext(
                TestCertificates.create("another CA").issue("app", KeyKind.EC_P256)));
    caller = client(tls.authority.clientContext(tls.client("app")));
  }

  private static HttpProbe.Sockets client(SSLContext context) {
    return new TlsSockets(context, List.of("TLSv1.2")); // TLS 1.3 rejects certificates later
  }

  @AfterAll
  static void stop() {
    nsqlookupd.close();
  }

  /**
   * Columns: whether there is a certificate and who must use TLS; which certificates clients must
   * present; how HTTP callers authenticate; whether NSQ clients must AUTH; the expected
   * requirements.
   */
  @ParameterizedTest(name = "TLS {0} {1}, --auth={2}, AUTH {3}")
  @CsvFileSource(resources = MATRIX, delimiter = '|', numLinesToSkip = 1, emptyValue = "")
  void aPortHasTheExpectedRequirements(
      String required,
      String certificates,
      String httpAuth,
      String auth,
      String nsqd,
      String nsqdTls,
      String lookup,
      String console)
      throws Exception {
    Settings settings =
        settings(required, certificates == null ? "" : certificates, httpAuth, !auth.equals("no"));
    assertThat(Stream.of(HttpPort.values()).map(port -> words(port.requirements(settings))))
        .containsExactly(nsqd, nsqdTls, lookup, console);
    for (HttpPort port : HttpPort.values()) {
      Requirements demands = port.requirements(settings);
      if (demands.isOpen() && TRIED.add(demands)) {
        tryOut(demands, settings);
      }
    }
  }

  @Test
  void everyCombinationIsInTheMatrix() throws Exception {
    Set<String> listed = new TreeSet<>();
    try (InputStream in = PortMatrixTest.class.getResourceAsStream(MATRIX)) {
      new String(in.readAllBytes(), UTF_8)
          .lines()
          .skip(1)
          .map(line -> String.join("|", Arrays.copyOf(line.split("\\|", -1), 4)))
          .flatMap(row -> Stream.of(row.replace("|any", "|no"), row.replace("|any", "|yes")))
          .forEach(listed::add);
    }
    Set<String> possible = new TreeSet<>();
    for (String required : List.of("off", "offered", "tcp-https", "required")) {
      for (ClientAuthPolicy certificates : ClientAuthPolicy.values()) {
        for (Auth httpAuth : Auth.values()) {
          for (boolean auth : new boolean[] {false, true}) {
            try {
              possible.add(
                  key(settings(required, certificates.toString(), httpAuth.toString(), auth)));
            } catch (SettingException rejected) {
              // no node starts with these
            }
          }
        }
      }
    }
    assertThat(listed).isEqualTo(possible);
  }

  private static String key(Settings settings) {
    Required required = settings.tls().tlsRequired();
    String tls =
        !settings.tls().isEnabled()
            ? "off"
            : required == Required.FALSE
                ? "offered"
                : required == Required.TRUE ? "required" : required.toString();
    return "%s|%s|%s|%s"
        .formatted(
            tls,
            settings.tls().tlsClientAuthPolicy(),
            settings.auth().auth().toString().toLowerCase(Locale.ROOT),
            settings.auth().hasServers() ? "yes" : "no");
  }

  private static Settings settings(
      String required, String certificates, String httpAuth, boolean auth) {
    List<String> flags = new ArrayList<>();
    if (!required.equals("off")) {
      flags.addAll(List.of(tls.flags("--tls-root-ca-file=" + directory.resolve("ca.pem"))));
    }
    if (required.equals("required") || required.equals("tcp-https")) {
      flags.add("--tls-required=" + required.replace("required", "true"));
    }
    flags.add("--tls-client-auth-policy=" + certificates);
    flags.add("--auth=" + httpAuth);
    flags.add("--auth-file=" + (httpAuth.equalsIgnoreCase("none") ? "" : callers.file()));
    flags.add("--auth-http-address=" + (auth ? "127.0.0.1:1" : ""));
    return Settings.ofFlags(flags.toArray(String[]::new));
  }

  private static String words(Requirements demands) {
    boolean isHttp = demands.scheme() == Scheme.HTTP;
    if (isHttp && demands.callers() == Auth.CERTIFICATE) {
      return "probes only"; // there is no certificate without TLS
    }
    String certificate =
        switch (demands.certificate()) {
          case NONE -> "";
          case REQUIRE -> " + any certificate";
          case REQUIRE_VERIFY -> " + certificate";
        };
    String callers =
        switch (demands.callers()) {
          case NONE -> "";
          case TOKEN -> " + token";
          case CERTIFICATE -> " of a caller";
        };
    return switch (demands.scheme()) {
      case HTTP, HTTPS -> demands.scheme() + certificate + callers;
      case HTTP_OR_HTTPS -> "HTTP or HTTPS" + certificate + callers;
      case HTTPS_TO_AUTHENTICATE -> "HTTPS except probes" + certificate + callers;
      case HTTPS_TO_CHANGE -> "HTTPS to change" + certificate + callers;
      case HTTPS_ELSEWHERE -> "use 4152";
      case CLOSED -> "closed";
    };
  }

  /** Opens such a port and connects with insufficient and sufficient credentials. */
  private static void tryOut(Requirements demands, Settings settings) throws Exception {
    HttpRuntime runtime = HttpRuntime.of(nsqlookupd.system);
    ServerTls certificates =
        settings.tls().isEnabled() ? ServerTls.start(settings.tls(), new CertificateWatch()) : null;
    HttpGate gate =
        HttpGate.of(
            nsqlookupd.system,
            settings,
            Authenticator.of(settings, ClientTls.watched(settings.tls(), new CertificateWatch())),
            () -> 4152);
    LookupRoutes routes =
        new LookupRoutes(
            runtime,
            gate.forLookups(demands.scheme(), () -> 4161, nsqlookupd.lookup::hasNsqdAt),
            nsqlookupd.lookup,
            nsqlookupd.status);
    HttpSite site =
        demands.scheme() == Scheme.HTTPS_ELSEWHERE ? routes.requiringTls(() -> 4152) : routes;
    HttpListener listener =
        new HttpServer(runtime, settings, new ConnectionCounters(new Rejections()))
            .bind(
                Port.LOOKUP_HTTP,
                new Endpoint("127.0.0.1", 0),
                demands.scheme(),
                () -> certificates.newEngine(),
                site)
            .toCompletableFuture()
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    try {
      tryOut(demands, listener.port(), "GET", "/topics");
      tryOut(demands, listener.port(), "POST", "/topic/create?topic=t");
      assertThat(ask(listener.port(), Socket::new, "GET", "/ping", "X-Token: none") == OK)
          .as("%s: a probe without TLS", demands)
          .isEqualTo(demands.scheme() == Scheme.HTTP || demands.scheme().acceptsBoth());
    } finally {
      listener.unbind();
      if (certificates != null) {
        certificates.close();
      }
    }
  }

  private static void tryOut(Requirements demands, int port, String method, String target) {
    boolean speaksTls = demands.scheme().acceptsTls();
    boolean isPlainEnough =
        (demands.scheme() == Scheme.HTTP && demands.callers() != Auth.CERTIFICATE)
            || demands.scheme() == Scheme.HTTP_OR_HTTPS
            || (demands.scheme() == Scheme.HTTPS_TO_CHANGE && method.equals("GET"));
    String request = demands + ": " + method;
    String token = callers.header("ops");

    assertThat(ask(port, Socket::new, method, target, token) == OK)
        .as("%s without TLS", request)
        .isEqualTo(isPlainEnough);
    assertThat(ask(port, anonymous, method, target, token) == OK)
        .as("%s without a certificate", request)
        .isEqualTo(speaksTls && demands.certificate() == ClientAuthPolicy.NONE);
    assertThat(ask(port, untrusted, method, target, token) == OK)
        .as("%s with a certificate of another authority", request)
        .isEqualTo(speaksTls && demands.certificate() != ClientAuthPolicy.REQUIRE_VERIFY);
    assertThat(ask(port, caller, method, target, token) == OK)
        .as("%s with everything", request)
        .isEqualTo(speaksTls);
    if (demands.callers() == Auth.TOKEN && (speaksTls || isPlainEnough)) {
      assertThat(ask(port, speaksTls ? caller : Socket::new, method, target, "X-Token: none"))
          .as("%s without a token", request)
          .isEqualTo(401);
    }
  }

  /** The response status; 0 if there is no response. */
  private static int ask(
      int port, HttpProbe.Sockets client, String method, String target, String header) {
    try {
      return new HttpProbe(port, client).send(method, target, new byte[0], header).code();
    } catch (UncheckedIOException | AssertionError rejected) {
      return 0;
    }
  }
}
