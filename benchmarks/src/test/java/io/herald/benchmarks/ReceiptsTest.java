package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Seeds;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class ReceiptsTest {
  private static final Measurement MEASURED =
      new Measurement(4, 1, 1, 1, 1, 0, 0, 0, 0, null, null);

  private static Receipts receipts(boolean ordered, long count, long... arrived) {
    Receipts receipts = new Receipts(count, ordered);
    Arrays.stream(arrived).forEach(receipts::tick);
    return receipts;
  }

  @Test
  void inOrderDeliveryReportsNoReordering() {
    assertThat(receipts(true, 4, 0, 1, 2, 3).verified(MEASURED).reordered()).isZero();
  }

  @Test
  void aLostOrDuplicatedMessageFailsTheMeasurement() {
    assertThatThrownBy(() -> receipts(true, 4, 0, 1, 3).verified(MEASURED))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("of 4 messages, 1 were lost and 0 duplicated");
    assertThatThrownBy(() -> receipts(true, 4, 0, 1, 2, 2, 3, 0).verified(MEASURED))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("of 4 messages, 0 were lost and 2 duplicated");
  }

  @Test
  void reorderedMessagesAreReportedAndAddUpOverChannels() {
    Measurement one = receipts(true, 4, 0, 2, 1, 3).verified(MEASURED);
    Measurement both = receipts(true, 4, 3, 2, 1, 0).verified(one);

    assertThat(both.reordered()).isEqualTo(4);
    assertThat(both.toString()).endsWith(", 4 reordered");
  }

  @Test
  void reorderingIsNotReportedIfOrderIsUndefined() {
    Measurement measurement = receipts(false, 4, 3, 2, 1, 0).verified(MEASURED);

    assertThat(measurement.reordered()).isNull();
    assertThat(measurement.toString()).doesNotContain("reordered");
  }

  @Test
  void countsAgreeWithASetOverRandomArrivals() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    int count = 1000;
    Receipts receipts = new Receipts(count, false);
    BitSet naive = new BitSet();
    int duplicates = 0;
    for (int i = 0; i < 3000; i++) {
      int number = random.nextInt(count);
      duplicates += naive.get(number) ? 1 : 0;
      naive.set(number);
      receipts.tick(number);
    }

    assertThat(receipts.missing()).as("seed %d", seed).isEqualTo(count - naive.cardinality());
    assertThatThrownBy(() -> receipts.verified(MEASURED))
        .as("seed %d", seed)
        .hasMessageEndingWith("and " + duplicates + " duplicated");
  }

  @Test
  void onlyMessagesWithOtherKeysMayOvertake() {
    Receipts receipts = Receipts.inKeyOrder(6, 2);
    receipts.tick(1);
    receipts.tick(3);
    receipts.tick(0);
    assertThatThrownBy(() -> receipts.tick(4))
        .hasMessage("message 4 overtook message 2, which has the same key");
  }
}
