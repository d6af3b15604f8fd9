package io.herald.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.frame.FrameEncoder;
import io.herald.testkit.Await;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests how messages are batched and which thread reads the response, using a broker whose
 * responses the test controls.
 */
class PublishTogetherTest {
  private static final byte[] BODY = "hello".getBytes(US_ASCII);

  private final BlockingQueue<Integer> batches = new LinkedBlockingQueue<>(); // their sizes
  private volatile OutputStream answers;

  private ServerSocket broker;

  @BeforeEach
  void listen() throws IOException {
    broker = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
    new Thread(this::serve).start();
  }

  @AfterEach
  void stop() throws IOException {
    broker.close();
  }

  private Producer start(ClientSettings settings) {
    String address = "127.0.0.1:" + broker.getLocalPort();
    Producer producer = Producer.builder().brokers(address).settings(settings).start();
    Await.until("it is there", producer::stats, stats -> stats.connections() == 1);
    return producer;
  }

  @Test
  void waitingThreadsResumeTogetherAfterALargeBatch() throws Exception {
    try (Producer producer = start(ClientSettings.DEFAULTS)) {
      var unused = producer.send("t", BODY);
      expectBatch(1);
      unused = producer.send("t", BODY);
      expectBatch(1);
      for (int n = 0; n < 10; n++) {
        unused = producer.send("t", BODY);
      }
      confirm(producer, 1);
      expectBatch(10);
      confirm(producer, 2);
      CompletableFuture<Void> first = publishAndWait(producer, 11);
      CompletableFuture<Void> second = publishAndWait(producer, 12);
      assertThat(batches).as("while the large batch is on its way").isEmpty();
      confirm(producer, 12);
      expectBatch(2);
      confirm(producer, 14);
      CompletableFuture.allOf(first, second).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
  }

  @Test
  void aThreadReadsOnlyUpToItsOwnResponse() throws Exception {
    try (Producer producer = start(ClientSettings.DEFAULTS)) {
      for (int n = 1; n < 100; n += 2) {
        CompletableFuture<Void> waiting = publishAndWait(producer, 1);
        expectBatch(1);
        CompletableFuture<Producer.PublishResult> sent = producer.send("t", BODY);
        expectBatch(1);
        confirm(producer, n);
        waiting.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        confirm(producer, n + 1);
        sent.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    }
  }

  @Test
  void aMessageIsResentIfTheConnectionFailsWhileItsThreadReads() throws Exception {
    try (Producer producer = start(ClientSettings.DEFAULTS)) {
      for (int n = 1; n < 10; n += 2) {
        CompletableFuture<Void> first = publishAndWait(producer, 1);
        expectBatch(1);
        confirm(producer, n);
        first.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        CompletableFuture<Void> second = publishAndWait(producer, 1);
        expectBatch(1);
        answers.close();
        expectBatch(1);
        confirm(producer, n + 1);
        second.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    }
  }

  /** The callback must not reread the response that triggered it. */
  @Test
  void aCallbackMayPublishAndWaitEvenOnADirectExecutor() throws Exception {
    ClientSettings atOnce =
        ClientSettings.DEFAULTS.with(ClientSettings.EXECUTOR, Optional.of(Runnable::run));
    try (Producer producer = start(atOnce)) {
      CompletableFuture<Void> waiting = publishAndWait(producer, 1);
      expectBatch(1);
      confirm(producer, 1);
      waiting.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      waiting = publishAndWait(producer, 1); // reads the next responses
      expectBatch(1);
      CompletableFuture<Void> published = producer.send("t", BODY).thenRun(() -> publish(producer));
      expectBatch(1);
      answers.write(FrameEncoder.response("OK"));
      answers.write(FrameEncoder.response("OK"));
      waiting.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      expectBatch(1);
      assertThat(published).as("before its OK").isNotDone();
      confirm(producer, 4);
      published.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private static void publish(Producer producer) {
    try {
      producer.publish("t", BODY);
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private void expectBatch(int messages) throws InterruptedException {
    assertThat(batches.poll(20, TimeUnit.SECONDS)).isEqualTo(messages);
  }

  /**
   * Returns once the producer has accepted the message and {@code messages} messages are
   * unconfirmed.
   */
  private static CompletableFuture<Void> publishAndWait(Producer producer, int messages) {
    CompletableFuture<Void> published =
        CompletableFuture.runAsync(() -> publish(producer), task -> new Thread(task).start());
    long each = 100L + BODY.length;
    Await.until("it waits", producer::stats, stats -> stats.pendingBytes() == messages * each);
    return published;
  }

  /** Responds to one command and waits until {@code messages} messages are confirmed. */
  private void confirm(Producer producer, int messages) throws IOException {
    answers.write(FrameEncoder.response("OK"));
    Await.until("OK", producer::stats, stats -> stats.confirmed() == messages);
  }

  private void serve() {
    while (!broker.isClosed()) {
      serveNext();
    }
  }

  @SuppressWarnings("deprecation") // readLine: the commands are ASCII
  private void serveNext() {
    try (Socket client = broker.accept()) {
      DataInputStream in = new DataInputStream(client.getInputStream());
      in.readInt(); // the protocol's version
      answers = client.getOutputStream();
      while (true) {
        String command = in.readLine();
        byte[] body = in.readNBytes(in.readInt());
        if (command.startsWith("IDENTIFY")) {
          answers.write(FrameEncoder.response("{}"));
        } else {
          batches.add(command.startsWith("MPUB") ? ByteBuffer.wrap(body).getInt() : 1);
        }
      }
    } catch (IOException ended) {
      // Closed by the producer or the test.
    }
  }

  @Test
  void messagesWithDifferentKeysDoNotWaitForEachOthersResponses() throws Exception {
    try (Producer producer = start(ClientSettings.DEFAULTS)) {
      for (int n = 0; n < 50; n++) {
        var unused = producer.send(Publication.of("t", BODY).withPartitionKey("k" + n % 7));
      }
      for (int n = 0; n < 50; n++) {
        expectBatch(1);
      }
      for (int n = 0; n < 10; n++) { // the same key as the last one: these can form a batch
        var unused = producer.send(Publication.of("t", BODY).withPartitionKey("k0"));
      }
      for (int n = 0; n < 50; n++) {
        answers.write(FrameEncoder.response("OK"));
      }
      expectBatch(10);
      confirm(producer, 60);
    }
  }
}
