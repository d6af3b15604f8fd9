package io.herald.protocol.deadletter;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;

/**
 * A message that could not be processed, with the reason. It is stored in the dead-letter topic as
 * a message whose body is one line of JSON.
 *
 * <pre>
 *   {"topic":"orders","channel":"billing","id":"0d6…","partition":0,"offset":123,
 *    "timestamp":1794000000000000000,"attempts":5,"reason":"timed out",
 *    "at":"2026-11-26T13:00:00.123Z","body":"…"}
 * </pre>
 *
 * <p>A binary body, or one that is shorter in base64, is in {@code body_base64} instead. Dead
 * letters are not subject to max-msg-size; they are at most a third larger than the original
 * message.
 *
 * <p>If a dead letter fails too, {@link #of} creates a new one with the original body and records
 * the original failure in {@code first}. Dead letters therefore do not grow, no matter how often
 * they fail:
 *
 * <pre>
 *   {"topic":"orders.billing.dead","channel":"mail", …,"rounds":2,
 *    "first":{"topic":"orders","channel":"billing", …},"body":"…"}
 * </pre>
 *
 * @param channel the channel whose consumers did not finish it
 * @param id the ID of the original message; see {@link MessageId}
 * @param timestampNanos when it was published, in nanoseconds since the epoch
 * @param attempts the number of deliveries, from 1 to 65,535
 * @param reason a human-readable description of the last failure
 * @param at time of the last failure, in milliseconds
 * @param key the partition key of the original message; empty = none, and absent from the JSON
 * @param body the original body, at least one byte
 * @param rounds the number of times the message has been dead-lettered, starting at 1
 * @param first the first failure of the same body, if it happened elsewhere
 */
public record DeadLetter(
    String topic,
    String channel,
    long id,
    long timestampNanos,
    int attempts,
    String reason,
    Instant at,
    String key,
    byte[] body,
    int rounds,
    Optional<DeadLetter> first) {
  /**
   * The maximum number of times that a message is dead-lettered. After that, it stays where it is,
   * because it may be in a loop.
   */
  public static final int ROUNDS_MAX = 5;

  private static final ObjectMapper MAPPER = new ObjectMapper();

  /**
   * Creates the dead letter for a message, which may itself be a dead letter.
   *
   * @param failed the message body
   * @param isDeadLetter whether the message is known to be a dead letter. Any client can imitate
   *     the format, so other bodies are stored unchanged
   */
  public static DeadLetter of(
      String topic,
      String channel,
      long id,
      long timestampNanos,
      int attempts,
      String reason,
      Instant at,
      byte[] failed,
      boolean isDeadLetter) {
    Optional<DeadLetter> before =
        isDeadLetter
            ? parse(failed).filter(letter -> Arrays.equals(letter.toJson(), failed))
            : Optional.empty();
    return new DeadLetter(
        topic,
        channel,
        id,
        timestampNanos,
        attempts,
        reason,
        at,
        "",
        before.map(DeadLetter::body).orElse(failed),
        before.map(DeadLetter::rounds).orElse(0) + 1,
        before.map(letter -> letter.first().orElse(letter)));
  }

  /** The body of the message that failed. */
  public byte[] failed() {
    return first.map(letter -> letter.inRound(rounds - 1).toJson()).orElse(body);
  }

  private DeadLetter inRound(int round) {
    return new DeadLetter(
        topic, channel, id, timestampNanos, attempts, reason, at, key, body, round, first);
  }

  /** This dead letter with the partition key of its message; empty = none. */
  public DeadLetter withKey(String ofMessage) {
    return new DeadLetter(
        topic, channel, id, timestampNanos, attempts, reason, at, ofMessage, body, rounds, first);
  }

  /** Returns the body of the message in the dead-letter topic. */
  public byte[] toJson() {
    ObjectNode json = story();
    if (!key.isEmpty()) {
      json.put("key", key);
    }
    if (rounds > 1) {
      json.put("rounds", rounds);
    }
    first.ifPresent(letter -> json.set("first", letter.story()));
    text().ifPresentOrElse(text -> json.put("body", text), () -> json.put("body_base64", body));
    try {
      return MAPPER.writeValueAsBytes(json);
    } catch (JsonProcessingException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /** The text with which the dead letter of a message starts. */
  public static String jsonPrefix(TopicName topic, ChannelName channel, long id) {
    return "{\"topic\":\"%s\",\"channel\":\"%s\",\"id\":\"%s\""
        .formatted(topic, channel, MessageId.toString(id));
  }

  private ObjectNode story() {
    return MAPPER
        .createObjectNode()
        .put("topic", topic)
        .put("channel", channel)
        .put("id", MessageId.toString(id))
        .put("partition", MessageId.partition(id))
        .put("offset", MessageId.offset(id))
        .put("timestamp", timestampNanos)
        .put("attempts", attempts)
        .put("reason", reason)
        .put("at", at.toString());
  }

  /** The body as text, unless it is binary or shorter in base64. */
  private Optional<String> text() {
    long escaped = 0;
    for (byte each : body) {
      escaped += each >= 0 && each < ' ' ? 6 : each == '"' || each == '\\' ? 2 : 1;
    }
    if (escaped > body.length * 4L / 3) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString());
    } catch (CharacterCodingException notText) {
      return Optional.empty();
    }
  }

  /** Parses the output of {@link #toJson}; empty if the text is not a dead letter. */
  public static Optional<DeadLetter> parse(byte[] json) {
    return new DeadLetterParser(true).parse(json);
  }
}
