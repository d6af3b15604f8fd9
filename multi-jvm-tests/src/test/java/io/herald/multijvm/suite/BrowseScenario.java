package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An operator finds messages with a search or a peek. */
abstract class BrowseScenario extends ClientScenario {
  private JsonNode get(String target) throws Exception {
    return Await.until(
            target + " is served",
            () -> broker.http().get(target + "&topic=" + topic),
            response -> response.status() == 200)
        .json();
  }

  private void create(int partitions) throws Exception {
    broker.http().change("/topic/create?partition_num=" + partitions + "&topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
  }

  private void publish(String options, String lines) throws Exception {
    assertThat(broker.http().post("/mpub?topic=" + topic + options, lines).status()).isEqualTo(200);
  }

  @Test
  @Tag("long")
  void pagesListEveryMatchOnce() throws Exception {
    create(3);
    List<String> numbers = new ArrayList<>();
    String hay = "x".repeat(2000);
    for (int n = 0; n < 12; n++) { // partition 0 gets several index intervals
      publish("&partition=" + Math.max(0, n % 6 - 3), (hay + "\n").repeat(50) + hay + "Ärger" + n);
      numbers.add("" + n);
    }
    String filter = "?contains=%C3%A4RGER&limit=";
    List<String> newestFirst =
        new ArrayList<>(get("/message/search" + filter + 99).findValuesAsText("after"));
    Collections.reverse(newestFirst);
    assertThat(newestFirst).containsExactlyInAnyOrderElementsOf(numbers);
    for (String limits : List.of("5", "99&scan=1")) {
      String search = "/message/search" + filter + limits + "&order=newest";
      JsonNode page = get(search);
      assertThat(page.path("complete").asBoolean()).isFalse();
      List<String> found = new ArrayList<>(page.findValuesAsText("after"));
      while (page.has("next_to")) {
        page = get(search + "&to=" + page.path("next_to").asText());
        found.addAll(page.findValuesAsText("after"));
      }
      assertThat(found).isEqualTo(newestFirst);
    }

    Await.until(
        "all partitions list their messages",
        () -> get("/channel/peek?channel=c&limit=1").path("total").asInt() == 12 * 51);
    String peek = "/channel/peek" + filter + "5&channel=c";
    JsonNode page = get(peek);
    List<String> peeked = new ArrayList<>(page.findValuesAsText("after"));
    while (page.path("more").asBoolean()) {
      page = get(peek + "&skip=" + page.path("next").asText());
      peeked.addAll(page.findValuesAsText("after"));
    }
    assertThat(peeked).containsExactlyInAnyOrderElementsOf(numbers);
  }

  @Test
  void oneFilterSelectsTheSameMessagesEverywhere() throws Exception {
    create(1);
    String wanted = "{\"é\":\"Paid\",\"n\":\"7\"}";
    publish("&key=ann&header.tenant=a", wanted + "\n{\"n\":8}");
    publish("&key=ann&header.tenant=b", wanted);
    publish("&key=bob&header.tenant=a", wanted);
    awaitChannel("c", "/depth", 4);
    String filter = "?key=ann&header=tenant=a&field=n&value=7";
    assertThat(get("/message/search" + filter).findValuesAsText("text")).containsExactly("\"7\"");
    filter += "&contains=PAID&channel=c";
    assertThat(get("/channel/peek" + filter).findValuesAsText("text")).containsExactly("Paid");
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(9);
      for (int n = 0; n < 4; n++) {
        consumer.send("REQ " + consumer.delivery().id() + " 0 dead=no+order+" + n + "\n");
      }
      awaitChannel("c", "/dead_lettered_count", 4);
      assertThat(get("/channel/dead/reasons?channel=c").findValuesAsText("reason"))
          .containsExactly("no order <*>");
      assertThat(get("/channel/dead/reasons?channel=c&reason=no+order+2").findValuesAsText("count"))
          .containsExactly("1");
      filter += "&reason=no+order+%3C*%3E";
      assertThat(get("/channel/dead/reasons" + filter).findValuesAsText("count"))
          .containsExactly("1");
      assertThat(get("/channel/peek" + filter + "&state=dead").findValuesAsText("text"))
          .containsExactly("Paid");
      broker.http().change("/channel/redrive" + filter + "&topic=" + topic);
      assertThat(consumer.delivery().text()).isEqualTo(wanted);
      assertThat(get("/channel/dead/reasons?channel=c").findValuesAsText("count"))
          .containsExactly("3");
    }
  }
}
