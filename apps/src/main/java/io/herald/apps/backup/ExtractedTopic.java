package io.herald.apps.backup;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.apps.api.NodeException;
import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.config.OrderBy;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import io.herald.persistence.fencing.FencedEvents.NoOpEvent;
import io.herald.persistence.journal.OfflineLog;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.SealedMarks;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * A topic in a directory that was restored from a backup. Reading its unfinished messages takes
 * memory for one manifest, two cursors, one batch and the markers of one partition.
 */
record ExtractedTopic(Path directory, TopicName name, TopicState state) {
  private static final RecordSerializer RECORDS = new RecordSerializer();
  private static final MessagesAppended.Serializer BATCHES = new MessagesAppended.Serializer();

  /** A paused topic withholds its newest messages from the channels. */
  enum Part {
    RELEASED,
    HELD
  }

  interface Receiver {
    /**
     * Takes the next message of a partition.
     *
     * @param letter present if the message must remain a dead letter. All channels of its topic
     *     then receive it, so it is not passed on for the other channels
     */
    void take(Message message, Optional<DeadLetter> letter) throws NodeException;
  }

  /** Reads a topic's settings; empty if the directory lacks the topic, or it was deleted. */
  static Optional<ExtractedTopic> find(Path directory, TopicName name) throws IOException {
    TopicState state =
        replay(
            directory,
            TopicState.persistenceId(name),
            TopicState.class,
            TopicState.NONE,
            (before, event) -> before.apply((TopicEvent) event));
    return Optional.of(new ExtractedTopic(directory, name, state)).filter(any -> state.isLive());
  }

  private static <S> S replay(
      Path directory, String id, Class<S> type, S initial, BiFunction<S, Object, S> apply)
      throws IOException {
    try (var log = new OfflineLog(directory, id)) {
      Optional<Stored> snapshot = log.snapshot();
      S state = snapshot.isPresent() ? type.cast(decode(snapshot.get())) : initial;
      for (Stored next = log.next(); next != null && log.isIntact(); next = log.next()) {
        Object event = decode(next);
        state = event == NoOpEvent.INSTANCE ? state : apply.apply(state, event);
      }
      if (!log.isIntact()) {
        throw new IOException("the backup is damaged in the log " + id + "; choose another one");
      }
      return state;
    }
  }

  private static Object decode(Stored stored) throws IOException {
    return RECORDS.fromBinary(stored.payload().array(), stored.manifest());
  }

  /**
   * Reads the messages that a channel has not finished in a partition, in their order.
   *
   * @param channel empty if the topic has none
   * @return how many messages may be unfinished, but are missing from the directory
   */
  long read(int partition, Optional<ChannelName> channel, Part part, Receiver receiver)
      throws IOException, NodeException {
    var id = new PartitionId(name, state.incarnation(), partition);
    ManifestState manifest = manifest(id);
    long held = manifest.heldFrom() < 0 ? Long.MAX_VALUE : manifest.heldFrom();
    long from = Math.max(manifest.droppedTo(), part == Part.HELD ? held : 0);
    long to = part == Part.HELD ? Long.MAX_VALUE : held;
    if (from >= to) {
      return 0;
    }
    var scan = new Scan(id, manifest, channel, OffsetRanges.of(from, to), receiver);
    for (Segment segment : manifest.segments()) {
      scan.read(segment);
    }
    return scan.missing;
  }

  ManifestState manifest(PartitionId id) throws IOException {
    return replay(
        directory,
        id.manifestPersistenceId(),
        ManifestState.class,
        ManifestState.EMPTY,
        (before, event) -> before.apply((ManifestEvent) event));
  }

  CursorState cursor(PartitionId id, ManifestState manifest, ChannelName channel)
      throws IOException {
    Long start = manifest.channels().get(channel);
    if (start == null) { // the partition had not opened the channel yet
      List<PartitionOffset> from = state.origin(channel).from();
      return from.isEmpty()
          ? firstChannel(manifest)
          : CursorState.startingAt(PartitionOffset.of(id.index(), from).orElse(0));
    }
    return replay(
        directory,
        id.cursorPersistenceId(channel, start),
        CursorState.class,
        CursorState.startingAt(start),
        (before, event) -> before.apply((CursorEvent) event));
  }

  /** The markers of a partition. A restore omits what they cancel, so it need not store them. */
  private CanceledKeys markers(PartitionId id, ManifestState manifest) throws IOException {
    var all = new CanceledKeys();
    manifest.marks().markers().values().forEach(all::addAll);
    for (KeyBlocks.Block block : manifest.marks().blocks().all()) {
      if (!SealedMarks.isRetired(block)) {
        String log = id.markersPersistenceId(block.number());
        KeyLog markers =
            replay(
                directory,
                log,
                KeyLog.class,
                KeyLog.EMPTY,
                (before, event) -> ((ManifestEvent.PublishKeysKept) event).keys());
        if (markers.size() == 0) {
          throw new IOException("the backup lacks the log " + log + "; choose another one");
        }
        all.addAll(markers);
      }
    }
    Segment open = manifest.openSegment();
    if (open != null) {
      try (var log = new OfflineLog(directory, id.segmentPersistenceId(open.number()))) {
        for (Stored event = log.next(); event != null; event = log.next()) {
          batch(event).metadata().marks().markers().forEach(it -> all.add(it.key(), it.before()));
        }
      }
    }
    return all;
  }

  private static MessageBatch batch(Stored event) throws IOException {
    return ((MessagesAppended) BATCHES.fromBinary(event.payload().array(), event.manifest()))
        .batch();
  }

  /** The cursor of a new channel, which starts with the messages that wait for one. */
  private static CursorState firstChannel(ManifestState manifest) {
    if (manifest.waiting().isActive()) {
      return CursorState.startingAt(manifest.waiting().from());
    }
    return CursorState.startingAt(manifest.heldFrom() < 0 ? Long.MAX_VALUE : manifest.heldFrom());
  }

  /** {@code dueMillis} is the message's due time in the log. */
  private static boolean isUnfinished(CursorState cursor, long offset, long dueMillis) {
    if (offset < cursor.ackFloor()) {
      return false;
    }
    return !cursor.acked().contains(offset)
        || (dueMillis > 0
            && DeferredSpan.within(cursor.parked(), offset, offset + 1).stream()
                .anyMatch(span -> span.contains(offset, dueMillis)));
  }

  /** One pass over a partition for one channel. */
  private final class Scan {
    private final PartitionId id;
    private final Optional<ChannelName> channel;
    private final Receiver receiver;
    private final CursorState cursor;
    private final CanceledKeys canceled;
    private final Optional<CursorState> redrive; // if that is another channel of the topic
    private final boolean isOrdered;
    private final boolean isByPublisher;
    private final OffsetRanges wanted; // includes finished messages between parked ones
    private long missing;

    Scan(
        PartitionId id,
        ManifestState manifest,
        Optional<ChannelName> channel,
        OffsetRanges part,
        Receiver receiver)
        throws IOException {
      this.id = id;
      this.channel = channel;
      this.receiver = receiver;
      cursor = channel.isPresent() ? cursor(id, manifest, channel.get()) : firstChannel(manifest);
      canceled = markers(id, manifest);
      boolean isOther = state.channels().contains(REDRIVE) && !channel.get().equals(REDRIVE);
      redrive = isOther ? Optional.of(cursor(id, manifest, REDRIVE)) : Optional.empty();
      isOrdered = channel.filter(it -> state.orderBy(it).isSet()).isPresent();
      isByPublisher =
          channel.filter(it -> state.orderBy(it).kind() == OrderBy.Kind.PUBLISHER).isPresent();
      OffsetRanges absent = manifest.lostOffsets().union(manifest.restores().gaps());
      long from = Math.max(part.start(0), cursor.ackFloor());
      long to = Math.max(from, part.end(0));
      OffsetRanges unfinished = cursor.acked().union(absent).gapsWithin(from, to);
      wanted = unfinished.union(DeferredSpan.offsets(cursor.parked()).within(from, to));
    }

    void read(Segment segment) throws IOException, NodeException {
      if (wanted.within(segment.baseOffset(), segment.endOffset()).isEmpty()) {
        return;
      }
      long next = segment.baseOffset();
      long found = 0;
      long skipped = 0;
      try (var log = new OfflineLog(directory, id.segmentPersistenceId(segment.number()))) {
        for (Stored event = log.next(); event != null; event = log.next()) {
          MessageBatch batch = batch(event);
          if (batch.baseOffset() >= next && batch.endOffset() <= segment.endOffset()) {
            skipped += wanted.within(next, batch.baseOffset()).offsetCount();
            next = batch.endOffset();
            found += batch.count();
            offer(batch);
          }
        }
        // An open segment has no known end, but damage there has cost at least one message.
        long end = segment.isOpen() ? Math.max(next, readTo()) : segment.endOffset();
        skipped += wanted.within(next, end).offsetCount();
        boolean hasLostTail = segment.isOpen() && !log.isIntact();
        skipped = hasLostTail ? Math.max(1, skipped) : skipped;
      }
      missing +=
          segment.isCompacted() ? Math.min(skipped, segment.readableCount() - found) : skipped;
    }

    private long readTo() {
      return cursor.readTo() == Long.MAX_VALUE ? 0 : cursor.readTo();
    }

    private void offer(MessageBatch batch) throws NodeException {
      Optional<ChannelName> audience = batch.metadata().audience();
      if (audience.isPresent() && !audience.equals(channel)) {
        return;
      }
      int at = batch.from();
      for (long offset = batch.baseOffset(); offset < batch.endOffset(); offset++) {
        if (wanted.contains(offset)
            && isUnfinished(cursor, offset, batch.deferrals().dueMillisOf(offset))
            && !isCanceled(batch, offset)) {
          offer(batch, offset, at);
        }
        at = MessageFrame.next(batch.bytes(), at);
      }
    }

    private boolean isCanceled(MessageBatch batch, long offset) {
      if (batch.deferrals().dueMillisOf(offset) == 0
          || !canceled.cancels(batch.metadata().headers().keyOf(offset), offset)) {
        return false;
      }
      int index = cursor.pending().indexOf(offset);
      return index < 0 || cursor.pending().failures(index) == 0;
    }

    private void offer(MessageBatch batch, long offset, int at) throws NodeException {
      byte[] frames = batch.bytes();
      byte[] body =
          Arrays.copyOfRange(frames, at + MessageFrame.HEADER_BYTES, MessageFrame.next(frames, at));
      boolean isShared = channel.map(REDRIVE::equals).orElse(true);
      boolean awaitsRedrive = redrive.filter(it -> isUnfinished(it, offset, 0)).isPresent();
      Optional<DeadLetter> letter =
          (isShared || awaitsRedrive) && batch.isDeadLetter(offset)
              ? DeadLetter.parse(body)
              : Optional.empty();
      if (letter.isPresent() && !isShared) {
        return;
      }
      Headers headers = batch.metadata().headers();
      String json = headers.of(offset);
      receiver.take(
          new Message(
              batch.deliveredNanos(offset, at),
              body,
              letter.isPresent() ? 0 : dueMillis(batch, offset),
              headers.keyOf(offset),
              isByPublisher ? Headers.withPublisher(json, batch.publisherName(offset)) : json,
              Optional.of(origin(batch, offset, at, channel.isPresent() && letter.isEmpty()))),
          letter);
    }

    /**
     * A message for all channels keeps only its publish time. The node finds the messages whose TTL
     * has begun earlier by their channel.
     */
    private Origin origin(MessageBatch batch, long offset, int at, boolean isForOneChannel) {
      Origin earlier = batch.origin(offset); // the topic may have been restored before
      long stored = Math.max(1, MessageFrame.timestampNanos(batch.bytes(), at));
      long published = earlier == null ? stored : earlier.publishedNanos();
      if (!isForOneChannel) {
        return new Origin(published, 0, 0, 0);
      }
      long ttlFrom = Math.max(1, batch.deliverableMillis(offset));
      int index = cursor.pending().indexOf(offset);
      if (index >= 0) {
        int failures = cursor.pending().failures(index);
        int attempts = Math.max(failures, cursor.pending().attempts(index));
        return new Origin(published, ttlFrom, attempts, failures);
      } else if (offset >= cursor.readTo() && earlier != null) {
        return new Origin(published, ttlFrom, earlier.attempts(), earlier.failures());
      }
      // The cursor also omits the messages that wait in the log for their due time or their key.
      boolean wasDelivered =
          offset < cursor.readTo() && !cursor.acked().contains(offset) && !isOrdered;
      return new Origin(published, ttlFrom, wasDelivered ? PendingMessages.DEFAULT_ATTEMPTS : 0, 0);
    }

    /** The end of a requeue's delay, or else of the publisher's. */
    private long dueMillis(MessageBatch batch, long offset) {
      int index = cursor.pending().indexOf(offset);
      long requeued = index < 0 ? 0 : cursor.pending().dueMillis(index);
      return requeued > 0 ? requeued : batch.deferrals().dueMillisOf(offset);
    }
  }
}
