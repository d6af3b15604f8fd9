package io.herald.multijvm.simulation;

import java.lang.reflect.Field;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Removes the JDK's own nondeterminism, which Akka and Herald would otherwise inherit. This changes
 * private fields, so it is only for a {@link SimulatorJvm}.
 */
public final class Determinism {
  private Determinism() {}

  /** Call this first in {@code main}, before the JIT compiles the old values into any code. */
  public static void install() throws ReflectiveOperationException {
    if (!LockAgent.isInstalled()) {
      throw new IllegalStateException(
          "this JVM needs ASM, and a -javaagent jar with Premain-Class: "
              + LockAgent.class.getName());
    }
    Class<?> collections = Class.forName("java.util.ImmutableCollections");
    setStatic(collections, "SALT32L", "putLong", long.class, 1L); // the order of Set.of and Map.of
    setStatic(collections, "REVERSE", "putBoolean", boolean.class, false);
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
