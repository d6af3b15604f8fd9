package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.HeapBudget.Reservation;
import io.herald.cluster.runtime.HeapBudget.WaitQueue;
import io.herald.testkit.Seeds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

class ClientMemoryTest {
  private static final long SEED = Seeds.first();
  private static final int STEPS = 1_000_000;
  private static final int KIB = 1 << 10;

  private final ClientMemory memory = new ClientMemory(1000 * KIB);
  private final Map<String, CompletableFuture<String>> work = new HashMap<>();
  private final Map<String, Runnable> ifGone = new HashMap<>();
  private final List<String> started = new ArrayList<>();

  @Test
  void clientsQueueWhenMemoryIsFull() {
    spend("first", 500 * KIB);
    spend("second", 500 * KIB);
    spend("third", 500 * KIB);
    spend("fourth", 20 * KIB);
    assertThat(started).containsExactly("first", "second");
    assertThat(memory.hasWaiters()).isTrue();

    work.get("first").completeExceptionally(new IllegalStateException("gives its memory back"));
    assertThat(started).containsExactly("first", "second", "third");
    work.get("second").complete("done");
    assertThat(started).endsWith("fourth");
    assertThat(memory.hasWaiters()).isFalse();
  }

  @Test
  void aDisconnectedClientLeavesTheQueue() {
    spend("first", 500 * KIB);
    spend("second", 500 * KIB);
    spend("gone", 500 * KIB);
    spend("next", 500 * KIB);
    ifGone.get("gone").run();
    work.get("first").complete("done");
    assertThat(started).containsExactly("first", "second", "next");
    ifGone.get("next").run();
    assertThat(memory.bytes()).as("the next one has its memory").isEqualTo(1000 * KIB);
  }

  @Test
  void smallRequestsNeverWait() {
    spend("first", 500 * KIB);
    spend("second", 500 * KIB);
    spend("waiting", 20 * KIB);
    spend("short", ClientMemory.SMALL_BYTES);
    assertThat(started).containsExactly("first", "second", "short");
  }

  @Test
  void reservationsAreCappedAtThreeQuarters() {
    spend("small", 250 * KIB);
    spend("large", 5000 * KIB);
    assertThat(started).containsExactly("small", "large");
  }

  @Test
  void memoryInUseIsCountedInBlocks() {
    long counted = memory.recount(0, ClientMemory.SMALL_BYTES - 1);
    assertThat(memory.bytes()).isZero();
    counted = memory.recount(counted, 600 * KIB + 1);
    assertThat(memory.bytes()).isEqualTo(592 * KIB);
    assertThat(memory.isHalfFull()).isTrue();
    assertThat(memory.isLow()).isFalse();
    memory.recount(counted, 0);
    assertThat(memory.bytes()).isZero();
  }

  @Test
  void largeResponsesLeaveMemoryForPublishers() {
    Reservation answer = memory.responses().enter(300 * KIB, () -> {});
    Reservation second = memory.responses().enter(375 * KIB, () -> {});
    Reservation third = memory.responses().enter(100 * KIB, () -> {});
    assertThat(List.of(answer.isAdmitted(), second.isAdmitted())).containsOnly(true);
    assertThat(third.isAdmitted()).isFalse();
    assertThat(memory.publishes().tryTake(300 * KIB)).isTrue();
  }

  @Test
  void aReservationThatMustGrowGoesFirstAndCannotDeadlock() {
    Reservation first = memory.publishes().enter(450 * KIB, () -> {});
    Reservation second = memory.publishes().enter(450 * KIB, () -> {});
    Reservation waiting = memory.publishes().enter(400 * KIB, () -> {});

    assertThat(first.awaitGrowth(700 * KIB, 200 * KIB, () -> {})).isTrue();
    assertThat(memory.bytes()).isEqualTo(650 * KIB);
    assertThat(second.awaitGrowth(700 * KIB, 400 * KIB, () -> {})).isFalse();
    second.close();

    assertThat(List.of(first.isAdmitted(), waiting.isAdmitted())).containsExactly(true, false);
    first.shrink(100 * KIB);
    assertThat(memory.bytes()).isEqualTo(500 * KIB);
  }

  @Test
  void aReservationThatMustGrowGoesBeforeOtherOwners() {
    Reservation first = memory.of("a").publishes().enter(450 * KIB, () -> {});
    Reservation second = memory.of("b").publishes().enter(450 * KIB, () -> {});
    Reservation waiting = memory.of("c").publishes().enter(400 * KIB, () -> {});

    assertThat(first.awaitGrowth(700 * KIB, 100 * KIB, () -> {})).isTrue();
    second.close();

    assertThat(List.of(first.isAdmitted(), waiting.isAdmitted())).containsExactly(true, false);
  }

  @Test
  void aLateNoticeOfAdmissionDoesNotEndTheWaitForGrowth() {
    Reservation[] second = new Reservation[1];
    boolean[] hasGrown = {false};
    Reservation blocker = memory.publishes().enter(700 * KIB, () -> {});
    Reservation first =
        memory
            .publishes()
            .enter(
                450 * KIB,
                () -> second[0].awaitGrowth(700 * KIB, 100 * KIB, () -> hasGrown[0] = true));
    second[0] = memory.publishes().enter(450 * KIB, () -> {});

    blocker.close();
    assertThat(hasGrown[0]).isFalse();
    first.close();
    assertThat(hasGrown[0]).isTrue();
  }

  @Test
  void aReservationGrowsOnlyIfNoClientIsWaiting() {
    Reservation place = memory.publishes().enter(400 * KIB, () -> {});
    assertThat(place.covers(450 * KIB)).isTrue();
    assertThat(place.covers(20 * KIB)).isTrue();
    assertThat(memory.bytes()).isEqualTo(450 * KIB);
    Reservation other = memory.publishes().enter(500 * KIB, () -> {});
    Reservation waiting = memory.publishes().enter(100 * KIB, () -> {});
    assertThat(place.covers(460 * KIB)).isFalse();
    waiting.close();
    assertThat(place.covers(460 * KIB)).isTrue();
    place.close();
    place.close();
    other.close();
    assertThat(memory.bytes()).isZero();
  }

  private void spend(String name, long bytes) {
    work.put(name, new CompletableFuture<>());
    var unused =
        memory
            .publishes()
            .spend(
                bytes,
                Runnable::run,
                gone -> ifGone.put(name, gone),
                place -> {
                  started.add(name);
                  return work.get(name);
                });
  }

  /** One of many clients that act at random. */
  private static final class Client {
    long counted;
    Reservation place; // null if it needs none
    long wanted;
    boolean isAdmitted;

    void enter(WaitQueue into, long bytes, Queue<Client> waiting) {
      wanted = bytes;
      place = into.enter(bytes, () -> assertThat(waiting.poll()).isSameAs(this));
      isAdmitted = place.isAdmitted();
      if (!isAdmitted) {
        waiting.add(this);
      }
    }

    long bytes() {
      long share = wanted <= ClientMemory.SMALL_BYTES ? 0 : wanted;
      return counted + (place != null && place.isAdmitted() ? share : 0);
    }
  }

  /**
   * Invariants: all memory is counted, clients are admitted in order, and none waits needlessly.
   */
  @Test
  void aMillionRandomSteps() {
    Random random = new Random(SEED);
    Client[] clients = new Client[50];
    Queue<Client> publishers = new ArrayDeque<>();
    Queue<Client> readers = new ArrayDeque<>();
    for (int n = 0; n < clients.length; n++) {
      clients[n] = new Client();
    }
    for (int step = 0; step < STEPS; step++) {
      Client client = clients[random.nextInt(clients.length)];
      boolean reads = random.nextBoolean();
      if (random.nextInt(3) == 0) {
        client.counted = memory.recount(client.counted, random.nextInt(60 * KIB));
      } else if (client.place == null) {
        WaitQueue line = reads ? memory.responses() : memory.publishes();
        client.enter(line, random.nextInt(370 * KIB), reads ? readers : publishers);
      } else if (client.place.isAdmitted() && random.nextBoolean()) {
        long more = client.wanted + random.nextInt(5 * KIB);
        client.wanted = more < 370 * KIB && client.place.covers(more) ? more : client.wanted;
      } else {
        publishers.remove(client);
        readers.remove(client);
        client.place.close();
        client.place = null;
      }
      check(clients, publishers, readers);
    }
    for (Client client : clients) {
      memory.recount(client.counted, 0);
      publishers.remove(client);
      readers.remove(client);
      if (client.place != null) {
        client.place.close();
      }
    }
    assertThat(memory.bytes()).isZero();
    assertThat(memory.hasWaiters()).isFalse();
  }

  private void check(Client[] clients, Queue<Client> publishers, Queue<Client> readers) {
    long sum = 0;
    for (Client client : clients) {
      sum += client.bytes();
    }
    boolean isPublisherStuck =
        !publishers.isEmpty() && sum + publishers.element().wanted <= memory.bytesMax();
    boolean isReaderStuck =
        !readers.isEmpty() && sum + readers.element().wanted <= memory.bytesMax() / 4 * 3;
    if (memory.bytes() != sum || isPublisherStuck || isReaderStuck) {
      throw new AssertionError(
          "%d bytes counted, %d used; stuck: %b %b; replay with -Dseed=%d"
              .formatted(memory.bytes(), sum, isPublisherStuck, isReaderStuck, SEED));
    }
  }

  @Test
  void noWaiterIsLostUnderConcurrency() throws Exception {
    List<Thread> threads = new ArrayList<>();
    for (int n = 0; n < 4; n++) {
      Random random = new Random(SEED + n);
      threads.add(new Thread(() -> enterAndLeave(random)));
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) {
      thread.join(60_000);
      assertThat(thread.isAlive()).as("waits for ever, -Dseed=%d", SEED).isFalse();
    }
    assertThat(memory.bytes()).isZero();
  }

  private void enterAndLeave(Random random) {
    long counted = 0;
    for (int step = 0; step < STEPS / 20; step++) {
      counted = memory.recount(counted, random.nextInt(200 * KIB));
      Semaphore admitted = new Semaphore(0);
      Reservation place = memory.publishes().enter(random.nextInt(500 * KIB), admitted::release);
      if (!place.isAdmitted()) {
        counted = memory.recount(counted, 0);
        admitted.acquireUninterruptibly();
      }
      place.close();
    }
    memory.recount(counted, 0);
  }
}
