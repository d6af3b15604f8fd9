package io.herald.client;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.protocol.message.MessageId;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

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
  private static final long DISCONNECT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long TICK_MILLIS = 100;

  /** Marks a duplicate in Herald's OK, after the ID of the first message. */
  private static final String DUPLICATE = " duplicate";

  private final ClientSettings settings;
  private final long timeoutNanos;
  private final Tracing tracing;
  private final ReentrantLock lock = new ReentrantLock(); // shared with the buffer and the pool
  private final PublishBuffer buffer;
  private final BrokerPool pool;
  private final ScheduledExecutorService clock =
      Executors.newSingleThreadScheduledExecutor(
          task -> Link.daemon("herald-producer-clock", task));

  private Producer(Builder builder) {
    settings = builder.settings.checked();
    timeoutNanos = settings.nanos(PUBLISH_TIMEOUT);
    tracing = Tracing.of(settings);
    buffer = new PublishBuffer(settings, lock);
    pool = new BrokerPool(settings, builder.listener, buffer, lock);
    clock.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    List<String> fixed = List.copyOf(builder.brokers);
    List<String> lookups = List.copyOf(builder.lookups);
    builder.prerequisite.whenComplete((result, failure) -> pool.begin(fixed, lookups));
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
    static PublishResult first(String answer, boolean hasDedupKey) {
      byte[] text = answer.getBytes(US_ASCII);
      return new PublishResult(
          text.length < AT + MessageId.LENGTH ? MessageId.NONE : MessageId.decode(text, AT),
          hasDedupKey && answer.contains(DUPLICATE));
    }

    /** The result for the message that is {@code messages} positions later in the same batch. */
    PublishResult plus(int messages) {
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
    return await(tracing.send(publication, message -> accept(message, true)));
  }

  /**
   * Cancels the deferred messages with this partition key in every channel, unless they have been
   * delivered, and blocks until that is stored. It fails as {@link #publish(String, byte[])} does,
   * and needs Herald.
   */
  public void cancel(String topic, String partitionKey) throws IOException, InterruptedException {
    await(accept(Pending.cancellation(topic, partitionKey, System.nanoTime() + timeoutNanos)));
  }

  private static PublishResult await(CompletableFuture<PublishResult> result)
      throws IOException, InterruptedException {
    try {
      return result.get();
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
      pool.brokers.forEach(broker -> broker.outbox.releaseQueued());
    } finally {
      lock.unlock();
    }
  }

  private CompletableFuture<PublishResult> accept(Publication publication, boolean isAwaited) {
    return accept(new Pending(publication, System.nanoTime() + timeoutNanos, isAwaited));
  }

  private CompletableFuture<PublishResult> accept(Pending message) {
    BrokerLink broker;
    boolean isWrittenHere;
    lock.lock();
    try {
      String rejection = buffer.rejection(message);
      if (rejection != null) {
        buffer.failed.increment();
        return CompletableFuture.failedFuture(new RejectedExecutionException(rejection));
      }
      broker = pool.route(message, buffer.add(message));
      isWrittenHere = broker != null && broker.isWritableBy(message);
    } finally {
      lock.unlock();
    }
    if (broker != null) {
      broker.send(message, isWrittenHere);
    }
    return message;
  }

  /**
   * The {@linkplain Message#siteId sites} of the brokers that this producer has reached.
   *
   * @return completes once each broker has been tried and one has responded. Fails with an {@link
   *     IOException} if the producer is closed before that
   */
  public CompletionStage<Set<String>> siteIds() {
    return pool.areSitesKnown.thenApply(known -> pool.reachedSites());
  }

  private void tick() {
    buffer.callbacks.relieve();
    pool.expire(System.nanoTime());
  }

  /** Returns statistics since the producer started. */
  public Stats stats() {
    lock.lock();
    try {
      return buffer.stats(pool.connected.size(), pool.oldest(), timeoutNanos);
    } finally {
      lock.unlock();
    }
  }

  /** Stops accepting messages, and waits until all are confirmed or have failed. */
  @Override
  public void close() {
    buffer.close();
    pool.areSitesKnown.completeExceptionally(
        new IOException("no broker was reached" + pool.problems()));
    buffer.awaitAll(System.nanoTime() + settings.nanos(CLOSE_TIMEOUT));
    clock.shutdownNow();
    long deadline = System.nanoTime() + DISCONNECT_NANOS;
    pool.disconnect(deadline);
    pool.abandon();
    buffer.awaitAll(deadline); // the futures of the last messages complete before this returns
    buffer.callbacks.shutdown();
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
