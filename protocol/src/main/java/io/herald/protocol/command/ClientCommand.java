package io.herald.protocol.command;

import io.herald.protocol.command.CommandDecoder.InputBuffer;
import io.herald.protocol.command.CommandDecoder.Limits;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishKey;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * One command of NSQ protocol V2. Bodies are not copied: they are valid until the decoder is given
 * its next input.
 */
public sealed interface ClientCommand {

  /** The command's name, as in error messages. */
  default String word() {
    return getClass().getSimpleName().toUpperCase(Locale.ROOT);
  }

  /** Describes the client and negotiates features; the body is JSON. */
  record Identify(byte[] array, int from, int length) implements ClientCommand {}

  /** Sends the secret that an auth server checks. */
  record Auth(byte[] array, int from, int length) implements ClientCommand {}

  record Sub(TopicName topic, ChannelName channel) implements ClientCommand {}

  /**
   * Publishes {@code count} messages, all or none. From {@code from}, each is an int32 size and its
   * bytes.
   *
   * @param headers of the messages, by their number from 0
   * @param traceId if there is one, the client wants to know where the first message is stored, and
   *     gets this number back with that (Youzan's NSQ)
   * @param prefix what the bytes of each begin with
   * @param delayMillis delay of the delivery (DPUB)
   * @param bodyBytes sum of the sizes
   */
  record Publish(
      Kind kind,
      TopicName topic,
      PublishOptions options,
      Headers headers,
      OptionalLong traceId,
      BodyPrefix prefix,
      long delayMillis,
      int count,
      byte[] array,
      int from,
      int bodyBytes)
      implements ClientCommand {
    /** The command, whatever its prefix. */
    public enum Kind {
      PUB(ErrorCode.E_PUB_FAILED),
      MPUB(ErrorCode.E_MPUB_FAILED),
      DPUB(ErrorCode.E_DPUB_FAILED);

      private final ErrorCode failure;

      Kind(ErrorCode failure) {
        this.failure = failure;
      }

      public ErrorCode failure() {
        return failure;
      }
    }

    @Override
    public String word() {
      return kind.name();
    }

    /** The same command with a copy of its body, to be kept beyond the decoder's next input. */
    public Publish copied() {
      byte[] copy = Arrays.copyOfRange(array, from, from + 4 * count + bodyBytes);
      return new Publish(
          kind, topic, options, headers, traceId, prefix, delayMillis, count, copy, 0, bodyBytes);
    }

    /** Passes each message body to the visitor, in order. */
    public void forEachBody(BodyVisitor visitor) {
      int at = from;
      for (int n = 0; n < count; n++) {
        int length = InputBuffer.int32(array, at);
        int before = prefix.bytes(array, at + 4);
        visitor.body(array, at + 4 + before, length - before);
        at += 4 + length;
      }
    }
  }

  /** Receives message bodies without copying them. */
  @FunctionalInterface
  interface BodyVisitor {
    void body(byte[] array, int from, int length);
  }

  /** Sets the ready count: how many messages the client takes at once. */
  record Rdy(int count) implements ClientCommand {}

  /** Finishes a message. {@code id} as in {@link io.herald.protocol.message.MessageId}. */
  record Fin(long id) implements ClientCommand {}

  /**
   * Requeues a message, to be delivered again after {@code delayMillis}. Herald's options, which
   * nsqd ignores, say why consumers failed on it, with URL encoding. With {@code dead}, it becomes
   * a dead letter instead.
   *
   * <pre>
   *   REQ 000015c579c3f000 90000 why=no+such+customer
   *   REQ 000015c579c3f000 0 dead=no+such+customer
   * </pre>
   *
   * @param why empty = the client does not say
   */
  record Req(long id, long delayMillis, String why, boolean isDead) implements ClientCommand {}

  /** Restarts a message's timeout. */
  record Touch(long id) implements ClientCommand {}

  /** The client wants no more messages. */
  record Cls() implements ClientCommand {}

  /** Does nothing; answers a heartbeat. */
  record Nop() implements ClientCommand {}

  /**
   * Herald's options of PUB, MPUB and DPUB. They follow the topic in any order, where nsqd ignores
   * them. Clients that do not validate topic names, such as go-nsq, can send them as part of the
   * name.
   *
   * <pre>
   *   PUB topic once=order-17 key=customer-5
   * </pre>
   *
   * @param partitionKey messages with the same one go to the same partition; empty = none
   * @param once a repeat with the same key is not stored; empty = none
   */
  record PublishOptions(String partitionKey, Optional<PublishKey> once) {
    /** No options, as in nearly every command. */
    public static final PublishOptions NONE = new PublishOptions("", Optional.empty());
  }

  /**
   * What a command has in front of the body of each message; its size counts as part of the body.
   */
  enum BodyPrefix {
    NOTHING,

    /**
     * The headers: their length in two bytes, and a JSON object (Youzan's NSQ, PUB_EXT and
     * MPUB_EXT; Herald's DPUB_EXT).
     */
    HEADERS,

    /**
     * The number of a trace in eight bytes (Youzan's NSQ, PUB_TRACE and MPUB_TRACE). It becomes the
     * header that Youzan's clients send with PUB_EXT.
     */
    TRACE_ID;

    private static final String TRACE_ID_HEADER = "##trace_id";

    /** The number of bytes before the body. */
    int bytes(byte[] array, int at) {
      return switch (this) {
        case NOTHING -> 0;
        case HEADERS -> Short.BYTES + ((array[at] & 0xff) << 8 | (array[at + 1] & 0xff));
        case TRACE_ID -> Long.BYTES;
      };
    }

    /** The largest number of bytes before the body. */
    int bytesMax(Limits limits) {
      return switch (this) {
        case NOTHING -> 0;
        case HEADERS -> Short.BYTES + limits.headerBytesMax();
        case TRACE_ID -> Long.BYTES;
      };
    }

    /**
     * The headers of one message as JSON; empty if there are none.
     *
     * @param size of prefix and body together
     */
    String json(String command, byte[] array, int at, int size, Limits limits)
        throws ProtocolException {
      if (this == NOTHING) {
        return "";
      }
      int bytes = this == HEADERS && size < Short.BYTES ? size : bytes(array, at);
      if (bytes >= size) {
        String what = this == HEADERS ? "headers" : "trace id";
        throw new ProtocolException(
            ErrorCode.E_BAD_BODY, command + " has no body behind its " + what);
      }
      if (this == HEADERS && bytes > bytesMax(limits)) {
        throw new ProtocolException(
            ErrorCode.E_INVALID_JSON_HEADER,
            "%s headers too big %d > %d"
                .formatted(command, bytes - Short.BYTES, limits.headerBytesMax()));
      }
      if (size - bytes > limits.messageBytesMax()) {
        throw new ProtocolException(
            ErrorCode.E_BAD_MESSAGE,
            "%s message too big %d > %d"
                .formatted(command, size - bytes, limits.messageBytesMax()));
      }
      if (this == TRACE_ID) {
        String number = Long.toUnsignedString(ByteBuffer.wrap(array, at, bytes).getLong());
        return "{\"" + TRACE_ID_HEADER + "\":\"" + number + "\"}";
      }
      try {
        ByteBuffer content = ByteBuffer.wrap(array, at + Short.BYTES, bytes - Short.BYTES);
        String json = StandardCharsets.UTF_8.newDecoder().decode(content).toString();
        return Headers.isAny(json) ? json : "";
      } catch (CharacterCodingException | IllegalArgumentException broken) {
        throw new ProtocolException(
            ErrorCode.E_INVALID_JSON_HEADER, command + " headers must be a JSON object");
      }
    }

    /** The number of the trace in a message's headers; empty if there is none. */
    static OptionalLong traceId(String json) {
      if (!json.contains(TRACE_ID_HEADER)) { // as nearly always
        return OptionalLong.empty();
      }
      try {
        String number = Headers.parse(json).getOrDefault(TRACE_ID_HEADER, "");
        return OptionalLong.of(Long.parseUnsignedLong(number));
      } catch (NumberFormatException noNumber) {
        return OptionalLong.empty();
      }
    }
  }
}
