package io.herald.client;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.PartitionAway;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishKey;
import io.herald.protocol.text.GoDuration;
import io.herald.protocol.text.Printable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes messages. One producer is enough for a program: it may be used by many threads, and is
 * fastest then.
 *
 * <pre>{@code
 * try (Producer producer = Producer.to("127.0.0.1:4150")) {
 *   producer.publish("greetings", "hello".getBytes(UTF_8)); // returns when it is stored
 *   producer.send("greetings", "again".getBytes(UTF_8));    // returns at once, with a future
 * }
 * }</pre>
 *
 * <p>Messages that queue up while the producer waits for an OK are sent together (NSQ protocol,
 * MPUB). With several brokers, each message goes to the least busy one; with a lookup, to one that
 * has the topic. If a connection breaks, its messages are sent again, to another broker if that one
 * does not come back; Herald recognizes such repeats and stores them once ({@code publish_once}),
 * nsqd stores them again. While a partition of a topic is unreachable, new messages go to the other
 * partitions, and messages that it may have stored wait for it.
 *
 * <pre>
 *   send ──► the TopicQueue ─────► Batch ──written──► unanswered ──OK──► future completes
 *                                    ▲                    │
 *                                    └──── repeats ◄──────┘ connection broke
 * </pre>
 */
@SuppressWarnings("FutureReturnValueIgnored") // what the clock does cannot fail
public final class Producer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Producer.class);

  /** Approximate memory of a message besides its body. */
  private static final int OVERHEAD_BYTES = 100;

  /** Unanswered batches of a topic; further messages wait until they fill a batch. */
  private static final int UNANSWERED_MAX = 2;

  /**
   * If so many threads wait for the OK of one batch, those that come after them wait for it, too.
   * Then they all go on together, and their next messages fit into one batch, which saves both
   * sides a third of the work.
   */
  private static final int TOGETHER = 8;

  private static final long GOODBYE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final int WRITE_BYTES = 256 << 10;

  /**
   * While all unanswered messages of a broker are no larger than this, its machine has room for
   * them. So no thread that waits for an OK anyway can block when it writes, and another one need
   * not wake up.
   */
  private static final int LITTLE_BYTES = 64 << 10;

  /** The same for senders that do not wait, because the socket has room for so much at once. */
  private static final int WRITTEN_AT_ONCE_BYTES = 4 << 10;

  private static final long TICK_MILLIS = 100;

  /** Ends Herald's OK to a message with a partition key that does not keep it in order. */
  private static final String NOT_ORDERED = " not ordered";

  /** In Herald's OK, behind the id of the first message. */
  private static final String DUPLICATE = " duplicate";

  /** Errors after which another broker, or the same one later, may accept the message. */
  private static final Set<String> PASSING =
      Set.of(
          ErrorCode.E_PUB_FAILED.name(),
          ErrorCode.E_MPUB_FAILED.name(),
          ErrorCode.E_DPUB_FAILED.name(),
          ErrorCode.E_AUTH_FAILED.name());

  /**
   * How long publishes avoid a partition that does not answer. Then one of them tries it again,
   * which costs a connection. Until it runs elsewhere, that happens a few times.
   */
  private static final long AVOID_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** Errors that a single message of a batch can have caused. */
  private static final Set<String> FOR_ONE =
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
  private final boolean publishesOnce;
  private final String keyPrefix =
      Long.toString(ThreadLocalRandom.current().nextLong() >>> 1, Character.MAX_RADIX) + "-";
  private final Tracing tracing;
  private final Discovery discovery;
  private final Map<Lookup, Map<String, Set<String>>> named = new ConcurrentHashMap<>();
  private final LongAdder confirmed = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final LongAdder repeated = new LongAdder();
  private final AtomicLong ended = new AtomicLong(); // accepted messages that have an outcome
  private final Set<String> unordered = ConcurrentHashMap.newKeySet(); // topics already warned of
  private final ScheduledExecutorService clock =
      Executors.newSingleThreadScheduledExecutor(
          task -> Link.daemon("herald-producer-clock", task));

  private final Callbacks callbacks;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition isRoomier = lock.newCondition();

  // Guarded by the lock.
  private final List<Broker> brokers = new ArrayList<>();
  private final List<Broker> connected = new ArrayList<>();
  private final ArrayDeque<Pending> stranded = new ArrayDeque<>(); // no broker is connected
  private final Map<String, Avoided> avoided = new HashMap<>(); // by topic
  private long pendingBytes;
  private long answeredBytes; // of messages whose callbacks have not run
  private long batches;
  private long accepted; // messages
  private int turn;
  private volatile boolean isClosed; // read without the lock by end()

  private Producer(Builder builder) {
    settings = builder.settings.checked();
    listener = builder.listener;
    batchBytesMax = settings.value(MAX_BATCH_BYTES);
    pendingBytesMax = settings.value(MAX_PENDING_BYTES);
    waitsWhenFull = settings.value(WAIT_WHEN_FULL);
    timeoutNanos = settings.nanos(PUBLISH_TIMEOUT);
    publishesOnce = settings.value(PUBLISH_ONCE);
    tracing = Tracing.of(settings);
    callbacks = new Callbacks(settings.value(EXECUTOR), this::addAnswered);
    clock.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    builder.brokers.forEach(address -> connect(address, true));
    discovery =
        builder.lookups.isEmpty()
            ? null
            : new Discovery(builder.lookups, this::ask, settings, this::found);
  }

  /** A producer with default settings for these brokers: host:port of nsqds or Herald nodes. */
  public static Producer to(String... brokers) {
    return builder().brokers(brokers).start();
  }

  /** Configures a producer with settings, or with lookups that find the brokers. */
  public static Builder builder() {
    return new Builder();
  }

  /** Configures and starts a producer. */
  public static final class Builder {
    private final List<String> brokers = new ArrayList<>();
    private final List<String> lookups = new ArrayList<>();
    private ClientSettings settings = ClientSettings.DEFAULTS;
    private ClientListener listener = ClientListener.NONE;

    private Builder() {}

    /** Finds brokers with these lookups: host:port of nsqlookupds or Herald nodes, or URLs. */
    public Builder lookup(String... addresses) {
      for (String address : addresses) {
        lookups.add(Lookup.checkedAddress(address));
      }
      return this;
    }

    /** Publishes to these brokers: host:port of nsqds or Herald nodes. */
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

    /** Sets the listener for connections. */
    public Builder listener(ClientListener hears) {
      listener = hears;
      return this;
    }

    /**
     * Starts the producer, which connects in the background. Messages may be sent at once.
     *
     * @throws IllegalArgumentException if settings contradict each other
     */
    public Producer start() {
      if (brokers.isEmpty() && lookups.isEmpty()) {
        throw new IllegalArgumentException("no brokers and no lookups given");
      }
      return new Producer(this);
    }
  }

  // Publishing

  /** An unconfirmed message, and the future that its sender holds. */
  private static final class Pending extends CompletableFuture<Stored> {
    private final Publication publication;
    private final long deadline;
    private final boolean isAwaited; // its sender waits for it, and no other thread has the future
    private final byte[] headers; // as JSON; empty = none

    Pending(Publication publication, long deadline, boolean isAwaited) {
      this.publication = publication;
      this.deadline = deadline;
      this.isAwaited = isAwaited;
      this.headers = Headers.encode(publication.headers());
    }

    int bytes() {
      return publication.body().length + headers.length + OVERHEAD_BYTES;
    }

    int writtenBytes(boolean isExtended) {
      int body = publication.body().length;
      return isExtended ? Short.BYTES + headers.length + body : body;
    }

    /** The body; in an extended command with the headers and their length in front. */
    void write(CommandBuffer out, boolean isExtended) {
      out.int32(writtenBytes(isExtended));
      if (isExtended) {
        out.int16(headers.length);
        out.bytes(headers);
      }
      out.bytes(publication.body());
    }

    /** Whether it needs a command of its own. */
    boolean isAlone() {
      return !publication.delay().isZero() || !publication.publishKey().isEmpty();
    }
  }

  /**
   * A message that is stored.
   *
   * @param number the id as a number; negative if the broker does not name it, as nsqd
   * @param isDuplicate whether a message with the same publish key was already stored, so that this
   *     one was not stored again. That can be this one itself, if its first OK was lost
   */
  public record Stored(long number, boolean isDuplicate) {
    private static final int AT = "OK ".length();

    /** {@code answer}: OK, and from Herald the id of the first of its messages. */
    private static Stored first(String answer, boolean hasPublishKey) {
      byte[] text = answer.getBytes(US_ASCII);
      return new Stored(
          text.length < AT + MessageId.LENGTH ? MessageId.NONE : MessageId.decode(text, AT),
          hasPublishKey && answer.contains(DUPLICATE));
    }

    /** The one that was published in the same batch, so many messages later. */
    private Stored plus(int messages) {
      return number < 0 || messages == 0 ? this : new Stored(number + messages, isDuplicate);
    }

    /** The id, as {@link Message#id()} has it; empty if the broker does not name it, as nsqd. */
    public String id() {
      return number < 0 ? "" : MessageId.toString(number); // created on demand
    }

    @Override
    public String toString() {
      return "Stored[id=" + id() + ", isDuplicate=" + isDuplicate + "]";
    }
  }

  /** Messages that end together: {@code first} is stored, or there is a failure; either is null. */
  private record Answer(List<Pending> messages, Stored first, Exception failure)
      implements Callbacks.Answer {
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
   * Publishes a message and waits until it is stored. An interrupt may be noticed only when the
   * answer comes, or after {@code publish_timeout}.
   *
   * @return its id, and whether it was a duplicate
   * @throws RefusedException if the broker refuses it
   * @throws UnconfirmedException if not confirmed by a broker within {@code publish_timeout}
   * @throws RejectedExecutionException as {@link #send(Publication)}
   */
  public Stored publish(String topic, byte[] body) throws IOException, InterruptedException {
    return publish(Publication.of(topic, body));
  }

  /** The same with a delay, keys or headers. */
  public Stored publish(Publication publication) throws IOException, InterruptedException {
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

  /** Publishes a message. As {@link #send(Publication)}. */
  public CompletableFuture<Stored> send(String topic, byte[] body) {
    return send(Publication.of(topic, body));
  }

  /**
   * Publishes a message. If too many bytes wait for their OK ({@code max_pending_bytes}), this
   * waits, or fails at once if {@code wait_when_full} is off.
   *
   * @return completes when the message is stored, with its id. It fails with a {@link
   *     RefusedException}, an {@link UnconfirmedException}, or a {@link RejectedExecutionException}
   *     if there is no room or the producer is closed. Its callbacks may block, and publish. They
   *     run one after the other, except while one takes long; with an {@code executor}, as that
   *     does it.
   */
  public CompletableFuture<Stored> send(Publication publication) {
    return tracing.send(publication, message -> accept(message, false));
  }

  private CompletableFuture<Stored> accept(Publication publication, boolean isAwaited) {
    Pending message = new Pending(publication, System.nanoTime() + timeoutNanos, isAwaited);
    Broker broker;
    boolean isWrittenHere;
    lock.lock();
    try {
      String refusal = refusal(message);
      if (refusal != null) {
        failed.increment();
        return CompletableFuture.failedFuture(new RejectedExecutionException(refusal));
      }
      pendingBytes += message.bytes();
      accepted++;
      broker = route(message);
      isWrittenHere =
          broker != null && broker.bytes <= (isAwaited ? LITTLE_BYTES : WRITTEN_AT_ONCE_BYTES);
    } finally {
      lock.unlock();
    }
    if (broker != null) {
      broker.send(message, isWrittenHere);
    }
    return message;
  }

  /** Waits for room. Returns why there is none, or null. */
  private String refusal(Pending message) {
    long taken;
    while (!isClosed && (taken = taken()) > 0 && taken + message.bytes() > pendingBytesMax) {
      long left = message.deadline - System.nanoTime();
      if (!waitsWhenFull || left <= 0) {
        return taken + " bytes are already waiting for their OK (max_pending_bytes)";
      }
      try {
        isRoomier.awaitNanos(left);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return "interrupted while waiting for memory";
      }
    }
    return isClosed ? "the producer is closed" : null;
  }

  /** A callback that publishes does not wait for other callbacks, which may wait for it. */
  private long taken() {
    return Callbacks.isRunningHere() ? pendingBytes : pendingBytes + answeredBytes;
  }

  /** Assigns a message to a broker; returns the broker if its writer must be woken. */
  private Broker route(Pending message) {
    Broker broker = brokerFor(message.publication.topic(), message.publication.partitionKey());
    if (broker == null) {
      stranded.add(message);
      return null;
    }
    return broker.add(message) ? broker : null;
  }

  /**
   * The same one for the same key as long as it is connected; else the one with least to do. Only
   * brokers that have the topic are asked, because its consumers are there. For a new topic, all
   * producers choose the same one.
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
      Broker broker = connected.get((turn + i) % connected.size());
      if ((isNew || broker.has(topic))
          && (best == null
              || (key.isEmpty()
                  ? broker.bytes < best.bytes
                  : broker.weight(key) > best.weight(key)))) {
        best = broker;
      }
    }
    return best;
  }

  private void release(int bytes) {
    pendingBytes -= bytes;
    isRoomier.signalAll();
  }

  private void fail(List<Pending> messages, Exception reason) {
    failed.add(messages.size());
    end(new Answer(messages, null, reason));
  }

  /** Completes futures, but never runs callbacks in this thread, which others need. */
  private void end(Answer answer) {
    for (int i = 0; i < answer.size(); i++) {
      if (answer.messages.get(i).isAwaited) {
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
      isRoomier.signalAll();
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
    addresses.forEach(address -> connect(address, false));
  }

  private void connect(String address, boolean isFixed) {
    Broker broker = new Broker(address, isFixed);
    lock.lock();
    try {
      if (isClosed || brokers.stream().anyMatch(known -> known.address().equals(address))) {
        return;
      }
      brokers.add(broker);
    } finally {
      lock.unlock();
    }
    broker.start();
  }

  /** The messages of one topic that wait for a broker. */
  private static final class TopicQueue {
    private final String topic;
    private final ArrayDeque<Pending> waiting = new ArrayDeque<>();
    private int bytes;
    private int unanswered;
    private int newestSize; // messages in the batch that was made last
    private boolean isReady;

    TopicQueue(String topic) {
      this.topic = topic;
    }
  }

  /** A partition that does not answer, and the batches that must wait for it. */
  private record Avoided(PartitionAway partition, long endNanos, List<Batch> waiting) {
    boolean concerns(Batch batch) {
      return !batch.key.isEmpty() && partition.concerns(PublishKey.of(batch.key));
    }
  }

  /**
   * Messages that go in one command. A repeat is the same to the byte, so that it is recognized.
   */
  private static final class Batch {
    private final List<Pending> messages = new ArrayList<>();
    private String options;
    private String key = ""; // if it says which partition gets the messages
    private boolean keepsKey; // because the user has chosen it, or because they may be stored
    private TopicQueue queue;
    private int bytes;

    Batch(TopicQueue queue) {
      this.queue = queue;
    }

    private Pending last() {
      return messages.get(messages.size() - 1);
    }

    private void write(CommandBuffer out, boolean takesHeaders) {
      boolean isExtended = takesHeaders && hasHeaders();
      String target = (isExtended ? "_EXT " : " ") + queue.topic;
      Duration delay = messages.get(0).publication.delay();
      if (!delay.isZero()) {
        out.line("DPUB" + target + " " + delay.toMillis() + options);
      } else if (messages.size() == 1) {
        out.line("PUB" + target + options);
      } else {
        int size = Integer.BYTES;
        for (Pending message : messages) {
          size += Integer.BYTES + message.writtenBytes(isExtended);
        }
        out.line("MPUB" + target + options);
        out.int32(size);
        out.int32(messages.size());
      }
      for (Pending message : messages) {
        message.write(out, isExtended);
      }
    }

    private boolean hasHeaders() {
      for (Pending message : messages) {
        if (message.headers.length > 0) {
          return true;
        }
      }
      return false;
    }
  }

  /** A broker, with the messages that were given to it. Its fields are guarded by the lock. */
  private final class Broker extends Link implements Connection.User {
    private final boolean isFixed;
    private final Map<String, TopicQueue> queues = new HashMap<>();
    private final ArrayDeque<TopicQueue> ready = new ArrayDeque<>();
    private final ArrayDeque<Batch> repeats = new ArrayDeque<>();
    private final ArrayDeque<Batch> unanswered = new ArrayDeque<>();
    private long bytes;
    private boolean wasForOneThread; // the last answer
    private int failures;
    private volatile Connection connection;

    /** {@code isFixed}: given by the user, and not by a lookup. */
    Broker(String address, boolean isFixed) {
      super(address, settings);
      this.isFixed = isFixed;
    }

    /** Rendezvous hashing: when a broker comes or goes, only its own keys move. */
    int weight(String key) {
      int mixed = (address() + ' ' + key).hashCode() * 0x9E3779B9;
      return mixed ^ mixed >>> 15;
    }

    /**
     * Whether a lookup lists the topic on this broker; always true for a broker that the user has
     * named.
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

    /** Sends what waits and, if the sender of this message waits for the answer, reads it. */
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

    /** Such a thread closes the socket, which all threads use, if it is interrupted there. */
    private static boolean isInVirtualThread() {
      return Thread.currentThread().getThreadGroup().getName().equals("VirtualThreads"); // JEP 444
    }

    /** Whether no answer will come: a message that waits for its partition may go elsewhere. */
    private boolean isIdle() {
      lock.lock();
      try {
        return bytes == 0;
      } finally {
        lock.unlock();
      }
    }

    /** Returns whether there is something to write now. */
    private boolean add(Pending message) {
      TopicQueue queue = queue(message.publication.topic());
      queue.waiting.add(message);
      queue.bytes += message.bytes();
      bytes += message.bytes();
      return offer(queue);
    }

    private TopicQueue queue(String topic) {
      return queues.computeIfAbsent(topic, TopicQueue::new);
    }

    private boolean offer(TopicQueue queue) {
      if (!queue.isReady && maySend(queue)) {
        queue.isReady = true;
        ready.add(queue);
      }
      return queue.isReady;
    }

    private boolean maySend(TopicQueue queue) {
      Pending first = queue.waiting.peek();
      if (first == null) {
        return false;
      }
      int most = first.isAwaited && queue.newestSize >= TOGETHER ? 1 : UNANSWERED_MAX;
      return queue.unanswered < most || queue.bytes >= batchBytesMax || first.isAlone();
    }

    @Override
    Connection.User opened(Connection opened) throws IOException {
      lock.lock();
      try {
        if (isStopped()) { // by a lookup, while this was connecting
          throw new IOException("no longer wanted");
        }
        connection = opened;
        failures = 0;
        connected.add(this);
        brokers.stream().filter(broker -> broker.failures > 1).forEach(Broker::reassignAll);
        while (!stranded.isEmpty()) {
          route(stranded.remove());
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
      lock.lock();
      try {
        connection = null;
        connected.remove(this);
        while (!unanswered.isEmpty()) {
          Batch batch = unanswered.removeLast();
          batch.keepsKey = true;
          repeated.add(batch.messages.size());
          repeats.addFirst(batch);
        }
        failures++;
        if (failures > 1) {
          reassignAll(); // it does not come back soon
        }
        if (isClosed && (isStopped() || pendingBytes == 0)) {
          return; // nobody waits for it
        }
      } finally {
        lock.unlock();
      }
      logLoss(LOG, "", reason);
      notifyListener(LOG, () -> listener.disconnected(address(), reason));
      if (discovery != null) {
        discovery.recheck();
      }
    }

    /** Passes the refused batch on to another broker. */
    private void reassignFirst() {
      lock.lock();
      try {
        connected.remove(this); // the connection ends now
        if (unanswered.isEmpty() || connected.isEmpty()) {
          return;
        }
        Batch batch = unanswered.remove();
        leave(batch);
        repeated.add(batch.messages.size());
        handOn(batch).wake();
      } finally {
        lock.unlock();
      }
    }

    /** Passes its messages on to the connected brokers; false if there are none. */
    private boolean reassignAll() {
      if (connected.isEmpty()) {
        return false;
      }
      Set<Broker> heirs = new HashSet<>();
      repeats.forEach(batch -> heirs.add(handOn(batch)));
      repeats.clear();
      List<TopicQueue> left = new ArrayList<>(queues.values());
      queues.clear();
      ready.clear();
      bytes = 0;
      for (TopicQueue queue : left) {
        for (Pending message : queue.waiting) {
          Broker heir = brokerFor(queue.topic, message.publication.partitionKey());
          heir.add(message);
          heirs.add(heir);
        }
      }
      heirs.forEach(Broker::wake);
      return true;
    }

    private Broker handOn(Batch batch) {
      Broker heir = brokerFor(batch.queue.topic, batch.messages.get(0).publication.partitionKey());
      batch.queue = heir.queue(batch.queue.topic);
      batch.queue.unanswered++;
      heir.bytes += batch.bytes;
      heir.repeats.add(batch);
      return heir;
    }

    @Override
    public void fill(CommandBuffer out) {
      List<Batch> next = new ArrayList<>();
      lock.lock();
      try {
        int size = 0;
        while (size < WRITE_BYTES && !(repeats.isEmpty() && ready.isEmpty())) {
          Batch batch = repeats.isEmpty() ? gather(ready.remove()) : repeats.remove();
          if (isToWait(batch)) {
            continue;
          }
          unanswered.add(batch);
          next.add(batch);
          size += batch.bytes;
        }
        if (!(repeats.isEmpty() && ready.isEmpty())) {
          wake();
        }
      } finally {
        lock.unlock();
      }
      Connection open = connection;
      boolean takesHeaders = open != null && open.takesHeaders();
      next.forEach(batch -> batch.write(out, takesHeaders));
    }

    private Batch gather(TopicQueue queue) {
      Pending first = queue.waiting.element();
      String partitionKey = first.publication.partitionKey();
      Batch batch = new Batch(queue);
      Pending message = first;
      do {
        batch.messages.add(queue.waiting.remove());
        batch.bytes += message.bytes();
        message = queue.waiting.peek();
      } while (!first.isAlone()
          && message != null
          && !message.isAlone()
          && message.publication.partitionKey().equals(partitionKey)
          && batch.bytes + message.bytes() <= batchBytesMax);
      queue.bytes -= batch.bytes;
      queue.newestSize = batch.messages.size();
      queue.unanswered++;
      queue.isReady = false;
      offer(queue);
      addOptions(batch);
      return batch;
    }

    /** Herald's options behind the topic; nsqd ignores them. */
    private void addOptions(Batch batch) {
      Publication first = batch.messages.get(0).publication;
      boolean isAnywhere = first.partitionKey().isEmpty();
      String once = first.publishKey();
      batch.keepsKey = !once.isEmpty();
      batch.key = isAnywhere ? once : "";
      if (once.isEmpty() && publishesOnce) {
        Avoided avoid = avoided.get(batch.queue.topic);
        do {
          once = keyPrefix + batches++;
          batch.key = isAnywhere ? once : "";
        } while (avoid != null && avoid.concerns(batch));
      }
      batch.options =
          (isAnywhere ? "" : " key=" + first.partitionKey())
              + (once.isEmpty() ? "" : " once=" + once)
              + "\n";
    }

    /** Whether the batch must wait for a partition that does not answer; others avoid it. */
    private boolean isToWait(Batch batch) {
      Avoided avoid = avoided.get(batch.queue.topic);
      if (avoid == null || !avoid.concerns(batch)) {
        return false;
      }
      if (batch.keepsKey) {
        avoid.waiting.add(batch);
        leave(batch);
      } else {
        addOptions(batch);
      }
      return batch.keepsKey;
    }

    /** Avoids a partition that does not answer, and repeats the batch that it refused. */
    private void avoid(PartitionAway partition) {
      lock.lock();
      try {
        Batch refused = unanswered.poll();
        if (refused != null) {
          Avoided next = new Avoided(partition, System.nanoTime() + AVOID_NANOS, new ArrayList<>());
          Avoided before = avoided.put(refused.queue.topic, next);
          if (before != null) {
            next.waiting.addAll(before.waiting);
          }
          repeats.addFirst(refused);
        }
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void answered(String answer) throws IOException {
      Batch batch = settled();
      if (batch == null || !answer.startsWith("OK")) {
        throw new IOException("unexpected answer from the broker: " + Printable.of(answer));
      }
      if (answer.endsWith(NOT_ORDERED) && unordered.add(batch.queue.topic)) {
        LOG.warn(
            "topic {} is not ordered: messages with the same partition key can overtake each other;"
                + " only a new topic can be ordered, for example by a TopicDeclaration",
            batch.queue.topic);
      }
      worked();
      confirmed.add(batch.messages.size());
      boolean hasPublishKey = !batch.messages.get(0).publication.publishKey().isEmpty();
      end(new Answer(batch.messages, Stored.first(answer, hasPublishKey), null));
    }

    private Batch settled() {
      lock.lock();
      try {
        Batch batch = unanswered.poll();
        if (batch != null) {
          wasForOneThread = batch.messages.size() == 1 && batch.last().isAwaited;
          drop(batch);
        }
        return batch;
      } finally {
        lock.unlock();
      }
    }

    private void drop(Batch batch) {
      release(batch.bytes);
      leave(batch);
    }

    /** Removes a batch from this broker's counters. */
    private void leave(Batch batch) {
      TopicQueue queue = batch.queue;
      bytes -= batch.bytes;
      queue.unanswered--;
      if (queue.waiting.isEmpty() && queue.unanswered == 0) {
        queues.remove(queue.topic);
      } else if (offer(queue)) {
        wake();
      }
    }

    /** The broker closes the connection after every error, so the others are sent again. */
    @Override
    public void refused(String error) throws IOException {
      RefusedException refusal = new RefusedException(error);
      if (!PASSING.contains(refusal.code())) {
        worked();
        Batch batch = isSplit(refusal.code()) ? null : settled();
        if (batch != null) {
          fail(batch.messages, refusal);
        }
      } else if (!error.contains(ErrorCode.OUTCOME_UNKNOWN)) {
        PartitionAway.in(error).ifPresentOrElse(this::avoid, this::reassignFirst);
      }
      throw refusal;
    }

    /** Splits a refused batch into single publishes, so that only the invalid message fails. */
    private boolean isSplit(String code) {
      lock.lock();
      try {
        Batch batch = unanswered.peek();
        if (batch == null || batch.messages.size() == 1 || !FOR_ONE.contains(code)) {
          return false;
        }
        unanswered.remove();
        batch.queue.unanswered--;
        for (int i = batch.messages.size() - 1; i >= 0; i--) {
          Pending message = batch.messages.get(i);
          Batch single = new Batch(batch.queue);
          single.messages.add(message);
          addOptions(single);
          single.bytes = message.bytes();
          batch.queue.unanswered++;
          unanswered.addFirst(single);
        }
        return true;
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void delivered(byte[] bytes, int from, int length, boolean hasHeaders)
        throws IOException {
      throw new IOException("unexpected message from the broker");
    }

    @Override
    public void caughtUp() {}

    @Override
    public boolean hasLittleToWrite() {
      lock.lock();
      try {
        return bytes <= LITTLE_BYTES;
      } finally {
        lock.unlock();
      }
    }

    @Override
    public boolean leavesReading() {
      lock.lock();
      try {
        return wasForOneThread && bytes == 0;
      } finally {
        lock.unlock();
      }
    }

    /** Removes expired messages. If one awaits its OK, the connection is closed first. */
    private void expire(long now, List<Pending> expired) {
      Batch first = unanswered.peek();
      if (first != null && now - first.last().deadline > 0 && connection != null) {
        connection.fail(
            new IOException(
                "no OK within "
                    + GoDuration.format(settings.value(PUBLISH_TIMEOUT))
                    + "; reconnecting"));
      }
      while (!repeats.isEmpty() && now - repeats.peek().last().deadline > 0) {
        Batch batch = repeats.remove();
        expired.addAll(batch.messages);
        drop(batch);
      }
      for (TopicQueue queue : new ArrayList<>(queues.values())) {
        int gone = removeOld(queue.waiting, now, expired);
        queue.bytes -= gone;
        bytes -= gone;
        if (queue.waiting.isEmpty()) {
          if (queue.isReady) {
            queue.isReady = false;
            ready.remove(queue);
          }
          if (queue.unanswered == 0) {
            queues.remove(queue.topic);
          }
        }
      }
    }
  }

  /** Removes messages that have waited too long; returns their bytes. */
  private int removeOld(ArrayDeque<Pending> waiting, long now, List<Pending> expired) {
    int bytes = 0;
    while (!waiting.isEmpty() && now - waiting.peek().deadline > 0) {
      Pending message = waiting.remove();
      bytes += message.bytes();
      expired.add(message);
    }
    if (bytes > 0) {
      release(bytes);
    }
    return bytes;
  }

  private void tick() {
    callbacks.relieve();
    long now = System.nanoTime();
    List<Pending> expired = new ArrayList<>();
    lock.lock();
    try {
      removeOld(stranded, now, expired);
      for (Broker broker : brokers) {
        broker.expire(now, expired);
        broker.check(now);
      }
      avoided.values().removeIf(each -> isUsableAgain(each, now, expired));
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

  /** Whether a partition can be used again; if so, resends the batches that wait for it. */
  private boolean isUsableAgain(Avoided avoid, long now, List<Pending> expired) {
    for (Iterator<Batch> it = avoid.waiting.iterator(); it.hasNext(); ) {
      Batch batch = it.next();
      if (now - batch.last().deadline > 0) {
        it.remove();
        release(batch.bytes);
        expired.addAll(batch.messages);
      }
    }
    if (now - avoid.endNanos < 0 || connected.isEmpty()) {
      return false;
    }
    avoid.waiting.forEach(batch -> connected.get(0).handOn(batch).wake());
    return true;
  }

  /** The brokers' last problems, for the message of an exception. */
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

  /** Statistics since the start. */
  public Stats stats() {
    lock.lock();
    try {
      return new Stats(
          confirmed.sum(),
          failed.sum(),
          repeated.sum(),
          pendingBytes,
          connected.size(),
          longestWait());
    } finally {
      lock.unlock();
    }
  }

  private Duration longestWait() {
    List<Pending> first = new ArrayList<>(stranded.stream().limit(1).toList());
    for (Broker broker : brokers) {
      broker.unanswered.stream().limit(1).forEach(batch -> first.add(batch.messages.get(0)));
      broker.repeats.stream().limit(1).forEach(batch -> first.add(batch.messages.get(0)));
      broker.queues.values().forEach(queue -> queue.waiting.stream().limit(1).forEach(first::add));
    }
    avoided
        .values()
        .forEach(each -> each.waiting.forEach(batch -> first.add(batch.messages.get(0))));
    if (callbacks.next() instanceof Answer answer) {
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
      isRoomier.signalAll(); // for senders that wait for room: there will be none
      open = List.copyOf(brokers);
    } finally {
      lock.unlock();
    }
    awaitAll(System.nanoTime() + settings.nanos(CLOSE_TIMEOUT));
    if (discovery != null) {
      discovery.stop();
    }
    clock.shutdownNow();
    open.forEach(Link::cut);
    long deadline = System.nanoTime() + GOODBYE_NANOS;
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

  /** Waits until all messages are answered and their callbacks have run. */
  private void awaitAll(long deadline) {
    lock.lock();
    try {
      long left = deadline - System.nanoTime();
      // A message's memory is released before its outcome is recorded, so memory alone is not
      // enough.
      while ((taken() > 0 || ended.get() < accepted) && left > 0) {
        left = isRoomier.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to close at once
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
        broker.unanswered.forEach(batch -> left.addAll(batch.messages));
        broker.repeats.forEach(batch -> left.addAll(batch.messages));
        broker.queues.values().forEach(queue -> left.addAll(queue.waiting));
        broker.unanswered.clear();
        broker.repeats.clear();
        broker.ready.clear();
        broker.queues.clear();
      }
      avoided.values().forEach(each -> each.waiting.forEach(batch -> left.addAll(batch.messages)));
      avoided.clear();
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
   * Statistics of a producer since its start.
   *
   * @param confirmed messages that a broker has confirmed
   * @param failed messages that were refused, or not confirmed in time
   * @param repeated messages that were sent again after a broken connection
   * @param pendingBytes size of the messages that wait for their OK now
   * @param connections open connections
   * @param longestWait how long the oldest message has waited for its OK, or for a thread that runs
   *     its callbacks; it stays below a second or so while all is well
   */
  public record Stats(
      long confirmed,
      long failed,
      long repeated,
      long pendingBytes,
      int connections,
      Duration longestWait) {}
}
