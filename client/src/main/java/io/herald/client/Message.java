package io.herald.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.concurrent.Failures;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame.Extras;
import io.herald.protocol.message.MessageId;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * A delivered message, which stays in flight until it is finished, requeued, postponed or
 * dead-lettered. Any thread may do this; only the first call takes effect.
 *
 * <pre>
 *   0        8         10             26
 *   | int64  | uint16  | 16 ASCII hex | bytes ...
 *   | ns     | attempt | id           | body
 * </pre>
 *
 * <p>The headers and the partition key, if present, precede the body.
 */
public final class Message {
  /** The outcome of handling a message. */
  public enum Outcome {
    /** The message has not been acknowledged yet, or its connection was lost first. */
    NONE,
    FINISHED,
    REQUEUED,
    /** The message was dead-lettered. */
    DEAD_LETTERED,
    /** The message was given back without a failure. */
    POSTPONED
  }

  /** The connection on which the message is in flight. */
  interface Source {
    String topic();

    String channel();

    String address();

    String siteId();

    long number();

    boolean isTopicOrdered();

    boolean hasEnded();

    boolean finish(Message message);

    boolean requeue(Message message, Duration delay, boolean backsOff);

    boolean postpone(Message message, Duration delay, boolean backsOff);

    void deadLetter(Message message, String reason, boolean backsOff);

    void failed(Message message, Throwable failure, boolean isLogged);

    boolean touch(Message message);

    Duration delayAfter(int attempts);
  }

  private static final long NO_ID = 0x3030303030303030L; // zeros

  private final Source session;
  private final long timestampNanos;
  private final int attempts;
  final long idHead;
  final long idTail;
  private final Extras extras;
  private final byte[] body;
  private volatile boolean isFinishedLater;

  // Guarded by the session, which keeps its messages in timeout order.
  Message older;
  Message newer;
  long touchedAt;
  volatile Outcome outcome = Outcome.NONE;

  Message(Source session, byte[] bytes, int from, int length, int frameType) {
    ByteBuffer data = ByteBuffer.wrap(bytes, from, length);
    this.session = session;
    this.timestampNanos = data.getLong();
    this.attempts = Short.toUnsignedInt(data.getShort());
    this.idHead = data.getLong();
    this.idTail = data.getLong();
    this.extras = Extras.read(frameType, data);
    this.body = new byte[data.remaining()];
    data.get(body);
  }

  private Message(Publication publication, int attempts) {
    this.session = new NoBroker(publication.topic());
    this.timestampNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis());
    this.attempts = attempts;
    this.idHead = NO_ID;
    this.idTail = NO_ID;
    this.extras = new Extras(Headers.toJson(publication.headers()), publication.partitionKey());
    this.body = publication.body();
  }

  /**
   * Creates a message without a broker, for testing handlers. {@link #outcome} reports what the
   * handler did with it.
   *
   * @param attempts see {@link #attempts}; 1 for the first delivery
   */
  public static Message of(Publication publication, int attempts) {
    return new Message(publication, attempts);
  }

  private record NoBroker(String topic) implements Source {
    @Override
    public String channel() {
      return "test";
    }

    @Override
    public String address() {
      return "127.0.0.1:0";
    }

    @Override
    public String siteId() {
      return "";
    }

    @Override
    public long number() {
      return 0;
    }

    @Override
    public boolean isTopicOrdered() {
      return false;
    }

    @Override
    public boolean hasEnded() {
      return false;
    }

    private static boolean outcome(Message message, Outcome outcome) {
      synchronized (message) {
        boolean isFirst = message.outcome == Outcome.NONE;
        message.outcome = isFirst ? outcome : message.outcome;
        return isFirst;
      }
    }

    @Override
    public boolean finish(Message message) {
      return outcome(message, Outcome.FINISHED);
    }

    @Override
    public boolean requeue(Message message, Duration delay, boolean backsOff) {
      return outcome(message, Outcome.REQUEUED);
    }

    @Override
    public boolean postpone(Message message, Duration delay, boolean backsOff) {
      return outcome(message, Outcome.POSTPONED);
    }

    @Override
    public void deadLetter(Message message, String reason, boolean backsOff) {
      outcome(message, Outcome.DEAD_LETTERED);
    }

    @Override
    public void failed(Message message, Throwable failure, boolean isLogged) {
      boolean isHopeless = Failures.unwrap(failure) instanceof NotRetryableException;
      outcome(message, isHopeless ? Outcome.DEAD_LETTERED : Outcome.REQUEUED);
    }

    @Override
    public boolean touch(Message message) {
      return message.outcome == Outcome.NONE;
    }

    @Override
    public Duration delayAfter(int attempts) {
      return Duration.ZERO;
    }
  }

  /** The key-value pairs published with the body; always empty with nsqd. */
  public Map<String, String> headers() {
    return extras.headers().isEmpty() ? Map.of() : Headers.parse(extras.headers());
  }

  /** The partition key that it was published with; empty if it has none, and always with nsqd. */
  public String partitionKey() {
    return extras.key();
  }

  /**
   * The partition whose order the message is part of, with or without a key. Empty unless the topic
   * is ordered.
   */
  public OptionalInt orderedPartition() {
    return session.isTopicOrdered()
        ? OptionalInt.of(MessageId.partition(Long.parseUnsignedLong(id(), 16)))
        : OptionalInt.empty();
  }

  /** The message ID, as 16 hex digits. */
  public String id() {
    byte[] id = ByteBuffer.allocate(16).putLong(idHead).putLong(idTail).array();
    return new String(id, US_ASCII);
  }

  /** The published bytes. The array is not copied. */
  public byte[] body() {
    return body;
  }

  /** The body decoded as UTF-8. */
  public String text() {
    return new String(body, UTF_8);
  }

  /**
   * One more than the message's failures on this channel, and at least 2 for a redelivery: 1 to
   * 65535. Several deliveries can have the same number. nsqd counts every delivery instead.
   */
  public int attempts() {
    return attempts;
  }

  /** The publish time. */
  public Instant publishedAt() {
    return Instant.ofEpochSecond(0, timestampNanos);
  }

  /** The publish time, in nanoseconds since the Unix epoch. */
  public long timestampNanos() {
    return timestampNanos;
  }

  /** The topic it was published to. */
  public String topic() {
    return session.topic();
  }

  /** The channel it was delivered on. */
  public String channel() {
    return session.channel();
  }

  /** The address of the broker that delivered it. */
  public String broker() {
    return session.address();
  }

  /**
   * Identifies the cluster or independent node that delivered it, whichever address was used. Empty
   * with nsqd.
   */
  public String siteId() {
    return session.siteId();
  }

  /**
   * Identifies the connection that delivered it. A consumer's later connections have higher
   * numbers.
   */
  public long connectionNumber() {
    return session.number();
  }

  /** Whether its connection has closed, so that it can no longer be finished or requeued. */
  public boolean isConnectionLost() {
    return session.hasEnded();
  }

  /**
   * Finishes the message (FIN), so that the channel does not deliver it again.
   *
   * @return false if the message was already acknowledged, or if its connection was lost, in which
   *     case it is redelivered
   */
  public boolean finish() {
    return session.finish(this);
  }

  /**
   * Requeues the message (REQ) with a delay that grows with {@link #attempts}. Counts as a failure
   * for the consumer's backoff.
   *
   * @return false in the same cases as {@link #finish}
   */
  public boolean requeue() {
    return session.requeue(this, session.delayAfter(attempts), true);
  }

  /**
   * Requeues the message with the given delay; a negative delay counts as zero. Counts as a failure
   * for the consumer's backoff.
   */
  public boolean requeue(Duration delay) {
    return session.requeue(this, delay, true);
  }

  /**
   * Gives the message back without failing it, for example because of a quota. It is redelivered
   * after the delay, uses no attempt, and does not count for the consumer's backoff. A negative
   * delay counts as zero. nsqd and Herald 1.1 count an attempt, as for any requeue.
   *
   * @return false in the same cases as {@link #finish}
   */
  public boolean postpone(Duration delay) {
    return session.postpone(this, delay, false);
  }

  /**
   * Requeues the message with this delay. That uses an attempt, unlike {@link #postpone}, but does
   * not count for the consumer's backoff.
   */
  public boolean requeueWithoutBackoff(Duration delay) {
    return session.requeue(this, delay, false);
  }

  /** For a failure of the consumer that is not known to be about this message. */
  void postponeWithBackoff() {
    session.postpone(this, session.delayAfter(attempts), true);
  }

  /**
   * Dead-letters a message that can never be processed. Does not count as a failure for the
   * consumer's backoff.
   *
   * @param reason a human-readable explanation, stored with the dead letter
   */
  public void deadLetter(String reason) {
    deadLetter(reason, false);
  }

  void deadLetter(String reason, boolean backsOff) {
    session.deadLetter(this, reason, backsOff);
  }

  /** Handles an exception thrown by the handler. It has already been logged. */
  void failed(Throwable failure) {
    session.failed(this, failure, true);
  }

  /** The outcome so far. */
  public Outcome outcome() {
    return outcome;
  }

  /**
   * Resets the message's timeout (TOUCH). Consumers do this automatically unless {@code touch} is
   * off.
   */
  public boolean touch() {
    return session.touch(this);
  }

  /**
   * Keeps the message in flight after the handler returns. Finish or requeue it later, from any
   * thread.
   */
  public void finishLater() {
    isFinishedLater = true;
  }

  /** Finishes the message when {@code work} completes, and requeues it if that fails. */
  public void finishAfter(CompletionStage<?> work) {
    finishLater();
    work.whenComplete(
        (done, failure) -> {
          if (failure == null) {
            finish();
          } else {
            try {
              session.failed(this, failure, false);
            } catch (RuntimeException | Error e) { // e.g. an exception whose toString() throws
              requeue();
            }
          }
        });
  }

  boolean isFinishedLater() {
    return isFinishedLater;
  }

  @Override
  public String toString() {
    return "Message[" + topic() + " " + id() + ", attempt " + attempts + "]";
  }
}
