package io.herald.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.protocol.message.Headers;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * A message that a consumer holds until it is answered. Its answers may come from any thread; the
 * first one counts.
 *
 * <pre>
 *   0        8         10             26
 *   | int64  | uint16  | 16 ASCII hex | bytes ...
 *   | ns     | attempt | id           | body
 * </pre>
 *
 * <p>If there are headers, a byte, their length in two bytes, and their JSON are in front of the
 * body.
 */
public final class Message {
  /** What has become of a message. */
  public enum Answer {
    /** It was not answered yet, or its connection was lost before. */
    NONE,
    FINISHED,
    REQUEUED,
    /** It moves to the dead letters. */
    GIVEN_UP
  }

  /** The connection that awaits the answer. */
  interface Holder {
    String topic();

    String channel();

    String address();

    boolean hasEnded();

    boolean finish(Message message);

    boolean requeue(Message message, Duration delay, boolean backsOff);

    void giveUp(Message message, String reason, boolean backsOff);

    void failed(Message message, Throwable failure, boolean isLogged);

    boolean touch(Message message);

    Duration delayAfter(int attempts);
  }

  private static final long NO_ID = 0x3030303030303030L; // zeros

  private final Holder session;
  private final long timestampNanos;
  private final int attempts;
  final long idHead;
  final long idTail;
  private final String headers; // as JSON
  private final byte[] body;
  private volatile boolean isAnsweredLater;

  // Guarded by the session, which holds its messages in the order in which they time out.
  Message older;
  Message newer;
  long touchedAt;
  volatile Answer answer = Answer.NONE;

  Message(Holder session, byte[] bytes, int from, int length, boolean hasHeaders) {
    ByteBuffer data = ByteBuffer.wrap(bytes, from, length);
    this.session = session;
    this.timestampNanos = data.getLong();
    this.attempts = Short.toUnsignedInt(data.getShort());
    this.idHead = data.getLong();
    this.idTail = data.getLong();
    this.headers = hasHeaders ? headers(data) : "";
    this.body = new byte[data.remaining()];
    data.get(body);
  }

  private Message(Publication publication, int attempts) {
    this.session = new NoBroker(publication.topic());
    this.timestampNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis());
    this.attempts = attempts;
    this.idHead = NO_ID;
    this.idTail = NO_ID;
    this.headers = new String(Headers.encode(publication.headers()), UTF_8);
    this.body = publication.body();
  }

  /**
   * A message that comes from no broker, to test a handler with. {@link #answer} says what the
   * handler has done with it.
   *
   * @param attempts 1 = delivered for the first time
   */
  public static Message of(Publication publication, int attempts) {
    return new Message(publication, attempts);
  }

  private record NoBroker(String topic) implements Holder {
    @Override
    public String channel() {
      return "test";
    }

    @Override
    public String address() {
      return "127.0.0.1:0";
    }

    @Override
    public boolean hasEnded() {
      return false;
    }

    private static boolean answer(Message message, Answer answer) {
      synchronized (message) {
        boolean isFirst = message.answer == Answer.NONE;
        message.answer = isFirst ? answer : message.answer;
        return isFirst;
      }
    }

    @Override
    public boolean finish(Message message) {
      return answer(message, Answer.FINISHED);
    }

    @Override
    public boolean requeue(Message message, Duration delay, boolean backsOff) {
      return answer(message, Answer.REQUEUED);
    }

    @Override
    public void giveUp(Message message, String reason, boolean backsOff) {
      answer(message, Answer.GIVEN_UP);
    }

    @Override
    public void failed(Message message, Throwable failure, boolean isLogged) {
      boolean isHopeless = causeOf(failure) instanceof NotRetryableException;
      answer(message, isHopeless ? Answer.GIVEN_UP : Answer.REQUEUED);
    }

    @Override
    public boolean touch(Message message) {
      return message.answer == Answer.NONE;
    }

    @Override
    public Duration delayAfter(int attempts) {
      return Duration.ZERO;
    }
  }

  /** Reads headers that are in front of a body. */
  static String headers(ByteBuffer data) {
    data.get(); // that they are JSON
    byte[] json = new byte[Short.toUnsignedInt(data.getShort())];
    data.get(json);
    return new String(json, UTF_8);
  }

  /** The names and texts that were published beside the body; empty with nsqd. */
  public Map<String, String> headers() {
    return headers.isEmpty() ? Map.of() : Headers.parse(headers);
  }

  /** The id: 16 hex digits. */
  public String id() {
    byte[] id = ByteBuffer.allocate(16).putLong(idHead).putLong(idTail).array();
    return new String(id, US_ASCII);
  }

  /** The bytes that were published. Not a copy. */
  public byte[] body() {
    return body;
  }

  /** The body as UTF-8. */
  public String text() {
    return new String(body, UTF_8);
  }

  /** How often it was delivered on this channel, this time included: 1 to 65535. */
  public int attempts() {
    return attempts;
  }

  /** When it was published. */
  public Instant publishedAt() {
    return Instant.ofEpochSecond(0, timestampNanos);
  }

  /** When it was published, in nanoseconds since 1970. */
  public long timestampNanos() {
    return timestampNanos;
  }

  /** The topic it was published to. */
  public String topic() {
    return session.topic();
  }

  /** The channel it came through. */
  public String channel() {
    return session.channel();
  }

  /** The address of the broker that delivered it. */
  public String broker() {
    return session.address();
  }

  /**
   * Finishes the message (FIN): the channel does not deliver it again.
   *
   * @return false if the message was answered already, or its connection was lost; then it is
   *     redelivered
   */
  public boolean finish() {
    return session.finish(this);
  }

  /**
   * Requeues the message (REQ) with a delay that grows with {@link #attempts}. Counts as a failure
   * for the consumer's backoff.
   *
   * @return false as for {@link #finish}
   */
  public boolean requeue() {
    return session.requeue(this, session.delayAfter(attempts), true);
  }

  /**
   * Requeues the message with this delay; none if it is negative. Counts as a failure for the
   * consumer's backoff.
   */
  public boolean requeue(Duration delay) {
    return session.requeue(this, delay, true);
  }

  /** Requeues the message with this delay. Does not count as a failure. */
  public boolean requeueWithoutBackoff(Duration delay) {
    return session.requeue(this, delay, false);
  }

  /**
   * Moves the message to the dead letters of its channel, because it will never succeed. Does not
   * count as a failure for the consumer's backoff.
   *
   * @param reason for people, who find it with the dead letter
   */
  public void giveUp(String reason) {
    giveUp(reason, false);
  }

  void giveUp(String reason, boolean backsOff) {
    session.giveUp(this, reason, backsOff);
  }

  /** What a future has failed with. */
  static Throwable causeOf(Throwable failure) {
    boolean isWrapped = failure instanceof CompletionException && failure.getCause() != null;
    return isWrapped ? failure.getCause() : failure;
  }

  /** Handles an exception of the handler, which has already been logged. */
  void failed(Throwable failure) {
    session.failed(this, failure, true);
  }

  /** What was done with it so far. */
  public Answer answer() {
    return answer;
  }

  /**
   * Restarts the timeout of the message (TOUCH). Consumers do that automatically unless {@code
   * touch} is off.
   */
  public boolean touch() {
    return session.touch(this);
  }

  /** Keeps the message in flight when the handler returns. Answer it later, from any thread. */
  public void answerLater() {
    isAnsweredLater = true;
  }

  /** Finishes the message when {@code work} completes, and requeues it if that fails. */
  public void finishAfter(CompletionStage<?> work) {
    answerLater();
    work.whenComplete(
        (done, failure) -> {
          if (failure == null) {
            finish();
          } else {
            try {
              session.failed(this, failure, false);
            } catch (RuntimeException | Error e) { // such as a failure whose text cannot be made
              requeue();
            }
          }
        });
  }

  /** Whether an answer still reaches the broker. */
  boolean isAwaited() {
    return !session.hasEnded();
  }

  boolean isAnsweredLater() {
    return isAnsweredLater;
  }

  @Override
  public String toString() {
    return "Message[" + topic() + " " + id() + ", attempt " + attempts + "]";
  }
}
