package shop;

import io.herald.spring.NsqListener;
import io.herald.spring.NsqTemplate;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** Accepts orders over HTTP. Billing and shipping each receive every order. */
@SpringBootApplication
@RestController
public class OrderSystem {
  private static final Logger LOG = LoggerFactory.getLogger(OrderSystem.class);

  /** An order, used as both the HTTP request body and the message body. */
  public record Order(int number, String customer, String address) {}

  private final NsqTemplate nsq;

  OrderSystem(NsqTemplate nsq) {
    this.nsq = nsq;
  }

  public static void main(String[] args) {
    SpringApplication.run(OrderSystem.class, args);
  }

  /**
   * Responds once the order is stored. The deduplication key ensures that an order submitted twice
   * is stored once.
   */
  @PostMapping("/orders")
  CompletableFuture<String> take(@RequestBody Order order) {
    return nsq.send("orders", order, message -> message.withDedupKey("order-" + order.number()))
        .thenApply(
            stored -> (stored.isDuplicate() ? "duplicate of " : "stored as ") + stored.id() + "\n");
  }

  @NsqListener(topic = "orders", channel = "billing")
  void bill(Order order) {
    LOG.info("{} pays for order {}", order.customer(), order.number());
  }

  /** If this throws, the order is redelivered. After three attempts, it is dead-lettered. */
  @NsqListener(topic = "orders", channel = "shipping")
  void ship(Order order) {
    if (order.address() == null) {
      throw new IllegalStateException("order " + order.number() + " has no address");
    }
    LOG.info("order {} goes to {}", order.number(), order.address());
  }
}
