package io.herald.multijvm.model;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.model.Call.Outcome;
import io.herald.multijvm.model.Finding.Rule;
import io.herald.multijvm.model.ModelChannel.Delivery;
import io.herald.multijvm.model.Run.Reply;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A TCP consumer on a separate thread, which shows every delivery to the model. The options of its
 * step are {@code rdy}, {@code timeout} in milliseconds, a header {@code filter}, and its answers
 * to {@code poison} messages and to the {@code others}:
 *
 * <pre>
 * FIN     the default          hold    no answer
 * REQ     with delay=MILLIS    TOUCH   and then no answer
 * dead    REQ with dead=       reason  REQ with reason=
 * report  dead= over HTTP
 * </pre>
 */
final class Consumer {
  private static final int TIMEOUT_MILLIS = 20_000;

  /** Without a limit on attempts, a poison message would otherwise use a whole core. */
  private static final int IMMEDIATE_RETRIES_MAX = 5;

  private static final int RETRY_DELAY_MILLIS = 300;
  private static final int QUIET_MILLIS = 120;
  private static final Duration FIRST_DELIVERY_MAX = Duration.ofMillis(400);
  private static final Duration BUSY_MAX = Duration.ofSeconds(2);

  final ModelChannel channel;
  private final Run run;
  private final Step step;
  private final NsqConnection connection;
  private final Call subscription;
  private final Thread reader = new Thread(this::read, "model-consumer");
  private final Map<Long, Delivery> received = new ConcurrentHashMap<>();
  private final Set<Long> finished = new HashSet<>();
  private volatile long lastNews;
  private boolean isClosing;

  private Consumer(Run run, Step step, NsqConnection connection, Call subscription) {
    this.run = run;
    this.step = step;
    this.channel = run.channel(step);
    this.connection = connection;
    this.subscription = subscription;
    this.lastNews = run.history.now();
  }

  /** Subscribes, which creates the channel if necessary; empty if that fails. */
  static Optional<Consumer> open(Run run, Step step) throws IOException {
    ModelChannel channel = run.channel(step);
    Call subscription = run.history.begin();
    Call creation = run.history.begin();
    channel.create(creation);
    NsqConnection connection = null;
    try {
      connection = NsqConnection.open(run.node(step).addresses.tcp());
      connection.readTimeout(Run.STALL_LIMIT).identify(identity(step));
      connection.sub(channel.topic.name, channel.name);
      run.end(creation, Outcome.OK);
    } catch (IOException failure) {
      run.note("SUB " + channel + " -> " + failure);
      run.end(creation, connection == null ? Outcome.REJECTED : Outcome.UNKNOWN);
      if (connection != null) {
        connection.close();
      }
      return Optional.empty();
    }
    if (step.options().containsKey("timeout")) { // even a prompt answer may come too late
      channel.interrupt(subscription);
      channel.depart(subscription);
    }
    Consumer consumer = new Consumer(run, step, connection, subscription);
    run.consumers.add(consumer);
    consumer.reader.start();
    return Optional.of(consumer);
  }

  private static String identity(Step step) {
    String filter =
        ",\"ext_filter\":{\"type\":1,\"filter_ext_key\":\"k\",\"filter_data\":\"%s\"}"
            .formatted(step.text("filter"));
    return "{\"msg_timeout\":%d%s}"
        .formatted(
            step.number("timeout", TIMEOUT_MILLIS), step.text("filter").isEmpty() ? "" : filter);
  }

  /** Returns when new messages have stopped arriving. */
  void awaitQuiet() {
    if (channel.mayDeliverSoon()) {
      Await.isMetWithin(FIRST_DELIVERY_MAX, () -> !received.isEmpty());
    }
    long quiet = Run.scaled(QUIET_MILLIS).toMillis();
    Await.isMetWithin(BUSY_MAX, () -> run.history.now() - lastNews > quiet);
  }

  boolean isOpen() {
    return reader.isAlive();
  }

  /** How often it has received a message with its original ID. */
  int countOf(Message message) {
    Delivery last = received.get(message.id);
    return last == null ? 0 : last.count();
  }

  private void read() {
    try {
      connection.rdy(step.number("rdy", 50));
      while (true) {
        Frame frame = connection.poll(Duration.ofDays(1)).orElseThrow();
        synchronized (this) {
          if (!isClosing) {
            handle(frame);
          }
        }
      }
    } catch (IOException closed) {
      synchronized (this) {
        if (!isClosing) { // its last answers may be lost
          run.note("the consumer of " + channel + " is disconnected: " + closed);
          channel.interrupt(run.history.begin().end(Outcome.OK));
          channel.depart(run.history.begin().end(Outcome.UNKNOWN));
        }
      }
    } catch (Exception | AssertionError failure) {
      run.fail(failure);
    }
  }

  private void handle(Frame frame) throws IOException, InterruptedException {
    if (frame.isHeartbeat()) {
      connection.nop();
    } else if (frame.type() != Frame.MESSAGE) {
      run.note("the consumer of " + channel + " got " + frame.text());
    } else {
      ReceivedMessage wire = frame.delivery();
      Message message = run.messageOf(wire.text());
      long id = HexFormat.fromHexDigitsToLong(wire.id());
      long notBefore = Math.max(subscription.begin, message.publish.begin);
      Delivery delivery = new Delivery(message, id, notBefore, run.history.now(), received.get(id));
      received.put(id, delivery);
      // An earlier FIN may apply to this delivery, if it crossed a seek.
      String answer =
          finished.contains(id) ? "" : step.text(message.isPoison ? "poison" : "others");
      if (delivery.previous() == null) {
        lastNews = delivery.at();
      }
      run.note(
          "%s: %s as %s #%d %s".formatted(channel, message, wire.id(), wire.attempt(), answer));
      if (!step.text("filter").isEmpty() && !step.text("filter").equals(message.key)) {
        throw new Finding(Rule.UNEXPECTED, channel + " ignored the filter for " + message);
      }
      channel.delivered(delivery);
      answer(answer, delivery, wire.id());
    }
  }

  private void answer(String answer, Delivery delivery, String id)
      throws IOException, InterruptedException {
    int delay =
        Math.max(
            step.number("delay", 0),
            delivery.count() > IMMEDIATE_RETRIES_MAX ? RETRY_DELAY_MILLIS : 0);
    switch (answer) {
      case "", "FIN" -> {
        finished.add(delivery.id());
        channel.finished(delivery);
        connection.fin(id);
      }
      case "REQ" -> {
        channel.requeued(delivery, delay);
        connection.req(id, Duration.ofMillis(delay));
      }
      case "dead", "reason" -> {
        channel.failed(delivery, true);
        connection.send("REQ %s %d %s=poison\n".formatted(id, delay, answer));
      }
      case "report" -> {
        channel.failed(delivery, true);
        run.post(
            run.node(step), "/channel/requeue" + Run.query(channel) + "&dead=poison&id=" + id, "");
        connection.req(id, Duration.ofMillis(delay));
      }
      case "TOUCH" -> {
        channel.failed(delivery, false);
        connection.touch(id);
      }
      case "hold" -> channel.failed(delivery, false);
      default -> throw new IllegalArgumentException(answer);
    }
  }

  /**
   * Disconnects after the node has read its answers.
   *
   * @param isDrained whether the channel is known to be empty, so that no delivery fails
   */
  void close(boolean isDrained) throws InterruptedException {
    synchronized (this) {
      isClosing = true;
    }
    run.consumers.remove(this);
    Call departure = run.history.begin();
    if (!isDrained) {
      channel.depart(departure);
    }
    try (connection) {
      connection.send(CommandBytes.cls());
      connection.shutdownOutput();
      reader.join(Await.limitMillis());
    } catch (IOException alreadyClosed) {
      run.note("the consumer of " + channel + " was already disconnected");
    }
    reader.join();
    departure.end(Outcome.UNKNOWN); // the channel notices it later
    subscription.end(Outcome.UNKNOWN);
  }

  /**
   * Runs the step {@code /channel/receive}: receives once over HTTP, finishes the messages, and
   * sends the receipts of poison messages to the path in {@code poison}.
   */
  static void receive(Run run, Step step) throws InterruptedException {
    ModelChannel channel = run.channel(step);
    String query = Run.query(channel);
    Call creation = run.history.begin();
    Call held = run.history.begin();
    channel.create(creation);
    channel.depart(held);
    Reply reply =
        run.post(
            run.node(step),
            step.verb() + query + "&wait=1s&timeout=2s&max=" + step.number("max", 10),
            "");
    run.end(creation, reply.isOk() ? Outcome.OK : Outcome.UNKNOWN);
    channel.interrupt(held);
    boolean isSettled = reply.isOk();
    for (JsonNode each : reply.json().path("messages")) {
      Message message = run.messageOf(each.path("body").asText());
      long id = HexFormat.fromHexDigitsToLong(each.path("id").asText());
      long notBefore = Math.max(held.begin, message.publish.begin);
      Delivery delivery = new Delivery(message, id, notBefore, run.history.now(), null);
      channel.delivered(delivery);
      String path = message.isPoison ? step.text("poison") : "";
      if (path.isEmpty() || path.equals("/channel/finish")) {
        path = "/channel/finish";
        channel.finished(delivery);
      } else {
        channel.failed(delivery, step.is("dead"));
      }
      String dead = path.endsWith("requeue") && step.is("dead") ? "&dead=poison" : "";
      isSettled &=
          run.post(run.node(step), path + query + dead, each.path("receipt").asText()).isOk();
      isSettled &= !path.endsWith("touch");
    }
    run.end(held, isSettled ? Outcome.REJECTED : Outcome.UNKNOWN);
  }
}
