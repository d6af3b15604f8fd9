package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.herald.junit.NsqBroker;
import io.herald.junit.TestBroker;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.web.client.RestClient;
import shop.OrderSystem.Order;

@NsqBroker
@SpringBootTest(properties = "nsq.settings.default-requeue-delay=10ms")
@ExtendWith(OutputCaptureExtension.class)
@Tag("long")
class OrderSystemTest {
  @Autowired OrderSystem shop;

  @Test
  void anOrderIsBilledAndShippedOnce(CapturedOutput log) {
    Order order = new Order(17, "Ada", "London");
    assertThat(shop.take(order).join()).startsWith("stored as ");
    assertThat(shop.take(order).join()).startsWith("duplicate of ");
    await()
        .untilAsserted(
            () -> assertThat(log).containsOnlyOnce("Ada pays").containsOnlyOnce("goes to London"));
  }

  @Test
  void anOrderThatCannotBeShippedBecomesADeadLetter(TestBroker broker) {
    shop.take(new Order(18, "Bob", null)).join();
    String letters = "/channel/peek?topic=orders&channel=shipping&state=dead";
    RestClient http = RestClient.create("http://" + broker.http());
    await()
        .untilAsserted(
            () ->
                assertThat(http.get().uri(letters).retrieve().body(String.class))
                    .contains("order 18 has no address"));
  }
}
