package io.herald.multijvm.integrations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.client.Message;
import io.herald.common.retry.Backoff;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.protocol.name.TopicName;
import io.herald.spring.NsqAutoConfiguration;
import io.herald.spring.NsqListener;
import io.herald.spring.NsqTemplate;
import io.herald.spring.PartitionKey;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.autoconfigure.metrics.MetricsAutoConfiguration;
import org.springframework.boot.actuate.autoconfigure.metrics.export.simple.SimpleMetricsExportAutoConfiguration;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.Headers;

/** The starter in an application, with a real node. */
@Tag("long")
class SpringTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  /** The same value as in nsqd. */
  private static final int CLOSING = 4;

  private static final int ORDER_LENGTH = "{\"number\":17,\"customer\":\"Ada\"}".length();

  private record Order(int number, String customer) {}

  /** A typical application. */
  @ImportAutoConfiguration({
    NsqAutoConfiguration.class,
    MetricsAutoConfiguration.class,
    SimpleMetricsExportAutoConfiguration.class
  })
  static class Shop {
    private final BlockingQueue<Object> handled = new LinkedBlockingQueue<>();
    private final CountDownLatch isSlow = new CountDownLatch(1);

    @NsqListener(topic = "${shop.topic}", channel = "json", settings = "max_in_flight=5")
    void read(Order order) {
      handled.add(order);
    }

    @NsqListener(topic = "${shop.topic}", channel = "message")
    CompletableFuture<Void> later(Message message) {
      return CompletableFuture.runAsync(() -> handled.add(message.attempts()));
    }

    @NsqListener(topic = "${shop.topic}-more", channel = "all")
    void readAll(
        Order order,
        @Header("tenant") String tenant,
        @Headers Map<String, String> headers,
        @PartitionKey String key,
        Message message) {
      handled.add(key + order.number() + tenant + headers.size() + message.text().length());
    }

    @NsqListener(topic = "${shop.topic}-more", channel = "batch", batch = true)
    void readBatch(List<Order> orders, List<Message> messages, @PartitionKey List<String> keys) {
      handled.add(keys + orders.get(0).customer() + orders.size() + messages.size());
    }

    @Bean
    @Lazy
    Accounting accounting() {
      return new Accounting(handled);
    }

    @NsqListener(topic = "${shop.topic}-slow", channel = "text")
    void slow(String text) throws InterruptedException {
      handled.add("begun");
      isSlow.await();
      handled.add(text);
    }
  }

  /** Only the starter requests this bean. */
  static final class Accounting {
    private final BlockingQueue<Object> handled;

    Accounting(BlockingQueue<Object> handled) {
      this.handled = handled;
    }

    @NsqListener(
        topic = {"${shop.topic}-more", "${shop.topic}-other"},
        channel = "lazy")
    void read(byte[] body) {
      handled.add("lazy");
    }
  }

  /** A Spring Boot 4 application in a separate JVM. */
  @EnableAutoConfiguration
  static class NewShop {
    private record Parcel(int number, Instant sent) {}

    private final ApplicationContext context;

    NewShop(ApplicationContext context) {
      this.context = context;
    }

    public static void main(String[] options) {
      SpringApplication.run(NewShop.class, options);
    }

    @Bean
    ApplicationRunner publisher(NsqTemplate nsq, @Value("${topic}") String topic) {
      return options -> nsq.publish(topic, new Parcel(17, Instant.EPOCH));
    }

    /** The health indicator class differs from the one in Spring Boot 3. */
    @NsqListener(topic = "${topic}", channel = "parcels")
    void read(Parcel parcel) {
      Object health = context.getBean("nsqHealthIndicator");
      Object status =
          new SpelExpressionParser().parseExpression("health().status.code").getValue(health);
      System.out.println(parcel + " " + status + " in " + Thread.currentThread().getName());
    }
  }

  private static AnnotationConfigApplicationContext start(String topic) {
    return start(topic, Map.of("nsq.brokers", "127.0.0.1:" + BROKER.process().tcp().getPort()));
  }

  private static AnnotationConfigApplicationContext start(
      String topic, Map<String, ?> more, Class<?>... others) {
    Map<String, Object> properties = new HashMap<>(more);
    properties.put("shop.topic", topic);
    properties.put("nsq.settings.client_id", "shop");
    properties.put("nsq.settings.publish-timeout", "8s");
    properties.put("nsq.settings.heartbeat-interval", "5s");
    AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("test", properties));
    context.register(Shop.class);
    Stream.of(others).forEach(context::register);
    context.refresh();
    return context;
  }

  @Test
  void listenersGetWhatTheTemplateSends() throws Exception {
    String topic = BROKER.topic();
    try (AnnotationConfigApplicationContext context = start(topic)) {
      Shop shop = context.getBean(Shop.class);
      context
          .getBean(NsqTemplate.class)
          .send(topic, new Order(17, "ü"), message -> message.after(Duration.ofMillis(1)))
          .get();
      assertThat(new Object[] {shop.handled.take(), shop.handled.take()})
          .containsExactlyInAnyOrder(new Order(17, "ü"), 1);

      assertThat(context.getBean(HealthIndicator.class).health().getStatus()).isEqualTo(Status.UP);
      MeterRegistry meters = context.getBean(MeterRegistry.class);
      assertThat(meters.get("nsq.producer.confirmed").functionCounter().count()).isEqualTo(1);
      Await.until(
          "both channels have finished it",
          () -> finished(meters, "json") + finished(meters, "message"),
          count -> count == 2);
      assertThat(BROKER.http().channelStats(topic, "json").toString())
          .contains("\"client_id\":\"shop\"");
    }
  }

  @Test
  void aListenerCanTakeAnyPartOfAMessageOrBatch() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic + "-more");
    BROKER.http().post("/topic/create?topic=" + topic + "-other");
    BROKER.http().post("/channel/create?topic=" + topic + "-other&channel=lazy");
    for (String channel : List.of("all", "batch", "lazy")) {
      BROKER.http().post("/channel/create?topic=" + topic + "-more&channel=" + channel);
    }
    try (AnnotationConfigApplicationContext context = start(topic)) {
      Shop shop = context.getBean(Shop.class);
      String key = BrokerProcess.isNsqd() ? "" : "k";
      context
          .getBean(NsqTemplate.class)
          .send(
              topic + "-more",
              new Order(17, "Ada"),
              order -> order.withHeader("tenant", "shop").withPartitionKey("k"))
          .get();
      assertThat(new Object[] {shop.handled.take(), shop.handled.take(), shop.handled.take()})
          .containsExactlyInAnyOrder(key + "17shop1" + ORDER_LENGTH, "[" + key + "]Ada11", "lazy");
      context.getBean(NsqTemplate.class).publish(topic + "-other", "for the same method");
      assertThat(shop.handled.take()).isEqualTo("lazy");
    }
  }

  /** Otherwise, it would be redelivered repeatedly. */
  @Test
  void anUnreadableBodyIsDeadLettered() throws Exception {
    String topic = BROKER.topic();
    try (AnnotationConfigApplicationContext context = start(topic)) {
      context.getBean(NsqTemplate.class).publish(topic, "no JSON");
      Await.until(
          "it is there",
          () -> BROKER.http().topicStats(topic + ".json.dead").path("message_count").asInt(),
          count -> count == 1);
    }
  }

  @Test
  void theStarterWorksWithSpringBoot4() throws Exception {
    List<String> command = JavaCommand.shortLived();
    Path boot = Path.of("spring-boot-4", "target", "lib").toAbsolutePath();
    String own =
        Stream.of(
                NewShop.class,
                NsqTemplate.class,
                Message.class,
                TopicName.class,
                Backoff.class,
                ObjectMapper.class,
                JsonFactory.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation().getPath())
            .collect(Collectors.joining(":"));
    command.addAll(List.of("-cp", own + ":" + boot + "/*", NewShop.class.getName()));
    command.add("--topic=" + BROKER.topic());
    command.add("--nsq.executor=applicationTaskExecutor");
    command.add("--nsq.brokers=127.0.0.1:" + BROKER.process().tcp().getPort());
    ChildProcess shop = ChildProcess.start(command, WorkDirectory.newLog("spring"));
    Pattern handled = Pattern.compile("sent=1970-01-01T00:00:00Z] (.*)");
    assertThat(shop.awaitLine(handled, Duration.ofMinutes(1)).group(1)).startsWith("UP in task-");
    assertThat(shop.output()).contains(":: Spring Boot ::", "(v4.");
    shop.signalTerminate();
    shop.awaitEnd(Duration.ofSeconds(30));
  }

  @Test
  @HeraldOnly("topics have no settings")
  void topicsMatchTheApplicationsDeclarations() throws Exception {
    String topic = BROKER.topic();
    String start = "nsq.topics." + topic + ".";
    Map<String, String> properties =
        Map.of(
            "nsq.lookup",
            "127.0.0.1:" + BROKER.process().lookupHttp().getPort(),
            start + "ordered",
            "true",
            start + "partitions",
            "2",
            start + "channels.json.max-attempts",
            "3",
            start + "channels.json.order-by",
            "key",
            start + "channels.json.order-on-failure",
            "block",
            start + "channels.other",
            "",
            "nsq.topics." + topic + "-list.channels",
            "a, b",
            "nsq.topics." + topic + "-yaml.channels[0]",
            "a");
    try (AnnotationConfigApplicationContext context = start(topic, properties)) {
      assertThat(BROKER.http().get("/topic/describe?topic=" + topic).json().path("partitions"))
          .hasSize(2);
      assertThat(BROKER.http().get("/channel/config?topic=" + topic + "&channel=json").text())
          .contains("{\"name\":\"max-attempts\",\"value\":\"3\"")
          .contains("{\"name\":\"order-by\",\"value\":\"key\"")
          .contains("{\"name\":\"order-on-failure\",\"value\":\"block\"");
      assertThat(BROKER.http().topicStats(topic).path("channels"))
          .extracting(channel -> channel.path("channel_name").asText())
          .containsExactlyInAnyOrder("json", "message", "other");
      assertThat(BROKER.http().topicStats(topic + "-list").path("channels")).hasSize(2);
      assertThat(BROKER.http().topicStats(topic + "-yaml").at("/channels/0/channel_name").asText())
          .isEqualTo("a");
      Shop shop = context.getBean(Shop.class);
      context.getBean(NsqTemplate.class).send(topic, new Order(1, "a")).get();
      assertThat(new Object[] {shop.handled.take(), shop.handled.take()})
          .containsExactlyInAnyOrder(new Order(1, "a"), 1);
    }
    assertThatThrownBy(
            () ->
                start(
                    topic + "-plain",
                    Map.of(
                        "nsq.lookup",
                        "127.0.0.1:" + BROKER.process().lookupHttp().getPort(),
                        "nsq.topics." + topic + "-list.ordered",
                        "true")))
        .hasMessageContaining("topic " + topic + "-list: ")
        .hasMessageContaining("is not ordered");
  }

  /** Uses Spring Boot's startup failure report. */
  @Test
  void anInvalidPropertyIsReportedClearly() {
    Throwable failure =
        catchThrowable(() -> start(BROKER.topic(), Map.of("nsq.settings.max-in-flight", "many")));
    List<FailureAnalyzer> analyzers =
        SpringFactoriesLoader.forDefaultResourceLocation()
            .load(
                FailureAnalyzer.class,
                (type, name, others) -> {}); // some need a fuller application context
    assertThat(analyzers.stream().map(each -> analysis(each, failure)).filter(Objects::nonNull))
        .singleElement()
        .extracting(FailureAnalysis::getDescription, STRING)
        .startsWith("nsq.settings: max_in_flight=many: must be a number");
  }

  /** Like Spring Boot, this passes over the analyzer of a library that is absent. */
  private static FailureAnalysis analysis(FailureAnalyzer analyzer, Throwable failure) {
    try {
      return analyzer.analyze(failure);
    } catch (NoClassDefFoundError absent) {
      return null;
    }
  }

  /** A bean that publishes before the application has started. */
  static class Early {
    Early(NsqTemplate nsq, @Value("${shop.topic}") String topic) throws Exception {
      nsq.publish(topic, new Order(1, "early"));
    }
  }

  @Test
  void messagesPublishedDuringBeanCreationReachAllListeners() throws Exception {
    String topic = BROKER.topic();
    String lookup = "127.0.0.1:" + BROKER.process().lookupHttp().getPort();
    try (AnnotationConfigApplicationContext context =
        start(topic, Map.of("nsq.lookup", lookup), Early.class)) {
      Shop shop = context.getBean(Shop.class);
      assertThat(new Object[] {shop.handled.take(), shop.handled.take()})
          .containsExactlyInAnyOrder(new Order(1, "early"), 1);
    }
  }

  @Test
  void anApplicationThatStartsBeforeItsBrokerCreatesItsChannelsLater() throws Exception {
    String topic = BROKER.topic();
    InetSocketAddress late = FreePort.onLoopback();
    try (AnnotationConfigApplicationContext context =
        start(topic, Map.of("nsq.lookup", "127.0.0.1:" + late.getPort()))) {
      assertThat(context.getBean(HealthIndicator.class).health().getStatus())
          .isEqualTo(Status.DOWN);
      try (FaultProxy broker = new FaultProxy(late, BROKER.process().lookupHttp())) {
        assertThat(broker.address()).isEqualTo(late);
        Await.until(
            "both channels are there before anybody publishes",
            () -> BROKER.http().topicStats(topic).path("channels").size(),
            count -> count == 2);
      }
    }
  }

  /** Only the declaration needs the lookup, so nothing else would delay the message. */
  @Test
  void aMessageWaitsForTheChannelsOfALateDeclaration() throws Exception {
    String topic = BROKER.topic();
    InetSocketAddress late = FreePort.onLoopback();
    Map<String, String> properties =
        Map.of(
            "nsq.brokers",
            "127.0.0.1:" + BROKER.process().tcp().getPort(),
            "nsq.lookup",
            "127.0.0.1:" + late.getPort(),
            "nsq.topics.declared-late.channels[0]",
            "audit",
            "nsq.topics.declared-late.channels[1]",
            "billing");
    try (AnnotationConfigApplicationContext context = start(topic, properties)) {
      CompletableFuture<?> sent = context.getBean(NsqTemplate.class).send("declared-late", "first");
      Await.until(
          "the listeners have connected",
          () -> BROKER.http().topicStats(topic).path("channels").size(),
          count -> count == 2);
      assertThat(sent).isNotDone();
      try (FaultProxy lookup = new FaultProxy(late, BROKER.process().lookupHttp())) {
        assertThat(lookup.address()).isEqualTo(late);
        sent.get();
      }
      Await.until(
          "both channels have the message",
          () ->
              BROKER.http().topicStats("declared-late").path("channels").findValuesAsText("depth"),
          List.of("1", "1")::equals);
    }
  }

  @Test
  void oneBrokerThatIsDownDoesNotDelayPublishing() throws Exception {
    String topic = BROKER.topic();
    String brokers = FreePort.address() + ",127.0.0.1:" + BROKER.process().tcp().getPort();
    try (AnnotationConfigApplicationContext context =
        start(topic, Map.of("nsq.brokers", brokers))) {
      context.getBean(NsqTemplate.class).publish(topic, new Order(1, "Ada"));
      Shop shop = context.getBean(Shop.class);
      assertThat(new Object[] {shop.handled.take(), shop.handled.take()})
          .containsExactlyInAnyOrder(new Order(1, "Ada"), 1);
    }
  }

  private static double finished(MeterRegistry meters, String channel) {
    return meters.get("nsq.consumer.finished").tag("channel", channel).functionCounter().count();
  }

  /** The connection is open, but publishes hang. */
  @Test
  void healthIsDownWhileNothingIsConfirmed() throws Exception {
    String topic = BROKER.topic();
    try (FaultProxy proxy = new FaultProxy(BROKER.process().tcp());
        AnnotationConfigApplicationContext context =
            start(topic, Map.of("nsq.brokers", "127.0.0.1:" + proxy.address().getPort()))) {
      NsqTemplate nsq = context.getBean(NsqTemplate.class);
      HealthIndicator indicator = context.getBean(HealthIndicator.class);
      nsq.send(topic, "first").get();
      assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
      proxy.rules(ProxyRules.SILENT);
      CompletableFuture<?> second = nsq.send(topic, "second");
      Await.until(
          "it is down", () -> indicator.health().getStatus(), now -> now.equals(Status.DOWN));
      assertThat(indicator.health().getDetails()).containsKey("unconfirmed");
      proxy.heal();
      proxy.cut();
      second.get();
      assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
    }
  }

  @Test
  void runningHandlersCompleteBeforeTheApplicationStops() throws Exception {
    String topic = BROKER.topic();
    Shop shop;
    try (AnnotationConfigApplicationContext context = start(topic)) {
      shop = context.getBean(Shop.class);
      context.getBean(NsqTemplate.class).send(topic + "-slow", "order").get();
      assertThat(shop.handled.take()).isEqualTo("begun");
      Thread end = new Thread(context::close);
      end.start();
      Await.until(
          "the listener takes no more",
          () -> BROKER.http().channelStats(topic + "-slow", "text").at("/clients/0/state").asInt(),
          state -> state == CLOSING);
      shop.isSlow.countDown();
      end.join();
    }
    assertThat(shop.handled.take()).isEqualTo("order");
    assertThat(BROKER.http().channelStats(topic + "-slow", "text").path("depth").asLong()).isZero();
  }

  @Test
  void springBootFindsTheStarter() {
    assertThat(ImportCandidates.load(AutoConfiguration.class, null))
        .contains(NsqAutoConfiguration.class.getName());
    assertThat(getClass().getResource("/META-INF/spring-configuration-metadata.json")).isNotNull();
  }
}
