package io.herald.multijvm.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A node with memory for a few topics only. */
@HeraldOnly("nsqd creates topics until its memory is full")
@Timeout(900)
@Tag("long")
class ManyTopicsTest {
  private static final String REJECTION = "cannot create more topics or channels";

  @Test
  void clientsCannotExhaustMemoryWithTopicsAndExistingTopicsKeepWorking() throws Exception {
    LaunchOptions small =
        LaunchOptions.defaults()
            .withMaxHeapMebibytes(64)
            .withHerald("--first-command-timeout", "1h");
    try (BrokerProcess node = BrokerProcess.start(small);
        NsqConnection publisher = NsqConnection.open(node.tcp());
        NsqConnection consumer = NsqConnection.open(node.tcp())) {
      HttpProbe http = new HttpProbe(node.http());
      assertThat(http.post("/topic/create?topic=orders").status()).isEqualTo(200);
      assertThat(http.post("/channel/create?topic=orders&channel=billing").status()).isEqualTo(200);
      for (String topic : List.of("large", "larger")) { // use up most of the topic memory
        assertThat(http.post("/topic/create?partition_num=330&topic=" + topic).status())
            .isEqualTo(200);
      }
      int created = 0;
      HttpProbe.Response answer = http.post("/topic/create?topic=topic0");
      while (answer.status() == 200 && created < 300) {
        created++;
        answer = http.post("/topic/create?topic=topic" + created);
      }
      assertThat(created).as("the rest of the budget, and one minimum").isBetween(85, 125);
      assertThat(answer.text()).contains(REJECTION);
      assertThat(http.post("/channel/create?topic=orders&channel=new").text()).contains(REJECTION);
      assertThat(node.logged(REJECTION)).isNotEmpty();

      consumer.sub("orders", "billing");
      consumer.rdy(1);
      publisher.pub("orders", "order 1");
      assertThat(consumer.delivery().text()).isEqualTo("order 1");

      for (int n = 0; n < 10; n++) {
        assertThat(http.post("/topic/delete?topic=topic" + n).status()).isEqualTo(200);
      }
      Await.until( // memory is not counted for each attempt
          "there is room again",
          () -> http.post("/pub?topic=another", "message").status(),
          status -> status == 200);
    }
  }
}
