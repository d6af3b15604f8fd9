package io.herald.multijvm.faults.history;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Injected fencing violations are detected. */
class FencingTest {
  private static final String KEY = "partition|topic/0";

  @TempDir Path directory;
  private History history;
  private Fencing fencing;

  @BeforeEach
  void begin() throws IOException {
    history = new History(directory.resolve("history.log"), System::currentTimeMillis);
    fencing = new Fencing(history);
  }

  @AfterEach
  void end() throws IOException {
    history.close();
  }

  @Test
  void successiveWritersAreValid() {
    fencing.stored("segment|topic|1|0|0", 1, "first");
    fencing.stored("segment|topic|1|0|0", 2, "second");
    fencing.stored("segment|topic|1|0|1", 1, "second");
    fencing.leaderEpoch(KEY, 1, 10);
    fencing.leaderEpoch(KEY, 1, 20);
    fencing.leaderEpoch(KEY, 3, 30);
    assertThat(history.findings()).isEmpty();
  }

  @Test
  void twoWritersOfOneNumberAreFound() {
    fencing.stored("segment|topic|1|0|0", 7, "first");
    fencing.stored("segment|topic|1|0|0", 7, "second");
    assertThat(history.findings())
        .extracting(Finding::getMessage)
        .containsExactly("I8_FENCED: number 7 of segment|topic|1|0|0 is by first and second");
  }

  @Test
  void aDecreasingEpochIsFound() {
    fencing.leaderEpoch(KEY, 3, 10);
    fencing.leaderEpoch(KEY, 2, 20);
    assertThat(history.findings())
        .extracting(Finding::getMessage)
        .containsExactly("I8_FENCED: epoch of partition|topic/0 fell from 3 to 2");
  }
}
