package io.herald.multijvm.integrations;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import akka.actor.ActorSystem;
import akka.stream.javadsl.Source;
import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientListener;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.NotRetryableException;
import io.herald.client.Producer;
import io.herald.client.Producer.PublishResult;
import io.herald.client.Publication;
import io.herald.client.UnconfirmedException;
import io.herald.client.akka.NsqStreams;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the Java client against Herald or, with {@code -Dherald.nsqd}, a real nsqd. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(900)
@Tag("long")
class ClientTest {
  private static final AtomicInteger TOPICS = new AtomicInteger();

  private final TestCertificates authority = TestCertificates.create("client test CA");
  private Path directory;
  private BrokerProcess broker;
  private String address;
  private String lookup;

  @BeforeAll
  void start() throws Exception {
    directory = WorkDirectory.create();
    authority.writeCa(directory.resolve("ca.pem"));
    authority.issue("localhost", KeyKind.RSA_2048).writeTo(directory);
    broker =
        BrokerProcess.start(
            LaunchOptions.defaults()
                .with("--tls-cert", directory.resolve("cert.pem").toString())
                .with("--tls-key", directory.resolve("key.pem").toString())
                .withHerald("--durability", "process"));
    address = text(broker.tcp());
    lookup = text(broker.lookupHttp());
  }

  @AfterAll
  void stop() throws Exception {
    broker.close();
    WorkDirectory.delete(directory);
  }

  private static String text(InetSocketAddress address) {
    return "127.0.0.1:" + address.getPort();
  }

  private static String topic() {
    return "client" + TOPICS.incrementAndGet();
  }

  private static byte[] body(int number) {
    return ("message " + number).getBytes(UTF_8);
  }

  private static List<CompletableFuture<PublishResult>> send(
      Producer producer, String topic, int count) {
    List<CompletableFuture<PublishResult>> sent = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      sent.add(producer.send(topic, body(i)));
    }
    return sent;
  }

  private static void await(List<? extends CompletableFuture<?>> sent) throws Exception {
    CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
  }

  @Test
  void snappyNeedsNoWritableDirectory() throws Exception {
    String topic = topic();
    try (Producer producer = Producer.to(address)) {
      producer.publish(topic, body(1));
    }
    HeraldTool.Result tail =
        HeraldTool.result(
            List.of("-Djava.io.tmpdir=/nowhere"),
            "nsq_tail",
            "--nsqd-tcp-address=" + address,
            "--topic=" + topic,
            "--consumer-opt=snappy,true",
            "-n=1");
    assertThat(tail.output()).contains("message 1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "tls_v1", "snappy", "deflate", "tls_v1 snappy", "tls_v1 deflate"})
  void everyMessageArrivesOnceAndInOrder(String transport) throws Exception {
    ClientSettings settings =
        DEFAULTS
            .with(MAX_IN_FLIGHT, 500)
            .with("tls_v1", "false")
            .with("tls_root_ca_file", directory.resolve("ca.pem").toString());
    for (String layer : transport.split(" ", -1)) {
      settings = layer.isEmpty() ? settings : settings.with(layer, "true");
    }
    String topic = topic();
    Queue<String> received = new ConcurrentLinkedQueue<>();
    try (Producer producer = Producer.builder().lookup(lookup).settings(settings).start()) {
      await(send(producer, topic, 2_000));
    }
    try (Consumer consumer =
        Consumer.of(topic, "readers")
            .lookup(lookup)
            .settings(settings)
            .start(message -> received.add(message.text()))) {
      Await.until("all have come", received::size, count -> count >= 2_000);
      Await.until("all are finished", consumer::stats, stats -> stats.finished() == 2_000);
    }
    List<String> expected = new ArrayList<>();
    for (int i = 0; i < 2_000; i++) {
      expected.add("message " + i);
    }
    assertThat(List.copyOf(received)).isEqualTo(expected);
  }

  @Test
  void aFailingMessageIsRedeliveredAndEventuallyDeadLettered() throws Exception {
    String topic = topic();
    Queue<Integer> attempts = new ConcurrentLinkedQueue<>();
    CompletableFuture<String> deadLettered = new CompletableFuture<>();
    ClientSettings settings =
        DEFAULTS
            .with(MAX_ATTEMPTS, 3)
            .with(DEFAULT_REQUEUE_DELAY, Duration.ZERO)
            .with(BACKOFF_MULTIPLIER, Duration.ofMillis(5));
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "failing")
                .brokers(address)
                .settings(settings)
                .listener(
                    new ClientListener() {
                      @Override
                      public void deadLettered(Message message) {
                        deadLettered.complete(message.text());
                      }
                    })
                .start(
                    message -> {
                      attempts.add(message.attempts());
                      throw new IllegalStateException("as it is meant to");
                    })) {
      producer.publish(topic, body(7));
      assertThat(deadLettered.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .isEqualTo("message 7");
      assertThat(attempts).containsExactly(1, 2, 3);
      Await.until("it is dead-lettered", consumer::stats, stats -> stats.requeued() == 3);
      assertThat(consumer.stats().finished()).isZero();
    }
    CompletableFuture<String> letter = new CompletableFuture<>();
    try (Consumer dead =
        Consumer.of(topic + ".failing.dead", "redrive")
            .brokers(address)
            .start(message -> letter.complete(message.text()))) {
      assertThat(letter.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .contains("\"attempts\":3")
          .contains("\"reason\":\"java.lang.IllegalStateException: as it is meant to\"")
          .contains("\"body\":\"message 7\"");
      assertThat(dead.stats().received()).isEqualTo(1);
    }
  }

  /** Otherwise, no thread would read the responses that the callback waits for. */
  @Test
  void aCallbackMayPublishAndWait() throws Exception {
    String topic = topic();
    List<CompletableFuture<?>> sent = new ArrayList<>();
    try (Producer producer = Producer.to(address)) {
      for (CompletableFuture<?> each : send(producer, topic, 50)) {
        sent.add(
            each.thenRun(() -> producer.send(topic, body(50)).thenApply(stored -> null).join()));
      }
      await(sent);
      assertThat(producer.stats().confirmed()).isEqualTo(100);
    }
  }

  /**
   * The first two messages are batched, because the producer is still connecting. The proxy delays
   * responses until the callbacks are registered; otherwise they would run on the test thread.
   */
  @Test
  void callbacksRunSequentiallyAgainAfterASlowOneCompletes() throws Exception {
    String topic = topic();
    CountDownLatch isOvertaken = new CountDownLatch(1);
    Set<String> threads = ConcurrentHashMap.newKeySet();
    try (FaultProxy proxy = new FaultProxy(broker.tcp());
        Producer producer = Producer.to(text(proxy.address()))) {
      proxy.rules(ProxyRules.SILENT);
      CompletableFuture<Void> slow =
          producer
              .send(topic, body(1))
              .thenRun(() -> assertThatCode(isOvertaken::await).doesNotThrowAnyException());
      CompletableFuture<Void> overtaking =
          producer.send(topic, body(2)).thenRun(isOvertaken::countDown);
      proxy.heal();
      overtaking.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      slow.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      producer
          .send(topic, body(3))
          .get(Await.limitMillis(), TimeUnit.MILLISECONDS); // one of the threads may exit now
      for (int n = 0; n < 10; n++) {
        producer
            .send(topic, body(n))
            .thenRun(() -> threads.add(Thread.currentThread().toString()))
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    }
    threads.remove(Thread.currentThread().toString()); // used if a message was already stored
    assertThat(threads).hasSize(1);
  }

  @Test
  void aPublishTimesOutAlthoughACallbackBlocksForever() throws Exception {
    String topic = topic();
    ClientSettings settings = DEFAULTS.with(PUBLISH_TIMEOUT, Await.shortTimeout().multipliedBy(2));
    CountDownLatch isBlocked = new CountDownLatch(1);
    CountDownLatch isOver = new CountDownLatch(1);
    try (FaultProxy proxy = new FaultProxy(broker.tcp());
        Producer producer =
            Producer.builder().brokers(text(proxy.address())).settings(settings).start()) {
      // On a busy machine, the first two publishes may time out as well, and are repeated.
      CompletableFuture<Void> callback =
          Await.until(
              "a callback blocks",
              () -> {
                proxy.rules(ProxyRules.SILENT); // or the callback might block this thread
                CompletableFuture<Void> called =
                    producer
                        .send(topic, body(1))
                        .thenRun(
                            () -> {
                              isBlocked.countDown();
                              assertThatCode(isOver::await).doesNotThrowAnyException();
                            });
                proxy.heal();
                Await.until("the publish ends", () -> isBlocked.getCount() == 0 || called.isDone());
                return called;
              },
              called -> !called.isDone());
      Await.until(
          "another publish is confirmed",
          () ->
              producer
                  .send(topic, body(2))
                  .handle((result, failure) -> failure == null)
                  .get(Await.limitMillis(), TimeUnit.MILLISECONDS));
      proxy.reject();
      CompletableFuture<?> late = producer.send(topic, body(3));
      Await.until(
          "it waits",
          producer::stats,
          stats -> stats.longestWait().toMillis() > 500 || late.isDone());
      assertThat(late)
          .failsWithin(Duration.ofSeconds(30))
          .withThrowableThat()
          .withCauseInstanceOf(UnconfirmedException.class);
      isOver.countDown();
      callback.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
  }

  @Test
  void aNonRetryableMessageIsNotRetried() throws Exception {
    String topic = topic();
    CompletableFuture<String> letter = new CompletableFuture<>();
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "strict")
                .brokers(address)
                .start(
                    message -> {
                      throw new NotRetryableException("no such customer");
                    });
        Consumer dead =
            Consumer.of(topic + ".strict.dead", "redrive")
                .brokers(address)
                .start(message -> letter.complete(message.text()))) {
      producer.publish(topic, body(1));
      assertThat(letter.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .contains("\"attempts\":1")
          .contains("\"reason\":\"no such customer\"");
      assertThat(consumer.stats().received()).isEqualTo(1);
      assertThat(dead.stats().received()).isEqualTo(1);
    }
  }

  /** Handles as many messages as may be in flight, as with virtual threads. */
  @Test
  void anExecutorHandlesMessagesConcurrently() throws Exception {
    String topic = topic();
    CountDownLatch all = new CountDownLatch(20);
    ExecutorService threads = Executors.newCachedThreadPool();
    ClientSettings settings = DEFAULTS.with(MAX_IN_FLIGHT, 20).with(EXECUTOR, Optional.of(threads));
    try (Producer producer = Producer.builder().brokers(address).settings(settings).start();
        Consumer consumer =
            Consumer.of(topic, "parallel")
                .brokers(address)
                .settings(settings)
                .start(
                    message -> {
                      all.countDown();
                      all.await();
                    })) {
      await(send(producer, topic, 20));
      Await.until("all are finished", consumer::stats, stats -> stats.finished() == 20);
    } finally {
      threads.shutdownNow();
    }
  }

  /** After the batch has failed, the bad message is redelivered on its own. */
  @Test
  void oneBadMessageDoesNotFailItsWholeBatch() throws Exception {
    String topic = topic();
    ClientSettings settings =
        DEFAULTS
            .with(MAX_IN_FLIGHT, 50)
            .with(DEFAULT_REQUEUE_DELAY, Duration.ZERO)
            .with(BACKOFF_MULTIPLIER, Duration.ofMillis(5));
    try (Producer producer = Producer.to(address)) {
      await(send(producer, topic, 50));
    }
    try (Consumer consumer =
        Consumer.of(topic, "batches")
            .brokers(address)
            .settings(settings)
            .startBatches(
                messages -> {
                  if (messages.stream().anyMatch(message -> message.text().equals("message 7"))) {
                    throw new IllegalStateException("as it is meant to");
                  }
                })) {
      Await.until("the others are finished", consumer::stats, stats -> stats.finished() == 49);
    }
  }

  /** Like the handler, the listener is user code. */
  @Test
  void listenerExceptionsAreHarmless() throws Exception {
    String topic = topic();
    AtomicInteger deadLettered = new AtomicInteger();
    ClientListener clumsy =
        new ClientListener() {
          @Override
          public void connected(String address) {
            throw new IllegalStateException("as it is meant to");
          }

          @Override
          public void deadLettered(Message message) {
            if (deadLettered.incrementAndGet() == 1) {
              throw new IllegalStateException("the place for such messages is full");
            }
          }
        };
    ClientSettings settings =
        DEFAULTS
            .with(MAX_ATTEMPTS, 1)
            .with(DEFAULT_REQUEUE_DELAY, Duration.ZERO)
            .with(BACKOFF_MULTIPLIER, Duration.ofMillis(5));
    try (Producer producer = Producer.builder().brokers(address).listener(clumsy).start();
        Consumer consumer =
            Consumer.of(topic, "clumsy")
                .brokers(address)
                .settings(settings)
                .listener(clumsy)
                .start(
                    message -> {
                      if (message.text().equals("message 0")) {
                        throw new IllegalStateException("as it is meant to");
                      }
                    })) {
      await(send(producer, topic, 2));
      Await.until("one is finished", consumer::stats, stats -> stats.finished() == 1);
      Await.until("the other is dead-lettered", consumer::stats, stats -> stats.requeued() == 2);
    }
    assertThat(deadLettered).as("called until it succeeds").hasValue(2);
  }

  /** Otherwise, it would be touched forever and never acknowledged. */
  @Test
  void aMessageIsRedeliveredIfTheHandlerFailsBeforeHandingItOff() throws Exception {
    String topic = topic();
    ClientSettings settings =
        DEFAULTS
            .with(DEFAULT_REQUEUE_DELAY, Duration.ZERO)
            .with(BACKOFF_MULTIPLIER, Duration.ofMillis(5));
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "handed")
                .brokers(address)
                .settings(settings)
                .start(
                    message -> {
                      if (message.attempts() == 1) {
                        message.finishLater();
                        throw new RejectedExecutionException("no thread takes it");
                      }
                    })) {
      producer.publish(topic, body(1));
      Await.until("it is finished", consumer::stats, stats -> stats.finished() == 1);
    }
  }

  /** Otherwise it would be touched forever, as above. */
  @Test
  void aMessageIsRedeliveredEvenIfItsFailureCannotBeLogged() throws Exception {
    String topic = topic();
    RuntimeException unspeakable =
        new RuntimeException() {
          @Override
          public String getMessage() {
            throw new IllegalStateException("as it is meant to");
          }
        };
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "unspeakable")
                .brokers(address)
                .settings(DEFAULTS.with(DEFAULT_REQUEUE_DELAY, Duration.ZERO))
                .start(
                    message -> {
                      if (message.attempts() == 1) {
                        CompletableFuture<Void> work = new CompletableFuture<>();
                        message.finishAfter(work);
                        new Thread(() -> work.completeExceptionally(unspeakable)).start();
                      }
                    })) {
      producer.publish(topic, body(1));
      Await.until("it is finished", consumer::stats, stats -> stats.finished() == 1);
    }
  }

  /**
   * This happens with "requeue until" a time that has just passed. The connection must survive it.
   */
  @Test
  void aNegativeDelayMeansImmediately() throws Exception {
    String topic = topic();
    AtomicInteger connections = new AtomicInteger();
    ClientListener counts =
        new ClientListener() {
          @Override
          public void connected(String address) {
            connections.incrementAndGet();
          }
        };
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "late")
                .brokers(address)
                .listener(counts)
                .start(
                    message -> {
                      if (message.attempts() == 1) {
                        message.requeueWithoutBackoff(Duration.ofSeconds(-1));
                      }
                    })) {
      producer.publish(topic, body(1));
      Await.until("it is finished", consumer::stats, stats -> stats.finished() == 1);
    }
    assertThat(connections).hasValue(1);
  }

  /**
   * The second message is queued behind the first and must not time out either. The client touches
   * both after half the timeout, which leaves the other half as slack on a busy machine.
   */
  @Test
  void aHandlerMayTakeLongerThanTheTimeout() throws Exception {
    String topic = topic();
    AtomicInteger deliveries = new AtomicInteger();
    ClientSettings settings = DEFAULTS.with("msg_timeout", "4s").with(MAX_IN_FLIGHT, 5);
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "slow")
                .brokers(address)
                .settings(settings)
                .start(
                    message -> {
                      if (deliveries.incrementAndGet() == 1) {
                        Await.pass(Duration.ofMillis(4_500));
                      }
                    })) {
      await(send(producer, topic, 2));
      Await.until("both are finished", consumer::stats, stats -> stats.finished() == 2);
    }
    assertThat(deliveries).hasValue(2);
  }

  @Test
  void aMessageMayBeAcknowledgedLater() throws Exception {
    String topic = topic();
    CompletableFuture<Void> work = new CompletableFuture<>();
    Queue<Message> inFlight = new ConcurrentLinkedQueue<>();
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "later")
                .brokers(address)
                .settings(DEFAULTS.with(MAX_IN_FLIGHT, 2))
                .start(
                    message -> {
                      message.finishAfter(work);
                      inFlight.add(message);
                    })) {
      await(send(producer, topic, 3));
      Await.until("two are in flight", inFlight::size, count -> count == 2);
      assertThat(consumer.stats().finished()).isZero();
      work.complete(null);
      Await.until("all are finished", consumer::stats, stats -> stats.finished() == 3);
      assertThat(inFlight.remove().finish()).as("a second answer").isFalse();
    }
  }

  @Test
  void bufferedMessagesAreDeliveredAsABatch() throws Exception {
    String topic = topic();
    try (Producer producer = Producer.to(address)) {
      await(send(producer, topic, 1_000));
    }
    AtomicInteger batches = new AtomicInteger();
    Set<String> received = ConcurrentHashMap.newKeySet();
    try (Consumer consumer =
        Consumer.of(topic, "bulk")
            .brokers(address)
            .settings(DEFAULTS.with(MAX_IN_FLIGHT, 1_000))
            .startBatches(
                messages -> {
                  batches.incrementAndGet();
                  messages.forEach(message -> received.add(message.text()));
                })) {
      Await.until("all are finished", consumer::stats, stats -> stats.finished() == 1_000);
    }
    assertThat(received).hasSize(1_000);
    assertThat(batches.get()).isLessThan(500);
  }

  /** A closing connection must not consume commands that the next one should send. */
  @Test
  @HeraldOnly("stores repeated messages again")
  void confirmedMessagesAreStoredOnceDespiteFailures() throws Exception {
    String topic = topic();
    Queue<String> received = new ConcurrentLinkedQueue<>();
    List<CompletableFuture<PublishResult>> sent = new ArrayList<>();
    List<Producer> producers = new ArrayList<>();
    try (FaultProxy proxy = new FaultProxy(broker.tcp());
        Consumer consumer =
            Consumer.of(topic, "all")
                .brokers(address)
                .settings(DEFAULTS.with(MAX_IN_FLIGHT, 1_000))
                .start(message -> received.add(message.id() + " " + message.text()))) {
      for (int i = 0; i < 8; i++) {
        producers.add(Producer.to("127.0.0.1:" + proxy.address().getPort()));
      }
      for (int round = 0; round < 8; round++) {
        for (Producer producer : producers) {
          for (int i = 0; i < 100; i++) {
            sent.add(producer.send(topic, body(sent.size())));
          }
          var unused = producer.send(topic, new byte[(1 << 20) + 1]);
        }
        await(sent.subList(0, sent.size() / 2));
        if (round % 2 == 0) {
          proxy.cut();
        }
      }
      await(sent);
      Await.until("all have come", received::size, count -> count >= sent.size());
      assertThat(consumer.stats().received()).isEqualTo(sent.size());
      List<String> expected = new ArrayList<>();
      for (int i = 0; i < sent.size(); i++) {
        PublishResult stored = sent.get(i).get();
        assertThat(stored.isDuplicate()).as("the producer's own repeats are none").isFalse();
        expected.add(stored.id() + " message " + i);
      }
      assertThat(received.stream().sorted().toList())
          .isEqualTo(expected.stream().sorted().toList());
    } finally {
      producers.forEach(Producer::close);
    }
  }

  @Test
  void aPublishReturnsTheIdAndTheDuplicateFlag() throws Exception {
    Publication order = Publication.of(topic(), body(1)).withDedupKey("order-17");
    try (Producer producer = Producer.to(address)) {
      PublishResult first = producer.publish(order);
      PublishResult again = producer.send(order).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      assertThat(first.isDuplicate()).isFalse();
      if (!BrokerProcess.isNsqd()) {
        assertThat(first.id()).matches("[0-9a-f]{16}");
        assertThat(again).isEqualTo(new PublishResult(first.number(), true));
      } else {
        assertThat(first.id()).isEmpty();
        assertThat(again).isEqualTo(first);
      }
    }
  }

  @Test
  void aRejectedMessageDoesNotFailOthers() throws Exception {
    String topic = topic();
    try (Producer producer = Producer.to(address)) {
      List<CompletableFuture<PublishResult>> before = send(producer, topic, 200);
      CompletableFuture<?> tooLarge = producer.send(topic, new byte[(1 << 20) + 1]);
      List<CompletableFuture<PublishResult>> behind = send(producer, topic, 200);
      await(before);
      await(behind);
      assertThatThrownBy(() -> tooLarge.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .isInstanceOf(ExecutionException.class)
          .hasCauseInstanceOf(BrokerRejectedException.class)
          .hasMessageContaining("E_BAD_MESSAGE");
    }
    assertThat(new HttpProbe(broker.http()).topicStats(topic).path("message_count").asInt())
        .isGreaterThanOrEqualTo(400);
  }

  @Test
  void withoutABrokerSendingFailsInTime() throws Exception {
    ClientSettings settings =
        DEFAULTS
            .with(PUBLISH_TIMEOUT, Duration.ofMillis(300))
            .with(MAX_PENDING_BYTES, 1_000)
            .with(WAIT_WHEN_FULL, false);
    try (Producer producer = Producer.builder().brokers("127.0.0.1:1").settings(settings).start()) {
      Await.until(
          "the second is sent before the first times out, and is rejected",
          () -> {
            CompletableFuture<?> first = producer.send("nowhere", new byte[500]);
            CompletableFuture<?> second = producer.send("nowhere", new byte[500]);
            assertThatThrownBy(() -> first.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
                .hasMessageContaining("not confirmed by a broker within");
            return catchThrowable(second::get);
          },
          failure -> failure.getCause() instanceof RejectedExecutionException);
      assertThat(producer.stats().pendingBytes()).isZero();
    }
  }

  @Test
  void closingFinishesInFlightMessages() throws Exception {
    String topic = topic();
    CountDownLatch begun = new CountDownLatch(1);
    Consumer consumer =
        Consumer.of(topic, "closing")
            .brokers(address)
            .start(
                message -> {
                  begun.countDown();
                  Await.pass(Duration.ofMillis(300));
                });
    try (Producer producer = Producer.to(address)) {
      await(send(producer, topic, 1));
    }
    begun.await();
    consumer.close();
    Consumer.Stats stats = consumer.stats();
    assertThat(stats.finished()).isEqualTo(1);
    assertThat(stats.connections()).isZero();
    assertThat(new HttpProbe(broker.http()).channelStats(topic, "closing").path("depth").asInt())
        .isZero();
  }

  @Test
  void aLowMaxInFlightRotatesAmongBrokers() throws Exception {
    String topic = topic();
    AtomicInteger received = new AtomicInteger();
    // The same broker under three names counts as three.
    String port = address.substring(address.indexOf(':'));
    ClientSettings settings =
        DEFAULTS
            .with(LOW_RDY_IDLE_TIMEOUT, Duration.ofSeconds(1))
            .with(RDY_REDISTRIBUTE_INTERVAL, Duration.ofMillis(100));
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "shared")
                .brokers(address, "localhost" + port, "LOCALHOST" + port)
                .settings(settings)
                .start(message -> received.incrementAndGet())) {
      Await.until("all are connected", consumer::stats, stats -> stats.connections() == 3);
      await(send(producer, topic, 100));
      Await.until("all have come", received::get, count -> count == 100);
    }
  }

  @Test
  void akkaStreamsAreSourcesAndSinks() throws Exception {
    String topic = topic();
    ActorSystem system = ActorSystem.create("client-test");
    try (Producer producer = Producer.to(address)) {
      Source.range(1, 300)
          .map(number -> Publication.of(topic, body(number)))
          .runWith(NsqStreams.sink(producer, 100), system)
          .toCompletableFuture()
          .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      List<String> received =
          NsqStreams.source(
                  Consumer.of(topic, "stream")
                      .brokers(address)
                      .settings(DEFAULTS.with(MAX_IN_FLIGHT, 50)))
              .map(
                  message -> {
                    message.finish();
                    return message.text();
                  })
              .take(300)
              .runWith(akka.stream.javadsl.Sink.seq(), system)
              .toCompletableFuture()
              .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      assertThat(received).hasSize(300).doesNotHaveDuplicates();
    } finally {
      system.terminate();
    }
  }
}
