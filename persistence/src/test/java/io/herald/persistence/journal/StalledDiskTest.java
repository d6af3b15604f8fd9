package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.config.Durability;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A disk that stalls for a while, such as a network volume that is being moved. */
@Timeout(60)
final class StalledDiskTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir Path directory;

  private final FaultyStorage disk = new FaultyStorage();

  @AfterEach
  void answer() {
    disk.resume();
  }

  /** Cursors are written by event loops, which must keep serving clients. */
  @Test
  void cursorWritesDoNotBlockOnTheDisk() {
    try (RawStore store = new RawStore(RawStore.settings(directory, Durability.POWER), disk)) {
      writeCursor(store, 1).join();
      disk.stall();
      CompletableFuture<Done> second = writeCursor(store, 2);
      CompletableFuture<Done> third = writeCursor(store, 3);
      assertThat(second).isNotDone();
      disk.resume();
      assertThat(second).succeedsWithin(LIMIT);
      assertThat(third).succeedsWithin(LIMIT);
      assertThat(store.highest("cursor")).isEqualTo(3);
    }
  }

  /** With the replicated store, a Raft thread writes while event loops start reads. */
  @Test
  void startingAReadDoesNotBlockBehindAStalledWrite() {
    try (RawStore store = new RawStore(RawStore.settings(directory, Durability.PROCESS), disk)) {
      CompletableFuture<Long> highest;
      try {
        writeCursor(store, 1).join();
        disk.stall();
        new Thread(() -> writeCursor(store, 2).join()).start();
        Await.until(
            "the write is stalled",
            () -> store.store().diskTimer().longestWaitNanos() > 1_000_000_000);
        highest =
            CompletableFuture.supplyAsync(() -> store.store().highestSequenceNr("cursor"))
                .orTimeout(30, TimeUnit.SECONDS)
                .join();
      } finally {
        disk.resume();
      }
      assertThat(highest).succeedsWithin(LIMIT).isEqualTo(2L);
    }
  }

  private static CompletableFuture<Done> writeCursor(RawStore store, long sequenceNr) {
    // A small batch may go to the mapped commit file, whose writes are not timed.
    LogRecord event = RawStore.record(sequenceNr, 0, new byte[5_000]);
    return store
        .store()
        .write(new LogRecord.Batch("cursor", List.of(List.of(event))), Durability.PROCESS);
  }

  @Test
  void theMonitorReportsTheStalledOperation() throws Exception {
    try (StoreMonitor watch = new StoreMonitor(disk, directory);
        Storage.File file = watch.storage().create(directory.resolve("log"))) {
      disk.stall();
      long begin = System.nanoTime();
      CompletableFuture<Integer> writing =
          CompletableFuture.supplyAsync(
              () -> {
                try {
                  return file.write(ByteBuffer.allocate(10), 0);
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              });
      Await.until(
          "the write is noticed",
          () -> {
            watch.check(begin + Duration.ofSeconds(30).toNanos());
            return watch.stall().isPresent();
          });
      assertThat(watch.stall().orElseThrow())
          .startsWith("The disk has not responded for ")
          .endsWith("(writing " + directory.resolve("log") + ")");
      disk.resume();
      assertThat(writing).succeedsWithin(LIMIT);
      watch.check(begin + Duration.ofSeconds(30).toNanos());
      assertThat(watch.stall()).isEmpty();
    }
  }
}
