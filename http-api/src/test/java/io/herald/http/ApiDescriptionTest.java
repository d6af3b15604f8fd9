package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.operation.Access;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.ApiDescription;
import io.herald.http.route.RouteTable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The description matches the route tables, and decides which parameters are accepted. */
class ApiDescriptionTest {
  private static TestNode nsqd;
  private static TestLookup nsqlookupd;

  @BeforeAll
  static void start() {
    nsqd = TestNode.start();
    nsqlookupd = TestLookup.start();
  }

  @AfterAll
  static void stop() {
    nsqd.close();
    nsqlookupd.close();
  }

  @ParameterizedTest
  @EnumSource
  void exactlyTheRoutesAreDescribedWithTheirRoleAndOrigin(ApiDescription port) {
    Map<String, String> described = new TreeMap<>();
    List<String> ids = new ArrayList<>();
    for (var path : port.openApi(false).get("paths").properties()) {
      for (var method : path.getValue().properties()) {
        JsonNode operation = method.getValue();
        ids.add(operation.get("operationId").asText());
        described.put(
            method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey().replace("{option}", ":"),
            operation.get("x-role").asText()
                + " "
                + operation.get("x-origin").asText().equals("herald"));
      }
    }
    Map<String, String> routed = new TreeMap<>();
    table(port)
        .accessByRoute()
        .forEach(
            (route, access) ->
                routed.put(route, role(access) + " " + table(port).isOwn(route.split(" ", 2)[1])));
    if (port == ApiDescription.NSQD) { // OpenApiTest covers the routes that a whole node relays
      described
          .keySet()
          .removeIf(
              it -> !routed.containsKey(it) && nsqlookupd.routes.accessByRoute().containsKey(it));
    }
    assertThat(described).as("the declared operations").containsExactlyInAnyOrderEntriesOf(routed);
    assertThat(ids).doesNotHaveDuplicates();
  }

  private static String role(Access access) {
    return switch (access) {
      case OPEN -> "none";
      case KNOWN, FIND_TOPIC -> "any";
      case MANAGE_TOPIC, MANAGE_NODE -> "admin";
      case FIND_CHANNELS, MONITOR_ANY, MONITOR_TOPIC, MONITOR_OWN_TOPICS, MONITOR_NODE -> "monitor";
      case READ_TOPIC, READ_NODE, SEARCH_TOPIC, SEARCH_NODE -> "read";
      case PUBLISH -> "publish";
      case CONSUME -> "consume";
      case IMPORT, BACKUP, ADMIN_TOPIC, ADMIN_ANY, ADMIN_NODE -> "admin";
    };
  }

  @ParameterizedTest
  @EnumSource
  void everyOwnEndpointRejectsAnUnknownParameter(ApiDescription port) {
    for (String route : table(port).accessByRoute().keySet()) {
      String[] words = route.split(" ", 2);
      if (table(port).isOwn(words[1])) {
        String names = words[1].equals("/channel/config") ? "&topic=t&channel=c" : "&topic=t";
        Reply reply = probe(port).send(words[0], words[1] + "?shade=red" + names, new byte[0]);
        assertThat(reply.code() + " " + reply.text())
            .as(route)
            .startsWith("400 {\"code\":\"INVALID_ARG\",\"message\":\"shade: unknown ");
      }
    }
  }

  @ParameterizedTest(name = "{1} {2}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          NSQD   | GET  | /channel/peek?topic=t&channel=c&limt=1   | limt: unknown parameter; did you mean limit?
          NSQD   | POST | /channel/seek?topic=t&channel=c&dry-run=true | dry-run: unknown parameter; did you mean dry_run?
          NSQD   | POST | /channel/finish?topic=t&channel=c&dead=x | dead: unknown parameter; this endpoint accepts topic, channel, receipt
          NSQD   | GET  | /topic/describe?topic=t&cluster=1        | cluster: must be true or false
          NSQD   | GET  | /topic/describe?topic=t&node=a:1         | node: requires cluster=true
          NSQD   | POST | /topic/config?topic=t&retention-ag=1h    | retention-ag: unknown setting; did you mean retention-age?
          NSQD   | POST | /topic/config?topic=t&channel=c&ttl=1h   | channel: unknown setting
          NSQD   | POST | /topic/create?topic=t&orderd=true        | orderd: unknown parameter; did you mean ordered?
          NSQD   | POST | /topic/create?topic=t&partitions=8       | partitions: unknown parameter; this endpoint accepts topic, partition_num
          NSQD   | POST | /topic/create?topic=t&ttl=1h             | ttl: unknown parameter
          NSQD   | POST | /channel/create?topic=t&channel=c&form=end | form: unknown parameter; did you mean from?
          NSQD   | POST | /channel/empty?topic=t&channel=c&dry_run=true | dry_run: unknown parameter
          NSQD   | POST | /topic/delete?topic=t&clustr=true        | clustr: unknown parameter; did you mean cluster?
          LOOKUP | POST | /topic/create?topic=t&ordered=true       | ordered: unknown parameter
          LOOKUP | POST | /cluster/drain?untill=empty              | untill: unknown parameter; did you mean until?
          """)
  void aMistakeIsNamed(ApiDescription port, String method, String target, String message)
      throws IOException {
    Reply reply = probe(port).send(method, target, new byte[0]);
    assertThat(reply.code()).as(reply.text()).isEqualTo(400);
    assertThat(HeraldJson.MAPPER.readTree(reply.body()).get("message").asText())
        .startsWith(message);
  }

  @Test
  void nsqsEndpointsIgnoreOtherParameters() {
    assertThat(nsqd.probe().post("/topic/create?topic=u&format=json&_=1&source=web", "").code())
        .isEqualTo(200);
    assertThat(nsqd.probe().get("/stats?formt=json&locale_id=1").code()).isEqualTo(200);
    assertThat(nsqd.probe().get("/ping?a;b").code()).isEqualTo(200);
    String youzans =
        "/topic/create?topic=u&partition_num=2&replicator=2&syncdisk=1&retention=7"
            + "&orderedmulti=true&extend=true&disable_channel_auto_create=false";
    assertThat(nsqlookupd.probe().post(youzans, "").code()).isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource({
    "/pub?topic=t, Herald-At: 17, 400",
    "/mpub?topic=t, Herald-Topic: u, 400",
    "/channel/requeue?topic=t&channel=c, Herald-Delay: 5s, 400",
    "/pub?topic=t, Herald-Key: %zz, 400",
    "/pub?topic=t, Herald-Key: Jos%C3%A9, 200"
  })
  void aHeaderOfHeraldIsNeverIgnored(String target, String header, int status) {
    Reply reply = nsqd.probe().send("POST", target, new byte[] {'x'}, header);
    assertThat(reply.code()).isEqualTo(status);
    assertThat(reply.text()).contains(status == 200 ? "OK" : header.split(":", 2)[0]);
  }

  private static RouteTable table(ApiDescription port) {
    return port == ApiDescription.NSQD ? nsqd.routes.routes() : nsqlookupd.routes;
  }

  private static HttpProbe probe(ApiDescription port) {
    return port == ApiDescription.NSQD ? nsqd.probe() : nsqlookupd.probe();
  }
}
