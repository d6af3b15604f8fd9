package io.herald.client;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.common.text.GoDuration;
import io.herald.common.text.Printable;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.PartitionUnavailable;
import io.herald.protocol.message.MessageId;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes messages. A producer is thread-safe and performs best when shared, so one per
 * application is enough.
 *
 * <pre>{@code
 * try (Producer producer = Producer.to("127.0.0.1:4150")) {
 *   producer.publish("greetings", "hello".getBytes(UTF_8)); // blocks until stored
 *   producer.send("greetings", "again".getBytes(UTF_8));    // returns a future
 * }
 * }</pre>
 *
 * <p>Messages that queue up while the producer waits for an OK are batched into one MPUB. With
 * several brokers, each message goes to the least busy one. With a lookup, only brokers that host
 * the topic are considered. If a connection breaks, its messages are resent, to another broker if
 * the first stays down. Herald deduplicates these retries ({@code idempotent}), whereas nsqd stores
 * duplicates. While a partition is unreachable, new messages go to other partitions, and messages
 * that it may already have stored wait for it to recover.
 *
 * <p>Messages with the same partition key are sent and resent in order: while one is unconfirmed,
 * the next goes to the same broker. A command has only one key, so messages with different keys are
 * pipelined as separate commands, which the broker stores together.
 */
@SuppressWarnings("FutureReturnValueIgnored") // the scheduled tasks cannot fail
public final class Producer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Producer.class);

  private static final long DISCONNECT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * The number of unconfirmed bytes that fit in the broker's socket buffer. Below this limit, a
   * thread that will wait for an OK anyway can write without blocking, instead of waking the
   * writer.
   */
  private static final int LITTLE_BYTES = 64 << 10;

  /**
   * The corresponding limit for asynchronous senders: the socket accepts this much without
   * blocking.
   */
  private static final int WRITTEN_AT_ONCE_BYTES = 4 << 10;

  private static final long TICK_MILLIS = 100;

  /** The suffix of Herald's OK when a message has a partition key that no channel is ordered by. */
  private static final String NOT_ORDERED = " not ordered";

  /** Marks a duplicate in Herald's OK, after the ID of the first message. */
  private static final String DUPLICATE = " duplicate";

  /** The broker could not store one batch, but may store others. */
  private static final Set<String> STORAGE_ERRORS =
      Set.of(
          ErrorCode.E_PUB_FAILED.name(),
          ErrorCode.E_MPUB_FAILED.name(),
          ErrorCode.E_DPUB_FAILED.name());

  /** Not the fault of the messages, but retries would delay the commands that can succeed. */
  private static final Set<String> PER_COMMAND_ERRORS =
      Set.of(ErrorCode.E_UNAUTHORIZED.name(), ErrorCode.E_BAD_OPTION.name());

  /** Errors that may be caused by a single message in a batch. */
  private static final Set<String> PER_MESSAGE_ERRORS =
      Set.of(
          ErrorCode.E_BAD_MESSAGE.name(),
          ErrorCode.E_BAD_BODY.name(),
          ErrorCode.E_INVALID_JSON_HEADER.name());

  private final ClientSettings settings;
  private final ClientListener listener;
  private final int batchBytesMax;
  private final long pendingBytesMax;
  private final boolean waitsWhenFull;
  private final long timeoutNanos;
  private final Tracing tracing;
  private volatile Discovery discovery; // null without lookups, and before the start
  private final Map<Lookup, Map<String, Set<String>>> named = new ConcurrentHashMap<>();

  /** The newest unconfirmed message of each partition key. */
  private final Map<Pending.TopicKey, Pending> newest = new ConcurrentHashMap<>();

  private final LongAdder confirmed = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final LongAdder resent = new LongAdder();
  private final AtomicLong ended = new AtomicLong(); // accepted messages that have an outcome
  private final Set<String> unordered =
      ConcurrentHashMap.newKeySet(); // topics already warned about
  private final ScheduledExecutorService clock =
      Executors.newSingleThreadScheduledExecutor(
          task -> Link.daemon("herald-producer-clock", task));

  private final CompletableFuture<Void> areSitesKnown = new CompletableFuture<>();
  private final Callbacks callbacks;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition hasSpace = lock.newCondition();

  // Guarded by the lock.
  private final List<Broker> brokers = new ArrayList<>();
  private final List<Broker> connected = new ArrayList<>();
  private final ArrayDeque<Pending> stranded = new ArrayDeque<>(); // no broker is connected
  private final BatchKeys keys;
  private long pendingBytes;
  private long answeredBytes; // of messages whose callbacks have not run
  private long accepted; // messages
  private long turn;
  private volatile boolean isClosed; // read without the lock by end()

  private Producer(Builder builder) {
    settings = builder.settings.checked();
    listener = builder.listener;
    batchBytesMax = settings.value(MAX_BATCH_BYTES);
    pendingBytesMax = settings.value(MAX_PENDING_BYTES);
    waitsWhenFull = settings.value(WAIT_WHEN_FULL);
    timeoutNanos = settings.nanos(PUBLISH_TIMEOUT);
    keys = new BatchKeys(settings.value(IDEMPOTENT));
    tracing = Tracing.of(settings);
    callbacks = new Callbacks(settings.value(EXECUTOR), this::addAnswered);
    clock.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    List<String> fixed = List.copyOf(builder.brokers);
    List<String> lookups = List.copyOf(builder.lookups);
    builder.prerequisite.whenComplete((result, failure) -> begin(fixed, lookups));
  }

  private void begin(List<String> fixed, List<String> lookups) {
    connect(fixed, true);
    if (!lookups.isEmpty()) {
      discovery = new Discovery(lookups, this::ask, settings, this::found);
      if (isClosed) {
        discovery.stop();
      }
    }
  }

  /**
   * Creates a producer with default settings for these brokers: host:port of nsqd or Herald nodes.
   */
  public static Producer to(String... brokers) {
    return builder().brokers(brokers).start();
  }

  /** Returns a builder for a producer with custom settings or lookup-based discovery. */
  public static Builder builder() {
    return new Builder();
  }

  /** Configures and starts a producer. */
  public static final class Builder {
    private final List<String> brokers = new ArrayList<>();
    private final List<String> lookups = new ArrayList<>();
    private ClientSettings settings = ClientSettings.DEFAULTS;
    private ClientListener listener = ClientListener.NONE;
    private CompletionStage<?> prerequisite = CompletableFuture.completedStage(null);

    private Builder() {}

    /** Discovers brokers through these lookups: host:port or URLs of nsqlookupd or Herald nodes. */
    public Builder lookup(String... addresses) {
      for (String address : addresses) {
        lookups.add(Lookup.checkedAddress(address));
      }
      return this;
    }

    /** Publishes to these brokers: host:port of nsqd or Herald nodes. */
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

    /** Sets the listener for connection events. */
    public Builder listener(ClientListener newListener) {
      listener = newListener;
      return this;
    }

    /**
     * Connects only after this stage has ended, such as the creation of channels that must not miss
     * a message. Until then, messages wait as they do while no broker is reachable.
     */
    public Builder after(CompletionStage<?> stage) {
      prerequisite = stage;
      return this;
    }

    /**
     * Starts the producer, which connects in the background. Messages can be sent immediately.
     *
     * @throws IllegalArgumentException if the settings conflict
     */
    public Producer start() {
      if (brokers.isEmpty() && lookups.isEmpty()) {
        throw new IllegalArgumentException("at least one broker or lookup address is required");
      }
      return new Producer(this);
    }
  }

  // Publishing

  /**
   * The result of a successful publish.
   *
   * @param number the message ID as a number; negative if the broker does not return IDs, as with
   *     nsqd
   * @param isDuplicate whether the message was skipped because one with the same deduplication key
   *     was already stored. This includes a retry of this message after its first OK was lost
   */
  public record PublishResult(long number, boolean isDuplicate) {
    private static final int AT = "OK ".length();

    /** Parses an OK response, to which Herald appends the ID of the first message. */
    private static PublishResult first(String answer, boolean hasDedupKey) {
      byte[] text = answer.getBytes(US_ASCII);
      return new PublishResult(
          text.length < AT + MessageId.LENGTH ? MessageId.NONE : MessageId.decode(text, AT),
          hasDedupKey && answer.contains(DUPLICATE));
    }

    /** The result for the message that is {@code messages} positions later in the same batch. */
    private PublishResult plus(int messages) {
      return number < 0 || messages == 0 ? this : new PublishResult(number + messages, isDuplicate);
    }

    /**
     * The message ID in the format of {@link Message#id()}; empty if the broker does not return
     * IDs, as with nsqd.
     */
    public String id() {
      return number < 0 ? "" : MessageId.toString(number); // created on demand
    }

    @Override
    public String toString() {
      return "Stored[id=" + id() + ", isDuplicate=" + isDuplicate + "]";
    }
  }

  /**
   * Messages that complete together. Exactly one of {@code first} and {@code failure} is non-null.
   */
  private record Completion(List<Pending> messages, PublishResult first, Exception failure)
      implements Callbacks.Completion {
    @Override
    public int size() {
      return messages.size();
    }

    @Override
    public int bytes(int index) {
      Pending message = messages.get(index);
      return message.isAwaited ? 0 : message.bytes();
    }

    @Override
    public void complete(int index) {
      if (failure == null) {
        messages.get(index).complete(first.plus(index));
      } else {
        messages.get(index).completeExceptionally(failure);
      }
    }
  }

  /**
   * Publishes a message and blocks until it is stored. An interrupt may not take effect until the
   * response arrives or {@code publish_timeout} expires.
   *
   * @return the message ID, and whether it was a duplicate
   * @throws BrokerRejectedException if the broker rejects the message, or denies access to its
   *     topic
   * @throws UnconfirmedException if no broker confirms it within {@code publish_timeout}
   * @throws RejectedExecutionException see {@link #send(Publication)}
   */
  public PublishResult publish(String topic, byte[] body) throws IOException, InterruptedException {
    return publish(Publication.of(topic, body));
  }

  /** Like {@link #publish(String, byte[])}, but supports a delay, keys and headers. */
  public PublishResult publish(Publication publication) throws IOException, InterruptedException {
    try {
      return tracing.send(publication, message -> accept(message, true)).get();
    } catch (ExecutionException e) {
      Throwable reason = e.getCause();
      if (reason instanceof RejectedExecutionException rejected) {
        throw rejected;
      }
      throw (IOException) reason;
    }
  }

  /** Publishes a message asynchronously; see {@link #send(Publication)}. */
  public CompletableFuture<PublishResult> send(String topic, byte[] body) {
    return send(Publication.of(topic, body));
  }

  /**
   * Publishes a message asynchronously. If unconfirmed messages exceed {@code max_pending_bytes},
   * this blocks, or fails immediately if {@code wait_when_full} is off.
   *
   * <p>Callbacks on the future may block and may publish. They run sequentially unless one is slow.
   * If {@code executor} is set, they run there instead.
   *
   * @return a future that completes with the message ID once the message is stored. It fails with a
   *     {@link BrokerRejectedException}, an {@link UnconfirmedException}, or, if the buffer is full
   *     or the producer is closed, a {@link RejectedExecutionException}
   */
  public CompletableFuture<PublishResult> send(Publication publication) {
    return tracing.send(publication, message -> accept(message, false));
  }

  /**
   * Sends the queued messages without waiting for the OKs of earlier batches, and returns
   * immediately. Over a long link, this saves the last messages of a burst one round trip.
   */
  public void sendQueued() {
    lock.lock();
    try {
      brokers.forEach(broker -> broker.outbox.releaseQueued());
    } finally {
      lock.unlock();
    }
  }

  private CompletableFuture<PublishResult> accept(Publication publication, boolean isAwaited) {
    Pending message = new Pending(publication, System.nanoTime() + timeoutNanos, isAwaited);
    Broker broker;
    boolean isWrittenHere;
    lock.lock();
    try {
      String rejection = rejection(message);
      if (rejection != null) {
        failed.increment();
        return CompletableFuture.failedFuture(new RejectedExecutionException(rejection));
      }
      pendingBytes += message.bytes();
      accepted++;
      broker = route(message, message.key == null ? null : newest.put(message.key, message));
      isWrittenHere =
          broker != null
              && broker.outbox.bytes() <= (isAwaited ? LITTLE_BYTES : WRITTEN_AT_ONCE_BYTES);
    } finally {
      lock.unlock();
    }
    if (broker != null) {
      broker.send(message, isWrittenHere);
    }
    return message;
  }

  /** Waits for buffer space. Returns null on success, or the reason for rejecting the message. */
  private String rejection(Pending message) {
    long taken;
    while (!isClosed && (taken = taken()) > 0 && taken + message.bytes() > pendingBytesMax) {
      long left = message.deadline - System.nanoTime();
      if (!waitsWhenFull || left <= 0) {
        return taken + " bytes are already waiting for their OK (max_pending_bytes)";
      }
      try {
        hasSpace.awaitNanos(left);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return "interrupted while waiting for memory";
      }
    }
    return isClosed ? "the producer is closed" : null;
  }

  /** A callback that publishes must not wait for other callbacks, which may be waiting for it. */
  private long taken() {
    return Callbacks.isRunningHere() ? pendingBytes : pendingBytes + answeredBytes;
  }

  /**
   * Assigns a message to a broker; returns the broker if its writer must be woken.
   *
   * @param previous the unconfirmed message that it must not overtake, or null. If that message's
   *     broker is disconnected, both wait for it or are reassigned together
   */
  private Broker route(Pending message, Pending previous) {
    Broker broker =
        previous != null && previous.broker != null && !previous.broker.isStopped()
            ? previous.broker
            : brokerFor(message.publication.topic(), message.publication.partitionKey());
    if (broker == null) {
      stranded.add(message);
      return null;
    }
    return broker.add(message) ? broker : null;
  }

  /**
   * Picks the same broker for the same key while it is connected, and otherwise the least busy one.
   * Only brokers that host the topic are considered, because its consumers connect to them. For a
   * new topic, all producers pick the same broker.
   */
  private Broker brokerFor(String topic, String partitionKey) {
    if (connected.size() < 2) {
      return connected.isEmpty() ? null : connected.get(0);
    }
    boolean isNew = connected.stream().noneMatch(broker -> broker.has(topic));
    String key = isNew ? topic : partitionKey;
    Broker best = null;
    turn++;
    for (int i = 0; i < connected.size(); i++) {
      Broker broker = connected.get(Math.floorMod(turn + i, connected.size()));
      if ((isNew || broker.has(topic))
          && (best == null
              || (key.isEmpty()
                  ? broker.outbox.bytes() < best.outbox.bytes()
                  : broker.weight(key) > best.weight(key)))) {
        best = broker;
      }
    }
    return best;
  }

  /** Assigns a batch to a connected broker, whose writer the caller must wake. */
  private Broker reassign(Batch batch) {
    Broker heir = brokerFor(batch.queue.topic, batch.messages.get(0).publication.partitionKey());
    batch.messages.forEach(message -> message.broker = heir);
    heir.outbox.adopt(batch);
    return heir;
  }

  private void release(long bytes) {
    pendingBytes -= bytes;
    hasSpace.signalAll();
  }

  private void fail(List<Pending> messages, Exception reason) {
    failed.add(messages.size());
    end(new Completion(messages, null, reason));
  }

  /** Completes futures without running callbacks on this thread, which must not block. */
  private void end(Completion answer) {
    for (int i = 0; i < answer.size(); i++) {
      Pending message = answer.messages.get(i);
      if (message.key != null) {
        newest.remove(message.key, message);
      }
      if (message.isAwaited) {
        answer.complete(i);
      }
    }
    callbacks.run(answer);
    ended.addAndGet(answer.size());
    if (isClosed) {
      addAnswered(0); // wakes the threads that wait in close()
    }
  }

  private void addAnswered(long bytes) {
    lock.lock();
    try {
      answeredBytes += bytes;
      hasSpace.signalAll();
    } finally {
      lock.unlock();
    }
  }

  // Brokers

  private Set<String> ask(Lookup lookup) throws IOException {
    Map<String, Set<String>> brokers = lookup.brokersToPublish();
    named.put(lookup, brokers);
    return brokers.keySet();
  }

  private void found(Set<String> addresses, boolean isComplete) {
    lock.lock();
    try {
      if (isComplete) {
        List<Broker> gone = new ArrayList<>(brokers);
        gone.removeIf(broker -> broker.isFixed || addresses.contains(broker.address()));
        gone.removeIf(broker -> broker.connection != null || !broker.reassignAll());
        brokers.removeAll(gone);
        gone.forEach(Link::stop);
      }
    } finally {
      lock.unlock();
    }
    connect(addresses, false);
  }

  /** Adds all brokers before it starts any, so that {@link #siteIds} waits for each of them. */
  private void connect(Collection<String> addresses, boolean isFixed) {
    List<Broker> added = new ArrayList<>();
    lock.lock();
    try {
      for (String address : addresses) {
        if (!isClosed && brokers.stream().noneMatch(known -> known.address().equals(address))) {
          Broker broker = new Broker(address, isFixed);
          brokers.add(broker);
          added.add(broker);
        }
      }
    } finally {
      lock.unlock();
    }
    added.forEach(Link::start);
  }

  /**
   * The {@linkplain Message#siteId sites} of the brokers that this producer has reached.
   *
   * @return completes once each broker has been tried and one has responded. Fails with an {@link
   *     IOException} if the producer is closed before that
   */
  public CompletionStage<Set<String>> siteIds() {
    return areSitesKnown.thenApply(known -> reachedSites());
  }

  private Set<String> reachedSites() {
    lock.lock();
    try {
      return brokers.stream()
          .map(broker -> broker.siteId)
          .filter(site -> site != null && !site.isEmpty())
          .collect(Collectors.toUnmodifiableSet());
    } finally {
      lock.unlock();
    }
  }

  /** Called with the lock after each attempt to connect. The callbacks need another thread. */
  private void checkSites() {
    if (!areSitesKnown.isDone()
        && brokers.stream().anyMatch(broker -> broker.siteId != null)
        && brokers.stream().allMatch(broker -> broker.siteId != null || broker.failures > 0)) {
      areSitesKnown.completeAsync(
          () -> null, task -> Link.daemon("herald-producer-sites", task).start());
    }
  }

  /** A broker and the messages assigned to it. Its fields are guarded by the lock. */
  final class Broker extends Link implements Connection.Handler {
    private final boolean isFixed;
    private final Outbox outbox = new Outbox(batchBytesMax, keys, this::wake);
    private boolean wasForOneThread; // refers to the last response
    private int failures;
    private String siteId; // null until it has been reached
    private boolean isRejecting; // its messages are reassigned when the connection has closed
    private volatile boolean hasLoggedSwitch; // since it last confirmed a message
    private volatile Connection connection;

    /** {@code isFixed}: configured by the user rather than discovered through a lookup. */
    Broker(String address, boolean isFixed) {
      super(address, settings);
      this.isFixed = isFixed;
    }

    /** Rendezvous hashing: when a broker joins or leaves, only its keys move. */
    int weight(String key) {
      int mixed = (address() + ' ' + key).hashCode() * 0x9E3779B9;
      return mixed ^ mixed >>> 15;
    }

    /**
     * Whether a lookup lists the topic on this broker; always true for an explicitly configured
     * broker.
     */
    boolean has(String topic) {
      return isFixed
          || named.values().stream()
              .anyMatch(brokers -> brokers.getOrDefault(address(), Set.of()).contains(topic));
    }

    void wake() {
      Connection open = connection;
      if (open != null) {
        open.wake();
      }
    }

    /**
     * Sends the queued messages, and reads the response directly if the sender is blocked on it.
     */
    private void send(Pending message, boolean isWrittenHere) {
      Connection open = connection;
      if (open == null) {
        return;
      }
      if (isWrittenHere) {
        open.writeNow(this);
      } else {
        open.wake();
      }
      if (message.isAwaited && !isInVirtualThread()) {
        open.readUntil(() -> message.isDone() || isIdle(), this);
      } else {
        open.wakeReader();
      }
    }

    /** Interrupting a virtual thread during socket I/O would close the shared socket. */
    private static boolean isInVirtualThread() {
      return Thread.currentThread().getThreadGroup().getName().equals("VirtualThreads"); // JEP 444
    }

    /**
     * Whether no response is expected. A message that is waiting for its partition may be routed
     * elsewhere.
     */
    private boolean isIdle() {
      lock.lock();
      try {
        return outbox.bytes() == 0;
      } finally {
        lock.unlock();
      }
    }

    /** Returns whether there is something to write now. */
    private boolean add(Pending message) {
      message.broker = this;
      return outbox.add(message);
    }

    @Override
    Connection.Handler opened(Connection opened) throws IOException {
      lock.lock();
      try {
        if (isStopped()) { // stopped by a lookup result while connecting
          throw new IOException("the connection is no longer needed");
        }
        connection = opened;
        failures = 0;
        siteId = opened.siteId();
        checkSites();
        connected.add(this);
        brokers.stream().filter(broker -> broker.failures > 1).forEach(Broker::reassignAll);
        while (!stranded.isEmpty()) {
          route(stranded.remove(), null);
        }
      } finally {
        lock.unlock();
      }
      LOG.info("publishing to {}", address());
      notifyListener(LOG, () -> listener.connected(address()));
      return this;
    }

    @Override
    void lost(IOException reason) {
      boolean isSwitching;
      lock.lock();
      try {
        connection = null;
        connected.remove(this);
        resent.add(outbox.retryAll());
        failures++;
        checkSites();
        isSwitching = isRejecting && !connected.isEmpty() && !hasLoggedSwitch;
        hasLoggedSwitch |= isSwitching;
        if (failures > 1 || isRejecting) {
          reassignAll(); // the broker is unlikely to be usable soon
        }
        isRejecting = false;
        if (isClosed && (isStopped() || pendingBytes == 0)) {
          return; // no messages are waiting for it
        }
      } finally {
        lock.unlock();
      }
      logLoss(LOG, "", reason);
      if (isSwitching) {
        LOG.warn("{} rejected messages; publishing them to other brokers instead", address());
      }
      notifyListener(LOG, () -> listener.disconnected(address(), reason));
      if (discovery != null) {
        discovery.recheck();
      }
    }

    /**
     * Reassigns the rejected batch to another broker. One with a partition key takes all later
     * messages along, to keep them in order.
     */
    private void reassignFirst() {
      lock.lock();
      try {
        connected.remove(this); // the connection is about to close
        Batch batch = outbox.firstUnanswered();
        if (batch == null || connected.isEmpty()) {
          return;
        }
        if (batch.last().key != null) {
          isRejecting = true;
          return;
        }
        outbox.removeFirst();
        resent.add(batch.messages.size());
        reassign(batch).wake();
      } finally {
        lock.unlock();
      }
    }

    /**
     * Reassigns this broker's messages to the connected brokers; returns false if there are none.
     */
    private boolean reassignAll() {
      if (connected.isEmpty()) {
        return false;
      }
      Set<Broker> heirs = new HashSet<>();
      Outbox.Unsent unsent = outbox.takeAll();
      unsent.batches().forEach(batch -> heirs.add(reassign(batch)));
      for (Pending message : unsent.queued()) {
        Broker heir = brokerFor(message.publication.topic(), message.publication.partitionKey());
        heir.add(message);
        heirs.add(heir);
      }
      heirs.forEach(Broker::wake);
      return true;
    }

    @Override
    public void fill(CommandBuffer out) {
      List<Batch> next;
      lock.lock();
      try {
        next = outbox.nextWrite();
      } finally {
        lock.unlock();
      }
      Connection open = connection;
      boolean takesHeaders = open != null && open.supportsHeaders();
      boolean takesTimestamps = open != null && open.supportsTimestamps();
      next.forEach(batch -> batch.write(out, takesHeaders, takesTimestamps));
    }

    /** Avoids an unresponsive partition and retries the rejected batch. */
    private void avoid(PartitionUnavailable partition) {
      lock.lock();
      try {
        Batch rejected = outbox.firstUnanswered();
        if (rejected != null) {
          keys.avoid(rejected.queue.topic, partition, System.nanoTime());
          outbox.retryFirst();
        }
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void onResponse(String answer) throws IOException {
      Batch batch = settled();
      if (batch == null || !answer.startsWith("OK")) {
        throw new IOException("unexpected response from the broker: " + Printable.of(answer));
      }
      if (answer.endsWith(NOT_ORDERED) && unordered.add(batch.queue.topic)) {
        LOG.warn(
            "topic {} is not ordered: messages with the same partition key may be"
                + " delivered out of order; to preserve their order, set order-by=key"
                + " on its channels, for example with a TopicDeclaration",
            batch.queue.topic);
      }
      worked();
      hasLoggedSwitch = false;
      confirmed.add(batch.messages.size());
      boolean hasDedupKey = !batch.messages.get(0).publication.dedupKey().isEmpty();
      end(new Completion(batch.messages, PublishResult.first(answer, hasDedupKey), null));
    }

    private Batch settled() {
      lock.lock();
      try {
        Batch batch = outbox.firstUnanswered();
        if (batch != null) {
          wasForOneThread = batch.messages.size() == 1 && batch.last().isAwaited;
          release(batch.bytes);
          outbox.removeFirst();
        }
        return batch;
      } finally {
        lock.unlock();
      }
    }

    /**
     * The broker closes the connection after any error, so the remaining batches are resent. The
     * first one is too, unless the error is known to be about that batch.
     */
    @Override
    public void onError(String error) throws IOException {
      BrokerRejectedException rejection = new BrokerRejectedException(error);
      if (BrokerRejectedException.isPermanent(rejection)
          || PER_COMMAND_ERRORS.contains(rejection.code())) {
        worked();
        Batch batch = isSplit(rejection.code()) ? null : settled();
        if (batch != null) {
          fail(batch.messages, rejection);
        }
      } else if (!STORAGE_ERRORS.contains(rejection.code())) {
        rejectsAll();
      } else if (!error.contains(ErrorCode.OUTCOME_UNKNOWN)) {
        PartitionUnavailable.in(error).ifPresentOrElse(this::avoid, this::reassignFirst);
      }
      throw rejection;
    }

    /**
     * The error is about the connection, such as "TLS required", so other brokers get the messages.
     */
    private void rejectsAll() {
      lock.lock();
      try {
        isRejecting = true;
      } finally {
        lock.unlock();
      }
    }

    /** Splits a rejected batch into single publishes, so that only the invalid message fails. */
    private boolean isSplit(String code) {
      lock.lock();
      try {
        return PER_MESSAGE_ERRORS.contains(code) && outbox.splitFirst();
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void onMessage(byte[] bytes, int from, int length, int frameType) throws IOException {
      throw new IOException("unexpected message from the broker");
    }

    @Override
    public void caughtUp() {}

    @Override
    public boolean hasLittleToWrite() {
      lock.lock();
      try {
        return outbox.bytes() <= LITTLE_BYTES;
      } finally {
        lock.unlock();
      }
    }

    @Override
    public boolean leavesReading() {
      lock.lock();
      try {
        return wasForOneThread && outbox.bytes() == 0;
      } finally {
        lock.unlock();
      }
    }

    /** Removes expired messages. If one has already been sent, the connection is closed first. */
    private void expire(long now, List<Pending> expired) {
      Batch first = outbox.firstUnanswered();
      if (first != null && first.last().isExpired(now) && connection != null) {
        connection.fail(
            new IOException(
                "no OK within "
                    + GoDuration.format(settings.value(PUBLISH_TIMEOUT))
                    + "; reconnecting"));
      }
      outbox.expire(now, expired);
    }
  }

  private void tick() {
    callbacks.relieve();
    long now = System.nanoTime();
    List<Pending> expired = new ArrayList<>();
    lock.lock();
    try {
      Pending.moveExpired(stranded, now, expired);
      for (Broker broker : brokers) {
        broker.expire(now, expired);
        broker.check(now);
      }
      keys.expire(now, expired);
      if (!expired.isEmpty()) {
        release(expired.stream().mapToLong(Pending::bytes).sum());
      }
      if (!connected.isEmpty()) {
        keys.takeDue(now).forEach(batch -> reassign(batch).wake());
      }
    } finally {
      lock.unlock();
    }
    if (!expired.isEmpty()) {
      fail(
          expired,
          new UnconfirmedException(
              "not confirmed by a broker within "
                  + GoDuration.format(settings.value(PUBLISH_TIMEOUT))
                  + problems()));
    }
  }

  /** The brokers' most recent errors, for use in exception messages. */
  private String problems() {
    List<String> known;
    lock.lock();
    try {
      known = brokers.stream().map(Link::problem).filter(text -> !text.isEmpty()).toList();
      if (brokers.isEmpty() && discovery != null) {
        known = List.of(discovery.problem());
      }
    } finally {
      lock.unlock();
    }
    return known.isEmpty() ? "" : " (" + String.join("; ", known) + ")";
  }

  /** Returns statistics since the producer started. */
  public Stats stats() {
    lock.lock();
    try {
      return new Stats(
          confirmed.sum(),
          failed.sum(),
          resent.sum(),
          pendingBytes,
          connected.size(),
          longestWait());
    } finally {
      lock.unlock();
    }
  }

  private Duration longestWait() {
    List<Pending> first = new ArrayList<>(stranded.stream().limit(1).toList());
    brokers.forEach(broker -> broker.outbox.addOldest(first));
    keys.waiting().forEach(batch -> first.add(batch.messages.get(0)));
    if (callbacks.next() instanceof Completion answer) {
      first.add(answer.messages.get(0));
    }
    long now = System.nanoTime();
    long longest = 0;
    for (Pending message : first) {
      longest = Math.max(longest, now - (message.deadline - timeoutNanos));
    }
    return Duration.ofNanos(longest);
  }

  /** Stops accepting messages, and waits until all are confirmed or have failed. */
  @Override
  public void close() {
    List<Broker> open;
    lock.lock();
    try {
      isClosed = true;
      hasSpace.signalAll(); // wakes senders that are waiting for buffer space
      open = List.copyOf(brokers);
    } finally {
      lock.unlock();
    }
    areSitesKnown.completeExceptionally(new IOException("no broker was reached" + problems()));
    awaitAll(System.nanoTime() + settings.nanos(CLOSE_TIMEOUT));
    if (discovery != null) {
      discovery.stop();
    }
    clock.shutdownNow();
    open.forEach(Link::cut);
    long deadline = System.nanoTime() + DISCONNECT_NANOS;
    awaitEnd(open, deadline);
    abandon();
    awaitAll(deadline); // the futures of the last messages complete before this returns
    callbacks.shutdown();
  }

  private static void awaitEnd(List<Broker> cut, long deadline) {
    try {
      for (Link link : cut) {
        link.awaitEnd(deadline - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Waits until all messages have completed and their callbacks have run. */
  private void awaitAll(long deadline) {
    lock.lock();
    try {
      long left = deadline - System.nanoTime();
      // A message's memory is released before its outcome is recorded, so memory alone is not
      // enough.
      while ((taken() > 0 || ended.get() < accepted) && left > 0) {
        left = hasSpace.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to close immediately
    } finally {
      lock.unlock();
    }
  }

  private void abandon() {
    List<Pending> left = new ArrayList<>();
    lock.lock();
    try {
      left.addAll(stranded);
      stranded.clear();
      for (Broker broker : brokers) {
        broker.outbox.retryAll();
        Outbox.Unsent unsent = broker.outbox.takeAll();
        unsent.batches().forEach(batch -> left.addAll(batch.messages));
        left.addAll(unsent.queued());
      }
      keys.waiting().forEach(batch -> left.addAll(batch.messages));
      keys.clear();
      pendingBytes = 0;
    } finally {
      lock.unlock();
    }
    if (!left.isEmpty()) {
      fail(
          left,
          new UnconfirmedException(
              "the producer was closed before a broker confirmed it" + problems()));
    }
  }

  /**
   * Producer statistics since startup.
   *
   * @param confirmed messages confirmed by a broker
   * @param failed messages that were rejected or not confirmed in time
   * @param resent messages resent after a connection failure
   * @param pendingBytes the current size of unconfirmed messages
   * @param connections open connections
   * @param longestWait how long the oldest message has been waiting for confirmation or for a
   *     callback thread; normally under about a second
   */
  public record Stats(
      long confirmed,
      long failed,
      long resent,
      long pendingBytes,
      int connections,
      Duration longestWait) {}
}
