package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.NeededMessages;
import io.herald.broker.partition.SegmentPlanner.Compact;
import io.herald.broker.partition.SegmentPlanner.Needs;
import io.herald.broker.partition.SegmentPlanner.Usage;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.persistence.partition.ManifestEvent.CarryOverStarted;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;

/**
 * Compacts old segments: rewrites the messages that channels still need at the same offsets, so
 * that the segment can be deleted. Otherwise, a single deferred message would pin its whole segment
 * and all later ones. {@link SegmentPlanner} chooses one segment at a time. Part of the actor
 * {@link TopicPartition}.
 *
 * <pre>
 * segments   ├──·────┤├───────┤├─────·─┤├───────┤├──open     · = needed
 * become       ├·┤                  ├·┤ ├───────┤├──open
 * </pre>
 *
 * <p>Each attempt writes to a new persistence ID, which it first records in the manifest. Late
 * writes or deletions by a former leader therefore cannot affect it, and the data of an interrupted
 * attempt is found and deleted. The new segment takes effect only with the manifest event that
 * follows.
 */
final class Compaction {
  private static final int EVENTS_PER_WRITE = 100;

  private final PartitionLog log;
  private final PartitionChannels channels;

  private final Map<Long, Usage> measured = new HashMap<>(); // by segment number
  private boolean isFailing;
  private boolean isIncomplete;
  private Planner planner; // this field and the next two belong to the current run; null while idle
  private LongConsumer onEnd;
  private long freedBytes;

  Compaction(PartitionLog log, PartitionChannels channels) {

    this.log = log;
    this.channels = channels;
  }

  /** Supplies the next compaction step; empty if there is nothing left to do. */
  interface Planner {
    Optional<Compact> next(Optional<Needs> needs, long freedBytes);
  }

  /** Abandons a failed or interrupted compaction, so that its partial output is deleted. */
  void cleanUp() {
    if (!isBusy() && log.manifest().isCompacting() && !log.manifest.isWriting()) {
      log.persist(
          List.of(new CarryOverStarted(0)), () -> {}, () -> {}); // on failure, retried next time
    }
  }

  /** Whether the last run stopped with compaction steps left in its plan. */
  boolean isIncomplete() {
    return isIncomplete;
  }

  boolean isBusy() {
    return planner != null;
  }

  /**
   * Compacts until the plan has no further step.
   *
   * @param onEnd receives the number of bytes freed; 0 if another run is in progress
   */
  void run(Planner planner, LongConsumer onEnd) {
    if (isBusy()) {
      onEnd.accept(0);
      return;
    }
    this.planner = planner;
    this.onEnd = onEnd;
    freedBytes = 0;
    if (!measured.isEmpty()) {
      List<Segment> all = log.manifest().segments();
      measured.keySet().retainAll(all.stream().map(Segment::number).collect(Collectors.toSet()));
    }
    next(Optional.empty());
  }

  private void next(Optional<NeededMessages> needed) {
    log.cleaner.blockBelow(0);
    Optional<Compact> step = planner.next(needed.map(this::needs), freedBytes);
    isIncomplete = step.isPresent();
    if (step.isEmpty()) {
      end();
      return;
    }
    Segment segment = step.get().segment();
    switch (step.get().kind()) {
      case QUERY -> when(channels.needed(), known -> next(Optional.of(known)));
      case SEAL -> {
        log.seal();
        end();
      }
      case MEASURE ->
          when(
              reader(segment, needed.orElseThrow()).measure(),
              usage -> {
                measured.put(segment.number(), usage);
                next(needed);
              });
      case REWRITE -> {
        // Reject seeks into the segment from now on. Then ask the channels again which messages
        // they need, because a channel may have been rewound since the last query.
        log.cleaner.blockBelow(segment.endOffset());
        when(channels.needed(), again -> copy(segment, again));
      }
    }
  }

  private Needs needs(NeededMessages needed) {
    return new Needs(
        needed.readTo(),
        each -> needed.within(each.baseOffset(), each.endOffset()).count(),
        each -> !needed.within(each.baseOffset(), each.endOffset()).parked().isEmpty(),
        measured);
  }

  private NeededReader reader(Segment segment, NeededMessages needed) {
    return new NeededReader(log.reader, log::locate, segment, needed);
  }

  private <T> void when(CompletionStage<T> stage, Consumer<T> next) {
    log.whenIfEver(
        stage,
        (result, failure) -> {
          if (failure == null) {
            next.accept(result);
          } else {
            logFailure(failure);
            end();
          }
        });
  }

  /** Logs a failed compaction. Retries are frequent, so only the first failure is a warning. */
  private void logFailure(Throwable failure) {
    if (isFailing || log.isDown() || !(Failures.unwrap(failure) instanceof IOException)) {
      log.logger().debug("partition {}: cannot compact old segments", log.id, failure);
      return;
    }
    isFailing = true;
    log.logger()
        .warn(
            "partition {}: cannot compact old segments to reclaim their space; retrying: {}",
            log.id,
            Failures.unwrap(failure).getMessage());
  }

  private void end() {
    planner = null;
    log.cleaner.blockBelow(0);
    onEnd.accept(freedBytes);
  }

  private void copy(Segment old, NeededMessages needed) {
    Segment current = log.current(old);
    boolean wasDiscarded = current != null && !current.times().equals(old.times());
    if (wasDiscarded || !SegmentPlanner.mayCompact(old, needed.readTo())) {
      end();
      return;
    }
    NeededReader reader = reader(old, needed);
    log.cleaner.blockBelow(reader.completeFrom());
    when(
        reader.nextChunk(),
        first -> {
          if (first.isEmpty()) {
            replace(old, 0, SegmentState.EMPTY, reader);
          } else {
            store(old, reader, first);
          }
        });
  }

  private void store(Segment old, NeededReader reader, Queue<MessageBatch> first) {
    long number = -ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    Runnable write =
        () -> {
          CompletableFuture<SegmentState> written = new CompletableFuture<>();
          log.context.spawnAnonymous(
              writer(log.id.segmentPersistenceId(number), reader, first, written));
          when(written, state -> replace(old, number, state, reader));
        };
    log.persist(List.of(new CarryOverStarted(number)), write, this::end);
  }

  /** An actor that writes the compacted segment from {@code chunk}, which the reader refills. */
  private Behavior<Object> writer(
      String persistenceId,
      NeededReader reader,
      Queue<MessageBatch> chunk,
      CompletableFuture<SegmentState> written) {
    return Behaviors.setup(
        own -> {
          ActorRef<LogSegment.Write> segment =
              own.spawn(
                  LogSegment.create(persistenceId, log.shared.plugins(), own.getSelf().narrow()),
                  "log");
          return Behaviors.receiveMessage(
              reply -> {
                SegmentState state = stateIn(reply);
                if (state == null) {
                  written.completeExceptionally(new IOException(persistenceId + ": " + reply));
                  return Behaviors.stopped();
                } else if (!chunk.isEmpty()) {
                  segment.tell(new LogSegment.Write(nextWrite(chunk)));
                } else if (reply instanceof ChunkRead) {
                  written.complete(state);
                  return Behaviors.stopped();
                } else {
                  own.pipeToSelf(
                      reader.nextChunk(),
                      (read, failure) -> failure == null ? new ChunkRead(state) : failure);
                }
                return Behaviors.same();
              });
        });
  }

  /** Takes the batches for the next write, which must fit one Raft entry or Cassandra mutation. */
  private List<MessagesAppended> nextWrite(Queue<MessageBatch> batches) {
    List<MessagesAppended> events = new ArrayList<>();
    long room = log.shared.store().batchBytesMax();
    do {
      room -= batches.element().sizeBytes();
      events.add(new MessagesAppended(batches.remove()));
    } while (!batches.isEmpty()
        && batches.element().sizeBytes() <= room
        && events.size() < EVENTS_PER_WRITE);
    return events;
  }

  /** The current state of the new segment; null after a failure. */
  private static SegmentState stateIn(Object reply) {
    if (reply instanceof LogSegment.SegmentRecovered recovered) {
      return recovered.state();
    } else if (reply instanceof ChunkRead read) {
      return read.state();
    }
    return reply instanceof LogSegment.SegmentWritten written ? written.state() : null;
  }

  private void replace(Segment old, long number, SegmentState state, NeededReader reader) {
    if (log.manifest().segments().stream().noneMatch(each -> each.number() == old.number())
        || log.cleaner.isBeingDeleted(old)) {
      end(); // the original is already being deleted; housekeeping deletes the copy
      return;
    }
    SegmentsCarriedOver event =
        new SegmentsCarriedOver(
            old.baseOffset(),
            old.endOffset(),
            number,
            state.bytes(),
            NodeClock.millis(),
            state.index(),
            reader.count(),
            reader.completeFrom());
    Runnable replaced =
        () -> {
          isFailing = false;
          freedBytes += old.bytes() - state.bytes();
          next(Optional.empty());
        };
    log.cleaner.replace(event, replaced, this::end);
  }

  private record ChunkRead(SegmentState state) {}
}
