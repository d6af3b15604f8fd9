package io.herald.broker.inspect;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionAccess;
import io.herald.common.text.Excerpt;
import io.herald.common.text.Printable;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.name.ChannelName;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;

/**
 * A message from the log.
 *
 * @param id contains its partition and offset; see {@link io.herald.protocol.message.MessageId}
 * @param timestampNanos when it was stored in this log, in epoch nanoseconds
 * @param dueMillis due time of a deferred publish (DPUB), in epoch milliseconds; otherwise 0
 * @param publishedBy address of the publisher, such as {@code 10.0.0.7:53124}; empty = unknown
 * @param audience the only channel that receives it; empty = all channels
 * @param key the partition key; empty = none
 * @param headers as JSON; empty = none
 * @param bodyBytes size of the whole body, at least 1
 * @param body the whole body or a prefix of it
 * @param match the part of the whole body that a filter has matched
 * @param publisherClientId the publisher's ID from IDENTIFY, made printable
 * @param publisherIdentity the name under which the publisher authenticated
 * @param originNanos when a restored message was first published; otherwise 0
 * @param originAttempts the deliveries of a restored message before its backup
 */
public record StoredMessage(
    long id,
    long timestampNanos,
    long dueMillis,
    String publishedBy,
    Optional<ChannelName> audience,
    String key,
    String headers,
    int bodyBytes,
    byte[] body,
    Optional<Excerpt> match,
    Optional<String> publisherClientId,
    Optional<String> publisherIdentity,
    long originNanos,
    int originAttempts) {

  /** A copy with the body truncated to {@code bodyBytesMax}. If that is 0, the match is omitted. */
  StoredMessage shown(int bodyBytesMax, Optional<Excerpt> found) {
    byte[] prefix = body.length <= bodyBytesMax ? body : Arrays.copyOf(body, bodyBytesMax);
    return new StoredMessage(
        id,
        timestampNanos,
        dueMillis,
        publishedBy,
        audience,
        key,
        headers,
        bodyBytes,
        prefix,
        bodyBytesMax == 0 ? Optional.empty() : found,
        publisherClientId,
        publisherIdentity,
        originNanos,
        originAttempts);
  }

  /** Reconstructs the original failed message from this message's {@link #deadLetter}. */
  public StoredMessage original(DeadLetter letter) {
    return new StoredMessage(
        letter.id(),
        letter.timestampNanos(),
        0,
        "",
        Optional.empty(),
        letter.key(),
        headers,
        letter.body().length,
        letter.body(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        0,
        0);
  }

  /** The error for a request for a message that does not exist. */
  static BrokerException notFound(long id, PartitionAccess partition) {
    return new BrokerException(
        Reason.MESSAGE_NOT_FOUND,
        "no message %s in topic %s".formatted(MessageId.toString(id), partition.id().topic()));
  }

  /** The approximate size of the key, the headers, the truncated body and the match excerpt. */
  public int shownBytes() {
    return key.length()
        + headers.length()
        + body.length
        + match.map(it -> it.joined().length()).orElse(0);
  }

  /** Like {@link #shownBytes}, plus an estimate for the other fields. */
  long heapBytes() {
    return shownBytes()
        + 200L
        + publisherClientId.orElse("").length()
        + publisherIdentity.orElse("").length();
  }

  /** The time by which seeks and searches find it. */
  public Instant storedAt() {
    return Instant.ofEpochSecond(0, timestampNanos);
  }

  /** Differs from {@link #timestampNanos} only for a restored message. */
  public long publishedNanos() {
    return originNanos == 0 ? timestampNanos : originNanos;
  }

  public Instant publishedAt() {
    return Instant.ofEpochSecond(0, publishedNanos());
  }

  /** The body parsed as a dead letter; empty if a client, not Herald, published the message. */
  public Optional<DeadLetter> deadLetter() {
    return isDeadLetter() ? DeadLetter.parse(body) : Optional.empty();
  }

  /** See {@link MessageBatch#isDeadLetter}. */
  public boolean isDeadLetter() {
    return publishedBy.isEmpty() && audience.isEmpty();
  }

  public boolean isFor(ChannelName channel) {
    return audience.isEmpty() || audience.get().equals(channel);
  }

  /** Copies the message whose frame starts at {@code at} out of a batch. */
  public static StoredMessage of(MessageBatch batch, int at, long offset, int bodyBytesMax) {
    byte[] frames = batch.bytes();
    int bodyAt = at + MessageFrame.HEADER_BYTES;
    int bodyBytes = MessageFrame.next(frames, at) - bodyAt;
    Origin origin = batch.origin(offset);
    return new StoredMessage(
        MessageFrame.id(frames, at),
        MessageFrame.timestampNanos(frames, at),
        batch.deferrals().dueMillisOf(offset),
        batch.publisher(offset),
        batch.metadata().audience(),
        batch.metadata().headers().keyOf(offset),
        batch.metadata().headers().of(offset),
        bodyBytes,
        Arrays.copyOfRange(frames, bodyAt, bodyAt + Math.min(bodyBytes, bodyBytesMax)),
        Optional.empty(),
        batch.publisherClientId(offset).map(Printable::of),
        batch.publisherIdentity(offset),
        origin == null ? 0 : origin.publishedNanos(),
        origin == null ? 0 : origin.attempts());
  }
}
