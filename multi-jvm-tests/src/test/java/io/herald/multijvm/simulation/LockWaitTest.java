package io.herald.multijvm.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.simulation.Simulation.Host;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Simulated tasks that block while they hold locks. */
@HeraldOnly("is not written in Java")
class LockWaitTest {
  private static final long SECOND = 1_000_000_000;

  private final ReentrantLock lock = new ReentrantLock();
  private final Object monitor = new Object();

  @Test
  void aTaskWaitsForALockInSimulatedTime() throws Exception {
    ChildProcess jvm = SimulatorJvm.start(LockWaitTest.class, false);

    assertThat(jvm.awaitEnd(Duration.ofMinutes(5))).withFailMessage(jvm::output).isZero();
  }

  public static void main(String[] none) throws Exception {
    Determinism.install();
    LockWaitTest test = new LockWaitTest();
    List<Consumer<Runnable>> kinds =
        List.of(LockWaitTest::inStaticMethod, test::inMethod, test::inBlock, test::inLock);
    for (Consumer<Runnable> locked : kinds) {
      var unused = new Simulation(1).run(() -> contend(locked));
    }
  }

  private static List<String> contend(Consumer<Runnable> locked) {
    Host main = Host.running();
    Host one = main.simulation().new Host("one", 0);
    Host two = main.simulation().new Host("two", 0);
    List<String> order = new ArrayList<>();
    Runnable hang = () -> Host.running().pause(1000 * SECOND);
    Runnable slow =
        () -> {
          one.pause(2 * SECOND);
          locked.accept(() -> order.add("holder"));
        };
    one.after(0, () -> locked.accept(slow));
    one.after(SECOND, () -> locked.accept(() -> order.add("waiter")));
    main.pause(SECOND + 1);
    assertThat(one.blockedTasks()).contains("waits for a lock", "holds", "LockWaitTest");
    main.pause(2 * SECOND);
    assertThat(order).containsExactly("holder", "waiter");

    one.after(0, () -> locked.accept(hang));
    two.after(1, () -> locked.accept(() -> order.add("survivor")));
    main.pause(SECOND);
    one.kill();
    main.pause(SECOND);
    assertThat(order).endsWith("survivor");
    assertThat(main.simulation().failures()).isEmpty();

    two.after(0, () -> thenLock(hang, locked)); // unwinds before the holder
    two.after(1, () -> locked.accept(hang));
    main.pause(SECOND);
    return order;
  }

  private static void thenLock(Runnable first, Consumer<Runnable> locked) {
    try {
      first.run();
    } finally {
      locked.accept(() -> {});
    }
  }

  private static synchronized void inStaticMethod(Runnable task) {
    task.run();
  }

  private synchronized void inMethod(Runnable task) {
    task.run();
  }

  private void inBlock(Runnable task) {
    synchronized (monitor) {
      task.run();
    }
  }

  private void inLock(Runnable task) {
    lock.lock();
    try {
      task.run();
    } finally {
      lock.unlock();
    }
  }
}
