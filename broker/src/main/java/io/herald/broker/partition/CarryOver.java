package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.channel.NeededMessages;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.topic.TopicContext;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ManifestEvent.CarryOverStarted;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * If the channels need only a few messages of old segments, stores these again under the same
 * offsets, so that the segments can be deleted. Otherwise, a single deferred message would keep its
 * whole segment and all later ones. Part of the actor {@link TopicPartition}.
 *
 * <pre>
 * segments   ├──·────┤├───────┤├─────·─┤├───────┤├──open     · = needed
 *            └───────────┬────────────┘
 * becomes       ├··┤                    ├───────┤├──open
 * </pre>
 *
 * <p>Each attempt writes to a persistence id that was never used before, and records it in the
 * manifest first. So late writes or deletions of a former owner cannot touch it, and the data of an
 * interrupted attempt is found and deleted. Only the manifest event that follows makes it count.
 */
final class CarryOver {
  /** Largest size of the messages that are stored again. */
  private static final long BYTES_MAX = 16L << 20;

  /** Segments in which channels need more than one in this many messages stay as they are. */
  private static final int MESSAGES_PER_NEEDED = 4;

  /** So few messages are stored again whatever their share; a segment may have only a few. */
  private static final int FEW_MESSAGES = 16;

  /**
   * Shortest time between two attempts that publishes to a full partition cause, if they free
   * nothing.
   */
  private static final long FULL_RETRY_MILLIS = 250;

  private static final int EVENTS_PER_WRITE = 100;

  private final ActorContext<TopicPartition.Command> context;
  private final TopicContext shared;
  private final PartitionId id;
  private final PartitionLog log;
  private final PartitionChannels channels;
  private final HistoryReader history;
  private boolean isBusy;
  private long nextWhenFullMillis = Long.MIN_VALUE; // monotonic

  CarryOver(PartitionLog log, PartitionChannels channels, HistoryReader history) {
    this.context = log.context;
    this.shared = log.shared;
    this.id = log.id;
    this.log = log;
    this.channels = channels;
    this.history = history;
  }

  /** Carries over what keeps retention from deleting segments, and cleans up after failures. */
  void housekeep() {
    if (!isBusy && log.manifest().isCarryingOver() && !log.isManifestWriting()) {
      log.persist(List.of(new CarryOverStarted(0)), () -> {}, () -> {}); // or the next time
    }
    begin(
        log.cleaner().overdue(channels.finishedTo()),
        freed -> {
          if (freed > 0) {
            nextWhenFullMillis = Long.MIN_VALUE;
            context.getSelf().tell(new TopicPartition.Resumed(this::housekeep));
          }
        });
  }

  boolean isBusy() {
    return isBusy;
  }

  /** The partition is full, so this cannot wait for the next housekeeping. */
  void whenFull(long nowMillis) {
    if (nowMillis >= nextWhenFullMillis && !log.isDown()) {
      nextWhenFullMillis = nowMillis + FULL_RETRY_MILLIS;
      housekeep();
    }
  }

  /**
   * Starts, unless it is already running.
   *
   * @param old closed segments: any that were carried over, followed by consecutive others
   * @param freed receives how many bytes can be deleted; 0 if the segments have to stay
   */
  void begin(List<Segment> old, LongConsumer freed) {
    if (isBusy || old.isEmpty()) {
      freed.accept(0);
      return;
    }
    isBusy = true;
    when(channels.needed(), needed -> block(sparse(old, needed), freed), freed);
  }

  /**
   * From now on, seeks into these segments are refused, which is why the channels were asked first.
   * One of them may have been moved back since, so they are asked again.
   */
  private void block(List<Segment> old, LongConsumer freed) {
    if (old.isEmpty()) {
      end(0, freed);
      return;
    }
    log.cleaner().blockBelow(endOf(old));
    when(channels.needed(), needed -> copy(sparse(old, needed), needed, freed), freed);
  }

  private static long endOf(List<Segment> segments) {
    return segments.get(segments.size() - 1).endOffset();
  }

  private <T> void when(CompletionStage<T> stage, Consumer<T> next, LongConsumer freed) {
    context.pipeToSelf(
        stage,
        (result, failure) ->
            new TopicPartition.Resumed(
                () -> {
                  if (failure == null) {
                    next.accept(result);
                  } else {
                    context.getLog().debug("partition {}: old segments stay", id, failure);
                    end(0, freed);
                  }
                }));
  }

  private void end(long bytes, LongConsumer freed) {
    isBusy = false;
    log.cleaner().blockBelow(0);
    freed.accept(bytes);
  }

  /**
   * The segments to replace next. One that was carried over is compacted when half of its messages
   * are finished; otherwise these would stay as long as any older message. The others are replaced
   * if all channels have read them and need only few of their messages.
   */
  private static List<Segment> sparse(List<Segment> old, NeededMessages needed) {
    List<Segment> read = new ArrayList<>();
    for (Segment each : old) {
      if (each.endOffset() > needed.readTo()) {
        break;
      } else if (!each.isCarriedOver()) {
        read.add(each);
      } else if (2 * within(List.of(each), needed).readCount() <= each.carriedCount()) {
        return List.of(each);
      }
    }
    if (read.isEmpty()) {
      return read;
    }
    long share = (endOf(read) - read.get(0).baseOffset()) / MESSAGES_PER_NEEDED;
    return within(read, needed).readCount() > Math.max(share, FEW_MESSAGES) ? List.of() : read;
  }

  private static NeededMessages within(List<Segment> segments, NeededMessages needed) {
    return needed.within(segments.get(0).baseOffset(), endOf(segments));
  }

  private void copy(List<Segment> old, NeededMessages needed, LongConsumer freed) {
    if (old.isEmpty()) {
      end(0, freed);
      return;
    }
    Pieces pieces = new Pieces(within(old, needed));
    when(collect(old, 0, pieces), done -> store(old, pieces, freed), freed);
  }

  /** Reads the segments that have something to keep, one after the other. */
  private CompletionStage<Boolean> collect(List<Segment> old, int from, Pieces pieces) {
    for (int n = from; n < old.size(); n++) {
      Segment segment = old.get(n);
      NeededMessages needed = within(List.of(segment), pieces.needed);
      OffsetRanges kept = needed.unfinished();
      if (!needed.parked().isEmpty()) {
        // Only a complete segment shows that none of its parked messages is missing.
        kept = OffsetRanges.of(segment.baseOffset(), segment.endOffset());
        pieces.unseen += segment.isCarriedOver() ? segment.carriedCount() : kept.offsetCount();
      }
      if (!kept.isEmpty()) {
        int next = n + 1;
        long first = kept.start(0);
        long end = kept.end(kept.rangeCount() - 1);
        ReadReply.Stored stored =
            new ReadReply.Stored(
                id.segmentPersistenceId(segment.number()),
                segment.index().floorSequenceNr(first),
                end);
        return history
            .scan(stored, batch -> pieces.add(batch, needed))
            .thenCompose(
                isWithinLimit ->
                    isWithinLimit
                        ? collect(old, next, pieces)
                        : CompletableFuture.failedFuture(
                            new IOException("more than " + BYTES_MAX + " bytes are needed")));
      }
    }
    // Other replicas may have what cannot be read here, and would lose it with the old segments.
    return pieces.unseen == 0
        ? CompletableFuture.completedFuture(true)
        : CompletableFuture.failedFuture(new IOException("needed messages cannot be read"));
  }

  private void store(List<Segment> old, Pieces pieces, LongConsumer freed) {
    if (pieces.count == 0) {
      replace(old, 0, SegmentState.EMPTY, 0, freed);
      return;
    }
    long number = -ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    Runnable write =
        () -> {
          CompletableFuture<SegmentState> written = new CompletableFuture<>();
          context.spawnAnonymous(
              writer(id.segmentPersistenceId(number), new ArrayDeque<>(pieces.batches), written));
          when(written, state -> replace(old, number, state, pieces.count, freed), freed);
        };
    log.persist(List.of(new CarryOverStarted(number)), write, () -> end(0, freed));
  }

  private Behavior<TopicPartition.Command> writer(
      String persistenceId, Queue<MessageBatch> batches, CompletableFuture<SegmentState> written) {
    return Behaviors.setup(
        own -> {
          ActorRef<LogSegment.Write> segment =
              own.spawn(LogSegment.create(persistenceId, shared.plugins(), own.getSelf()), "log");
          return Behaviors.receiveMessage(
              reply -> {
                SegmentState state = stateIn(reply);
                if (state == null) {
                  written.completeExceptionally(new IOException(persistenceId + ": " + reply));
                  return Behaviors.stopped();
                } else if (batches.isEmpty()) {
                  written.complete(state);
                  return Behaviors.stopped();
                }
                segment.tell(new LogSegment.Write(nextWrite(batches)));
                return Behaviors.same();
              });
        });
  }

  /**
   * A write is one Raft entry or Cassandra mutation, so it is no larger than one of new messages.
   */
  private List<MessagesAppended> nextWrite(Queue<MessageBatch> batches) {
    List<MessagesAppended> events = new ArrayList<>();
    long room = shared.store().batchBytesMax();
    do {
      room -= batches.element().sizeBytes();
      events.add(new MessagesAppended(batches.remove()));
    } while (!batches.isEmpty()
        && batches.element().sizeBytes() <= room
        && events.size() < EVENTS_PER_WRITE);
    return events;
  }

  /** The state that the segment has now; null if it could not be written. */
  private static SegmentState stateIn(TopicPartition.Command reply) {
    if (reply instanceof TopicPartition.SegmentRecovered recovered) {
      return recovered.state();
    }
    return reply instanceof TopicPartition.SegmentWritten written ? written.state() : null;
  }

  private void replace(
      List<Segment> old, long number, SegmentState state, long count, LongConsumer freed) {
    long bytes = old.stream().mapToLong(Segment::bytes).sum() - state.bytes();
    SegmentsCarriedOver event =
        new SegmentsCarriedOver(
            old.get(0).baseOffset(),
            endOf(old),
            number,
            state.bytes(),
            old.get(old.size() - 1).sealedAtMillis(),
            state.index(),
            count);
    log.cleaner().replace(old, event, () -> end(bytes, freed), () -> end(0, freed));
  }

  /** Takes the needed messages out of batches, on the thread that reads them. */
  private static final class Pieces {
    private final NeededMessages needed;
    private final List<MessageBatch> batches = new ArrayList<>();
    private long bytes;
    private long count;
    private long unseen; // messages that must still be found

    Pieces(NeededMessages needed) {
      this.needed = needed;
      this.unseen = needed.unfinished().offsetCount();
    }

    /** Returns false when the size limit is exceeded. */
    boolean add(MessageBatch batch, NeededMessages ofSegment) {
      NeededMessages ofBatch = ofSegment.within(batch.baseOffset(), batch.endOffset());
      unseen -= ofBatch.unfinished().offsetCount();
      unseen -= ofSegment.parked().isEmpty() ? 0 : batch.count();
      OffsetRanges here = ofBatch.unfinished().union(parked(batch.deferrals(), ofBatch));
      for (int range = 0; range < here.rangeCount(); range++) {
        MessageBatch piece = piece(batch, here.start(range), here.end(range));
        batches.add(piece);
        bytes += piece.sizeBytes();
        count += piece.count();
      }
      return bytes <= BYTES_MAX;
    }

    private static OffsetRanges parked(Deferrals deferrals, NeededMessages needed) {
      OffsetRanges.Builder parked = new OffsetRanges.Builder(0);
      for (int n = 0; n < deferrals.size() && !needed.parked().isEmpty(); n++) {
        if (needed.isParked(deferrals.offset(n), deferrals.dueMillis(n))) {
          parked.append(deferrals.offset(n), deferrals.offset(n) + 1);
        }
      }
      return parked.build();
    }

    /**
     * A copy, because the batch may be many times as large. Its publish keys are in the manifest.
     */
    private static MessageBatch piece(MessageBatch batch, long from, long to) {
      byte[] frames = Arrays.copyOfRange(batch.bytes(), batch.position(from), batch.position(to));
      BatchMetadata.Publishers.Builder publishers = new BatchMetadata.Publishers.Builder();
      for (long offset = from; offset < to; offset++) {
        publishers.add(batch.publisher(offset), 1);
      }
      return new MessageBatch(
          from,
          (int) (to - from),
          frames,
          0,
          frames.length,
          batch.deferrals().within(from, to),
          new BatchMetadata(
              publishers.build(),
              BatchMetadata.PublishKeys.NONE,
              batch.metadata().audience(),
              batch.metadata().headers().within(from, to)));
    }
  }
}
