package io.herald.client;

import static io.herald.client.ClientSettings.CLOSE_TIMEOUT;
import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;
import static io.herald.client.ClientSettings.MAX_PENDING_BYTES;
import static io.herald.client.ClientSettings.PUBLISH_TIMEOUT;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.BufferedReader;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the behavior of producers and consumers during and after close. */
class ClosingTest {
  private static final int FRAME_RESPONSE = 0;
  private static final int FRAME_MESSAGE = 2;

  @Test
  void closingAProducerUnblocksSendersWaitingForBufferSpace() throws Exception {
    ClientSettings settings =
        DEFAULTS
            .with(MAX_PENDING_BYTES, 1)
            .with(PUBLISH_TIMEOUT, Duration.ofMinutes(10))
            .with(CLOSE_TIMEOUT, Duration.ZERO);
    Producer producer = Producer.builder().brokers(FreePort.address()).settings(settings).start();
    CompletableFuture<?> first = producer.send("t", new byte[1]);
    CompletableFuture<CompletableFuture<?>> second = new CompletableFuture<>();
    Thread sender = new Thread(() -> second.complete(producer.send("t", new byte[1])));
    sender.start();
    Await.until("it waits", sender::getState, state -> state == Thread.State.TIMED_WAITING);

    producer.close();
    assertThat(second.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .havingCause()
        .isInstanceOf(RejectedExecutionException.class)
        .withMessage("the producer is closed");
    assertThat(first).isCompletedExceptionally();
  }

  /** This happens when a signal stops a program that is already closing its producer. */
  @Test
  void twoThreadsThatCloseAProducerBothWaitForItsMessages() throws Exception {
    ClientSettings settings = DEFAULTS.with(CLOSE_TIMEOUT, Duration.ofMinutes(10));
    Producer producer = Producer.builder().brokers(FreePort.address()).settings(settings).start();
    var unused = producer.send("t", new byte[1]);
    Thread first = new Thread(producer::close);
    Thread second = new Thread(producer::close);
    for (Thread each : List.of(first, second)) {
      each.start();
      Await.until("it waits", each::getState, state -> state == Thread.State.TIMED_WAITING);
    }
    first.interrupt();
    second.join(TimeUnit.SECONDS.toMillis(30));
    assertThat(second.isAlive()).isFalse();
    assertThat(producer.stats().failed()).isEqualTo(1);
  }

  /** The broker does not support {@code postpone}, so the consumer must send no option. */
  @Test
  void aClosedConsumerHandlesNoFurtherMessageAndGivesAllBack() throws Exception {
    CompletableFuture<List<String>> commands;
    AtomicInteger handled = new AtomicInteger();
    CompletableFuture<Thread> handler = new CompletableFuture<>();
    try (ServerSocket broker = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      commands =
          CompletableFuture.supplyAsync(() -> deliver(broker, 3), task -> new Thread(task).start());
      Consumer consumer =
          Consumer.of("t", "c")
              .brokers("127.0.0.1:" + broker.getLocalPort())
              .settings(DEFAULTS.with(MAX_IN_FLIGHT, 3))
              .start(
                  message -> {
                    if (handled.incrementAndGet() == 1) {
                      handler.complete(Thread.currentThread());
                      new CompletableFuture<>().get(); // until it is interrupted
                    }
                  });
      Thread busy = handler.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      Await.until("all have come", consumer::stats, stats -> stats.received() == 3);
      consumer.close(Duration.ZERO);
      busy.join(TimeUnit.SECONDS.toMillis(30));
      assertThat(busy.isAlive()).isFalse();
    }
    assertThat(handled).hasValue(1);
    assertThat(commands.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
        .isEqualTo(IntStream.range(0, 4).mapToObj("REQ %016x 0"::formatted).toList());
  }

  /**
   * A fake broker that responds to IDENTIFY and SUB, and delivers messages. One more crosses the
   * client's CLS. Returns the commands that follow CLS.
   */
  private static List<String> deliver(ServerSocket broker, int messages) {
    try (Socket client = broker.accept()) {
      DataOutputStream out = new DataOutputStream(client.getOutputStream());
      send(out, FRAME_RESPONSE, "{}");
      send(out, FRAME_RESPONSE, "OK");
      for (int i = 0; i < messages; i++) {
        send(out, FRAME_MESSAGE, message(i));
      }
      var in = new BufferedReader(new InputStreamReader(client.getInputStream(), US_ASCII));
      while (!in.readLine().equals("CLS")) {}
      List<String> commands = new ArrayList<>();
      for (int i = 0; i < messages; i++) {
        commands.add(in.readLine());
      }
      send(out, FRAME_MESSAGE, message(messages));
      send(out, FRAME_RESPONSE, "CLOSE_WAIT");
      in.lines().forEach(commands::add);
      return commands;
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String message(int id) {
    return "\0".repeat(9) + '\1' + "%016xbody".formatted(id);
  }

  private static void send(DataOutputStream out, int type, String text) throws IOException {
    out.writeInt(Integer.BYTES + text.length());
    out.writeInt(type);
    out.write(text.getBytes(US_ASCII));
  }
}
