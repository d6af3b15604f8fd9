package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.common.text.GoDuration;
import io.herald.common.text.Printable;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.PartitionUnavailable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Publishes a {@link Producer}'s messages to one broker, and handles its responses. */
final class BrokerLink extends Link implements Connection.Handler {
  private static final Logger LOG = LoggerFactory.getLogger(Producer.class);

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

  /** The suffix of Herald's OK when a message has a partition key that no channel is ordered by. */
  private static final String NOT_ORDERED = " not ordered";

  /** The broker could not store one batch, but may store others. */
  private static final Set<String> STORAGE_ERRORS =
      Set.of(
          ErrorCode.E_PUB_FAILED.name(),
          ErrorCode.E_MPUB_FAILED.name(),
          ErrorCode.E_DPUB_FAILED.name());

  /** Not the fault of the messages, but retries would delay the commands that can succeed. */
  private static final Set<String> PER_COMMAND_ERRORS =
      Set.of(
          ErrorCode.E_UNAUTHORIZED.name(),
          ErrorCode.E_BAD_OPTION.name(),
          ErrorCode.E_TOPIC_NOT_EXIST.name());

  /** Errors that may be caused by a single message in a batch. */
  private static final Set<String> PER_MESSAGE_ERRORS =
      Set.of(
          ErrorCode.E_BAD_MESSAGE.name(),
          ErrorCode.E_BAD_BODY.name(),
          ErrorCode.E_INVALID_JSON_HEADER.name());

  final boolean isFixed; // configured by the user rather than discovered through a lookup
  private final BrokerPool pool;
  private final PublishBuffer buffer;
  private final ReentrantLock lock;

  // Guarded by the lock.
  final Outbox outbox;
  int failures;
  String siteId; // null until it has been reached
  volatile Connection connection;
  private boolean wasForOneThread; // refers to the last response
  private boolean isRejecting; // its messages are reassigned when the connection has closed
  private volatile boolean hasLoggedSwitch; // since it last confirmed a message

  BrokerLink(
      String address, boolean isFixed, BrokerPool pool, PublishBuffer buffer, ReentrantLock lock) {
    super(address, pool.settings);
    this.isFixed = isFixed;
    this.pool = pool;
    this.buffer = buffer;
    this.lock = lock;
    outbox = new Outbox(pool.settings.value(MAX_BATCH_BYTES), pool.keys, this::wake);
  }

  /** Rendezvous hashing: when a broker joins or leaves, only its keys move. */
  int weight(String key) {
    int mixed = (address() + ' ' + key).hashCode() * 0x9E3779B9;
    return mixed ^ mixed >>> 15;
  }

  /** Whether the sender can write the queued messages without blocking. Called with the lock. */
  boolean isWritableBy(Pending message) {
    return outbox.bytes() <= (message.isAwaited ? LITTLE_BYTES : WRITTEN_AT_ONCE_BYTES);
  }

  void wake() {
    Connection open = connection;
    if (open != null) {
      open.wake();
    }
  }

  /** Sends the queued messages, and reads the response directly if the sender is blocked on it. */
  void send(Pending message, boolean isWrittenHere) {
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
    return outboxBytes() == 0;
  }

  private long outboxBytes() {
    lock.lock();
    try {
      return outbox.bytes();
    } finally {
      lock.unlock();
    }
  }

  /** Returns whether there is something to write now. */
  boolean add(Pending message) {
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
      pool.joined(this);
    } finally {
      lock.unlock();
    }
    LOG.info("publishing to {}", address());
    notifyListener(LOG, () -> pool.listener.connected(address()));
    return this;
  }

  @Override
  void lost(IOException reason) {
    boolean isSwitching;
    lock.lock();
    try {
      connection = null;
      pool.connected.remove(this);
      buffer.resent.add(outbox.retryAll());
      failures++;
      pool.checkSites();
      isSwitching = isRejecting && !pool.connected.isEmpty() && !hasLoggedSwitch;
      hasLoggedSwitch |= isSwitching;
      if (failures > 1 || isRejecting) {
        pool.reassignAll(this); // the broker is unlikely to be usable soon
      }
      isRejecting = false;
      if (buffer.isClosed && (isStopped() || buffer.pendingBytes == 0)) {
        return; // no messages are waiting for it
      }
    } finally {
      lock.unlock();
    }
    logLoss(LOG, "", reason);
    if (isSwitching) {
      LOG.warn("{} rejected messages; publishing them to other brokers instead", address());
    }
    notifyListener(LOG, () -> pool.listener.disconnected(address(), reason));
    if (pool.discovery != null) {
      pool.discovery.recheck();
    }
  }

  /**
   * Reassigns the rejected batch to another broker. One with a partition key takes all later
   * messages along, to keep them in order.
   */
  private void reassignFirst() {
    pool.connected.remove(this); // the connection is about to close
    Batch batch = outbox.firstUnanswered();
    if (batch == null || pool.connected.isEmpty()) {
      return;
    }
    if (batch.last().key != null) {
      isRejecting = true;
      return;
    }
    outbox.removeFirst();
    buffer.resent.add(batch.messages.size());
    pool.reassign(batch).wake();
  }

  @Override
  public void fill(CommandBuffer out) {
    Connection open = connection;
    boolean takesHeaders = open != null && open.supportsHeaders();
    boolean isNsqd = open != null && !takesHeaders;
    List<Batch> next;
    List<Batch> unsupported = new ArrayList<>(0);
    lock.lock();
    try {
      next =
          outbox.nextWrite(it -> isNsqd && it.last().publication.replaces() && unsupported.add(it));
      unsupported.forEach(batch -> buffer.release(batch.bytes));
    } finally {
      lock.unlock();
    }
    for (Batch batch : unsupported) { // nsqd would ignore the option, and report success
      String problem = " is not a Herald node, so it cannot replace or cancel messages";
      buffer.fail(
          batch.messages, new BrokerRejectedException("E_BAD_OPTION " + address() + problem));
    }
    boolean takesTimestamps = open != null && open.supportsTimestamps();
    next.forEach(batch -> batch.write(out, takesHeaders, takesTimestamps));
  }

  /** Avoids an unresponsive partition and retries the rejected batch. */
  private void avoid(PartitionUnavailable partition) {
    Batch rejected = outbox.firstUnanswered();
    if (rejected != null) {
      pool.keys.avoid(rejected.queue.topic, partition, System.nanoTime());
      outbox.retryFirst();
    }
  }

  @Override
  public void onResponse(String answer) throws IOException {
    Batch batch = settled();
    if (batch == null || !answer.startsWith("OK")) {
      throw new IOException("unexpected response from the broker: " + Printable.of(answer));
    }
    if (answer.endsWith(NOT_ORDERED)
        && !batch.last().isReminder()
        && pool.unordered.add(batch.queue.topic)) {
      LOG.warn(
          "topic {} is not ordered: messages with the same partition key may be"
              + " delivered out of order; to preserve their order, set order-by=key"
              + " on its channels, for example with a TopicDeclaration",
          batch.queue.topic);
    }
    worked();
    hasLoggedSwitch = false;
    buffer.confirm(batch.messages, answer);
  }

  private Batch settled() {
    lock.lock();
    try {
      Batch batch = outbox.firstUnanswered();
      if (batch != null) {
        wasForOneThread = batch.messages.size() == 1 && batch.last().isAwaited;
        buffer.release(batch.bytes);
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
        buffer.fail(batch.messages, rejection);
      }
    } else {
      reroute(rejection.code(), error);
    }
    throw rejection;
  }

  private void reroute(String code, String error) {
    lock.lock();
    try {
      if (!STORAGE_ERRORS.contains(code)) {
        isRejecting = true; // the error is about the connection, such as "TLS required"
      } else if (!error.contains(ErrorCode.OUTCOME_UNKNOWN)) {
        PartitionUnavailable.in(error).ifPresentOrElse(this::avoid, this::reassignFirst);
      }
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
    return outboxBytes() <= LITTLE_BYTES;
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
  void expire(long now, List<Pending> expired) {
    Batch first = outbox.firstUnanswered();
    if (first != null && first.last().isExpired(now) && connection != null) {
      connection.fail(
          new IOException(
              "no OK within "
                  + GoDuration.format(pool.settings.value(PUBLISH_TIMEOUT))
                  + "; reconnecting"));
    }
    outbox.expire(now, expired);
  }
}
