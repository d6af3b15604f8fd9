package io.herald.protocol.command;

import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.VisitedSites;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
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

  /** Stands for a partition number in a command that has none. */
  int NO_PARTITION = -1;

  /**
   * The number of partitions that a client can name. A lookup can list only one node for each
   * number, so it adds multiples of this value for the same partition of other independent nodes.
   */
  int PARTITION_NUMBERS = 1024;

  /**
   * Subscribes to a channel. The other components are extensions of Youzan's NSQ.
   *
   * @param partition the only partition to consume, or {@link #NO_PARTITION} for all
   * @param start where the channel should continue, such as {@code timestamp:1795685400}; empty =
   *     at its current position
   */
  record Sub(TopicName topic, ChannelName channel, Sub.Kind kind, int partition, String start)
      implements ClientCommand {
    /** The command. */
    public enum Kind {
      SUB,
      /** Frames include the message's position, and the consumer may choose where to start. */
      SUB_ADVANCED,
      /** Frames include the message's position, and the channel becomes ordered. */
      SUB_ORDERED
    }

    /** Whether only Youzan's clients send this form. They expect binary message IDs. */
    public boolean isYouzan() {
      return kind != Sub.Kind.SUB || partition != NO_PARTITION;
    }
  }

  /** Creates a topic that has at least the given partition (Youzan's NSQ). */
  record CreateTopic(TopicName topic, int partition) implements ClientCommand {
    @Override
    public String word() {
      return "INTERNAL_CREATE_TOPIC";
    }
  }

  /**
   * Publishes {@code count} messages atomically. Starting at {@code from}, each is an int32 size
   * followed by its bytes. The count is 0 if the command only cancels.
   *
   * @param headers the messages' headers and partition key, by zero-based index
   * @param traceId if present, the reply includes this ID and the location of the first message
   *     (Youzan's NSQ)
   * @param prefix the prefix before each message body
   * @param delayMillis the delivery delay (DPUB)
   * @param bodyBytes the sum of the sizes
   */
  record Publish(
      Publish.Kind kind,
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
    /** The command, regardless of its prefix. */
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

    /**
     * A partially received publish.
     *
     * @param kind determines the error code if it is rejected
     * @param bodyBytes the body size known so far, including the headers that options add
     */
    public record Unfinished(
        String command,
        Kind kind,
        TopicName topic,
        boolean hasHeaders,
        int bodyBytes,
        int messages) {}

    @Override
    public String word() {
      return kind.name();
    }

    public boolean isDeferred() {
      return kind == Kind.DPUB || options.atMillis() != 0;
    }

    /** The error code if the messages cannot be stored. */
    public ErrorCode failure() {
      return options.partition() == NO_PARTITION
          ? kind.failure()
          : ErrorCode.E_FAILED_ON_NOT_WRITABLE;
    }

    /**
     * Returns this command with a copy of its body, which stays valid after the decoder's next
     * input.
     */
    public Publish copied() {
      byte[] copy = Arrays.copyOfRange(array, from, from + 4 * count + bodyBytes);
      return new Publish(
          kind, topic, options, headers, traceId, prefix, delayMillis, count, copy, 0, bodyBytes);
    }

    /** The size of the message bodies, without their prefixes. */
    public int messageBytes() {
      if (prefix == BodyPrefix.NOTHING) {
        return bodyBytes;
      }
      int[] sum = {0};
      forEachBody((bytes, at, length) -> sum[0] += length);
      return sum[0];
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

  /** Sets the ready count: the maximum number of messages in flight to the client. */
  record Rdy(int count) implements ClientCommand {}

  /**
   * Finishes a message. See {@link io.herald.protocol.message.MessageId} for the format of {@code
   * id}.
   */
  record Fin(long id) implements ClientCommand {}

  /**
   * Requeues a message, to be redelivered after {@code delayMillis}. Herald's options, which nsqd
   * ignores, carry a URL-encoded failure reason and set the {@link Intent}.
   *
   * <pre>
   *   REQ 000015c579c3f000 90000 reason=no+such+customer
   *   REQ 000015c579c3f000 0 dead=no+such+customer
   *   REQ 000015c579c3f000 500 postpone=true
   * </pre>
   *
   * @param why the failure reason; empty = none given
   */
  record Req(long id, long delayMillis, String why, Intent intent) implements ClientCommand {
    public enum Intent {
      PLAIN,
      /** The message is dead-lettered instead. */
      DEAD,
      /** The message has not failed. */
      POSTPONE,
      /** The application has not chosen the delay. */
      DEFAULT_DELAY
    }

    /**
     * Why a value of {@code dead} is rejected, over TCP and HTTP; empty if it is valid. A client
     * that takes the option for a flag would dead-letter the messages that it wants to retry.
     */
    public static Optional<String> deadProblem(String value) {
      return value.equalsIgnoreCase("false") || value.equals("0")
          ? Optional.of("dead: the value is a failure reason, not a flag; to requeue, omit dead")
          : Optional.empty();
    }
  }

  /**
   * A REQ with an invalid option. It fails without closing the connection, like any REQ.
   *
   * @param problem what is wrong, in printable characters
   */
  record InvalidReq(long id, String problem) implements ClientCommand {
    @Override
    public String word() {
      return "REQ";
    }
  }

  /** Resets a message's timeout. */
  record Touch(long id) implements ClientCommand {}

  /** Stops delivery to the client. */
  record Cls() implements ClientCommand {}

  /** Does nothing. Clients send it in response to a heartbeat. */
  record Nop() implements ClientCommand {}

  /**
   * The options of a publish that are not stored with each message; see {@link PublishParameters}.
   *
   * @param partitionKey the partition key, or empty for none. Messages with the same key go to the
   *     same partition
   * @param once the deduplication key, if any. A later publish with the same key is not stored
   * @param partition the partition number after the topic (Youzan's NSQ), or {@link #NO_PARTITION}
   * @param atMillis when the messages are due, in milliseconds since the epoch; 0 = not given
   * @param replaces whether the publish also cancels the key's earlier deferred messages
   * @param cancels whether it does only that, and has no messages
   */
  record PublishOptions(
      String partitionKey,
      Optional<DedupKey> once,
      int partition,
      long atMillis,
      boolean replaces,
      boolean cancels) {
    /** No options, as in nearly every command. */
    public static final PublishOptions NONE = new PublishOptions("", Optional.empty());

    public PublishOptions(String partitionKey, Optional<DedupKey> once) {
      this(partitionKey, once, NO_PARTITION);
    }

    public PublishOptions(String partitionKey, Optional<DedupKey> once, int partition) {
      this(partitionKey, once, partition, 0, false, false);
    }

    PublishOptions in(int number) {
      return new PublishOptions(partitionKey, once, number, atMillis, replaces, cancels);
    }

    /** The delay of the messages, given the one that the request names, or 0. */
    public long delayMillis(long deferMillis) {
      return atMillis == 0 ? deferMillis : Deferrals.until(atMillis);
    }

    public boolean hasMarker() {
      return replaces || cancels;
    }

    /** Why the due time is rejected at this time; empty if it is valid or not given. */
    public Optional<String> atProblem(long nowMillis, long deferMillisMax) {
      return atMillis - nowMillis <= deferMillisMax
          ? Optional.empty()
          : Optional.of(
              "must be no later than %s (--max-defer-timeout)"
                  .formatted(Instant.ofEpochMilli(nowMillis + deferMillisMax)));
    }
  }

  /** The data that precedes each message body in a command. It counts toward the body size. */
  enum BodyPrefix {
    NOTHING,

    /**
     * The headers: a two-byte length and a JSON object (PUB_EXT and MPUB_EXT in Youzan's NSQ;
     * DPUB_EXT in Herald).
     */
    HEADERS,

    /**
     * An eight-byte trace ID (Youzan's NSQ, PUB_TRACE and MPUB_TRACE). It becomes the header that
     * Youzan's clients send with PUB_EXT.
     */
    TRACE_ID;

    /** The number of bytes before the body. */
    int bytes(byte[] array, int at) {
      return switch (this) {
        case NOTHING -> 0;
        case HEADERS -> Short.BYTES + ((array[at] & 0xff) << 8 | (array[at + 1] & 0xff));
        case TRACE_ID -> Long.BYTES;
      };
    }

    /** The maximum size of a message with this prefix, in bytes. */
    int messageBytesMax(CommandLimits limits) {
      int prefixBytesMax =
          switch (this) {
            case NOTHING -> 0;
            case HEADERS -> Short.BYTES + limits.headerBytesMax() + VisitedSites.EXEMPT_BYTES_MAX;
            case TRACE_ID -> Long.BYTES;
          };
      return prefixBytesMax + limits.messageBytesMax();
    }

    /** A pipe must be able to add its header to a message that is at the limit. */
    private static boolean areTooBig(byte[] array, int from, int length, CommandLimits limits) {
      int excess = length - limits.headerBytesMax();
      return excess > 0
          && excess
              > VisitedSites.exemptBytes(new String(array, from, length, StandardCharsets.UTF_8));
    }

    /**
     * The headers of one message as JSON; empty if there are none.
     *
     * @param size the combined size of the prefix and body
     */
    String json(String command, byte[] array, int at, int size, CommandLimits limits)
        throws ProtocolException {
      if (this == NOTHING) {
        return "";
      }
      int bytes = this == HEADERS && size < Short.BYTES ? size : bytes(array, at);
      if (bytes >= size) {
        String what = this == HEADERS ? "headers" : "trace id";
        throw new ProtocolException(
            ErrorCode.E_BAD_BODY, command + " has no body after its " + what);
      }
      if (this == HEADERS && areTooBig(array, at + Short.BYTES, bytes - Short.BYTES, limits)) {
        throw ProtocolException.tooBig(
            ErrorCode.E_INVALID_JSON_HEADER,
            "%s headers too big %d > %d"
                .formatted(command, bytes - Short.BYTES, limits.headerBytesMax()));
      }
      if (size - bytes > limits.messageBytesMax()) {
        throw ProtocolException.tooBig(
            ErrorCode.E_BAD_MESSAGE,
            "%s message too big %d > %d"
                .formatted(command, size - bytes, limits.messageBytesMax()));
      }
      if (this == TRACE_ID) {
        String number = Long.toUnsignedString(ByteBuffer.wrap(array, at, bytes).getLong());
        return "{\"" + Headers.YOUZAN_TRACE_ID + "\":\"" + number + "\"}";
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
  }
}
