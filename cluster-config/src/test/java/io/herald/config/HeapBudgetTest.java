package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("fast")
class HeapBudgetTest {
  @Test
  void allSharesAreListedAndLeaveAnEighthOfTheHeap() throws IllegalAccessException {
    for (Field field : HeapBudget.class.getFields()) {
      if (field.get(null) instanceof HeapBudget share) {
        assertThat(HeapBudget.all()).contains(share);
      }
    }
    assertThat(HeapBudget.all().stream().mapToLong(HeapBudget::bytesMax).sum())
        .isLessThanOrEqualTo(Runtime.getRuntime().maxMemory() / 8 * 7);
  }

  @Test
  void countsMostMemoryOfThousandsOfSmallChannels() {
    HeapBudget budget = new HeapBudget("channels", 1 << 20);
    for (int channel = 0; channel < 1000; channel++) {
      var unused = budget.recountChannel(0, 15_000);
    }
    assertThat(budget.bytes()).isBetween(13_000_000L, 15_000_000L);
  }

  @Test
  void aBudgetBorrowsOnlyWhatIsFreeNow() {
    AtomicLong free = new AtomicLong(50);
    HeapBudget budget = new HeapBudget("borrower", 100, free::get);
    assertThat(budget.tryTake(151)).isFalse();
    assertThat(budget.tryTake(150)).isTrue();
    assertThat(budget.borrowedBytes()).isEqualTo(50);
    assertThat(budget.isExceeded()).isFalse();

    free.set(0);
    assertThat(budget.isExceeded()).isTrue();
    budget.add(-150);
    assertThat(budget.tryTake(100)).as("its own share is always there").isTrue();
  }
}
