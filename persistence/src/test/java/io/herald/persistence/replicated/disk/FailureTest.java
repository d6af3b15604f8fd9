package io.herald.persistence.replicated.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.replicated.raft.NotRunningException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.OverlappingFileLockException;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class FailureTest {
  @Test
  void anIoErrorIsADiskErrorHoweverItIsWrapped() {
    var full = new IOException("No space left on device");
    assertThat(
            List.of(
                full,
                new CompletionException(new UncheckedIOException(full)),
                new IOException(new IllegalStateException("Failed to initRaftLog", full))))
        .extracting(Failure::of)
        .containsOnly(new Failure("No space left on device", true));
  }

  @Test
  void aFaultInAMappedFileIsADiskError() {
    var fault = new IOException("disk error while writing", new InternalError("unsafe access"));
    assertThat(Failure.of(new CompletionException(fault)).diskError())
        .contains("disk error while writing");
  }

  @Test
  void nothingElseIsADiskError() {
    assertThat(
            List.of(
                new IllegalStateException("previous != null"),
                new IOException(new IllegalStateException("log is uninitialized")),
                new IOException("already locked", new OverlappingFileLockException()),
                new CompletionException(new NotRunningException("the replica has restarted")),
                new LaterFormatException("a segment has version 9"),
                new ClosedByInterruptException(),
                new InterruptedIOException(),
                new InternalError()))
        .extracting(Failure::of)
        .allSatisfy(failure -> assertThat(failure.diskError()).isEmpty());
  }
}
