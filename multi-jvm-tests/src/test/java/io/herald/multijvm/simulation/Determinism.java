package io.herald.multijvm.simulation;

import java.lang.reflect.Field;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Removes the JDK's own nondeterminism, which Akka and Herald would otherwise inherit. This changes
 * private fields, so it is only for a {@link SimulatorJvm}.
 */
public final class Determinism {
  /**
   * Keeps the JIT away from the iterators of {@code Set.of} and {@code Map.of}. The JVM uses them
   * before {@code main}, and compiled code would keep their random order as a constant.
   */
  static final List<String> INTERPRETED_ITERATORS =
      List.of(
          "-XX:CompileCommand=quiet",
          "-XX:CompileCommand=exclude,java.util.ImmutableCollections$Set12*::*",
          "-XX:CompileCommand=exclude,java.util.ImmutableCollections$SetN$*::*",
          "-XX:CompileCommand=exclude,java.util.ImmutableCollections$MapN$*::*");

  private static final String ITERATION_ORDER = "[[1, 2], [1, 2], [3, 2, 1], [3, 2, 1]]";

  private Determinism() {}

  /**
   * Call this first in {@code main}.
   *
   * @throws IllegalStateException if this JVM lacks the options of a {@link SimulatorJvm}
   */
  public static void install() throws ReflectiveOperationException {
    if (!LockAgent.isInstalled()) {
      throw new IllegalStateException(
          "this JVM needs ASM, and a -javaagent jar with Premain-Class: "
              + LockAgent.class.getName());
    }
    fixIterationOrder();
    ForkJoinPool common = // runs the dependent stages of every future from Akka
        new ForkJoinPool(1) {
          @Override
          public void execute(Runnable task) {
            Simulation.Host.running().lane("common", 2).execute(task);
          }
        };
    var unused = new CompletableFuture<Void>(); // initializes the class
    setStatic(CompletableFuture.class, "ASYNC_POOL", "putObject", Object.class, common);
  }

  /** Makes the iterators hot in another order first, so that a JIT that compiles them is caught. */
  private static void fixIterationOrder() throws ReflectiveOperationException {
    setIterationOrder(1L << 31, true);
    for (int n = 0; n < 10_000; n++) {
      var unused = iterationOrder();
    }
    setIterationOrder(1, false);
    if (!iterationOrder().equals(ITERATION_ORDER)) {
      throw new IllegalStateException(
          "the JIT has changed the order of Set.of; this JVM needs "
              + String.join(" ", INTERPRETED_ITERATORS));
    }
  }

  private static void setIterationOrder(long salt, boolean isReversed)
      throws ReflectiveOperationException {
    Class<?> collections = Class.forName("java.util.ImmutableCollections");
    setStatic(collections, "SALT32L", "putLong", long.class, salt);
    setStatic(collections, "REVERSE", "putBoolean", boolean.class, isReversed);
  }

  private static String iterationOrder() {
    Set<Integer> pair = Set.of(1, 2);
    return List.of(pair, List.copyOf(pair), Set.of(1, 2, 3), Map.of(1, 1, 2, 2, 3, 3).keySet())
        .toString();
  }

  private static <T> void setStatic(
      Class<?> owner, String name, String setter, Class<T> type, T value)
      throws ReflectiveOperationException {
    Class<?> api = Class.forName("sun.misc.Unsafe");
    Field instance = api.getDeclaredField("theUnsafe");
    instance.setAccessible(true);
    Object unsafe = instance.get(null);
    Field field = owner.getDeclaredField(name);
    Object base = api.getMethod("staticFieldBase", Field.class).invoke(unsafe, field);
    Object offset = api.getMethod("staticFieldOffset", Field.class).invoke(unsafe, field);
    api.getMethod(setter, Object.class, long.class, type).invoke(unsafe, base, offset, value);
  }

  /** Sets the ID of a thread that has not started, because ThreadLocalRandom depends on it. */
  static void number(Thread thread, int number) {
    set(thread, "tid", (1L << 40) + number);
  }

  /** Seeds the ThreadLocalRandom of the calling thread. */
  static void seed(Thread caller, long seed) {
    var unused = ThreadLocalRandom.current();
    set(caller, "threadLocalRandomSeed", seed * 0x9e3779b97f4a7c15L);
  }

  private static void set(Thread thread, String name, long value) {
    try {
      Field field = Thread.class.getDeclaredField(name);
      field.setAccessible(true);
      field.setLong(thread, value);
    } catch (ReflectiveOperationException unknownJdk) {
      throw new IllegalStateException(unknownJdk);
    }
  }
}
