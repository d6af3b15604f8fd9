package io.herald.persistence.replicated.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DeletedMessagesTest {
  private static final String OLD = "segment|orders|1|0|1";
  private static final String NEW = "segment|orders|1|0|2";

  private final Set<String> moved = new HashSet<>();
  private final DeletedMessages deleted = new DeletedMessages(id -> !moved.contains(id));

  @Test
  void onlyTheEntriesUpToTheLastWriteToADeletedSegmentMustGo() {
    deleted.onChange(1, OLD, false);
    deleted.onChange(2, OLD, false);
    deleted.onChange(3, NEW, false);
    deleted.onChange(4, "cursor|orders|1|0|billing|0", false);
    deleted.onChange(5, "cursor|orders|1|0|billing|0", true);
    assertThat(deleted.lastIndex()).isEqualTo(-1);

    deleted.onChange(6, OLD, true);
    assertThat(deleted.lastIndex()).isEqualTo(2);
  }

  @Test
  void anyEntryBeforeARestartMayHaveWrittenToASegment() {
    deleted.resume(10, 4);
    assertThat(deleted.lastIndex()).isEqualTo(4);

    deleted.onChange(12, OLD, true);
    assertThat(deleted.lastIndex()).isEqualTo(10);
  }

  @Test
  void theWritesToASegmentThatHasMovedMustGo() {
    deleted.onChange(1, OLD, false);
    moved.add(OLD);
    deleted.onSplit(2);
    assertThat(deleted.lastIndex()).isEqualTo(2);

    deleted.onChange(3, OLD, false);
    assertThat(deleted.lastIndex()).isEqualTo(3);
  }
}
