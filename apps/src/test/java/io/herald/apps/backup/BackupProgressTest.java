package io.herald.apps.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.backup.PointSink.Progress;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** What {@code herald backup} and {@code herald restore} print while they work. */
class BackupProgressTest {
  @Test
  void printsProgressEveryFewSeconds() throws Exception {
    var err = new ByteArrayOutputStream();
    var now = new AtomicLong();
    Progress progress = BackupText.progress("saved", new PrintStream(err, true, UTF_8), now::get);
    for (long second = 1; second <= 7; second++) {
      now.set(TimeUnit.SECONDS.toNanos(second));
      progress.advanced(second << 20, 7 << 20);
    }
    assertThat(err.toString(UTF_8).lines()).containsExactly("saved 3 of 7 MiB", "saved 6 of 7 MiB");
  }
}
