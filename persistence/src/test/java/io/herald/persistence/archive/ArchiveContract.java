package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import akka.actor.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.testkit.javadsl.TestKit;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.archive.SegmentArchive.Uploaded;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.testkit.Await;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import scala.concurrent.duration.FiniteDuration;

/** What the archive guarantees on every object store. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ArchiveContract {
  static final String ID = "segment|contract";
  static final int EVENTS = 300;
  static final long ALL = Long.MAX_VALUE;
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  final HeapBudget budget = new HeapBudget("test", 64 << 20);
  private final AtomicLong downloaded = new AtomicLong();
  private final AtomicLong tailRequests = new AtomicLong();
  Path directory;
  ActorSystem system;
  ObjectStore store;
  SegmentArchive archive;

  abstract ObjectStore openStore() throws IOException;

  abstract void startOutage() throws IOException;

  abstract void endOutage() throws IOException;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    store = openStore();
    Map<String, Object> settings =
        Map.of(
            "herald.embedded-store.dir", directory.resolve("data").toString(),
            "herald.embedded-store.durability", "process",
            "herald.embedded-store.segment-file-bytes", "4 MiB");
    system =
        ActorSystem.create(
            "archive", ConfigFactory.parseMap(settings).withFallback(ConfigFactory.load()));
    archive = new ObjectArchive(system, "archive", new Counting(), TIMEOUT, budget, 0, owner());
    write(ID, EVENTS);
  }

  @AfterAll
  void stopSystem() {
    if (system != null) {
      var limit = FiniteDuration.create(Await.limitMillis(), TimeUnit.MILLISECONDS);
      TestKit.shutdownActorSystem(system, limit, true);
    }
  }

  /** One message that compresses to half its size. One of them spans several frames. */
  static MessageBatch batch(int offset) {
    var random = new byte[offset == 250 ? 400_000 : 16_000];
    new Random(offset).nextBytes(random);
    byte[] body = HexFormat.of().formatHex(random).getBytes(US_ASCII);
    var frames = new byte[MessageFrame.HEADER_BYTES + body.length];
    MessageFrame.layOut(frames, 0, body, 0, body.length);
    return MessageBatch.stamped(0, offset, 1, frames, Deferrals.NONE, 1_700_000_000_000_000_000L);
  }

  void write(String id, int events) throws Exception {
    EventWriter writer = EventWriter.of(Adapter.toTyped(system));
    for (int n = 0; n < events; n++) {
      await(writer.write(id, n + 1L, new MessagesAppended(batch(n))));
    }
  }

  static Segment segment(int messages) {
    return new Segment(0, 0, messages, 1, SegmentTimes.NONE, OffsetIndex.EMPTY);
  }

  static <T> T await(CompletionStage<T> stage) throws Exception {
    return stage.toCompletableFuture().get(4L * Await.limitMillis(), MILLISECONDS);
  }

  static ArchiveException failure(CompletionStage<?> stage, Kind kind) {
    Throwable cause = assertThrows(ExecutionException.class, () -> await(stage)).getCause();
    assertThat(cause).isInstanceOf(ArchiveException.class);
    assertThat(((ArchiveException) cause).kind()).as(cause.getMessage()).isEqualTo(kind);
    return (ArchiveException) cause;
  }

  <T> CompletionStage<List<T>> all(Source<T, ?> source) {
    return source.runWith(Sink.seq(), system);
  }

  long upload(String key) throws Exception {
    return await(archive.upload(ID, segment(EVENTS), key)).bytes();
  }

  void put(String key, byte[] bytes) throws IOException {
    Content content = () -> new ByteArrayInputStream(bytes);
    store.put(key, content, Digest.of(content));
  }

  private static ByteBuffer bytes(MessageBatch batch) {
    var serializer = new MessagesAppended.Serializer();
    return ByteBuffer.wrap(serializer.toBinary(new MessagesAppended(batch)));
  }

  static void assertEvents(List<EventEnvelope> events, int first, int count) {
    assertThat(events.size()).isEqualTo(count);
    for (int n = 0; n < count; n++) {
      MessageBatch read = ((MessagesAppended) events.get(n).event()).batch();
      assertThat(events.get(n).sequenceNr()).isEqualTo((long) first + n);
      assertThat(bytes(read).equals(bytes(batch(first + n - 1)))).as("event %d", n).isTrue();
    }
  }

  ArchiveOwner owner() {
    return ArchiveOwner.open(
        EmbeddedStore.of(system).dataDirectory().path(), ArchiveOwner.CopyListener.NONE);
  }

  @Test
  void aSegmentOfSeveralFilesIsReadFromAnyEvent() throws Exception {
    Uploaded uploaded = await(archive.upload(ID, segment(EVENTS), "whole/topic=a.b/1"));

    assertThat(uploaded.bytes()).isLessThan(EVENTS * 20_000L);
    for (int from : new int[] {1, 131, 251, 252, EVENTS, EVENTS + 1}) {
      var events = await(all(archive.read("whole/topic=a.b/1", uploaded.bytes(), ID, from, ALL)));
      assertEvents(events, from, EVENTS - from + 1);
    }
    Await.until("the read-ahead is released", () -> budget.bytes() == 0);
  }

  @Test
  void oneEventTakesAFewSmallRequests() throws Exception {
    long bytes = upload("one");
    downloaded.set(0);

    assertEvents(await(all(archive.read("one", bytes, ID, 20, 20))), 20, 1);

    assertThat(downloaded.get()).isLessThan(1 << 20);
    long requestsBefore = tailRequests.get();
    assertEvents(await(all(archive.read("one", bytes, ID, EVENTS + 1, ALL))), 0, 0);
    assertThat(tailRequests.get() - requestsBefore).as("requests for a cached index").isZero();
  }

  @Test
  void readAheadIsChargedUntilTheStreamIsCanceled() throws Exception {
    var queue = archive.read("ahead", upload("ahead"), ID, 1, ALL).runWith(Sink.queue(), system);
    for (int n = 0; n < 60; n++) {
      await(queue.pull());
    }
    assertThat(budget.bytes()).isPositive();

    queue.cancel();

    Await.until("the read-ahead is released", () -> budget.bytes() == 0);
  }

  @Test
  void aFullBudgetOnlyStopsTheReadAhead() throws Exception {
    var full =
        new ObjectArchive(system, "archive", store, TIMEOUT, new HeapBudget("full", 1), 0, owner());

    assertEvents(await(all(full.read("full", upload("full"), ID, 1, ALL))), 1, EVENTS);
  }

  @Test
  void anIncompleteSegmentIsNotUploaded() throws Exception {
    assertThat(failure(archive.upload(ID, segment(EVENTS + 1), "short/1"), Kind.LOCAL))
        .hasMessageContaining("300 of 301 messages");
    assertThat(failure(archive.upload("segment|none", segment(1), "short/2"), Kind.LOCAL))
        .hasMessageContaining("0 of 1 messages");

    assertThat(await(all(archive.list("short/")))).isEmpty();
  }

  @Test
  void aDeletedObjectIsMissing() throws Exception {
    long bytes = upload("deleted/1");

    await(archive.delete("deleted/1"));
    await(archive.delete("deleted/1"));

    assertThat(failure(all(archive.read("deleted/1", bytes, ID, 1, ALL)), Kind.MISSING))
        .hasMessage("cannot read archive/deleted/1: the object does not exist");
    assertThat(await(all(archive.list("deleted/")))).isEmpty();
  }

  @Test
  void aCorruptObjectFailsTheStreamWithoutSkipping() throws Exception {
    int bytes = (int) upload("intact");
    byte[] content = store.get("intact", bytes, 0, bytes);
    content[bytes / 2] ^= 1;
    put("flipped", content);
    put("truncated", store.get("intact", bytes, 0, bytes / 2));
    put("foreign", new byte[10]);

    List<EventEnvelope> before = new ArrayList<>();
    var flipped = archive.read("flipped", bytes, ID, 1, ALL).runForeach(before::add, system);
    assertThat(failure(flipped, Kind.CORRUPT)).hasMessageContaining("damaged");
    assertEvents(before, 1, before.size());
    assertThat(failure(all(archive.read("truncated", bytes, ID, 1, ALL)), Kind.CORRUPT))
        .hasMessageContaining("archive/truncated");
    assertThat(failure(all(archive.read("foreign", 10, ID, 1, ALL)), Kind.CORRUPT))
        .hasMessageContaining("index");
    assertThat(failure(all(archive.read("intact", bytes, "segment|other", 1, ALL)), Kind.CORRUPT))
        .hasMessageContaining("another segment");

    content[bytes / 2] ^= 1;
    put("flipped", content);
    assertEvents(await(all(archive.read("flipped", bytes, ID, 1, ALL))), 1, EVENTS);
  }

  @Test
  void aLaterObjectIsUnavailableButNotLost() throws Exception {
    int bytes = (int) upload("later");
    byte[] intact = store.get("later", bytes, 0, bytes);
    Segment segment = segment(EVENTS).with(new ArchivedCopy(1, 1, bytes, true, 1));
    for (int versionEnd : List.of(bytes - 13, 11)) { // of the object, and of its first file
      byte[] content = intact.clone();
      content[versionEnd] = 2;
      put("later", content);
      for (CompletionStage<?> use :
          List.of(
              archive.verify("later", bytes, ID),
              archive.findDamage("later", segment, ID),
              all(archive.read("later", bytes, ID, 1, ALL)))) {
        assertThat(failure(use, Kind.UNAVAILABLE))
            .hasMessageContaining("archive/later: the object has format 2")
            .hasMessageContaining("a later release of Herald");
      }
    }
  }

  @Test
  void verifyingFindsWhatAReaderWouldAndTheRestCanStillBeRead() throws Exception {
    int bytes = (int) upload("salvage");
    await(archive.verify("salvage", bytes, ID));
    byte[] content = store.get("salvage", bytes, 0, bytes);
    content[bytes / 3] ^= 1;
    content[bytes - 20_000] ^= 1;
    put("salvage", content);
    failure(archive.verify("salvage", bytes, ID), Kind.CORRUPT);
    failure(archive.verify("absent", bytes, ID), Kind.MISSING);

    Segment segment = segment(EVENTS).with(new ArchivedCopy(1, 1, bytes, true, 1));
    Damage damage = await(archive.findDamage("salvage", segment, ID));

    assertThat(damage.loss().offsets().rangeCount()).isEqualTo(2);
    assertThat(damage.loss().offsets().offsetCount())
        .isLessThan(EVENTS / 5)
        .isEqualTo(EVENTS - damage.intactMessages());
    OffsetRanges kept = damage.loss().offsets().gapsWithin(0, EVENTS);
    OffsetRanges runs = damage.loss().intactEvents(1);
    for (int n = 0; n < kept.rangeCount(); n++) {
      var events = await(all(archive.read("salvage", bytes, ID, runs.start(n), runs.end(n) - 1)));
      assertEvents(events, (int) kept.start(n) + 1, (int) (kept.end(n) - kept.start(n)));
    }
    assertThat(await(archive.findDamage("absent", segment, ID)).loss().isTotal()).isTrue();
  }

  @Test
  void aCopyCanBeRead() throws Exception {
    long bytes = upload("copy/1");

    await(archive.copy("copy/1", bytes, "copy/2"));

    await(archive.verify("copy/2", bytes, ID));
    failure(archive.copy("copy/3", bytes, "copy/4"), Kind.MISSING);
  }

  @Test
  @Tag("long")
  void uploadsAndCopiesShareTheRateLimit() throws Exception {
    long bytes = upload("rate/1");
    var limited = new ObjectArchive(system, "archive", store, TIMEOUT, budget, bytes, owner());
    long start = System.nanoTime();

    var copied = limited.copy("rate/1", bytes, "rate/2");
    await(limited.upload(ID, segment(EVENTS), "rate/3"));
    await(copied);

    // Two seconds, less the burst. A slow machine cannot fail a lower bound.
    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(1700));
    await(archive.verify("rate/2", bytes, ID));
    await(archive.verify("rate/3", bytes, ID));
  }

  @Test
  void aProbeFindsTheSameIdAgainAndProvesAccess() throws Exception {
    Access access = await(archive.probe());

    assertThat(access.problem()).isEmpty();
    assertThat(access.canUpload()).isTrue();
    assertThat(await(archive.probe())).isEqualTo(access);
    await(archive.verifyProof(access.proof()));
    failure(archive.verifyProof("probes/elsewhere 1"), Kind.MISSING);
  }

  @Test
  void contentThatDoesNotMatchItsChecksumIsNotStored() throws Exception {
    Digest other = Digest.of(() -> new ByteArrayInputStream(new byte[] {1}));

    assertThrows(
        IOException.class,
        () -> store.put("mismatch/1", () -> new ByteArrayInputStream(new byte[] {2}), other));

    assertThat(await(all(archive.list("mismatch/")))).isEmpty();
  }

  @Test
  void aListingHasSeveralPages() throws Exception {
    List<String> keys = IntStream.range(0, 10).mapToObj(n -> "listed/" + n % 3 + "/" + n).toList();
    put("listed-not/1", new byte[1]);
    for (String key : keys) {
      put(key, new byte[1]);
    }

    List<Listed> listed = await(all(archive.list("listed/")));

    assertThat(listed.stream().map(Listed::key).sorted().toList())
        .isEqualTo(keys.stream().sorted().toList());
    assertThat(listed).allMatch(object -> object.bytes() == 1);
  }

  @Test
  void anOutageIsNotMistakenForAMissingObject() throws Exception {
    long bytes = upload("outage/1");
    startOutage();
    try {
      for (CompletionStage<?> operation :
          List.of(
              all(archive.read("outage/1", bytes, ID, 1, ALL)),
              all(archive.list("outage/")),
              archive.delete("outage/1"),
              archive.upload(ID, segment(EVENTS), "outage/2"))) {
        assertThat(failure(operation, Kind.UNAVAILABLE)).hasMessageContaining("archive/outage/");
      }
    } finally {
      endOutage();
    }

    assertEvents(await(all(archive.read("outage/1", bytes, ID, 1, ALL))), 1, EVENTS);
    assertThat(upload("outage/2")).isEqualTo(bytes);
  }

  @Test
  void allOverlappingConditionalWritesThenReadTheSameObject() throws Exception {
    ExecutorService writers = Executors.newFixedThreadPool(4);
    try {
      for (int round = 0; round < 10; round++) {
        String key = "once/" + round;
        List<Callable<Byte>> all =
            IntStream.range(0, 4)
                .<Callable<Byte>>mapToObj(n -> () -> propose(key, (byte) n))
                .toList();
        Set<Byte> read = new HashSet<>();
        for (Future<Byte> each : writers.invokeAll(all)) {
          read.add(each.get());
        }
        assertThat(read).containsExactly(propose(key, (byte) 9));
        store.delete(key);
      }
    } finally {
      writers.shutdown();
    }
  }

  private byte propose(String key, byte value) throws IOException {
    Content content = () -> new ByteArrayInputStream(new byte[] {value});
    store.putIfAbsent(key, content, ObjectStore.Digest.of(content));
    return store.get(key, 1, 0, 1)[0];
  }

  /** Counts the downloads of the object "one", and lists in small pages. */
  private final class Counting implements ObjectStore {
    @Override
    public void putIfAbsent(String key, Content content, Digest digest) {
      throw new AssertionError("an archive has no conditional writes");
    }

    @Override
    public void put(String key, Content content, Digest digest) throws IOException {
      store.put(key, content, digest);
    }

    @Override
    public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
      if (key.equals("one")) {
        downloaded.addAndGet(bytes);
        tailRequests.addAndGet(position + bytes == objectBytes ? 1 : 0);
      }
      return store.get(key, objectBytes, position, bytes);
    }

    @Override
    public void delete(String key) throws IOException {
      store.delete(key);
    }

    @Override
    public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
      return store.list(prefix, token, 3);
    }
  }
}
