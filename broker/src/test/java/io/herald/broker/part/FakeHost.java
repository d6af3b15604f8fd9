package io.herald.broker.part;

import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.BatchMetadata.DedupKeys;
import io.herald.protocol.message.MessageBatch.BatchMetadata.Publishers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A partition in memory, with one part and no actor. Reads and writes of the store, and timers,
 * complete only when the test says so.
 */
public final class FakeHost implements PartitionHost, PartitionHost.Log {
  public static final String FAILURE = "the store is down";

  public final PartitionId id = new PartitionId(new TopicName("t" + UUID.randomUUID()), 1, 0);
  public final Map<String, KeyLog> blocks = new HashMap<>();
  public final List<FramedMessages> appended = new ArrayList<>();
  public final List<String> unreadable = new ArrayList<>();
  public TopicState topic = TopicState.NONE;
  public long deferredFrom;
  public boolean isFrozen;
  public boolean failsStore;
  public boolean failsSyncs;

  /** The number of appends, manifest writes, block writes and purges that have been started. */
  public int writes;

  private final Queue<Runnable> pending = new ArrayDeque<>();
  private final Map<Object, Runnable> timers = new HashMap<>();
  private final Queue<FramedMessages> queued = new ArrayDeque<>();
  private PartitionPart part;
  private ManifestState manifest =
      ManifestState.EMPTY
          .apply(new ManifestEvent.PartitionCreated(1))
          .apply(new ManifestEvent.SegmentOpened(1, 1));
  private SegmentState segment = SegmentState.EMPTY;
  private boolean isLoaded;
  private boolean isDown = true;

  /** Starts to recover, with a new part, and without what was in progress. */
  public void start(PartitionPart next) {
    part = next;
    pending.clear();
    timers.clear();
    queued.clear();
    isLoaded = true;
    recover();
  }

  /** Returns to the time before the manifest was read. */
  public void unload() {
    isLoaded = false;
    isDown = true;
  }

  private void recover() {
    isDown = true;
    Runnable loaded =
        () -> {
          isDown = false;
          part.recovered();
        };
    part.load(tail(), loaded, unreadable::add);
  }

  /** Stores a batch of {@code count} messages. */
  public void store(int count, DedupKeys keys, Marks marks) {
    var messages =
        FramedMessages.of(Collections.nCopies(count, new byte[1]), 0, PublishMetadata.UNKNOWN);
    MessageBatch batch =
        MessageBatch.stamped(
                0, tail(), count, messages.frames(), messages.deferrals(), NodeClock.nanos())
            .with(
                new BatchMetadata(Publishers.UNKNOWN, keys, Optional.empty(), Headers.NONE, marks));
    segment = segment.apply(new MessagesAppended(batch), segment.lastSequenceNr() + 1);
    part.written(batch);
    part.acknowledged(batch);
  }

  /** Seals the open segment, and returns the events that did so. */
  public List<ManifestEvent> seal() {
    Deque<ManifestEvent> events = new ArrayDeque<>();
    events.add(
        new ManifestEvent.SegmentSealed(
            tail(), segment.bytes(), 0, 0, segment.index(), Audiences.NONE));
    events.add(new ManifestEvent.SegmentOpened(manifest.nextSegment(), tail()));
    part.sealing(events);
    events.forEach(each -> manifest = manifest.apply(each));
    segment = SegmentState.EMPTY;
    recover();
    return List.copyOf(events);
  }

  /** Whether a read or write of the store is in progress, other than an append. */
  public boolean isPending() {
    return !pending.isEmpty();
  }

  /**
   * Completes the oldest read or write of the store or, if there is none, the timers and appends.
   */
  public void step() {
    if (isPending()) {
      pending.remove().run();
    } else if (!queued.isEmpty()) {
      store(queued.element().count(), DedupKeys.NONE, queued.remove().metadata().marks());
    } else {
      fireTimers();
    }
  }

  public void fireTimers() {
    List<Runnable> due = List.copyOf(timers.values());
    timers.clear();
    due.forEach(Runnable::run);
  }

  /** Takes more steps than any part needs for the work that a test gives it. */
  public void settle() {
    for (int n = 0; n < 50; n++) {
      step();
    }
  }

  @Override
  public Log log() {
    return this;
  }

  @Override
  public TopicState topic() {
    return topic;
  }

  @Override
  public long deferredFrom() {
    return deferredFrom;
  }

  @Override
  public Stream<Append> unstored() {
    return queued.stream()
        .map(
            it ->
                new Append(
                    0,
                    it.frames(),
                    it.count(),
                    it.bodyBytes(),
                    it.deferrals(),
                    it.metadata(),
                    AppendTarget.DIRECT,
                    null,
                    null));
  }

  @Override
  public String append(FramedMessages messages) {
    writes++;
    if (failsStore) {
      return FAILURE;
    }
    appended.add(messages);
    queued.add(messages);
    return null;
  }

  @Override
  public void after(Object key, Duration delay, Runnable next) {
    timers.put(key, next);
  }

  @Override
  public void accessBlock(
      String persistenceId,
      Optional<KeyLog> replacement,
      Predicate<String> retries,
      Consumer<Optional<KeyLog>> ended) {
    writes += replacement.isPresent() ? 1 : 0;
    pending.add(
        () -> {
          replacement.ifPresent(keys -> blocks.put(persistenceId, keys)); // even if it fails
          if (!failsStore) {
            boolean isUnsynced = failsSyncs && replacement.isPresent();
            KeyLog keys = blocks.getOrDefault(persistenceId, KeyLog.EMPTY);
            ended.accept(isUnsynced ? Optional.empty() : Optional.of(keys));
          } else if (retries.test(FAILURE)) {
            accessBlock(persistenceId, replacement, retries, ended);
          } else {
            ended.accept(Optional.empty());
          }
        });
  }

  @Override
  public PartitionId id() {
    return id;
  }

  @Override
  public Logger logger() {
    return LoggerFactory.getLogger(FakeHost.class);
  }

  @Override
  public ManifestState manifest() {
    return isLoaded ? manifest : null;
  }

  @Override
  public SegmentState segmentState() {
    return segment;
  }

  @Override
  public boolean findsOpenSegmentMissing() {
    return false;
  }

  @Override
  public long tail() {
    return Math.max(segment.nextOffset(), manifest.openSegment().baseOffset());
  }

  @Override
  public boolean isDown() {
    return isDown;
  }

  @Override
  public boolean isFrozen() {
    return isFrozen;
  }

  @Override
  public int eventBytesMax() {
    return 4 << 20;
  }

  @Override
  public void dropOpenKeysBelow(long offset) {
    segment = segment.withKeysFrom(offset);
  }

  @Override
  public void persist(List<ManifestEvent> events, Runnable onPersisted, Runnable onFailed) {
    writes++;
    pending.add(
        () -> {
          if (failsStore) {
            onFailed.run();
          } else {
            events.forEach(each -> manifest = manifest.apply(each));
            onPersisted.run();
          }
        });
  }

  @Override
  public void purge(List<String> persistenceIds, Runnable purged) {
    writes++;
    pending.add(
        () -> {
          persistenceIds.forEach(blocks::remove);
          purged.run();
        });
  }
}
