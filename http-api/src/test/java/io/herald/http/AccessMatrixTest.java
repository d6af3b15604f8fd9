package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.LogLevel;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.operation.Access;
import io.herald.http.route.RouteTable;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.aggregator.ArgumentsAccessor;
import org.junit.jupiter.params.provider.CsvFileSource;

/** Every route of both sites, and who may use it. */
@Isolated("changes the log level of the JVM")
class AccessMatrixTest {
  private static final String MATRIX = "/access-matrix.csv";
  private static final int PAGE_COLUMN = 9;
  private static final int GUEST_COLUMN = 12;
  private static final Set<String> PROBES = Set.of("/ping", "/ready", "/alive");

  private static Callers callers;
  private static Path adminToken;
  private static TestNode nsqd;
  private static TestLookup nsqlookupd;
  private static TestNode openNsqd;
  private static TestLookup openNsqlookupd;

  @BeforeAll
  static void start(@TempDir Path directory) {
    callers =
        new Callers(directory)
            .token("publisher", "publish")
            .token("reader", "read")
            .token("monitor", "monitor")
            .token("consumer", "consume")
            .token("admin", "admin")
            .token("limited", "publish,read,admin", "own")
            .write();
    nsqd = TestNode.start(callers.flags());
    nsqlookupd = TestLookup.start(callers.flags());
    adminToken = directory.resolve("admin-token");
    openNsqd = TestNode.start("--admin-token-file=" + adminToken);
    openNsqlookupd = TestLookup.start("--admin-token-file=" + adminToken);
  }

  @AfterAll
  static void stop() {
    nsqd.close();
    nsqlookupd.close();
    openNsqd.close();
    openNsqlookupd.close();
    LogLevels.set(LogLevel.INFO);
  }

  /**
   * Columns: site, method, target; the result for an unrestricted publisher, reader and
   * administrator; the result for a caller with all roles that is limited to the topic {@code own}
   * and requests that topic, another topic, or none; the result of a cross-site request; and the
   * result for an unrestricted consumer and monitor. The last column is for the test below.
   */
  @ParameterizedTest(name = "{0} {1} {2}")
  @CsvFileSource(resources = MATRIX, delimiter = '|')
  void aRouteRequiresItsRole(
      String site,
      String method,
      String target,
      String publisher,
      String reader,
      String admin,
      String own,
      String other,
      String none,
      String page,
      String consumer,
      String monitor) {
    String ownTopic = target.replace("TOPIC", "own");

    String unknown = PROBES.contains(target) ? "ok" : "401";
    assertThat(ask(site, method, ownTopic)).isEqualTo(unknown);
    assertThat(ask(site, method, ownTopic, callers.header("unknown"))).isEqualTo(unknown);
    assertThat(askAs("publisher", site, method, ownTopic)).as("publisher").isEqualTo(publisher);
    assertThat(askAs("reader", site, method, ownTopic)).as("reader").isEqualTo(reader);
    assertThat(askAs("consumer", site, method, ownTopic)).as("consumer").isEqualTo(consumer);
    assertThat(askAs("monitor", site, method, ownTopic)).as("monitor").isEqualTo(monitor);
    assertThat(askAs("admin", site, method, ownTopic)).as("admin").isEqualTo(admin);
    assertThat(askAs("limited", site, method, ownTopic)).as("own topic").isEqualTo(own);
    assertThat(askAs("limited", site, method, target.replace("TOPIC", "other")))
        .as("another topic")
        .isEqualTo(other);
    for (String twice : List.of("own&topic=other", "other&topic=own", "own&%74opic=other")) {
      assertThat(askAs("limited", site, method, target.replace("TOPIC", twice)))
          .as(twice)
          .isEqualTo(other);
    }
    assertThat(
            askAs(
                "limited",
                site,
                method,
                target.replace("topic=TOPIC&", "").replaceAll("[?&]topic=TOPIC", "")))
        .as("no topic")
        .isEqualTo(none);
  }

  /**
   * The cross-site request goes to a node without authentication. Only links to cheap routes that
   * change nothing may succeed.
   */
  @ParameterizedTest(name = "{0} {1} {2}")
  @CsvFileSource(resources = MATRIX, delimiter = '|')
  void anotherSiteCanOnlyLinkToCheapQueries(ArgumentsAccessor row) {
    String method = row.getString(1);
    String target = row.getString(2).replace("TOPIC", "own");
    String expected = row.getString(PAGE_COLUMN);
    HttpProbe probe = row.getString(0).equals("nsqd") ? openNsqd.probe() : openNsqlookupd.probe();
    Reply link = probe.send(method, target, new byte[0], "Sec-Fetch-Site: cross-site");
    assertThat(link.code() == 403).isEqualTo(expected.equals("403"));
    assertThat(probe.send(method, target, new byte[0], "Origin: http://evil.example").text())
        .contains("\"code\":\"FOREIGN_ORIGIN\"");
    assertThat(method.equals("GET") || expected.equals("403")).isTrue();
  }

  /** Without any flag, a request that is not from this machine is a guest's. */
  @ParameterizedTest(name = "{0} {1} {2}")
  @CsvFileSource(resources = MATRIX, delimiter = '|')
  void byDefaultOnlyWhatNsqOffersIsOpenToOthers(ArgumentsAccessor row) throws IOException {
    String method = row.getString(1);
    String target = row.getString(2).replace("TOPIC", "own");
    String expected = row.getString(GUEST_COLUMN);
    HttpProbe probe = row.getString(0).equals("nsqd") ? openNsqd.probe() : openNsqlookupd.probe();
    String relayed = "X-Forwarded-For: 192.0.2.1";
    byte[] body = method.equals("GET") ? new byte[0] : "info".getBytes(UTF_8);

    Reply guest = probe.send(method, target, body, relayed);
    if (expected.equals("ok")) {
      assertThat(guest.code()).isNotIn(401, 403);
      return;
    }
    assertThat(expected).isEqualTo("401");
    assertThat(guest.code()).isEqualTo(401);
    assertThat(guest.text()).contains("ADMIN_TOKEN_REQUIRED", adminToken.toString());
    assertThat(probe.send(method, target, body, relayed, callers.header("admin")).code())
        .as("another token")
        .isEqualTo(401);
    String token = "Authorization: Bearer " + Files.readString(adminToken).strip();
    assertThat(probe.send(method, target, body, relayed, token).code()).isNotIn(401, 403);
    assertThat(probe.send(method, target, body).code()).as("loopback").isNotIn(401, 403);
  }

  @Test
  void everyRouteIsInTheMatrix() throws IOException {
    assertThat(inMatrix("nsqd")).isEqualTo(routes(nsqd.routes.routes()));
    assertThat(inMatrix("nsqlookupd")).isEqualTo(routes(nsqlookupd.routes));
  }

  /** Publishers discover nodes here, but must not see topic names. */
  @Test
  void nodesAreListedWithTheTopicsThatTheCallerMayRead() {
    nsqlookupd.lookup.announce(new ProducerInfo("b1:1", "h1", "b1", 1, 2, "1.3.0", "", ""));
    nsqlookupd.lookup.registerOwn(Registration.of(new TopicName("own")));
    nsqlookupd.lookup.registerOwn(Registration.of(new TopicName("secret")));
    Await.until(
        "both topics are listed",
        () -> topicsOfNodes("reader"),
        topics -> topics.equals("\"tombstones\":[false,false],\"topics\":[\"own\",\"secret\"]"));
    assertThat(topicsOfNodes("limited")).isEqualTo("\"tombstones\":[false],\"topics\":[\"own\"]");
    assertThat(topicsOfNodes("publisher")).isEqualTo("\"tombstones\":[],\"topics\":[]");
  }

  private static String topicsOfNodes(String caller) {
    String nodes =
        nsqlookupd.probe().send("GET", "/nodes", new byte[0], callers.header(caller)).text();
    return nodes.replaceAll(".*(\"tombstones.*])}]}", "$1");
  }

  private static Set<String> routes(RouteTable table) {
    SortedMap<String, Access> all = table.accessByRoute();
    assertThat(all).doesNotContainValue(null).hasSizeGreaterThan(20);
    return new TreeSet<>(all.keySet());
  }

  private static Set<String> inMatrix(String site) throws IOException {
    try (InputStream in = AccessMatrixTest.class.getResourceAsStream(MATRIX)) {
      List<String> lines = new String(in.readAllBytes(), UTF_8).lines().toList();
      Set<String> routes = new TreeSet<>();
      for (String line : lines) {
        String[] columns = line.split("\\|", -1);
        if (columns[0].equals(site)) {
          String path = columns[2].replaceAll("\\?.*", "");
          routes.add(columns[1] + " " + path.replaceAll("(/config/).*", "$1:"));
        }
      }
      return routes;
    }
  }

  private static String askAs(String name, String site, String method, String target) {
    return ask(site, method, target, callers.header(name));
  }

  private static String ask(String site, String method, String target, String... headers) {
    HttpProbe probe = site.equals("nsqd") ? nsqd.probe() : nsqlookupd.probe();
    byte[] body = method.equals("GET") ? new byte[0] : "info".getBytes(UTF_8);
    Reply reply = probe.send(method, target, body, headers);
    int code = reply.code();
    if (code == 401 && headers.length == 0) {
      assertRejected(reply, "UNAUTHORIZED", "the request needs a token");
      assertThat(reply.headers()).containsEntry("www-authenticate", "Bearer realm=\"herald\"");
    } else if (code == 401) {
      assertRejected(reply, "INVALID_TOKEN", "the token is invalid");
      assertThat(reply.headers().get("www-authenticate")).endsWith("error=\"invalid_token\"");
    } else if (code == 403) {
      assertRejected(reply, "FORBIDDEN", "this caller lacks the required role");
    }
    return code == 401 || code == 403 ? Integer.toString(code) : "ok";
  }

  /** Accepts the error formats of OTLP, nsqd and Herald. */
  private static void assertRejected(Reply reply, String code, String sentence) {
    String own = "{\"code\":\"" + code + "\",\"message\":\"" + sentence;
    assertThat(reply.text())
        .satisfiesAnyOf(
            otlp -> assertThat(otlp).startsWith("{\"message\":\"" + code + ": " + sentence),
            text -> assertThat(text).isEqualTo("{\"message\":\"" + code + "\"}"),
            text -> assertThat(text).startsWith(own));
  }
}
