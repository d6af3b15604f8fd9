package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.config.Endpoint;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.operation.Access;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpSite;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Every kind of error on every route: Herald's own have one format, and the others keep NSQ's. */
class ErrorFormatTest {
  private static final byte[] NO_BODY = new byte[0];
  private static final List<Case> CASES = new ArrayList<>();

  private static Callers callers;
  private static TestNode nsqd;
  private static TestLookup nsqlookupd;

  /** A route; {@code plain} is its port if the node required TLS. */
  private record Case(
      HttpProbe port, HttpProbe plain, String method, String path, Access access, boolean isOwn) {
    Reply send(String query, String... headers) {
      return port.send(method, path + query, NO_BODY, headers);
    }

    @Override
    public String toString() {
      return method + " " + path;
    }
  }

  @BeforeAll
  static void start(@TempDir Path directory) {
    callers =
        new Callers(directory).token("admin", "admin").token("other", "publish", "other").write();
    nsqd = TestNode.start(callers.flags());
    nsqlookupd = TestLookup.start(callers.flags());
    add(nsqd.probe(), nsqd.routes.routes());
    add(nsqlookupd.probe(), nsqlookupd.routes);
  }

  private static void add(HttpProbe port, RouteTable table) {
    HttpSite rejecting = table.requiringTls(() -> 4152);
    Endpoint any = new Endpoint("127.0.0.1", 0);
    HttpProbe plain =
        new HttpProbe(nsqd.server.bind(any, rejecting).toCompletableFuture().join().port());
    table
        .accessByRoute()
        .forEach(
            (route, access) -> {
              String[] words = route.replace(":", "log_level").split(" ", 2);
              CASES.add(new Case(port, plain, words[0], words[1], access, table.isOwn(words[1])));
            });
  }

  @AfterAll
  static void stop() {
    nsqd.close();
    nsqlookupd.close();
  }

  /** {@link OtlpRouteTest} covers the format of OTLP. */
  static List<Case> cases() {
    return CASES.stream().filter(each -> !each.path.equals("/v1/logs")).toList();
  }

  @ParameterizedTest
  @MethodSource("cases")
  void theFormatDependsOnlyOnThePath(Case route) throws IOException {
    String admin = callers.header("admin");
    boolean isOwn = route.isOwn;
    expect(route.port.send("PATCH", route.path, NO_BODY, admin), isOwn, "405 METHOD_NOT_ALLOWED");
    expect(route.port.send("PATCH", route.path, NO_BODY), isOwn, "401 UNAUTHORIZED");
    expect(route.plain.send(route.method, route.path, NO_BODY), isOwn, "403 TLS_REQUIRED");
    if (route.access != Access.OPEN) {
      expect(route.send(""), isOwn, "401 UNAUTHORIZED");
      expect(route.send("?cluster=true"), true, "401 UNAUTHORIZED");
    }
    if (route.access != Access.OPEN && route.access != Access.KNOWN) {
      expect(route.send("?topic=t", callers.header("other")), isOwn, "403 FORBIDDEN");
    }
    if (isOwn) {
      expect(route.send("?topic=%zz", admin), true, "400 INVALID_REQUEST");
      expect(route.send("?topic=t;", admin), true, "400 INVALID_REQUEST");
      expect(route.send("", admin, "Content-Length: x"), true, "400 INVALID_REQUEST");
    }
  }

  @Test
  void aBodyThatIsTooLargeIsReportedInHeraldsFormat() throws IOException {
    for (String target : List.of("/topic/apply?topic=t", "/channel/finish?topic=t&channel=c")) {
      Reply reply = nsqd.probe().send("POST", target, new byte[70_000], callers.header("admin"));
      expect(reply, true, "413 BODY_TOO_BIG");
    }
  }

  @Test
  void anUnknownPathHasNsqsFormatUnlessItIsAmongHeraldsPaths() throws IOException {
    String admin = callers.header("admin");
    expect(nsqd.probe().send("GET", "/message/none", NO_BODY, admin), true, "404 NOT_FOUND");
    expect(nsqlookupd.probe().send("GET", "/cluster/none", NO_BODY, admin), true, "404 NOT_FOUND");
    expect(nsqd.probe().send("GET", "/topic/none", NO_BODY, admin), false, "404 NOT_FOUND");
  }

  @Test
  void anUnknownMethodIsReportedInBothFormats() {
    assertThat(nsqd.probe().send("FETCH", "/audit", NO_BODY).text())
        .isEqualTo("{\"code\":\"METHOD_NOT_ALLOWED\",\"message\":\"METHOD_NOT_ALLOWED\"}");
  }

  private static void expect(Reply reply, boolean isOwn, String expected) throws IOException {
    JsonNode body = HeraldJson.MAPPER.readTree(new String(reply.body(), UTF_8));
    assertThat(reply.code() + " " + body.path(isOwn ? "code" : "message").asText())
        .as(reply.text())
        .isEqualTo(expected);
    if (isOwn) {
      assertThat(body.path("message").asText()).as("a sentence").contains(" ");
      assertThat(reply.headers().keySet()).noneMatch(name -> name.startsWith("x-"));
    } else {
      assertThat(body.has("code")).as(reply.text()).isFalse();
    }
  }
}
