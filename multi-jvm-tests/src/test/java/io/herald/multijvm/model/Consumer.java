package io.herald.multijvm.model;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.ChannelHistory;
import io.herald.multijvm.faults.history.ConsumerSession;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.Receipt;
import io.herald.multijvm.faults.history.Settings;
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
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A TCP consumer on a separate thread, which records every delivery. The options of its step are
 * {@code rdy}, {@code timeout} in milliseconds or 0 for that of the channel, a header {@code
 * filter}, and its answers to {@code poison} messages and to the {@code others}:
 *
 * <pre>
 * FIN     the default          hold    no answer
 * REQ     with delay=MILLIS    TOUCH   and then no answer
 * dead    REQ with dead=       reason  REQ with reason=
 * report  dead= over HTTP      postpone  REQ with postpone=true
 * </pre>
 *
 * <p>With {@code stock=true}, it gives up like go-nsq: after five attempts, it sends FIN without
 * having processed the message, which therefore must not be lost.
 */
final class Consumer {
  private static final int TIMEOUT_MILLIS = 20_000;
  private static final int NODE_TIMEOUT_MILLIS = 60_000;
  private static final int READY = 50;
  private static final int STOCK_ATTEMPTS = 5;
  private static final Pattern REJECTION = Pattern.compile("E_\\w+_FAILED \\w+ (\\p{XDigit}{16}) ");
  private static final Duration HTTP_TIMEOUT = Duration.ofSeconds(2);

  /** Without a limit on attempts, a poison message would otherwise use a whole core. */
  private static final int IMMEDIATE_RETRIES_MAX = 5;

  private static final int RETRY_DELAY_MILLIS = 300;
  private static final int QUIET_MILLIS = 120;
  private static final Duration FIRST_DELIVERY_MAX = Duration.ofMillis(400);
  private static final Duration BUSY_MAX = Duration.ofSeconds(2);

  final ChannelHistory channel;
  private final Run run;
  private final Step step;
  private final NsqConnection connection;
  private final Call subscription;
  private final ConsumerSession session;
  private final Lock lock = new ReentrantLock();
  private CompletableFuture<Void> reader;
  private final Map<Long, Receipt> received = new ConcurrentHashMap<>();
  private final Set<Long> finished = new HashSet<>();
  private volatile long lastNews;
  private boolean isClosing;
  private volatile boolean isBroken;

  private Consumer(
      Run run, Step step, NsqConnection connection, Call subscription, ConsumerSession session) {
    this.run = run;
    this.step = step;
    this.channel = run.channel(step);
    this.connection = connection;
    this.subscription = subscription;
    this.session = session;
    this.lastNews = run.history.now();
  }

  /** Subscribes, which creates the channel if necessary; empty if that fails. */
  static Optional<Consumer> open(Run run, Step step) throws IOException {
    ChannelHistory channel = run.channel(step);
    Call subscription = run.history.begin();
    Call creation = run.history.begin();
    channel.create(creation);
    ConsumerSession session = begin(run, step);
    NsqConnection connection = null;
    try {
      connection = run.node(step).connect();
      connection.readTimeout(Run.STALL_LIMIT).identify(identity(step));
      connection.sub(channel.topic.name, channel.name);
      run.end(creation, Outcome.OK);
      run.tally.count("SUB", true);
    } catch (IOException failure) {
      run.history.closed(session, failure.toString());
      run.tally.count("SUB", false);
      run.end(creation, connection == null ? Outcome.REJECTED : Outcome.UNKNOWN);
      if (connection != null) {
        connection.close();
      }
      return Optional.empty();
    }
    if (step.options().containsKey("timeout")) { // even a prompt answer may come too late
      channel.depart(subscription);
    }
    if (!step.text("filter").isEmpty()) {
      channel.hideConsumer(subscription);
    }
    Consumer consumer = new Consumer(run, step, connection, subscription, session);
    consumer.reader = CompletableFuture.runAsync(consumer::read, run.threads);
    run.consumers.add(consumer);
    return Optional.of(consumer);
  }

  private static ConsumerSession begin(Run run, Step step) {
    int own = step.number("timeout", TIMEOUT_MILLIS);
    Duration timeout = Duration.ofMillis(own == 0 ? NODE_TIMEOUT_MILLIS : own);
    ConsumerSession session =
        run.history.opened(run.channel(step), timeout, step.number("rdy", READY));
    session.hasOwnTimeout = own != 0;
    return session;
  }

  private static String identity(Step step) {
    String filter =
        ",\"ext_filter\":{\"type\":1,\"filter_ext_key\":\"k\",\"filter_data\":\"%s\"}"
            .formatted(step.text("filter"));
    return "{\"user_agent\":\"%s\",\"msg_timeout\":%d%s}"
        .formatted(
            step.is("stock") ? "go-nsq/1.1.0" : "herald-client",
            step.number("timeout", TIMEOUT_MILLIS),
            step.text("filter").isEmpty() ? "" : filter);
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
    return !reader.isDone();
  }

  /** When it last received a message with its original ID; 0 if it has not. */
  long receivedAt(Message message) {
    Receipt last = received.get(message.id);
    return last == null ? 0 : last.receivedAt;
  }

  /** How often it has received a message with its original ID. */
  int countOf(Message message) {
    Receipt last = received.get(message.id);
    return last == null ? 0 : last.count;
  }

  /** Polls, because a simulated thread must not block on a lock. */
  private void acquire() {
    Await.until(() -> "a consumer's request hangs", Duration.ofHours(1), lock::tryLock);
  }

  private void read() {
    try {
      connection.rdy(step.number("rdy", READY));
      while (true) {
        Frame frame = connection.poll(Duration.ofDays(1)).orElseThrow();
        acquire();
        try {
          if (!isClosing || frame.type() == Frame.ERROR) {
            handle(frame);
          }
        } finally {
          lock.unlock();
        }
      }
    } catch (IOException closed) {
      acquire();
      if (!isClosing) { // its last answers may be lost
        isBroken = true;
        run.history.closed(session, closed.toString());
        channel.depart(run.history.begin().end(Outcome.UNKNOWN));
      }
      lock.unlock();
    } catch (Exception | AssertionError failure) {
      run.fail(failure);
    }
  }

  private void handle(Frame frame) throws IOException, InterruptedException {
    if (frame.isHeartbeat()) {
      connection.nop();
    } else if (frame.type() == Frame.MESSAGE) {
      handle(frame.delivery());
    } else {
      Matcher rejection = REJECTION.matcher(frame.text());
      Receipt receipt =
          rejection.lookingAt()
              ? received.get(HexFormat.fromHexDigitsToLong(rejection.group(1)))
              : null;
      if (receipt == null) {
        run.note(session + " got " + frame.text());
      } else {
        run.history.rejected(receipt, frame.text());
      }
    }
  }

  private void handle(ReceivedMessage wire) throws IOException, InterruptedException {
    Message message = run.messageOf(channel.topic, wire.text());
    Receipt receipt = run.history.received(session, wire.id(), wire.attempt(), message);
    received.put(receipt.id, receipt);
    if (receipt.count == 1) {
      lastNews = run.history.now();
    }
    run.tally.count(receipt.count == 1 ? "delivery" : "redelivery", true);
    if (!step.text("filter").isEmpty() && !step.text("filter").equals(message.publish.key)) {
      throw new Finding(Invariant.I2_EXPECTED, channel + " ignored the filter for " + message);
    }
    if (step.is("stock") && wire.attempt() > STOCK_ATTEMPTS) {
      run.history.reportedDead(receipt);
      connection.fin(receipt.messageId());
      return;
    }
    // An earlier FIN may apply to this delivery, if it crossed a seek.
    answer(
        finished.contains(receipt.id) ? "" : step.text(run.isPoison(message) ? "poison" : "others"),
        receipt);
  }

  private void answer(String answer, Receipt receipt) throws IOException, InterruptedException {
    String id = receipt.messageId();
    long delay =
        Math.max(
            step.millis("delay"), receipt.count > IMMEDIATE_RETRIES_MAX ? RETRY_DELAY_MILLIS : 0);
    switch (answer) {
      case "", "FIN" -> {
        finished.add(receipt.id);
        run.history.finished(receipt);
        connection.fin(id);
      }
      case "REQ" -> {
        run.history.requeued(receipt, accepted(delay));
        connection.req(id, Duration.ofMillis(delay));
      }
      case "postpone" -> {
        run.history.postponed(receipt, accepted(delay));
        connection.send("REQ %s %d postpone=true\n".formatted(id, accepted(delay)));
      }
      case "dead", "reason" -> {
        run.history.reportedDead(receipt);
        connection.send("REQ %s %d %s=poison\n".formatted(id, delay, answer));
      }
      case "report" -> {
        run.history.reportedDead(receipt);
        run.post(
            run.node(step), "/channel/requeue" + Run.query(channel) + "&dead=poison&id=" + id, "");
        connection.req(id, Duration.ofMillis(delay));
      }
      case "TOUCH" -> {
        run.history.touched(receipt);
        connection.touch(id);
      }
      case "hold" -> {}
      default -> throw new IllegalArgumentException(answer);
    }
  }

  private long accepted(long delay) {
    String limit = run.history.nodeSettings.constantSince("max-req-timeout", subscription.begin);
    return limit.isEmpty() ? delay : Math.min(delay, Settings.millis(limit));
  }

  /**
   * Disconnects after the node has read its answers.
   *
   * @param isDrained whether the channel is known to be empty, so that no delivery fails
   */
  void close(boolean isDrained) throws InterruptedException {
    acquire();
    isClosing = true;
    lock.unlock();
    run.consumers.remove(this);
    run.history.closed(session, "CLS");
    Call departure = run.history.begin();
    if (!isDrained) {
      channel.depart(departure);
    }
    try (connection) {
      connection.send(CommandBytes.cls());
      connection.shutdownOutput();
      NodeRuntime runtime = NodeRuntime.current();
      runtime.await(
          runtime.completeAfter(Duration.ofMillis(Await.limitMillis()), reader.copy(), null));
      // The rejection of a FIN that came after its timeout may not have arrived.
      if (!isBroken
          && !step.options().containsKey("timeout")
          && !channel.mayHaveTimeouts(subscription.begin, run.history.now())) {
        session.wasHeard();
      }
    } catch (IOException alreadyClosed) {
      run.note("the consumer of " + channel + " was already disconnected");
    }
    NodeRuntime.current().await(reader);
    departure.end(Outcome.UNKNOWN); // the channel notices it later
    subscription.end(Outcome.UNKNOWN);
  }

  /**
   * Runs the step {@code /channel/receive}: receives once over HTTP, finishes the messages, and
   * sends the receipts of poison messages to the path in {@code poison}.
   */
  static void receive(Run run, Step step) throws InterruptedException {
    ChannelHistory channel = run.channel(step);
    String query = Run.query(channel);
    Call creation = run.history.begin();
    Call call = run.history.begin();
    channel.create(creation);
    channel.depart(call);
    int max = step.number("max", 10);
    ConsumerSession session = run.history.opened(channel, HTTP_TIMEOUT, max);
    String options = "&wait=1s&timeout=%ds&max=%d".formatted(HTTP_TIMEOUT.toSeconds(), max);
    Reply reply = run.post(run.node(step), step.verb() + query + options, "");
    run.end(creation, reply.isOk() ? Outcome.OK : Outcome.UNKNOWN);
    run.tally.count(step.verb(), reply.isOk());
    channel.interrupt(call);
    Map<Receipt, String> receipts = new LinkedHashMap<>();
    for (JsonNode each : reply.json().path("messages")) {
      Message message = run.messageOf(channel.topic, each.path("body").asText());
      receipts.put(
          run.history.received(
              session, each.path("id").asText(), each.path("attempts").asInt(), message),
          each.path("receipt").asText());
    }
    boolean isSettled = reply.isOk();
    for (Map.Entry<Receipt, String> each : receipts.entrySet()) {
      String path = recordReply(run, step, each.getKey());
      String dead = path.endsWith("requeue") && step.is("dead") ? "&dead=poison" : "";
      isSettled &= run.post(run.node(step), path + query + dead, each.getValue()).isOk();
      isSettled &= !path.endsWith("touch");
    }
    isSettled &= run.history.now() - call.begin < HTTP_TIMEOUT.toMillis();
    run.history.closed(session, "done");
    session.wasHeard();
    run.end(call, isSettled ? Outcome.REJECTED : Outcome.UNKNOWN);
  }

  /** Records the reply to a delivery over HTTP, and returns its path. */
  private static String recordReply(Run run, Step step, Receipt receipt) {
    String path = run.isPoison(receipt.message) ? step.text("poison") : "";
    if (path.isEmpty() || path.equals("/channel/finish")) {
      run.history.finished(receipt);
      return "/channel/finish";
    } else if (path.endsWith("touch")) {
      run.history.touched(receipt);
    } else if (step.is("dead")) {
      run.history.reportedDead(receipt);
    } else {
      run.history.requeued(receipt, 0);
    }
    return path;
  }
}
