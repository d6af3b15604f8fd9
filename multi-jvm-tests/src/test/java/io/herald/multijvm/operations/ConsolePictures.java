package io.herald.multijvm.operations;

import com.microsoft.playwright.Page;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Browser;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Takes the screenshots for the documentation ({@code make pictures}), using a simulated shop. */
final class ConsolePictures {
  private static final Duration BEFORE = Duration.ofMinutes(5);
  private static final Duration FOR_A_PAGE = Duration.ofSeconds(5);
  private static final List<String> CUSTOMERS = List.of("Ada", "Edsger", "Grace", "Linus");

  private ConsolePictures() {}

  /** Starts a node, keeps it busy for a while, and writes the screenshots to a directory. */
  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    try (BrokerProcess node = BrokerProcess.start(LaunchOptions.defaults());
        Browser browser = Browser.start()) {
      HttpProbe http = new HttpProbe(node.http());
      http.post("/topic/create?topic=orders");
      http.post("/topic/create?topic=clicks");
      for (String channel :
          List.of("orders&channel=billing", "orders&channel=archive", "clicks&channel=analytics")) {
        http.post("/channel/create?topic=" + channel);
      }
      http.post("/message/trace/enable?topic=orders");
      run(() -> publish(node.tcp(), "orders", 20));
      run(() -> publish(node.tcp(), "clicks", 90));
      run(() -> publish(node.tcp(), "emails", 4));
      run(() -> consume(node.tcp(), "orders", "billing", 0.02));
      run(() -> consume(node.tcp(), "orders", "billing", 0.02));
      run(() -> consume(node.tcp(), "clicks", "analytics", 0));
      run(() -> consume(node.tcp(), "emails", "sender", 0));
      pause(BEFORE);
      String id =
          http.get("/message/search?topic=orders&limit=1&from=" + aWhileAgo())
              .json()
              .at("/messages/0/id")
              .asText();
      take(browser.open(node.console(), ""), directory.resolve("overview.png"));
      take(browser.open(node.console(), "topics/orders"), directory.resolve("topic.png"));
      take(browser.open(node.console(), "messages/orders/" + id), directory.resolve("life.png"));
    }
  }

  private static long aWhileAgo() {
    return System.currentTimeMillis() - TimeUnit.MINUTES.toMillis(1);
  }

  private static void take(Page page, Path file) throws InterruptedException {
    page.setViewportSize(1200, 760);
    pause(FOR_A_PAGE);
    page.screenshot(new Page.ScreenshotOptions().setPath(file));
  }

  private interface Client {
    void run() throws IOException, InterruptedException;
  }

  private static void run(Client client) {
    Thread thread =
        new Thread(
            () -> {
              try {
                client.run();
              } catch (IOException | InterruptedException end) {
                // The node has stopped.
              }
            });
    thread.setDaemon(true);
    thread.start();
  }

  private static void publish(InetSocketAddress node, String topic, int perSecond)
      throws IOException, InterruptedException {
    Random random = new Random();
    try (NsqConnection client = NsqConnection.open(node)) {
      for (int i = 1; ; i++) {
        String body =
            "{\"%s\":%d,\"customer\":\"%s\",\"total\":%d}"
                .formatted(
                    topic.substring(0, topic.length() - 1),
                    100_000 + i,
                    CUSTOMERS.get(random.nextInt(CUSTOMERS.size())),
                    5 + random.nextInt(300));
        client.pub(topic, body.getBytes(StandardCharsets.UTF_8));
        double tide = 1 + Math.sin(i / (perSecond * 20.0)) / 2;
        pause(Duration.ofNanos((long) (random.nextDouble() * 2e9 / perSecond / tide)));
      }
    }
  }

  /** Finishes messages, except a share of them, which it requeues once. */
  private static void consume(InetSocketAddress node, String topic, String channel, double requeued)
      throws IOException, InterruptedException {
    Random random = new Random();
    try (NsqConnection client = NsqConnection.open(node)) {
      client.identify("{\"client_id\":\"%s-%d\"}".formatted(channel, random.nextInt(90) + 10));
      client.sub(topic, channel);
      client.rdy(5);
      while (true) {
        ReceivedMessage message = client.delivery();
        pause(Duration.ofMillis(random.nextInt(20)));
        if (message.attempt() == 1 && random.nextDouble() < requeued) {
          client.req(message.id(), Duration.ZERO);
        } else {
          client.fin(message.id());
        }
      }
    }
  }

  private static void pause(Duration time) throws InterruptedException {
    new CountDownLatch(1).await(time.toNanos(), TimeUnit.NANOSECONDS);
  }
}
