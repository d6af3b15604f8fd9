package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.channel.Channel;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.topic.TopicContext;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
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
 */
final class CarryOver {
  /** Largest size of the messages that are stored again. */
  private static final long BYTES_MAX = 16L << 20;

  /** Segments in which channels need more than one in this many messages stay as they are. */
  private static final int MESSAGES_PER_NEEDED = 4;

  private static final int EVENTS_PER_WRITE = 100;

  private final ActorContext<TopicPartition.Command> context;
  private final TopicContext shared;
  private final PartitionId id;
  private final PartitionLog log;
  private final PartitionChannels channels;
  private final HistoryReader history;
  private boolean isBusy;

  CarryOver(PartitionLog log, PartitionChannels channels, HistoryReader history) {
    this.context = log.context;
    this.shared = log.shared;
    this.id = log.id;
    this.log = log;
    this.channels = channels;
    this.history = history;
  }

  /**
   * Starts, unless it is already running.
   *
   * @param old consecutive closed segments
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

  /** The segments that all channels have read, if they need only few of their messages. */
  private static List<Segment> sparse(List<Segment> old, Channel.Needed needed) {
    List<Segment> read =
        old.stream().takeWhile(each -> each.endOffset() <= needed.readTo()).toList();
    if (read.isEmpty()) {
      return read;
    }
    long base = read.get(0).baseOffset();
    long count = needed.unfinished().within(base, endOf(read)).offsetCount();
    return count * MESSAGES_PER_NEEDED > endOf(read) - base ? List.of() : read;
  }

  private void copy(List<Segment> old, Channel.Needed needed, LongConsumer freed) {
    if (old.isEmpty()) {
      end(0, freed);
      return;
    }
    Pieces pieces = new Pieces(needed.unfinished().within(old.get(0).baseOffset(), endOf(old)));
    when(collect(old, 0, pieces), done -> store(old, pieces.batches, freed), freed);
  }

  /** Reads the segments that have something to keep, one after the other. */
  private CompletionStage<Boolean> collect(List<Segment> old, int from, Pieces pieces) {
    for (int n = from; n < old.size(); n++) {
      Segment segment = old.get(n);
      OffsetRanges kept = pieces.kept.within(segment.baseOffset(), segment.endOffset());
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
            .scan(stored, pieces::add)
            .thenCompose(
                isWithinLimit ->
                    isWithinLimit
                        ? collect(old, next, pieces)
                        : CompletableFuture.failedFuture(
                            new IOException("more than " + BYTES_MAX + " bytes are needed")));
      }
    }
    return CompletableFuture.completedFuture(true);
  }

  private void store(List<Segment> old, List<MessageBatch> batches, LongConsumer freed) {
    if (batches.isEmpty()) {
      replace(old, 0, SegmentState.EMPTY, freed);
      return;
    }
    long number = log.manifest().nextCarriedSegment();
    String persistenceId = id.segmentPersistenceId(number);
    when(
        shared.purge().purge(persistenceId), // an earlier attempt may have been interrupted
        purged -> {
          CompletableFuture<SegmentState> written = new CompletableFuture<>();
          context.spawnAnonymous(writer(persistenceId, batches.iterator(), written));
          when(written, state -> replace(old, number, state, freed), freed);
        },
        freed);
  }

  private Behavior<TopicPartition.Command> writer(
      String persistenceId,
      Iterator<MessageBatch> batches,
      CompletableFuture<SegmentState> written) {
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
                } else if (!batches.hasNext()) {
                  written.complete(state);
                  return Behaviors.stopped();
                }
                List<MessagesAppended> events = new ArrayList<>();
                while (batches.hasNext() && events.size() < EVENTS_PER_WRITE) {
                  events.add(new MessagesAppended(batches.next()));
                }
                segment.tell(new LogSegment.Write(events));
                return Behaviors.same();
              });
        });
  }

  /** The state that the segment has now; null if it could not be written. */
  private static SegmentState stateIn(TopicPartition.Command reply) {
    if (reply instanceof TopicPartition.SegmentRecovered recovered) {
      return recovered.state();
    }
    return reply instanceof TopicPartition.SegmentWritten written ? written.state() : null;
  }

  private void replace(List<Segment> old, long number, SegmentState state, LongConsumer freed) {
    long bytes = old.stream().mapToLong(Segment::bytes).sum() - state.bytes();
    log.cleaner().replace(old, number, state, () -> end(bytes, freed), () -> end(0, freed));
  }

  /** Takes the needed messages out of batches, on the thread that reads them. */
  private static final class Pieces {
    private final OffsetRanges kept;
    private final List<MessageBatch> batches = new ArrayList<>();
    private long bytes;

    Pieces(OffsetRanges kept) {
      this.kept = kept;
    }

    /** Returns false when the size limit is exceeded. */
    boolean add(MessageBatch batch) {
      OffsetRanges here = kept.within(batch.baseOffset(), batch.endOffset());
      for (int range = 0; range < here.rangeCount(); range++) {
        MessageBatch piece = piece(batch, here.start(range), here.end(range));
        batches.add(piece);
        bytes += piece.sizeBytes();
      }
      return bytes <= BYTES_MAX;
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
