package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.common.concurrent.Failures;
import io.herald.common.text.GoDuration;
import io.herald.common.text.Printable;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.CommandEncoder;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Consumes a channel from all brokers that host the topic. An open consumer keeps the JVM running.
 *
 * <pre>{@code
 * Consumer consumer =
 *     Consumer.of("greetings", "readers")
 *         .lookup("127.0.0.1:4161")
 *         .start(message -> System.out.println(message.text()));
 * }</pre>
 *
 * <p>A message is finished when the handler returns. If the handler throws, the message is requeued
 * with a delay, and Herald dead-letters it after repeated failures. If many messages fail in a row,
 * the consumer backs off until messages succeed again. Delivery is at-least-once: a lost connection
 * or a timeout can cause a redelivery.
 *
 * <p>Each broker connection has a reader thread and a writer thread. The handler runs on {@code
 * handler_threads} threads; with the default of one, messages are handled in arrival order. On a
 * channel with {@code order-by}, each key stays in order with any number of threads and consumers.
 */
@SuppressWarnings("FutureReturnValueIgnored") // the scheduled tasks cannot fail
public final class Consumer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Consumer.class);

  /** The interval between timeout checks. The shortest timeout is one second. */
  private static final long TICK_MILLIS = 200;

  /** The maximum number of characters of an exception that are sent to the broker. */
  private static final int REASON_CHARS_MAX = 500;

  /** The time allowed for closing a connection after its last message is acknowledged. */
  private static final long DISCONNECT_NANOS = Duration.ofSeconds(5).toNanos();

  private final String topic;
  private final String channel;
  private final ClientSettings settings;
  private final ClientListener listener;
  private final boolean isStream;
  private final Discovery discovery;
  private final HandlerRunner handlers;
  private final ScheduledExecutorService clock =
      Executors.newSingleThreadScheduledExecutor(
          task -> Link.daemon("herald-consumer-clock", task));

  private final DeadLetters deadLetters; // for brokers without dead-letter support
  private final LongAdder received = new LongAdder();
  private final LongAdder finished = new LongAdder();
  private final LongAdder requeued = new LongAdder();

  // Guarded by this.
  private final Map<String, Subscription> subscriptions = new HashMap<>();
  private final List<Session> sessions = new ArrayList<>();
  private final ReadyCounts readyCounts;
  private final HandlerBackoff backoff;
  private int maxInFlight;
  private volatile boolean isFailing; // while set, successes update the backoff
  private volatile boolean isClosing;

  private final Inbox waiting;
  private final AtomicLong sessionNumbers = new AtomicLong();

  private Consumer(Builder builder, MessageHandler handler, BatchHandler batchHandler) {
    this.topic = builder.topic;
    this.channel = builder.channel;
    this.settings = builder.settings.checked();
    this.listener = builder.listener;
    this.isStream = builder.isStream;
    this.waiting = new Inbox(settings.value(MAX_BUFFERED_BYTES));
    this.deadLetters = new DeadLetters(settings);
    this.maxInFlight = Math.min(builder.startsWith, settings.value(MAX_IN_FLIGHT));
    this.readyCounts =
        new ReadyCounts(settings.nanos(LOW_RDY_IDLE_TIMEOUT), settings.nanos(LOW_RDY_TIMEOUT));
    boolean isRandom = settings.value(BACKOFF_STRATEGY).equals("full_jitter");
    this.backoff =
        new HandlerBackoff(
            settings.nanos(BACKOFF_MULTIPLIER),
            settings.nanos(MAX_BACKOFF_DURATION),
            () -> isRandom ? ThreadLocalRandom.current().nextDouble() : 1);
    var application = new HandlerRunner.Application(handler, batchHandler, listener, isStream);
    this.handlers = new HandlerRunner(topic + "/" + channel, settings, waiting, application);
    handlers.start();
    every(TICK_MILLIS, this::tick);
    every(Math.max(1, settings.millis(RDY_REDISTRIBUTE_INTERVAL)), this::redistribute);
    builder.brokers.forEach(address -> subscribe(address, true));
    this.discovery =
        builder.lookups.isEmpty()
            ? null
            : new Discovery(
                builder.lookups, lookup -> lookup.brokersOf(topic), settings, this::found);
  }

  private void every(long millis, Runnable task) {
    clock.scheduleWithFixedDelay(task, millis, millis, TimeUnit.MILLISECONDS);
  }

  /**
   * Returns a builder for a consumer of the given channel, which is created if it does not exist.
   *
   * @throws IllegalArgumentException if a name is invalid
   */
  public static Builder of(String topic, String channel) {
    return new Builder(new TopicName(topic).value(), new ChannelName(channel).value());
  }

  /** Configures and starts a consumer. */
  public static final class Builder {
    private final String topic;
    private final String channel;
    private final List<String> brokers = new ArrayList<>();
    private final List<String> lookups = new ArrayList<>();
    private ClientSettings settings = ClientSettings.DEFAULTS;
    private ClientListener listener = ClientListener.NONE;
    private boolean isStream;
    private int startsWith = Integer.MAX_VALUE;

    private Builder(String topic, String channel) {
      this.topic = topic;
      this.channel = channel;
    }

    /** Discovers brokers through these lookups: host:port or URLs of nsqlookupd or Herald nodes. */
    public Builder lookup(String... addresses) {
      for (String address : addresses) {
        lookups.add(Lookup.checkedAddress(address));
      }
      return this;
    }

    /** Connects to these brokers: host:port of nsqd or Herald nodes. */
    public Builder brokers(String... addresses) {
      for (String address : addresses) {
        brokers.add(Connection.checkedAddress(address));
      }
      return this;
    }

    /** Uses these settings instead of the defaults. */
    public Builder settings(ClientSettings changed) {
      settings = changed;
      return this;
    }

    /**
     * Starts with a lower limit than {@code max_in_flight}, until {@link Consumer#maxInFlight}
     * raises it.
     */
    public Builder initialMaxInFlight(int count) {
      startsWith = count;
      return this;
    }

    /**
     * Sets the listener for connection events and for messages that fail {@code max_attempts}
     * times.
     */
    public Builder listener(ClientListener newListener) {
      listener = newListener;
      return this;
    }

    /**
     * Starts consuming.
     *
     * @throws IllegalArgumentException if the settings conflict
     */
    public Consumer start(MessageHandler handler) {
      return start(handler, null);
    }

    /**
     * Starts consuming for a stream. Always uses a single thread and creates no spans, because the
     * handler only waits for downstream stages to do the work.
     */
    Consumer startStream(MessageHandler handler) {
      isStream = true;
      settings = settings.with(HANDLER_THREADS, 1);
      return start(handler);
    }

    /**
     * Starts consuming in batches. Each batch contains all buffered messages, up to {@code
     * max_in_flight}.
     */
    public Consumer startBatches(BatchHandler handler) {
      return start(null, handler);
    }

    private Consumer start(MessageHandler handler, BatchHandler batchHandler) {
      if (brokers.isEmpty() && lookups.isEmpty()) {
        throw new IllegalArgumentException("at least one broker or lookup address is required");
      }
      return new Consumer(this, handler, batchHandler);
    }
  }

  /** Returns statistics since the consumer started. */
  public Stats stats() {
    List<Session> open = sessions();
    int inFlight = open.stream().mapToInt(Session::inFlight).sum();
    return new Stats(received.sum(), finished.sum(), requeued.sum(), inFlight, open.size());
  }

  private synchronized List<Session> sessions() {
    return List.copyOf(sessions);
  }

  /** Changes {@code max_in_flight} at runtime; 0 pauses the consumer. */
  public void maxInFlight(int count) {
    synchronized (this) {
      maxInFlight = count;
    }
    redistribute();
  }

  // Brokers

  private synchronized void subscribe(String address, boolean isFixed) {
    if (!isClosing && !subscriptions.containsKey(address)) {
      Subscription subscription = new Subscription(address, isFixed);
      subscriptions.put(address, subscription);
      subscription.start();
    }
  }

  private void found(Set<String> addresses, boolean isComplete) {
    if (isComplete) {
      forgetAllBut(addresses);
    }
    addresses.forEach(address -> subscribe(address, false));
  }

  /**
   * Stops reconnecting to brokers that are no longer listed by any lookup. Existing connections
   * stay open.
   */
  private synchronized void forgetAllBut(Set<String> addresses) {
    for (Subscription subscription : subscriptions.values()) {
      if (!subscription.isFixed
          && !subscription.isConnected
          && !addresses.contains(subscription.address())) {
        subscription.stop();
      }
    }
    subscriptions.values().removeIf(Link::isStopped);
  }

  /** Keeps this consumer connected to a broker. */
  private final class Subscription extends Link {
    private final boolean isFixed;
    private volatile boolean isConnected;
    private Session session; // used by the link's thread only

    /** {@code isFixed}: configured by the user rather than discovered through a lookup. */
    Subscription(String address, boolean isFixed) {
      super(address, settings);
      this.isFixed = isFixed;
    }

    @Override
    Connection.Handler opened(Connection opened) throws IOException {
      if (!settings.value(HEADER_FILTER).isEmpty() && !opened.supportsHeaders()) {
        throw new IOException("the broker does not support headers, but header_filter is set");
      }
      String answer = opened.ask(CommandEncoder.line("SUB", topic, channel));
      session = new Session(opened, address(), answer.equals("OK ordered"));
      synchronized (Consumer.this) {
        if (isStopped()) { // stopped by a lookup result while connecting
          throw new IOException("the connection is no longer needed");
        }
        sessions.add(session);
        isConnected = true;
      }
      worked();
      LOG.info("{}/{}: consuming from {}", topic, channel, address());
      notifyListener(LOG, () -> listener.connected(address()));
      redistribute();
      return session;
    }

    @Override
    void lost(IOException reason) {
      isConnected = false;
      if (session != null) {
        session.over();
        synchronized (Consumer.this) {
          sessions.remove(session);
          Consumer.this.notifyAll();
        }
        waiting.dropLost();
        session = null;
        redistribute();
      }
      if (!isClosing) {
        logLoss(LOG, topic + "/" + channel + ": ", reason);
        notifyListener(LOG, () -> listener.disconnected(address(), reason));
        if (discovery != null) {
          discovery.recheck();
        }
      }
    }
  }

  /**
   * Redistributes the ready counts. Decreases are sent first, so that the sum stays within the
   * limit.
   */
  private synchronized void redistribute() {
    long now = System.nanoTime();
    readyCounts.divide(
        sessions.stream().map(session -> session.share).toList(),
        backoff.allowed(maxInFlight),
        now);
    sessions.stream()
        .sorted(Comparator.comparing(session -> session.share.count() - session.readyCount))
        .forEach(Session::sendReadyCount);
  }

  private void tick() {
    long now = System.nanoTime();
    for (Session session : sessions()) {
      session.touchOld(now);
      session.connection.check(now);
    }
  }

  /** A subscribed connection and its in-flight messages. */
  final class Session implements Connection.Handler, Message.Source {
    private final Connection connection;
    private final String address;
    private final long number = sessionNumbers.incrementAndGet();
    private final boolean isTopicOrdered;
    private final ReadyCounts.Share share;
    private final long touchAfterNanos;
    private List<Message> arrived = new ArrayList<>(); // used by the reading thread only
    private int readyCount; // guarded by the consumer

    // Guarded by this.
    private final CommandBuffer commands = new CommandBuffer();
    private final InFlightMessages inFlight = new InFlightMessages();
    private volatile boolean hasEnded;
    private volatile boolean isLeaving; // the consumer no longer waits for its handler
    private volatile boolean hasReceivedAll; // the broker has confirmed CLS

    private Session(Connection connection, String address, boolean isTopicOrdered) {
      this.connection = connection;
      this.isTopicOrdered = isTopicOrdered;
      this.address = address;
      this.share = new ReadyCounts.Share(connection.readyCountMax(), System.nanoTime());
      this.touchAfterNanos =
          settings.value(TOUCH)
              ? TimeUnit.MILLISECONDS.toNanos(connection.messageTimeoutMillis()) / 2
              : 0;
    }

    @Override
    public String topic() {
      return topic;
    }

    @Override
    public String channel() {
      return channel;
    }

    @Override
    public String address() {
      return address;
    }

    @Override
    public String siteId() {
      return connection.siteId();
    }

    @Override
    public long number() {
      return number;
    }

    @Override
    public boolean isTopicOrdered() {
      return isTopicOrdered;
    }

    @Override
    public synchronized void fill(CommandBuffer out) {
      out.add(commands);
      commands.clear();
    }

    private void send(String line) {
      synchronized (this) {
        commands.line(line);
      }
      connection.wake();
    }

    private void sendReadyCount() {
      if (share.count() != readyCount) {
        readyCount = share.count();
        send("RDY " + readyCount + "\n");
      }
    }

    @Override
    public void onResponse(String answer) {
      LOG.debug("{}/{}: {} sent {}", topic, channel, address, Printable.of(answer));
      if (answer.equals("CLOSE_WAIT")) {
        caughtUp();
        hasReceivedAll = true;
        postponeIfLeaving();
      }
    }

    /** Only logs the error, because the broker closes the connection after a fatal one. */
    @Override
    public void onError(String error) {
      LOG.info("{}/{}: {} sent the error {}", topic, channel, address, error);
    }

    @Override
    public void onMessage(byte[] bytes, int from, int length, int frameType) {
      arrived.add(new Message(this, bytes, from, length, frameType));
    }

    @Override
    public void caughtUp() {
      if (arrived.isEmpty()) {
        return;
      }
      long now = System.nanoTime();
      share.received(now);
      synchronized (this) {
        inFlight.addNew(arrived, now);
      }
      received.add(arrived.size());
      postponeIfLeaving();
      waiting.add(arrived);
      arrived = new ArrayList<>();
      while (!waiting.awaitRoom(TICK_MILLIS) && !connection.isClosed()) {
        send("NOP\n"); // the broker's heartbeats are behind the unread messages
      }
    }

    private void leave() {
      isLeaving = true;
      postponeIfLeaving();
    }

    /**
     * Ends the connection only after its last message, because the broker may count a disconnect as
     * a failure. That is right only for what a stream's subscriber has received and never
     * acknowledged: a subscriber that fails on a message cancels like one that stops.
     */
    private void postponeIfLeaving() {
      if (!isLeaving) {
        return;
      }
      boolean isLast = hasReceivedAll;
      List<Message> left;
      synchronized (this) {
        left = inFlight.all();
      }
      left.removeIf(message -> isStream && message.isFinishedLater());
      left.forEach(message -> message.postpone(Duration.ZERO));
      if (isLast) {
        connection.wake(); // another thread may have added a command, and not woken it yet
        connection.end();
      }
    }

    /** Whether the connection has closed, in which case the broker redelivers its messages. */
    @Override
    public boolean hasEnded() {
      return hasEnded;
    }

    private boolean take(Message message, Message.Outcome answer) {
      if (hasEnded || message.outcome != Message.Outcome.NONE) {
        return false;
      }
      message.outcome = answer;
      inFlight.remove(message);
      return true;
    }

    @Override
    public boolean finish(Message message) {
      return finish(message, Message.Outcome.FINISHED, true);
    }

    private boolean finish(Message message, Message.Outcome answer, boolean hasSucceeded) {
      synchronized (this) {
        if (!take(message, answer)) {
          return false;
        }
        commands.fin(message.idHead, message.idTail);
      }
      (hasSucceeded ? finished : requeued).increment();
      afterAnswer(hasSucceeded ? "" : message.id());
      return true;
    }

    @Override
    public boolean requeue(Message message, Duration delay, boolean backsOff) {
      return requeue(message, Message.Outcome.REQUEUED, delay, backsOff, "");
    }

    @Override
    public boolean postpone(Message message, Duration delay, boolean backsOff) {
      String option = connection.supportsPostpone() ? " postpone=true" : "";
      return requeue(message, Message.Outcome.POSTPONED, delay, backsOff, option);
    }

    /** Requeues or dead-letters a message whose handler threw an exception. */
    @Override
    public void failed(Message message, Throwable thrown, boolean isLogged) {
      if (!isLogged) {
        handlers.logFailure(message, thrown);
      }
      if (message.outcome != Message.Outcome.NONE) {
        return; // for example, close() has postponed it and interrupted the handler
      }
      Throwable failure = Failures.unwrap(thrown);
      int attemptsMax = settings.value(MAX_ATTEMPTS);
      if (failure instanceof NotRetryableException) {
        handlers.deadLetter(message, String.valueOf(failure.getMessage()), false);
      } else if (attemptsMax > 0 && message.attempts() >= attemptsMax) {
        handlers.deadLetter(message, failure.toString(), true);
      } else { // the broker may shorten a default delay that would block an ordering key
        requeue(
            message,
            Message.Outcome.REQUEUED,
            delayAfter(message.attempts()),
            true,
            option("reason", failure.toString())
                + (connection.supportsPostpone() ? " default=true" : ""));
      }
    }

    @Override
    public void deadLetter(Message message, String why, boolean backsOff) {
      if (connection.supportsDeadLetters()) {
        String option =
            Req.deadProblem(why).isEmpty()
                ? option("dead", why)
                : " dead=true" + option("reason", why);
        requeue(message, Message.Outcome.DEAD_LETTERED, Duration.ZERO, backsOff, option);
        return;
      }
      message.finishLater();
      deadLetters
          .keep(message, why)
          .whenComplete(
              (done, failure) -> {
                if (failure == null) {
                  finish(message, Message.Outcome.DEAD_LETTERED, !backsOff);
                } else {
                  requeue(message, delayAfter(message.attempts()), backsOff);
                }
              });
    }

    /** Formats a REQ option, which is sent only to Herald brokers. */
    private String option(String name, String why) {
      String text = why.substring(0, Math.min(REASON_CHARS_MAX, why.length()));
      return connection.supportsDeadLetters()
          ? " " + name + "=" + URLEncoder.encode(text, StandardCharsets.UTF_8)
          : "";
    }

    private boolean requeue(
        Message message, Message.Outcome answer, Duration delay, boolean backsOff, String option) {
      synchronized (this) {
        if (!take(message, answer)) {
          return false;
        }
        commands.req(message.idHead, message.idTail, Math.max(0, delay.toMillis()), option);
      }
      requeued.increment();
      if (backsOff) { // an immediate redelivery counts as a new failure
        boolean isSoon = delay.isNegative() || delay.isZero();
        afterAnswer(isSoon ? message.id() + " " + requeued.sum() : message.id());
      } else {
        afterAnswer();
      }
      return true;
    }

    /**
     * Updates the backoff after a FIN or REQ. {@code failed} identifies the failed message, and is
     * empty on success.
     */
    private void afterAnswer(String failed) {
      afterAnswer();
      if (isFailing || !failed.isEmpty()) {
        adjust(failed);
      }
    }

    private void afterAnswer() {
      connection.wake();
      if (isClosing) {
        synchronized (Consumer.this) {
          Consumer.this.notifyAll();
        }
      }
    }

    @Override
    public synchronized boolean touch(Message message) {
      if (hasEnded || message.outcome != Message.Outcome.NONE) {
        return false;
      }
      inFlight.touch(message, System.nanoTime());
      commands.touch(message.idHead, message.idTail);
      connection.wake();
      return true;
    }

    /** Touches messages that have been in flight for a while, to keep them from timing out. */
    private synchronized void touchOld(long now) {
      while (touchAfterNanos > 0
          && inFlight.oldest() != null
          && now - inFlight.oldest().touchedAt > touchAfterNanos) {
        touch(inFlight.oldest());
      }
    }

    @Override
    public Duration delayAfter(int attempts) {
      Duration delay = settings.value(DEFAULT_REQUEUE_DELAY).multipliedBy(attempts);
      Duration longest = settings.value(MAX_REQUEUE_DELAY);
      return delay.compareTo(longest) < 0 ? delay : longest;
    }

    private synchronized int inFlight() {
      return inFlight.size();
    }

    private synchronized void over() {
      hasEnded = true;
      inFlight.clear();
    }
  }

  // Backoff

  /** Backs off if many messages fail in a row, and recovers after successes. */
  private void adjust(String failed) {
    synchronized (this) {
      long pause = failed.isEmpty() ? backoff.succeeded() : backoff.failed(failed);
      isFailing = !backoff.isCalm();
      if (pause < 0) {
        return;
      }
      if (pause > 0 && !clock.isShutdown()) {
        LOG.warn(
            "{}/{}: too many failures in a row; backing off for {}",
            topic,
            channel,
            GoDuration.format(Duration.ofNanos(pause)));
        clock.schedule(this::resume, pause, TimeUnit.NANOSECONDS);
      }
    }
    redistribute();
  }

  private void resume() {
    synchronized (this) {
      backoff.resume();
    }
    redistribute();
  }

  // Shutdown

  /**
   * Stops receiving and waits up to {@code close_timeout} for in-flight messages to be finished or
   * requeued. Any that remain are postponed. Returns immediately if called from a handler.
   */
  @Override
  public void close() {
    close(settings.value(CLOSE_TIMEOUT));
  }

  /** Like {@link #close()}, but waits at most {@code limit}. */
  public void close(Duration limit) {
    if (handlers.isRunningHere()) {
      new Thread(() -> finish(limit), "herald-consumer-close").start();
    } else {
      finish(limit);
    }
  }

  private void finish(Duration limit) {
    List<Subscription> links;
    synchronized (this) {
      if (isClosing) {
        return;
      }
      isClosing = true;
      links = List.copyOf(subscriptions.values());
    }
    if (discovery != null) {
      discovery.stop();
    }
    links.forEach(Link::stop);
    sessions().forEach(session -> session.send("CLS\n"));
    try {
      awaitAnswers(System.nanoTime() + limit.toNanos());
      sessions().forEach(Session::leave);
      handlers.close(); // a full inbox would keep the last messages unread
      long deadline = System.nanoTime() + DISCONNECT_NANOS;
      for (Link link : links) {
        link.awaitEnd(deadline - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to close immediately
    } finally {
      links.forEach(Link::cut);
      clock.shutdownNow();
      handlers.close();
      deadLetters.close();
    }
  }

  private synchronized void awaitAnswers(long deadline) throws InterruptedException {
    while (sessions.stream().anyMatch(session -> session.inFlight() > 0)) {
      long left = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
      if (left <= 0) {
        LOG.warn(
            "{}/{}: closed with messages still in flight; the broker will redeliver them",
            topic,
            channel);
        return;
      }
      wait(left);
    }
  }

  /**
   * Consumer statistics since startup.
   *
   * @param received messages received, including redeliveries
   * @param finished messages finished
   * @param requeued messages requeued, postponed or dead-lettered
   * @param inFlight messages in flight
   * @param connections open connections
   */
  public record Stats(long received, long finished, long requeued, int inFlight, int connections) {}
}
