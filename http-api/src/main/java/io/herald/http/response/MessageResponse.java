package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.ChannelTrace.TraceEvent;
import io.herald.broker.inspect.StoredMessage;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.ReasonShape;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.text.Excerpt;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A stored message in a response.
 *
 * @param node the node that stores it; null unless several nodes were queried
 * @param id the ID, as clients print it
 * @param timestamp when the broker stored it, in nanoseconds since 1970
 * @param publishedBy the address that sent it, or {@value #UNKNOWN}
 * @param onlyFor the only channel that receives it; absent = all channels
 * @param scheduledFor the due time of a deferred message; otherwise absent
 * @param key the partition key; null if the publisher specified none
 * @param headers the message's key-value pairs, if it has any
 * @param size the size of the whole body
 * @param body the whole body or a prefix of it
 * @param bodyEncoding {@code utf-8}, or {@code base64} if the body is binary
 * @param bodyTruncated whether {@code body} is only a prefix
 * @param match the part of the whole body that a filter has matched
 */
public record MessageResponse(
    @JsonInclude(NON_NULL) String node,
    String id,
    int partition,
    long offset,
    Instant publishedAt,
    long timestamp,
    String publishedBy,
    @JsonInclude(NON_ABSENT) Optional<ChannelName> onlyFor,
    @JsonInclude(NON_ABSENT) Optional<Instant> scheduledFor,
    @JsonInclude(NON_NULL) @JsonSerialize(using = HeraldJson.Payload.class) String key,
    @JsonInclude(NON_EMPTY) @JsonSerialize(contentUsing = HeraldJson.Payload.class)
        Map<String, String> headers,
    int size,
    @JsonSerialize(using = HeraldJson.Payload.class) String body,
    String bodyEncoding,
    boolean bodyTruncated,
    @JsonInclude(NON_ABSENT) Optional<Excerpt> match) {
  private static final String UNKNOWN = "unknown";
  private static final int CONTINUATION_BYTES_MAX = 3;

  /** Treats a missing {@code headers} field as no headers. */
  public MessageResponse {
    headers = headers == null ? Map.of() : headers;
  }

  public static MessageResponse of(StoredMessage message) {
    byte[] body = message.body();
    boolean isCut = body.length < message.bodyBytes();
    Text text = Text.of(body, isCut);
    return new MessageResponse(
        null,
        MessageId.toString(message.id()),
        MessageId.partition(message.id()),
        MessageId.offset(message.id()),
        message.publishedAt(),
        message.timestampNanos(),
        message.publishedBy().isEmpty() ? UNKNOWN : message.publishedBy(),
        message.audience(),
        Optional.of(message.dueMillis()).filter(due -> due > 0).map(Instant::ofEpochMilli),
        message.key().isEmpty() ? null : message.key(),
        Headers.parse(message.headers()),
        message.bodyBytes(),
        text.text(),
        text.encoding(),
        isCut,
        message.match());
  }

  /** The approximate number of characters in the parts whose size clients control. */
  long shownLength() {
    return body.length()
        + match.map(it -> it.joined().length()).orElse(0)
        + headers.entrySet().stream()
            .mapToLong(it -> it.getKey().length() + it.getValue().length())
            .sum();
  }

  /** A body in JSON: unchanged, or base64-encoded if it is binary. */
  public record Text(String text, String encoding) {
    /** The length up to which any valid UTF-8 body counts as text. */
    private static final int SHORT_BYTES = 1024;

    /** Converts a body, omitting an incomplete last character. */
    public static Text of(byte[] bytes, boolean isCut) {
      if (bytes.length > SHORT_BYTES && controlCharacters(bytes) > bytes.length / 5) {
        return base64(bytes); // JSON needs six bytes per control character
      }
      int shortest = isCut ? Math.max(0, bytes.length - CONTINUATION_BYTES_MAX) : bytes.length;
      for (int length = bytes.length; length >= shortest; length--) {
        try {
          ByteBuffer whole = ByteBuffer.wrap(bytes, 0, length);
          return new Text(StandardCharsets.UTF_8.newDecoder().decode(whole).toString(), "utf-8");
        } catch (CharacterCodingException binaryOrCut) {
          // retry with fewer bytes, in case a character was truncated
        }
      }
      return base64(bytes);
    }

    private static Text base64(byte[] bytes) {
      return new Text(Base64.getEncoder().encodeToString(bytes), "base64");
    }

    private static int controlCharacters(byte[] bytes) {
      int count = 0;
      for (byte each : bytes) {
        boolean isSpace = each == '\n' || each == '\r' || each == '\t';
        count += each >= 0 && each < ' ' && !isSpace ? 1 : 0;
      }
      return count;
    }
  }

  /** A message of one channel. */
  public record InChannel(
      @JsonUnwrapped MessageResponse message,
      @JsonUnwrapped Place place,
      @JsonUnwrapped Failure failure) {}

  /**
   * Why a message is a dead letter; see {@link DeadLetter}.
   *
   * @param reason the reason for the last failure, such as {@code timed out}
   * @param reasonShape the reason without its variable parts
   * @param deadLetterId the ID of the message in the dead-letter topic
   */
  @JsonInclude(NON_NULL)
  public record Failure(
      String reason, String reasonShape, Instant deadLetteredAt, String deadLetterId) {}

  /** Shows the original message of a dead letter. */
  public static InChannel of(DeadLetter letter, long letterId, StoredMessage message) {
    return new InChannel(
        of(message),
        new Place(State.DEAD_LETTERED, letter.attempts(), null, null, null),
        new Failure(
            letter.reason(),
            ReasonShape.of(letter.reason()),
            letter.at(),
            MessageId.toString(letterId)));
  }

  /**
   * Where a message is in one of its topic's channels.
   *
   * @param timeline what has happened to it, if it is traced
   */
  public record ChannelPlace(
      ChannelName channel,
      @JsonUnwrapped Place place,
      @JsonInclude(NON_EMPTY) List<TimelineEvent> timeline) {
    /** Treats a missing timeline as empty, because the JSON omits empty timelines. */
    public ChannelPlace {
      timeline = timeline == null ? List.of() : timeline;
    }

    public static ChannelPlace of(ChannelTrace trace) {
      return new ChannelPlace(
          trace.channel(),
          Place.of(trace),
          trace.timeline().stream().map(TimelineEvent::of).toList());
    }
  }

  /**
   * Where a message is in a channel; fields that do not apply to its state are absent.
   *
   * @param attempts the number of deliveries
   */
  public record Place(
      State state,
      @JsonInclude(NON_NULL) Integer attempts,
      @JsonInclude(NON_NULL) Instant deferredUntil,
      @JsonUnwrapped Holder holder,
      @JsonUnwrapped Finish finish) {
    public static Place of(ChannelTrace trace) {
      State state = trace.state();
      Integer attempts = trace.attempts();
      Instant until = Instant.ofEpochMilli(trace.untilMillis());
      return switch (state) {
        case WAITING, WAITING_FOR_KEY, BLOCKED, FETCHING, DEAD_LETTERING ->
            new Place(state, attempts, null, null, null);
        case DEFERRED -> new Place(state, attempts, until, null, null);
        case IN_FLIGHT -> new Place(state, attempts, null, Holder.of(trace, until), null);
        case FINISHED -> finished(trace);
          // only the state is recorded, or nothing has happened to it here
        case DEAD_LETTERED, EXPIRED, UNREAD, HELD, BEFORE_START, OTHER_CHANNEL ->
            new Place(state, null, null, null, null);
      };
    }

    /**
     * Returns when and by whom a message was finished, which is recorded only for traced messages.
     */
    private static Place finished(ChannelTrace trace) {
      Integer attempts = trace.attempts() == 0 ? null : trace.attempts();
      TraceEvent last = null;
      for (TraceEvent event : trace.timeline()) {
        last = event.isFinish() ? event : last;
      }
      return last == null
          ? new Place(State.FINISHED, attempts, null, null, new Finish(UNKNOWN, UNKNOWN))
          : new Place(
              State.FINISHED,
              last.attempts(),
              null,
              null,
              new Finish(
                  Instant.ofEpochMilli(last.atMillis()).toString(),
                  last.clientId() + " at " + last.remoteAddress()));
    }
  }

  /** The client that has a message in flight. */
  @JsonInclude(NON_NULL)
  public record Holder(
      String clientId, String hostname, String remoteAddress, Instant since, Instant deadline) {
    private static Holder of(ChannelTrace trace, Instant deadline) {
      return new Holder(
          trace.clientId(),
          trace.hostname(),
          trace.remoteAddress(),
          Instant.ofEpochMilli(trace.sinceMillis()),
          deadline);
    }
  }

  /** When and by which client a message was finished; {@value #UNKNOWN} unless it was traced. */
  @JsonInclude(NON_NULL)
  public record Finish(String finishedAt, String finishedBy) {}

  /**
   * An event in the timeline of a traced message.
   *
   * @param event a single word, such as {@code delivered}
   * @param clientId the client that held the message; absent if none did
   */
  public record TimelineEvent(
      Instant at,
      String event,
      int attempts,
      @JsonInclude(NON_NULL) String clientId,
      @JsonInclude(NON_NULL) String remoteAddress) {
    private static TimelineEvent of(TraceEvent event) {
      boolean hasClient = !event.remoteAddress().isEmpty();
      return new TimelineEvent(
          Instant.ofEpochMilli(event.atMillis()),
          event.what(),
          event.attempts(),
          hasClient ? event.clientId() : null,
          hasClient ? event.remoteAddress() : null);
    }
  }
}
