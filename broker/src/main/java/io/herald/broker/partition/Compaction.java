package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.channel.NeededMessages;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.partition.CompactionPlanner.Policy;
import io.herald.broker.partition.CompactionPlanner.Step;
import io.herald.broker.request.BrokerException;
import io.herald.broker.topic.TopicContext;
import io.herald.persistence.partition.ManifestEvent.CarryOverStarted;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/**
 * Compacts old segments: rewrites the messages that channels still need at the same offsets, so
 * that the segment can be deleted. Otherwise, a single deferred message would pin its whole segment
 * and all later ones. {@link CompactionPlanner} chooses one segment at a time. Part of the actor
 * {@link TopicPartition}.
 *
 * <pre>
 * segments   ├──·────┤├───────┤├─────·─┤├───────┤├──open     · = needed
 * become       ├·┤                  ├·┤ ├───────┤├──open
 * </pre>
 *
 * <p>Each attempt writes to a new persistence ID, which it first records in the manifest. Late
 * writes or deletions by a former owner therefore cannot affect it, and the data of an interrupted
 * attempt is found and deleted. The new segment takes effect only with the manifest event that
 * follows.
 */
final class Compaction {
  /**
   * Minimum time between attempts triggered by publishes to a full partition, if the attempts free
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
  private final CompactionPlanner planner = new CompactionPlanner();
  private boolean isFailing;
  private Run run; // null while idle
  private long nextWhenFullMillis = Long.MIN_VALUE; // monotonic

  Compaction(PartitionLog log, PartitionChannels channels, HistoryReader history) {
    this.context = log.context;
    this.shared = log.shared;
    this.id = log.id;
    this.log = log;
    this.channels = channels;
    this.history = history;
  }

  /** Compacts the segments that block retention, and cleans up after failures. */
  void housekeep() {
    if (!isBusy() && log.manifest().isCompacting() && !log.isManifestWriting()) {
      log.persist(
          List.of(new CarryOverStarted(0)), () -> {}, () -> {}); // on failure, retried next time
    }
    begin(
        new Run(
            freed -> overdue(),
            freed -> {
              if (freed > 0) {
                nextWhenFullMillis = Long.MIN_VALUE;
              }
            }));
  }

  private Candidates overdue() {
    long finishedTo = channels.finishedTo();
    return log.cleaner().staysFull(finishedTo)
        ? new Candidates(log.cleaner().unfinished(finishedTo), Policy.PARTITION_FULL)
        : new Candidates(log.cleaner().overdue(finishedTo), Policy.ROUTINE);
  }

  boolean isBusy() {
    return run != null;
  }

  /**
   * Compacts immediately instead of at the next housekeeping run, because the partition is full.
   */
  void whenFull(long nowMillis) {
    if (nowMillis >= nextWhenFullMillis && !log.isDown()) {
      nextWhenFullMillis = nowMillis + FULL_RETRY_MILLIS;
      housekeep();
    }
  }

  /**
   * Frees disk space, regardless of the retention policy.
   *
   * @param freed receives how many bytes can be deleted; 0 if the segments must be retained
   */
  void whenDiskIsFull(long wantedBytes, LongConsumer freed) {
    begin(
        new Run(
            bytes ->
                new Candidates(
                    bytes < wantedBytes
                        ? log.cleaner().unfinishedOnDisk(channels.finishedTo())
                        : List.of(),
                    Policy.DISK_FULL),
            freed));
  }

  private void begin(Run wanted) {
    if (isBusy()) {
      wanted.onEnd.accept(0);
      return;
    }
    run = wanted;
    planner.retain(log.manifest().segments());
    next();
  }

  private void next() {
    log.cleaner().blockBelow(0);
    if (run.candidates().segments().isEmpty()) {
      end();
    } else {
      when(channels.needed(), this::plan);
    }
  }

  private void plan(NeededMessages needed) {
    Candidates old = run.candidates();
    Optional<Step> step =
        planner.next(
            old.segments().stream().takeWhile(each -> each.endOffset() <= needed.readTo()).toList(),
            each -> needed.within(each.baseOffset(), each.endOffset()).readCount(),
            old.policy());
    if (step.isEmpty()) {
      end();
      return;
    }
    Segment segment = step.get().segment();
    if (step.get().isMeasurement()) {
      when(
          reader(segment, needed).measure(),
          usage -> {
            planner.measured(segment, usage);
            plan(needed);
          });
    } else {
      // From now on, seeks into the segment are rejected. A channel may have been rewound just
      // before.
      log.cleaner().blockBelow(segment.endOffset());
      when(channels.needed(), again -> copy(segment, again));
    }
  }

  private NeededReader reader(Segment segment, NeededMessages needed) {
    return new NeededReader(history, log::locate, segment, needed);
  }

  private <T> void when(CompletionStage<T> stage, Consumer<T> next) {
    context.pipeToSelf(
        stage,
        (result, failure) ->
            new TopicPartition.Resumed(
                () -> {
                  if (failure == null) {
                    next.accept(result);
                  } else {
                    logFailure(failure);
                    end();
                  }
                }));
  }

  /**
   * Logs a failure. Attempts are retried often, so only the first failure after a success is logged
   * as a warning.
   */
  private void logFailure(Throwable failure) {
    if (isFailing || log.isDown() || !(BrokerException.unwrap(failure) instanceof IOException)) {
      context.getLog().debug("partition {}: cannot compact old segments", id, failure);
      return;
    }
    isFailing = true;
    context
        .getLog()
        .warn(
            "partition {}: cannot compact old segments to reclaim their space;" + " retrying: {}",
            id,
            BrokerException.unwrap(failure).getMessage());
  }

  private void end() {
    Run ended = run;
    run = null;
    log.cleaner().blockBelow(0);
    ended.onEnd.accept(ended.freedBytes);
  }

  private void copy(Segment old, NeededMessages needed) {
    if (old.endOffset() > needed.readTo()) {
      end();
      return;
    }
    NeededReader reader = reader(old, needed);
    when(
        reader.nextChunk(),
        first -> {
          if (first.isEmpty()) {
            replace(old, 0, SegmentState.EMPTY, 0);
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
          context.spawnAnonymous(writer(id.segmentPersistenceId(number), reader, first, written));
          when(written, state -> replace(old, number, state, reader.count()));
        };
    log.persist(List.of(new CarryOverStarted(number)), write, this::end);
  }

  /** Writes the chunks in sequence. {@code chunk} is the queue that the reader refills. */
  private Behavior<Object> writer(
      String persistenceId,
      NeededReader reader,
      Queue<MessageBatch> chunk,
      CompletableFuture<SegmentState> written) {
    return Behaviors.setup(
        own -> {
          ActorRef<LogSegment.Write> segment =
              own.spawn(
                  LogSegment.create(persistenceId, shared.plugins(), own.getSelf().narrow()),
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

  /**
   * Takes the events for the next write. A write is one Raft entry or Cassandra mutation, so it has
   * the same size limit as a write of new messages.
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

  /** The current state of the new segment; null after a failure. */
  private static SegmentState stateIn(Object reply) {
    if (reply instanceof TopicPartition.SegmentRecovered recovered) {
      return recovered.state();
    } else if (reply instanceof ChunkRead read) {
      return read.state();
    }
    return reply instanceof TopicPartition.SegmentWritten written ? written.state() : null;
  }

  private void replace(Segment old, long number, SegmentState state, long count) {
    if (log.manifest().segments().stream().noneMatch(each -> each.number() == old.number())
        || log.cleaner().isBeingDeleted(old)) {
      end(); // its last messages have since been finished; the next housekeeping run deletes the
      // copy
      return;
    }
    SegmentsCarriedOver event =
        new SegmentsCarriedOver(
            old.baseOffset(),
            old.endOffset(),
            number,
            state.bytes(),
            old.sealedAtMillis(),
            state.index(),
            count);
    Runnable replaced =
        () -> {
          isFailing = false;
          run.freedBytes += old.bytes() - state.bytes();
          next();
        };
    log.cleaner().replace(old, event, replaced, this::end);
  }

  private record ChunkRead(SegmentState state) {}

  private record Candidates(List<Segment> segments, Policy policy) {}

  /** Rewrites segments until no more are worth rewriting. */
  private static final class Run {
    private final LongFunction<Candidates> candidates; // takes the bytes freed so far
    private final LongConsumer onEnd;
    private long freedBytes;

    Run(LongFunction<Candidates> candidates, LongConsumer onEnd) {
      this.candidates = candidates;
      this.onEnd = onEnd;
    }

    Candidates candidates() {
      return candidates.apply(freedBytes);
    }
  }
}
