package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.history.Retention;
import io.herald.broker.history.Retention.Limit;
import io.herald.persistence.partition.ManifestEvent.MessagesDropped;
import io.herald.persistence.partition.ManifestEvent.SegmentDeleted;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Runs random steps on a whole partition: publishes with and without keys, for one or all channels,
 * immediate or deferred; writes that fail or only appear to; three channels that park, deliver,
 * requeue, dead-letter, expire, cancel, empty and seek, with or without enough memory; retention
 * and full topics; and crashes that leave only the stored bytes, some of which a power failure
 * destroys. At every step, no message may be lost, delivered early or out of order, redelivered
 * after it was durably finished, or stored twice under one key.
 *
 * <p>A failure prints its seed; {@code -Dseed=N} replays it. Only a campaign tries new seeds,
 * because a few random runs may miss one of the cases.
 */
class PartitionModelTest {
  private static final int STEPS = Volume.of(20_000, 100_000, 1_000_000);
  private static final int STEPS_PER_RUN = 10_000;
  private static final int FRAME = MessageFrame.HEADER_BYTES + 1;
  private static final int KEYS_USED = 40;
  private static final int KEYS_MAX = 100_000; // keys are never evicted; they only expire
  private static final long SEGMENT_BYTES = 200L * FRAME;

  private final TestInbox<AppendReply> publisher = TestInbox.create();

  private SplittableRandom random;
  private long now;
  private long windowMillis;
  private Retention rule;
  private StoredPartition store;
  private AppendQueue queue;
  private List<SimulatedChannel> channels;
  private final Map<Long, Append> unanswered = new LinkedHashMap<>();
  private final Map<DedupKey, MessageBatch> firsts = new HashMap<>(); // as they are stored
  private final List<Segment> going = new ArrayList<>();
  private long lastToken;

  // totals over all runs, to check that the steps exercise each case
  private long repeats;
  private long deliveries;
  private long deadLettered;
  private long expired;
  private long scans;
  private long deleted;
  private long dropped;

  @Test
  void nothingIsLostOrWronglyDelivered() {
    long seed = Seeds.first();
    for (int steps = 0; steps < STEPS; steps += STEPS_PER_RUN, seed++) {
      try {
        run(seed);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed, e);
      }
    }
    System.out.printf(
        "%,d deliveries, %,d repeated publishes, %,d dead-lettered, %,d too old, %,d segments deleted,"
            + " %,d drops%n",
        deliveries, repeats, deadLettered, expired, deleted, dropped);
    if (!Seeds.isReplay() && !Volume.isReduced()) {
      assertThat(List.of(repeats, deliveries, deadLettered, expired, deleted, dropped, scans))
          .allSatisfy(count -> assertThat(count).isGreaterThan(10));
    }
  }

  private void run(long seed) {
    random = new SplittableRandom(new SplittableRandom(seed).nextLong());
    now = 1_800_000_000_000L;
    windowMillis = 50L + random.nextInt(3000);
    store = new StoredPartition(random, 0, KEYS_MAX, windowMillis);
    unanswered.clear();
    firsts.clear();
    going.clear();
    changeRetention();
    recoverQueue();
    boolean isOrdered = random.nextInt(3) == 0;
    long ttl = random.nextBoolean() ? 0 : 2000L + random.nextInt(100_000);
    channels = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      int attemptsMax = random.nextBoolean() ? 0 : 1 + random.nextInt(4);
      var settings = new SimulatedChannel.Settings(isOrdered, attemptsMax, ttl);
      channels.add(new SimulatedChannel(name, settings, store, random));
    }
    for (int step = 0; step < STEPS_PER_RUN; step++) {
      step();
    }
    for (SimulatedChannel channel : channels) {
      channel.drain(now);
      deliveries += channel.deliveries;
      deadLettered += channel.deadLettered;
      expired += channel.expired;
      scans += channel.scans;
    }
  }

  private void step() {
    int dice = random.nextInt(1000);
    if (dice < 120) {
      publish();
    } else if (dice < 220) {
      write();
    } else if (dice < 900) {
      anyChannel().step(now);
    } else if (dice < 960) {
      now += random.nextInt(20) == 0 ? random.nextInt(8000) : random.nextInt(50);
    } else if (dice < 985) {
      clean();
    } else if (dice < 990) {
      purge();
    } else if (dice < 993) {
      anyChannel().seek(anyKept());
    } else if (dice < 994) {
      anyChannel().empty();
    } else if (dice < 996) {
      changeRetention();
    } else {
      crash();
    }
  }

  private SimulatedChannel anyChannel() {
    return channels.get(random.nextInt(channels.size()));
  }

  // ---- publishing

  private void publish() {
    long bytes = bytes();
    if (rule.isFull(bytes) && !rule.limit().dropsOldest()) {
      return; // rejected
    }
    int count = 1 + random.nextInt(8);
    byte[] frames = new byte[count * FRAME];
    for (int at = 0; at < frames.length; ) {
      at = MessageFrame.layOut(frames, at, new byte[1], 0, 1);
    }
    PublishMetadata metadata = PublishMetadata.of("10.0.0.1");
    if (random.nextInt(3) == 0) {
      metadata = metadata.once(new DedupKey(random.nextInt(KEYS_USED), 7));
    }
    if (random.nextInt(15) == 0) {
      metadata = metadata.to(anyChannel().name);
    }
    Deferrals deferrals =
        random.nextInt(3) > 0
            ? Deferrals.NONE
            : new Deferrals(new long[] {count - 1L}, new long[] {random.nextInt(10_000)});
    Append append =
        new Append(
            ++lastToken,
            frames,
            count,
            count,
            deferrals,
            metadata,
            AppendTarget.DIRECT,
            Forwarder.NONE,
            publisher.getRef());
    unanswered.put(append.token(), append);
    queue.add(append);
  }

  private void write() {
    MessageBatch batch = queue.nextBatch(store.tail(), now * 1_000_000);
    expectAnswers(null);
    if (batch == null) {
      return;
    }
    int dice = random.nextInt(40);
    if (dice > 0) { // otherwise it failed and was not written
      store.persist(batch);
      batch.metadata().keys().entries().forEach(entry -> remember(entry.key(), batch));
    }
    if (dice > 1) {
      queue.acknowledge(batch);
      expectAnswers(batch);
      if (store.segment().bytes() >= Plans.rules(rule, SEGMENT_BYTES).sealAtBytes(0)) {
        roll();
      }
    } else { // it may have been written despite the reported failure
      queue.reject("disk");
      forgetAnswers();
      store.recover();
      recoverQueue();
    }
  }

  /** A key may be stored again only after it has expired. */
  private void remember(DedupKey key, MessageBatch batch) {
    MessageBatch first = firsts.put(key, batch);
    assertThat(first == null || first.publishedMillis() < now - windowMillis)
        .as("%s is stored twice", key)
        .isTrue();
  }

  /** OK means that the message was stored now, or earlier under the same key. */
  private void expectAnswers(MessageBatch batch) {
    for (AppendReply reply : publisher.getAllReceived()) {
      AppendReply.Appended appended = (AppendReply.Appended) reply;
      Append append = unanswered.remove(appended.token());
      long offset = MessageId.offset(appended.firstId());
      if (appended.isDuplicate()) {
        MessageBatch first = firsts.get(append.metadata().key().orElseThrow());
        assertThat(first.contains(offset)).as("first of %s", append.metadata()).isTrue();
        repeats++;
      } else {
        assertThat(batch.contains(offset)).isTrue();
        assertThat(batch.endOffset()).isGreaterThanOrEqualTo(offset + append.count());
      }
    }
  }

  private void forgetAnswers() {
    assertThat(publisher.getAllReceived())
        .noneMatch(reply -> reply instanceof AppendReply.Appended);
    unanswered.clear();
  }

  private void roll() {
    store.roll(now);
  }

  private void recoverQueue() {
    queue = new AppendQueue(0, 20 * FRAME, 20 * FRAME, store.recoveredWindow(now));
  }

  // ---- retention, as the partition does it

  private void changeRetention() {
    long bytesMax = random.nextInt(3) == 0 ? FRAME * (100L + random.nextInt(2000)) : 0;
    long limit = random.nextBoolean() ? 0 : FRAME * (500L + random.nextInt(5000));
    rule =
        new Retention(
            random.nextInt(20_000),
            bytesMax,
            new Limit("limit-bytes", limit, random.nextInt(3) > 0));
  }

  private long bytes() {
    return store.manifest().sealedBytes() + store.segment().bytes();
  }

  private void clean() {
    ManifestState manifest = store.manifest();
    long open = store.segment().bytes();
    long finishedTo =
        channels.stream().mapToLong(SimulatedChannel::storedFloor).min().orElseThrow();
    SegmentPlanner.Plan plan = Plans.routine(rule, manifest, finishedTo, open, now);
    for (Segment segment : plan.delete()) {
      for (SimulatedChannel channel : channels) {
        assertThat(channel.hasStoredAllBelow(segment.endOffset()))
            .as("%s still needs %s", channel.name, segment)
            .isTrue();
      }
      if (!going.contains(segment)) {
        going.add(segment);
      }
    }
    long upTo = plan.dropTo();
    if (upTo > 0) {
      store.persist(new MessagesDropped(upTo));
      dropped++;
      if (random.nextInt(5) == 0) {
        crash();
      } else {
        channels.forEach(channel -> channel.dropBelow(upTo));
      }
    }
  }

  /** Deletes the data first, and then its manifest entry. */
  private void purge() {
    for (Segment segment : List.copyOf(going)) {
      store.purge(segment.baseOffset(), segment.endOffset());
      if (random.nextInt(30) == 0) {
        channels.forEach(channel -> channel.mayMissBelow(segment.endOffset()));
        crash();
        return;
      }
      store.persist(new SegmentDeleted(segment.number()));
      going.remove(segment);
      deleted++;
    }
  }

  /** A valid seek target. */
  private long anyKept() {
    ManifestState manifest = store.manifest();
    long first = store.tail();
    for (Segment segment : manifest.segments()) {
      if (!going.contains(segment)) {
        first = Math.max(segment.baseOffset(), manifest.droppedTo());
        break;
      }
    }
    return first + random.nextLong(store.tail() - first + 1);
  }

  private void crash() {
    going.clear();
    queue.end("crash");
    forgetAnswers();
    store.recover();
    recoverQueue();
    channels.forEach(channel -> channel.crash(store.manifest().droppedTo()));
  }
}
