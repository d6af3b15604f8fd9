package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.ChannelTrace.TraceEvent;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.redrive.DeadLetterTrail.Trail;
import io.herald.common.text.Excerpt;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.ReasonShape;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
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
 * @param timestamp when a broker first stored it, in nanoseconds since 1970
 * @param restoredAt when it was restored from a backup, if it was
 * @param publishedBy the address that sent it, or {@value #UNKNOWN}
 * @param publisherClientId the publisher's client ID, if it sent one
 * @param publisherIdentity the name under which the publisher authenticated, if it did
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
    @JsonInclude(NON_ABSENT) Optional<Instant> restoredAt,
    String publishedBy,
    @JsonInclude(NON_ABSENT) Optional<String> publisherClientId,
    @JsonInclude(NON_ABSENT) Optional<String> publisherIdentity,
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
  private static final String DEAD_LETTERED = "dead_lettered";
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
        message.publishedNanos(),
        Optional.of(message.storedAt()).filter(any -> message.originNanos() != 0),
        message.publishedBy().isEmpty() ? UNKNOWN : message.publishedBy(),
        message.publisherClientId(),
        message.publisherIdentity(),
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

  /** The time by which searches find and order it. */
  Instant storedAt() {
    return restoredAt.orElse(publishedAt);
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
      @JsonUnwrapped MessageState place,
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
        new MessageState(DEAD_LETTERED, letter.attempts(), null, null, null),
        new Failure(
            letter.reason(),
            ReasonShape.of(letter.reason()),
            letter.at(),
            MessageId.toString(letterId)));
  }

  /**
   * A dead letter, as a trace shows it.
   *
   * @param topic the dead-letter topic
   * @param id its ID there
   * @param state its state in that topic's channel {@code redrive}; absent without that channel
   * @param redrivenAs the ID of its copy in the original topic, if it was found
   */
  @JsonInclude(NON_NULL)
  public record TracedDeadLetter(
      TopicName topic,
      String id,
      String originalTopic,
      String originalChannel,
      String originalId,
      int attempts,
      String reason,
      Instant at,
      String state,
      String redrivenAs) {
    public static TracedDeadLetter of(Trail trail) {
      DeadLetter letter = trail.letter();
      return new TracedDeadLetter(
          trail.topic(),
          MessageId.toString(trail.id()),
          letter.topic(),
          letter.channel(),
          MessageId.toString(letter.id()),
          letter.attempts(),
          letter.reason(),
          letter.at(),
          trail.copyId().isPresent() ? Outcome.REDRIVEN.word() : trail.state().orElse(null),
          trail.copyId().map(id -> MessageId.toString(id)).orElse(null));
    }
  }

  /**
   * Where a message is in one of its topic's channels.
   *
   * @param endedAt when it was canceled, redriven, dead-lettered, or discarded by a client
   * @param reason why it is blocked or dead-lettered
   * @param note what the state means, if the message was not processed or that is unknown
   * @param timeline what has happened to it, if it is traced
   */
  public record ChannelPlace(
      ChannelName channel,
      @JsonUnwrapped MessageState place,
      @JsonInclude(NON_NULL) Instant endedAt,
      @JsonInclude(NON_NULL) String reason,
      @JsonInclude(NON_NULL) String note,
      @JsonInclude(NON_NULL) TracedDeadLetter deadLetter,
      @JsonInclude(NON_EMPTY) List<TimelineEvent> timeline) {
    /** Treats a missing timeline as empty, because the JSON omits empty timelines. */
    public ChannelPlace {
      timeline = timeline == null ? List.of() : timeline;
    }

    public static ChannelPlace of(ChannelTrace trace) {
      boolean hasEndTime = trace.state() == State.FINISHED && trace.sinceMillis() > 0;
      return new ChannelPlace(
          trace.channel(),
          MessageState.of(trace),
          hasEndTime ? Instant.ofEpochMilli(trace.sinceMillis()) : null,
          trace.reason().orElse(null),
          explain(trace.word()),
          null,
          trace.timeline().stream().map(TimelineEvent::of).toList());
    }

    private static String explain(String state) {
      return switch (state) {
        case "gave_up" ->
            "The client may have abandoned it, and an ephemeral channel keeps no dead letter.";
        case "canceled" -> "It was canceled while it was deferred.";
        case "filtered" -> "No consumer's filter or sample rate selected it.";
        case "emptied" -> "It was discarded unfinished when the channel was emptied.";
        case "skipped" -> "It was discarded unfinished by a seek or by the skip setting.";
        case "dropped" -> "It was discarded unfinished, because the topic was full or was emptied.";
        case "lost" -> "It was discarded unfinished, because it could not be read from the log.";
        case "expired" -> "It exceeded the topic's ttl before a consumer finished it.";
        case "ended" ->
            "It will not be delivered again, but the node no longer knows whether a consumer finished it or it was discarded.";
        default -> null;
      };
    }

    /** Whether the message is known to be dead-lettered. */
    public boolean hasDeadLetter() {
      return place.state().equals(DEAD_LETTERED);
    }

    /** Adds the message's dead letter. */
    public ChannelPlace with(TracedDeadLetter found) {
      MessageState dead = new MessageState(DEAD_LETTERED, found.attempts(), null, null, null);
      return new ChannelPlace(channel, dead, found.at(), found.reason(), null, found, timeline);
    }

    /** Says why the dead letter is not shown, if there is known to be one. */
    public ChannelPlace withoutDeadLetter(String why) {
      String text = "Its reason and attempts are in its dead letter, but " + why + ".";
      return hasDeadLetter()
          ? new ChannelPlace(channel, place, endedAt, reason, text, null, timeline)
          : this;
    }
  }

  /**
   * Where a message is in a channel; fields that do not apply to its state are absent.
   *
   * @param state see {@link ChannelTrace#word}
   * @param attempts the number of deliveries
   */
  public record MessageState(
      String state,
      @JsonInclude(NON_NULL) Integer attempts,
      @JsonInclude(NON_NULL) Instant deferredUntil,
      @JsonUnwrapped Consumer consumer,
      @JsonUnwrapped Finish finish) {
    public static MessageState of(ChannelTrace trace) {
      String state = trace.word();
      Integer attempts = trace.attempts();
      Instant until = Instant.ofEpochMilli(trace.untilMillis());
      return switch (trace.state()) {
        case WAITING, WAITING_FOR_KEY, BLOCKED, FETCHING, DEAD_LETTERING ->
            new MessageState(state, attempts, null, null, null);
        case DEFERRED -> new MessageState(state, attempts, until, null, null);
        case IN_FLIGHT -> new MessageState(state, attempts, null, Consumer.of(trace, until), null);
        case FINISHED -> ended(trace);
          // only the state is recorded, or nothing has happened to it here
        case DEAD_LETTERED, EXPIRED, UNREAD, HELD, BEFORE_START, OTHER_CHANNEL ->
            new MessageState(state, null, null, null, null);
      };
    }

    /** Adds when and by whom a message was finished, which is recorded only for traced messages. */
    private static MessageState ended(ChannelTrace trace) {
      String state = trace.word();
      boolean isFinished = state.equals(Outcome.FINISHED.word());
      boolean mayHaveFin =
          isFinished || state.equals(Outcome.GAVE_UP.word()) || state.equals(Outcome.ENDED.word());
      List<TraceEvent> events = trace.timeline();
      TraceEvent last = events.isEmpty() ? null : events.get(events.size() - 1);
      if (mayHaveFin && last != null && last.isFinish()) {
        String at = Instant.ofEpochMilli(last.atMillis()).toString();
        return new MessageState(
            state,
            last.attempts(),
            null,
            null,
            new Finish(at, last.clientId() + " at " + last.remoteAddress()));
      }
      Integer attempts = trace.attempts() == 0 ? null : trace.attempts();
      return new MessageState(
          state, attempts, null, null, isFinished ? new Finish(UNKNOWN, UNKNOWN) : null);
    }
  }

  /**
   * Where the current message of a key is. Consoles read this from other nodes, so it keeps to the
   * states that every release knows.
   */
  public record Place(
      State state,
      @JsonInclude(NON_NULL) Integer attempts,
      @JsonInclude(NON_NULL) Instant deferredUntil,
      @JsonUnwrapped Consumer consumer,
      @JsonUnwrapped Finish finish) {
    public static Place of(ChannelTrace trace) {
      MessageState at = MessageState.of(trace);
      return new Place(
          trace.state(), at.attempts(), at.deferredUntil(), at.consumer(), at.finish());
    }
  }

  /** The client that has a message in flight. */
  @JsonInclude(NON_NULL)
  public record Consumer(
      String clientId, String hostname, String remoteAddress, Instant since, Instant deadline) {
    private static Consumer of(ChannelTrace trace, Instant deadline) {
      return new Consumer(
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
   * @param clientId the consumer that received the message; absent if none did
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
