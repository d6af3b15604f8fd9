package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import akka.actor.typed.javadsl.Adapter;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.PersistenceQuery;
import akka.stream.javadsl.Sink;
import io.herald.common.file.IoCallable;
import io.herald.config.Durability;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.io.TempDir;

/** Compressed batches on a store that is its own only replica. */
@TestInstance(Lifecycle.PER_CLASS)
class CompressedPayloadTest implements Replication {
  private static final byte[] LINE = "GET /orders 200 ".repeat(64).getBytes(US_ASCII);

  private final MessagesAppended.Serializer serializer = new MessagesAppended.Serializer();
  private DataDirectory data;
  private StoreSystem system;

  @BeforeAll
  void open(@TempDir Path directory) {
    data = DataDirectory.open(directory);
    system =
        new StoreSystem(
            FaultyStorage.withoutForce().setup(data, this), directory, Durability.PROCESS);
  }

  @AfterAll
  void close() {
    system.close();
    data.close();
  }

  @Override
  public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
    return system.store().apply(change).thenApply(applied -> Done.getInstance());
  }

  @Override
  public CompletableFuture<Done> replicateCompressed(String persistenceId, ByteBuffer write) {
    return replicate(persistenceId, StoreChange.compress(write));
  }

  @Override
  public List<String> allIds(IoCallable<List<String>> here) throws IOException {
    return here.run();
  }

  @Test
  void onlyLargeBatchesThatShrinkAreCompressedAndAllAreReadBack() throws IOException {
    var noise = new byte[100_000];
    new Random(1).nextBytes(noise);
    List<MessagesAppended> events =
        List.of(
            event(0, 100, LINE),
            event(100, 10, LINE),
            event(110, 1, noise),
            event(111, 1, new byte[CompressedPayload.ORIGINAL_BYTES_MAX]));
    write("mixed", events);

    assertThat(new RecordFollower(system.store(), "mixed").read())
        .extracting(RecordFollower.Stored::manifest)
        .containsExactly(
            "MessagesAppended+zstd", "MessagesAppended", "MessagesAppended", "MessagesAppended");
    assertSame(
        PersistenceQuery.get(system.system())
            .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER)
            .currentEventsByPersistenceId("mixed", 1, Long.MAX_VALUE)
            .runWith(Sink.seq(), system.system())
            .toCompletableFuture()
            .join(),
        events);
  }

  @Test
  void theOffsetsAndTheSizeOnDiskAreKnownWithoutDecompressing() throws IOException {
    write("summed", List.of(event(7000, 100, LINE), event(7100, 50, LINE)));

    LogChecksum sum = LogChecksum.of(system.store(), "summed", 1, 2);
    assertThat(sum.begin().getLong(0)).isEqualTo(7000);
    assertThat(sum.end().getLong(0) + sum.end().getInt(Long.BYTES)).isEqualTo(7150);
    assertThat(system.store().compression().openDiskBytes("summed", 150_000))
        .isBetween(200L, 5000L);
  }

  @Test
  void aChunkOfALogOrAnArchivedObjectIsLimitedByItsUncompressedSize() throws IOException {
    List<MessagesAppended> events = new ArrayList<>();
    for (int n = 0; n < 9; n++) {
      events.add(event(100L * n, 100, LINE)); // two of them fill a chunk
    }
    write("chunked", events);

    List<Long> chunk = new ArrayList<>();
    new LogReader(system.store().afterWrites("chunked").join(), 1, 9)
        .read((header, body) -> chunk.add(header.sequenceNr()));
    assertThat(chunk).containsExactly(1L, 2L);
    try (LogBundle bundle = LogBundle.of(system.system(), "chunked").join()) {
      bundle.load(event -> assertThat(event).isInstanceOf(MessagesAppended.class));
      var object = new InMemory(ByteBuffer.wrap(bundle.stream().readAllBytes()));
      var reader = new LogBundleReader(system.system(), object, "chunked", 1, 9);
      assertSame(reader.next(), events.subList(0, 2));
      assertSame(reader.next(), events.subList(2, 4));
    }
  }

  @Test
  void aWrongSizeIsRejected() throws IOException {
    ByteBuffer stored = CompressedPayload.compress(ByteBuffer.wrap(LINE)).orElseThrow();
    var bytes = new byte[stored.remaining()];
    stored.get(bytes);
    assertThat(CompressedPayload.decompress(bytes, 0, bytes.length)).isEqualTo(LINE);
    for (int size : new int[] {-1, 0, LINE.length - 1, LINE.length + 1, Integer.MAX_VALUE}) {
      ByteBuffer.wrap(bytes).putInt(LogChecksum.HEAD_BYTES, size);
      assertThatThrownBy(() -> CompressedPayload.decompress(bytes, 0, bytes.length))
          .as("size %d", size)
          .isInstanceOf(IOException.class);
    }
  }

  private record InMemory(ByteBuffer object) implements LogBundleReader.Bytes {
    @Override
    public long size() {
      return object.limit();
    }

    @Override
    public void readIndex(ByteBuffer target, long position) {
      read(target, position);
    }

    @Override
    public void read(ByteBuffer target, long position) {
      target.put(object.slice((int) position, target.remaining()));
    }
  }

  private void write(String id, List<MessagesAppended> events) {
    EventWriter writer = EventWriter.of(Adapter.toTyped(system.system()));
    for (int n = 0; n < events.size(); n++) {
      var unused = writer.writeCompressed(id, n + 1L, events.get(n)).join();
    }
  }

  private void assertSame(List<EventEnvelope> read, List<MessagesAppended> written) {
    assertThat(read.stream().map(each -> Arrays.hashCode(serializer.toBinary(each.event()))))
        .containsExactlyElementsOf(
            written.stream().map(each -> Arrays.hashCode(serializer.toBinary(each))).toList());
  }

  private static MessagesAppended event(long baseOffset, int count, byte[] body) {
    var frames = new byte[count * (MessageFrame.HEADER_BYTES + body.length)];
    for (int at = 0; at < frames.length; ) {
      at = MessageFrame.layOut(frames, at, body, 0, body.length);
    }
    return new MessagesAppended(
        MessageBatch.stamped(0, baseOffset, count, frames, Deferrals.NONE, 1));
  }
}
