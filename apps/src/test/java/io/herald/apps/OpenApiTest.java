package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.networknt.schema.JsonSchema;
import com.networknt.schema.JsonSchemaFactory;
import com.networknt.schema.SchemaValidatorsConfig;
import com.networknt.schema.SpecVersion;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Calls every operation of a real node, and compares the responses with the description that the
 * node serves. An undocumented field or header fails the test.
 */
class OpenApiTest {
  private static final String CHANNEL = "?topic=t&channel=c";
  private static final JsonSchemaFactory SCHEMAS =
      JsonSchemaFactory.getInstance(SpecVersion.VersionFlag.V202012);

  private final HttpClient http = HttpClient.newHttpClient();
  private final SoftAssertions softly = new SoftAssertions();
  private Port nsqd;
  private Port cluster;
  private Port lookup;

  @Test
  void everyOperationRespondsAsDescribed(@TempDir Path data) throws Exception {
    NodeUnderTest node = new NodeUnderTest(data, "--e2e-processing-latency-percentile=0.5");
    try {
      nsqd = new Port("http://" + node.running().http(), "node");
      cluster = new Port(nsqd.address, "cluster");
      lookup = new Port("http://" + node.running().lookupHttp().orElseThrow(), "node");
      publishAndConsume();
      try (NsqConnection consumer = node.consumer("t", "tcp", 2);
          NsqConnection producer = node.connection()) {
        producer.pub("t", "over TCP".getBytes(UTF_8));
        String id = NodeUnderTest.next(consumer).id();
        cluster.call(200, "POST /channel/requeue?topic=t&channel=tcp&dead=broken&id=" + id, "");
        inspect();
        closeConnections(node);
      }
      for (Port port : List.of(nsqd, lookup)) {
        port.checkRanges();
      }
      callNode();
      callImport();
      callSchedules();
      callLookup();
      change();
      checkReplicatedStoresRecords();
      for (Port port : List.of(nsqd, cluster, lookup)) {
        softly.assertThat(port.uncalled).as("operations without a request in this test").isEmpty();
      }
      softly.assertAll();
    } finally {
      node.stop();
    }
  }

  private void publishAndConsume() throws Exception {
    String declared =
        "{\"channels\":{\"c\":{\"max-attempts\":1},\"tcp\":{\"order-by\":\"key\"}},\"trace-one-in\":1}";
    both("POST /topic/create?topic=t");
    both("POST /topic/apply?topic=t", declared);
    both("POST /pub?topic=t&key=k&once=o&header.tenant=shop", "first");
    nsqd.call(200, "POST /pub?topic=t&once=o&key=k", "duplicate");
    nsqd.call(200, "POST /mpub?topic=t", "a\nb\nc");
    nsqd.call(200, "POST /pub_ext?topic=t&ext=%7B%22a%22:%22b%22%7D", "d");
    nsqd.call(400, "POST /v1/logs", "{}");
    nsqd.call(400, "POST /pub?topic=t", "");
    cluster.call(400, "POST /pub?topic=t", "");
    String receipt =
        nsqd.call(200, "POST /channel/receive" + CHANNEL + "&max=1", "")
            .at("/messages/0/receipt")
            .asText();
    nsqd.call(200, "POST /channel/touch" + CHANNEL, receipt);
    nsqd.call(200, "POST /channel/requeue" + CHANNEL + "&dead=broken", receipt);
    nsqd.call(404, "POST /channel/finish" + CHANNEL, receipt);
    receipt =
        nsqd.call(200, "POST /channel/receive" + CHANNEL + "&max=1", "")
            .at("/messages/0/receipt")
            .asText();
    nsqd.call(200, "POST /channel/finish" + CHANNEL, receipt);
    both("GET /channel/peek" + CHANNEL + "&state=dead");
    for (Port port : List.of(nsqd, cluster)) {
      nsqd.call(200, "POST /pub?topic=t&defer=600000", "later");
      JsonNode deferred =
          Await.until(
              "a deferred message",
              () ->
                  nsqd.call(200, "GET /channel/peek" + CHANNEL + "&state=deferred", "")
                      .at("/messages/0/id"),
              JsonNode::isTextual);
      port.call(200, "POST /channel/cancel" + CHANNEL + "&id=" + deferred.asText(), "");
    }
    both("POST /channel/unblock" + CHANNEL + "&action=retry");
  }

  private void callSchedules() throws Exception {
    String named = "?topic=timed&name=n";
    for (Port port : List.of(nsqd, cluster)) {
      port.call(200, "POST /topic/schedule" + named + "&cron=0+0+1+1+*&zone=Asia/Tokyo", "run");
      port.call(200, "GET /topic/schedule" + named, "");
      port.call(200, "POST /topic/schedule/run" + named, "");
      port.call(200, "POST /topic/schedule/delete" + named, "");
      port.call(404, "POST /topic/schedule/delete" + named, "");
      port.call(200, "POST /message/cancel?topic=timed&key=k", "");
    }
  }

  private void callImport() throws Exception {
    String site = nsqd.call(200, "GET /import/store", "").get("site_id").asText();
    String target = "?topic=imported&channel=c&site_id=" + site;
    String message = "\0\0\0\1" + "\0".repeat(7) + "\1x";
    nsqd.call(404, "POST /import/messages" + target + "&once=1", message);
    nsqd.call(409, "POST /import/declare" + target + "x", "");
    nsqd.call(200, "POST /import/declare" + target, "");
    nsqd.call(200, "GET /import/status?topic=imported", "");
    nsqd.call(200, "POST /message/cancel?topic=imported&key=k", "");
    nsqd.call(200, "GET /import/markers?topic=imported&partition=0&segment=0&event=1", "");
    nsqd.call(404, "GET /import/markers?topic=imported&partition=1", "");
    String undeclared = target.replace("channel=c", "channel=d");
    nsqd.call(404, "POST /import/messages" + undeclared + "&once=1", message);
    nsqd.call(400, "POST /import/messages" + target + "&once=1", message + "y");
    nsqd.call(200, "POST /import/messages" + target + "&once=1", message);
    nsqd.call(400, "POST /import/messages" + target + "&once=2&layout=full", message);
    nsqd.call(400, "POST /import/messages" + target + "&once=2&partition=1", message);
    String full = message + "\0".repeat(12);
    nsqd.call(200, "POST /import/messages" + target + "&once=3&layout=full&partition=0", full);
    String letters = "POST /import/messages?topic=imported&once=2&layout=dead_letters&site_id=";
    nsqd.call(400, letters + site, full);
    nsqd.call(200, "POST /topic/config?topic=imported&limit-bytes=80", "");
    nsqd.call(400, "POST /import/messages" + target + "&once=2", message);
  }

  private void inspect() throws Exception {
    for (JsonNode message : nsqd.call(200, "GET /message/search?topic=t", "").get("messages")) {
      nsqd.call(200, "GET /message/trace?topic=t&id=" + message.get("id").asText(), "");
    }
    String id = nsqd.call(200, "GET /channel/peek" + CHANNEL, "").at("/messages/0/id").asText();
    nsqd.call(404, "GET /message/trace?topic=t&id=0000ffffffffffff", "");
    nsqd.call(200, "GET /message/read?topic=t", "");
    nsqd.call(200, "GET /metrics", "");
    nsqd.call(200, "GET /backup", "");
    nsqd.call(200, "POST /backup", "");
    nsqd.call(404, "POST /backup?after=0000000000000001", "");
    nsqd.call(200, "POST /backup/stored?began=1&interval=5s", "");
    nsqd.call(200, "GET /cluster", "");
    nsqd.call(200, "DELETE /backup/stored", "");
    nsqd.call(200, "GET /stats", "");
    nsqd.call(200, "GET /stats?format=json&topic=none", "");
    for (String request :
        List.of(
            "GET /message/trace?topic=t&id=" + id,
            "GET /message/search?topic=t&contains=first",
            "GET /channel/peek?topic=t&channel=tcp&state=inflight",
            "GET /channel/dead/reasons" + CHANNEL,
            "GET /channel/keys?topic=t&channel=tcp",
            "GET /channel/config" + CHANNEL,
            "GET /topic/config?topic=t",
            "GET /topic/describe?topic=t",
            "GET /topic/undo?topic=t&action=empty",
            "GET /topic/publishers?topic=t",
            "GET /stats?format=json",
            "GET /stats/history?topic=t&points=2",
            "GET /verify",
            "GET /audit",
            "GET /info")) {
      both(request);
    }
    nsqd.call(200, "GET /diagnosis", "");
  }

  private void closeConnections(NodeUnderTest node) throws Exception {
    both("GET /connections?topic=t");
    for (Port port : List.of(nsqd, cluster)) {
      try (NsqConnection client = node.connection()) {
        client.identify("{\"client_id\":\"doomed\"}");
        JsonNode found = nsqd.call(200, "GET /connections?contains=doomed", "");
        String close = "POST /connection/close?id=" + found.at("/connections/0/id").asText();
        port.call(200, close, "");
        port.call(404, close, "");
      }
    }
  }

  private void callNode() throws Exception {
    both("GET /config/max_msg_size");
    both("GET /config/data_path");
    both("PUT /config/nsqlookupd_tcp_addresses", "[]");
    String self = cluster.call(200, "GET /info", "").get("answers").fieldNames().next();
    cluster.call(200, "PUT /config/nsqlookupd_tcp_addresses?node=" + self, "[]");
    nsqd.call(200, "PUT /config/log_level?logger=io.herald.unused", "reset");
    nsqd.call(404, "GET /verify/replicas", "");
    cluster.call(404, "GET /verify/replicas", "");
    nsqd.call(200, "GET /debug/pprof/", "");
    lookup.call(200, "GET /debug/pprof", "");
    nsqd.call(400, "PUT /debug/setblockrate?rate=x", "");
    nsqd.call(200, "POST /debug/freememory", "");
    for (Port port : List.of(nsqd, lookup)) {
      for (String path :
          List.of(
              "ping",
              "ready",
              "alive",
              "openapi.json",
              "debug/pprof/heap",
              "debug/pprof/goroutine")) {
        port.call(200, "GET /" + path, "");
      }
      port.call(400, "GET /debug/pprof/profile?seconds=x", ""); // a recording takes seconds
      port.call(400, "POST /loglevel/set?loglevel=9", ""); // other tests share the log level
    }
  }

  private void callLookup() throws Exception {
    for (String request :
        List.of(
            "POST /topic/apply?topic=t",
            "GET /channels?topic=t",
            "GET /listlookup",
            "GET /debug",
            "GET /info",
            "POST /topic/create?topic=named",
            "POST /channel/create?topic=named&channel=c",
            "POST /topic/tombstone?topic=named&node=a:1",
            "POST /channel/delete?topic=named&channel=c",
            "POST /topic/delete?topic=named")) {
      lookup.call(200, request, "");
    }
    for (Port port : List.of(nsqd, lookup)) {
      for (String path : List.of("lookup?topic=t&metainfo=true", "topics", "nodes", "cluster")) {
        port.call(200, "GET /" + path, "");
      }
      port.call(400, "POST /cluster/drain?until=never", "");
      port.call(200, "POST /cluster/freeze", "");
      port.call(200, "GET /cluster", "");
      port.call(200, "POST /cluster/unfreeze", "");
      port.call(404, "POST /cluster/remove?node=none", "");
      port.call(409, "GET /cluster/removal?disk=1f@a:1", "");
      port.call(409, "POST /cluster/removal/cancel?node=none", "");
      port.call(409, "POST /cluster/recover?lost=none&execute=true", "");
    }
    for (String route : lookup.operations.keySet()) {
      if (!nsqd.operations.containsKey(route)) {
        softly.assertThat(nsqd.send(route, "").statusCode()).as("%s on 4151", route).isIn(301, 404);
      }
    }
  }

  private void change() throws Exception {
    for (Port port : List.of(nsqd, cluster)) {
      for (String early :
          List.of("seek?topic=t&channel=c&to=1h", "create?topic=t&channel=new&from=1h")) {
        JsonNode error = port.call(400, "POST /channel/" + early, "");
        softly.assertThat(error.path("before_retained").asText()).as(early).isEqualTo("time");
      }
    }
    nsqd.call(200, "POST /channel/setoffset" + CHANNEL, "special:-1");
    nsqd.call(200, "POST /channel/create?topic=t&channel=early&from=beginning", "");
    for (String request :
        List.of(
            "POST /channel/redrive" + CHANNEL,
            "POST /channel/replay" + CHANNEL + "&from=beginning&limit=1",
            "POST /channel/seek" + CHANNEL + "&to=beginning",
            "POST /channel/config" + CHANNEL + "&rate-limit=5",
            "POST /topic/skip-lost?topic=t",
            "POST /topic/config?topic=t&ttl=1h",
            "POST /message/trace/enable" + CHANNEL,
            "POST /message/trace/disable?topic=t",
            "POST /topic/partition/expand?topic=t&partition_num=2",
            "POST /channel/create" + CHANNEL)) {
      both(request);
    }
    for (String action : List.of("pause", "unpause", "empty")) {
      both("POST /channel/" + action + CHANNEL);
      both("POST /topic/" + action + "?topic=t");
    }
    nsqd.call(200, "POST /channel/delete" + CHANNEL, "");
    cluster.call(200, "POST /channel/delete?topic=t&channel=early", "");
    nsqd.call(200, "POST /topic/delete?topic=t", "");
    cluster.call(200, "POST /topic/delete?topic=t.c.dead", "");
  }

  /** Covers the responses that only a replicated cluster gives. */
  private void checkReplicatedStoresRecords() {
    var difference = new ReplicaReport.Difference("a:1", "t", 0, "log", 1, 2, 3, 4, "missing");
    nsqd.checkRecord("ReplicaReport", new ReplicaReport(true, List.of("b:1"), List.of(difference)));
    lookup.checkRecord("Replica", new ReplicaSummary(0, "leader", 1, "a:1", 2, 0, 1, true, 0));
    lookup.checkRecord(
        "RemovalProgress",
        new RemovalProgress(1, true, List.of("no space"), Optional.of("1f@a:1")));
    var replica =
        new ClusterLayout.Replica(
            "a:1", ClusterLayout.ReplicaState.ADDING, true, 5, List.of("b:1"));
    var group =
        new ClusterLayout.Group(
            1, true, Optional.empty(), List.of(replica), 9, Optional.of("lost"));
    lookup.checkRecord("RaftGroup", GroupResponse.of(group, List.of("t")));
    lookup.checkRecord(
        "StoreNode",
        new ClusterLayout.Node("a:1", "", ClusterLayout.NodeState.ACTIVE, true, 0, 1, 2));
    var recovered =
        new RecoveryReport.Group(
            1,
            true,
            "a:1",
            RecoveryReport.Source.NONE,
            List.of("t"),
            List.of(new RecoveryReport.Replica("a:1", RecoveryReport.Source.COMPLETE, 9, 1, 2)));
    lookup.checkRecord("RecoveryReport", new RecoveryReport(List.of(recovered), 1));
  }

  private void both(String request) throws Exception {
    both(request, "");
  }

  /** Sends a request without and with {@code cluster=true}. */
  private void both(String request, String body) throws Exception {
    nsqd.call(200, request, body);
    cluster.call(200, request, body);
  }

  /** A port, and its description for one scope. */
  private final class Port {
    final String address;
    final Set<String> uncalled = new TreeSet<>();
    private final boolean isForCluster;
    private final JsonNode document;
    private final Map<String, JsonNode> operations = new TreeMap<>();

    Port(String address, String scope) throws Exception {
      this.address = address;
      this.isForCluster = scope.equals("cluster");
      this.document =
          HeraldJson.MAPPER.readTree(send("GET /openapi.json?scope=" + scope, "").body());
      close(document);
      for (var path : document.get("paths").properties()) {
        for (var method : path.getValue().properties()) {
          operations.put(
              method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey(), method.getValue());
        }
      }
      uncalled.addAll(operations.keySet());
    }

    /** Forbids undeclared fields, which the served description allows for future versions. */
    private static void close(JsonNode schema) {
      schema.forEach(Port::close);
      if (schema.has("properties")) {
        ((ObjectNode) schema).put("additionalProperties", false);
      }
    }

    private HttpResponse<String> send(String request, String body) throws Exception {
      String[] words = request.split(" ", 2);
      return http.send(
          HttpRequest.newBuilder(URI.create(address + words[1]))
              .timeout(Await.scaled(NodeUnderTest.TIMEOUT))
              .method(words[0], BodyPublishers.ofString(body))
              .build(),
          BodyHandlers.ofString());
    }

    /** Sends {@code METHOD TARGET}, checks the response and returns its JSON, if any. */
    JsonNode call(int status, String request, String body) throws Exception {
      String all = request.contains("?") ? "&cluster=true" : "?cluster=true";
      HttpResponse<String> response = send(isForCluster ? request + all : request, body);
      String what = request + (isForCluster ? all : "");
      softly
          .assertThat(response.statusCode())
          .as("%s: %s", what, response.body())
          .isEqualTo(status);
      String route = request.replaceAll("\\?.*", "").replaceAll(" /config/.*", " /config/{option}");
      assertThat(operations).containsKey(route);
      uncalled.remove(route);
      JsonNode operation = operations.get(route);
      JsonNode responses = operation.get("responses");
      JsonNode described = responses.get(responses.has("" + status) ? "" + status : "default");
      checkHeaders(what, operation, described, response);
      String mediaType = response.headers().firstValue("content-type").orElse("").split(";", 2)[0];
      if (!response.body().isEmpty()) {
        softly
            .assertThat(described.path("content").has(mediaType))
            .as("%s: %s", what, mediaType)
            .isTrue();
      }
      if (!mediaType.equals("application/json")) {
        return HeraldJson.MAPPER.missingNode();
      }
      JsonNode json = HeraldJson.MAPPER.readTree(response.body());
      check(what, described.at("/content/application~1json/schema"), json);
      if (status > 400) {
        String code = json.path("code").asText(json.path("message").asText());
        softly.assertThat(described.get("description").asText()).as(what).contains(code);
      }
      return json;
    }

    private void checkHeaders(
        String what, JsonNode operation, JsonNode described, HttpResponse<String> response) {
      List<String> allowed = new ArrayList<>();
      for (var header : described.path("headers").properties()) {
        allowed.add(header.getKey().toLowerCase(Locale.ROOT));
        if (header.getValue().get("required").asBoolean()) {
          softly.assertThat(response.headers().firstValue(header.getKey())).as(what).isPresent();
        }
      }
      if (!isForCluster && !operation.get("x-origin").asText().equals("herald")) {
        allowed.add("x-nsq-content-type");
      }
      softly
          .assertThat(response.headers().map().keySet())
          .as(what)
          .filteredOn(name -> name.matches("(?i)(x|herald)-.*"))
          .allMatch(name -> allowed.contains(name.toLowerCase(Locale.ROOT)));
    }

    void checkRecord(String schema, Record value) {
      check(
          schema,
          document.at("/components/schemas/" + schema),
          HeraldJson.MAPPER.valueToTree(value));
    }

    private void check(String what, JsonNode schema, JsonNode value) {
      ObjectNode root = schema.deepCopy();
      root.putObject("$defs").setAll((ObjectNode) document.at("/components/schemas"));
      JsonSchema validator =
          SCHEMAS.getSchema(
              root.toString().replace("#/components/schemas/", "#/$defs/"),
              SchemaValidatorsConfig.builder().formatAssertionsEnabled(true).build());
      softly.assertThat(validator.validate(value)).as("%s and its description", what).isEmpty();
    }

    /** Checks that the endpoints reject values outside each described range or list of words. */
    void checkRanges() throws Exception {
      for (Map.Entry<String, JsonNode> each : operations.entrySet()) {
        if (each.getValue().get("x-origin").asText().equals("herald")) {
          for (JsonNode parameter : each.getValue().get("parameters")) {
            checkRange(each.getKey(), each.getValue(), parameter);
          }
        }
      }
    }

    private void checkRange(String route, JsonNode operation, JsonNode parameter) throws Exception {
      JsonNode schema = parameter.get("schema");
      List<String> expected = new ArrayList<>(List.of(parameter.get("name").asText() + ": "));
      if (schema.has("maximum")) {
        expected.add("from " + schema.get("minimum") + " to " + schema.get("maximum"));
      } else if (schema.has("enum")) {
        schema.get("enum").forEach(word -> expected.add(word.asText()));
      } else {
        return;
      }
      Map<String, String> valid =
          Map.of("topic", "t", "channel", "c", "to", "end", "id", "0".repeat(16));
      StringBuilder request =
          new StringBuilder(route + "?" + parameter.get("name").asText() + "=-1");
      for (JsonNode other : operation.get("parameters")) {
        String name = other.get("name").asText();
        request.append(other.get("required").asBoolean() ? "&" + name + "=" + valid.get(name) : "");
      }
      String message = call(400, request.toString(), "").path("message").asText();
      softly.assertThat(message).as("%s", request).contains(expected);
    }
  }
}
