package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Seeds;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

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
  void anOwnerKeepsItsMinimumHoweverMuchAnotherUses() {
    HeapBudget budget = new HeapBudget("channels", 8 << 20);
    HeapBudget quiet = budget.of("quiet");
    budget.of("noisy").add(20 << 20);
    assertThat(budget.of("noisy").tryTake(1)).isFalse();
    assertThat(quiet.tryTake(1 << 20)).isTrue();
    assertThat(quiet.effectiveBytes(0)).isEqualTo(2 << 20);
    assertThat(quiet.tryTake(1)).isFalse();
    quiet.add(100);
    assertThat(quiet.excessBytes(0)).isEqualTo(100);
    assertThat(budget.takeShortage().orElseThrow()).endsWith("user is noisy with 20.0 MiB");
  }

  @Test
  void manyOwnersOverdrawByAQuarterAtMostAndLeaveNothingBehind() {
    long seed = Seeds.first();
    System.out.println("-Dseed=" + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 200; round++) {
      HeapBudget budget = new HeapBudget("any", 8000);
      List<HeapBudget> owners =
          IntStream.range(0, 2 + random.nextInt(30)).mapToObj(n -> budget.of("t" + n)).toList();
      assertThat(owners.get(0).tryTake(random.nextInt(8001))).isTrue();
      for (int step = 0; step < 200; step++) {
        HeapBudget owner = owners.get(random.nextInt(owners.size()));
        if (!owner.tryTake(random.nextInt(600)) && random.nextInt(10) == 0) {
          owner.add(-owner.ownBytes() / 2);
        }
        assertThat(budget.bytes()).isLessThanOrEqualTo(10_000);
      }
      owners.forEach(owner -> owner.add(-owner.ownBytes()));
      owners.get(0).add(8000);
      assertThat(budget.effectiveBytes(0)).isEqualTo(1000);
    }
  }

  @Test
  void ownersTakeTurnsInAQueueAndDoNotWaitForTheirMinimum() {
    HeapBudget.WaitQueue all = new HeapBudget("clients", 8 << 20).line(8 << 20);
    HeapBudget.WaitQueue noisy = all.of("noisy");
    HeapBudget.WaitQueue quiet = all.of("quiet");
    List<HeapBudget.Reservation> flood = new ArrayList<>();
    while (!noisy.rejects(4 << 20)) {
      flood.add(noisy.enter(4 << 20, () -> {}));
    }
    assertThat(quiet.rejects(4 << 20)).isFalse();
    HeapBudget.Reservation first = quiet.enter(1 << 20, () -> {});
    HeapBudget.Reservation second = quiet.enter(1 << 20, () -> {});
    assertThat(first.isAdmitted()).isTrue();
    assertThat(second.isAdmitted()).isFalse();
    first.close();
    assertThat(second.isAdmitted()).isTrue();
    second.close();

    HeapBudget.Reservation large = quiet.enter(4 << 20, () -> {});
    flood.get(0).close();
    flood.get(1).close();
    assertThat(large.isAdmitted()).isTrue();
  }

  @Test
  void aBudgetBorrowsOnlyWhatIsFreeNow() {
    AtomicLong free = new AtomicLong(50);
    HeapBudget budget = new HeapBudget("borrower", 100, free::get);
    assertThat(budget.tryTake(151)).isFalse();
    assertThat(budget.tryTake(150)).isTrue();
    assertThat(budget.borrowedBytes()).isEqualTo(50);
    assertThat(budget.fits(0)).isTrue();

    free.set(0);
    assertThat(budget.fits(0)).isFalse();
    budget.add(-150);
    assertThat(budget.tryTake(100)).as("its own share is always there").isTrue();
  }
}
