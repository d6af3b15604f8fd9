package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class BatchesTest {
  private final Batches batches = new Batches(5);

  private void add(int count, long bytes) {
    batches.add(
        Collections.nCopies(count, new Item("t", "id", 1, 1, new byte[(int) bytes], Receipt.NONE)));
  }

  private List<Integer> sizes() {
    List<Integer> sizes = new ArrayList<>();
    while (!batches.isEmpty()) {
      sizes.add(batches.remove().size());
    }
    return sizes;
  }

  @Test
  void itemsAreJoinedAndSplitAtTheItemLimit() {
    add(2, 1);
    add(3, 1);
    assertThat(batches.hasFullBatch()).isFalse();
    add(12, 1);
    add(0, 1);
    add(1, 1);
    assertThat(batches.hasFullBatch()).isTrue();
    assertThat(sizes()).containsExactly(5, 5, 5, 3);
  }

  @Test
  void largeItemsAreNotJoinedBeyondTheByteLimit() {
    add(1, OutputWriter.BATCH_BYTES / 2);
    add(1, OutputWriter.BATCH_BYTES / 2);
    add(1, 1);
    add(1, 1);
    assertThat(sizes()).containsExactly(2, 2);
  }
}
