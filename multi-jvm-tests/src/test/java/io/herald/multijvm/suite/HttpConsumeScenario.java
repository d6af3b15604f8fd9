package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpClient.Version;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;

/** Consuming with plain HTTP requests. */
abstract class HttpConsumeScenario extends ClientScenario {
  /** A topic of three partitions with the messages 0 to 9, and its channel. */
  private String filled() throws Exception {
    post("/topic/create?partition_num=3&topic=" + topic);
    post("/channel/create?channel=c&topic=" + topic);
    for (int n = 0; n < 10; n++) {
      post("/pub?topic=" + topic, Integer.toString(n));
    }
    return "?channel=c&topic=" + topic;
  }

  private HttpProbe.Response post(String path) throws Exception {
    return post(path, "");
  }

  private HttpProbe.Response post(String path, String body) throws Exception {
    HttpProbe.Response answer = broker.http().post(path, body);
    assertThat(answer.status()).as("%s: %s", path, answer.text()).isEqualTo(200);
    return answer;
  }

  private List<JsonNode> receive(String query) throws Exception {
    JsonNode messages = post("/channel/receive" + query).json().path("messages");
    return StreamSupport.stream(messages.spliterator(), false).toList();
  }

  private static String receipts(List<JsonNode> messages) {
    return messages.stream()
        .map(each -> each.path("receipt").asText())
        .collect(Collectors.joining(" "));
  }

  private int inFlight(String topic) throws Exception {
    return broker.http().topicStats(topic).at("/channels/0/in_flight_count").asInt();
  }

  @Test
  void everyMessageIsReceivedOnceAndFinished() throws Exception {
    String query = filled();
    Set<String> bodies = new TreeSet<>();
    List<JsonNode> all = new ArrayList<>();
    while (all.size() < 10) {
      List<JsonNode> some = receive(query + "&max=4");
      assertThat(some).hasSizeBetween(1, 4);
      all.addAll(some);
    }
    all.forEach(each -> bodies.add(each.path("body").asText()));
    assertThat(bodies).hasSize(10);
    assertThat(all).allMatch(each -> each.path("attempts").asInt() == 1);
    HttpProbe other = new HttpProbe(broker.leader().http()); // in a cluster, another node
    JsonNode finished = other.post("/channel/finish" + query, receipts(all)).json();
    assertThat(finished.path("done").asInt()).isEqualTo(10);
    assertThat(finished.path("not_in_flight")).isEmpty();
    assertThat(receive(query + "&wait=1s")).isEmpty();
    HttpProbe.Response again = broker.http().post("/channel/finish" + query, receipts(all));
    assertThat(again.status()).isEqualTo(404);
    assertThat(again.json().path("code").asText()).isEqualTo("MESSAGE_NOT_IN_FLIGHT");
    Await.until(
        "no consumer is left",
        () -> broker.http().topicStats(topic).at("/channels/0/client_count").asInt(),
        count -> count == 0);
  }

  @Test
  void eachWorkerIsOneConsumer() throws Exception {
    post("/mpub?topic=" + topic, "a\nb\nc");
    for (int n = 0; n < 3; n++) {
      assertThat(receiveOnNewConnection().get().statusCode()).isEqualTo(200);
    }
    assertThat(channel().path("clients").findValuesAsText("in_flight_count")).containsExactly("3");

    var waiting = Stream.generate(this::receiveOnNewConnection).limit(8).toList();
    Await.until("eight wait", () -> channel().path("client_count").asInt(), count -> count == 8);
    post("/mpub?topic=" + topic, "x\n".repeat(100));
    for (var response : waiting) {
      assertThat(response.get().statusCode()).isEqualTo(200);
    }
    assertThat(receiveOnNewConnection().get().statusCode()).isEqualTo(200);
    assertThat(channel().path("client_count").asInt()).isEqualTo(8);
  }

  private JsonNode channel() throws Exception {
    return broker.http().topicStats(topic).at("/channels/0");
  }

  private CompletableFuture<HttpResponse<Void>> receiveOnNewConnection() {
    String target = "/channel/receive?channel=c&max=1&wait=50s&topic=" + topic;
    URI uri = URI.create("http://127.0.0.1:" + broker.process().http().getPort() + target);
    return HttpClient.newBuilder()
        .version(Version.HTTP_1_1)
        .build()
        .sendAsync(
            HttpRequest.newBuilder(uri).POST(BodyPublishers.noBody()).build(),
            BodyHandlers.discarding());
  }

  @Test
  void unfinishedMessagesAreRedelivered() throws Exception {
    post("/pub?topic=" + topic, "x");
    String query = "?channel=c&topic=" + topic;
    assertThat(attempts(receive(query + "&timeout=1s"))).containsExactly(1);
    List<JsonNode> timedOut = receive(query);
    assertThat(attempts(timedOut)).containsExactly(2);
    post("/channel/touch" + query, receipts(timedOut));
    post("/channel/requeue" + query + "&receipt=" + receipts(timedOut));
    assertThat(attempts(receive(query))).containsExactly(3);
  }

  private static List<Integer> attempts(List<JsonNode> messages) {
    return messages.stream().map(each -> each.path("attempts").asInt()).toList();
  }

  /** IDs are guessable and identical for every consumer. */
  @Test
  void onlyTheReceiverOfAMessageSettlesIt() throws Exception {
    post("/pub?topic=" + topic, "x");
    String query = "?channel=c&topic=" + topic;
    String late = receipts(receive(query + "&timeout=1s"));
    String id = late.substring(0, 16);
    String valid = receipts(receive(query));
    assertThat(valid).startsWith(id).isNotEqualTo(late);
    for (String change : List.of("finish", "requeue", "touch")) {
      assertThat(status(change, query + "&id=" + id)).isEqualTo(400);
      assertThat(status(change, query + "&receipt=" + id)).isEqualTo(400);
      assertThat(status(change, query + "&receipt=" + id + id)).isEqualTo(404);
      assertThat(status(change, query + "&receipt=" + late)).isEqualTo(404);
    }
    assertThat(inFlight(topic)).isEqualTo(1);
    assertThat(status("finish", query + "&receipt=" + valid)).isEqualTo(200);
  }

  private int status(String change, String query) throws Exception {
    return broker.http().post("/channel/" + change + query).status();
  }
}
