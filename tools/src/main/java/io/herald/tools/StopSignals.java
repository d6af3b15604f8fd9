package io.herald.tools;

import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Handles SIGTERM, SIGINT and SIGHUP. A shutdown hook is not enough, because the JVM then exits
 * with 143 where nsqd exits with 0. {@code sun.misc.Signal} is used through reflection, because
 * javac warns about direct use and warnings fail the build.
 */
public final class StopSignals {
  private enum Phase {
    STARTING,
    RUNNING,
    STOPPING
  }

  private static final int ABANDONED = 130;

  private final AtomicReference<Phase> phase = new AtomicReference<>(Phase.STARTING);
  private final CountDownLatch asked = new CountDownLatch(1);
  private volatile Runnable whenAsked = () -> {};

  private StopSignals() {}

  /** Installs the handlers in place of the JVM's. */
  public static StopSignals install() {
    StopSignals signals = new StopSignals();
    on("TERM", signals::received);
    on("INT", signals::received);
    on("HUP", signals::hungUp);
    return signals;
  }

  /**
   * Runs {@code action} whenever the process receives a signal, replacing the JVM's default
   * handler.
   */
  static void on(String signalName, Runnable action) {
    try {
      Class<?> signal = Class.forName("sun.misc.Signal");
      Class<?> handler = Class.forName("sun.misc.SignalHandler");
      Object proxy =
          Proxy.newProxyInstance(
              StopSignals.class.getClassLoader(),
              new Class<?>[] {handler},
              (self, method, arguments) -> answer(action, method.getName(), self, arguments));
      signal
          .getMethod("handle", signal, handler)
          .invoke(null, signal.getConstructor(String.class).newInstance(signalName), proxy);
    } catch (ReflectiveOperationException missing) {
      throw new IllegalStateException("this JVM has no sun.misc.Signal", missing);
    }
  }

  /**
   * Marks startup as complete. From now on, a signal requests a graceful shutdown instead of
   * exiting immediately.
   */
  public void started() {
    started(() -> {});
  }

  /** Like {@link #started()}, for a caller that cannot {@link #await} yet and needs a callback. */
  public void started(Runnable whenAsked) {
    this.whenAsked = whenAsked;
    phase.compareAndSet(Phase.STARTING, Phase.RUNNING);
  }

  /** Requests a stop, as a signal does. */
  public void requestStop() {
    asked.countDown();
    whenAsked.run();
  }

  public boolean isStopRequested() {
    return asked.getCount() == 0;
  }

  /** Waits until a stop is requested. */
  public void await() throws InterruptedException {
    asked.await();
  }

  /** Waits for a stop request; returns false on timeout. */
  public boolean await(Duration limit) throws InterruptedException {
    return asked.await(limit.toNanos(), TimeUnit.NANOSECONDS);
  }

  private static Object answer(Runnable action, String method, Object self, Object[] arguments) {
    if (method.equals("handle")) {
      action.run();
      return null;
    }
    if (method.equals("equals")) {
      return self == arguments[0];
    }
    return method.equals("hashCode") ? (Object) System.identityHashCode(self) : "StopSignals";
  }

  /**
   * Handles SIGHUP from a closed terminal. The shell repeats this signal and {@code --supervise}
   * adds a SIGTERM, so neither counts as a second signal.
   */
  private void hungUp() {
    exitIfStarting();
    requestStop();
  }

  /** Exiting during startup is safe, because nothing has been acknowledged yet. */
  private void exitIfStarting() {
    if (phase.get() == Phase.STARTING) {
      Runtime.getRuntime().halt(0);
    }
  }

  /** A second signal exits immediately. */
  private void received() {
    exitIfStarting();
    if (!phase.compareAndSet(Phase.RUNNING, Phase.STOPPING)) {
      Runtime.getRuntime().halt(ABANDONED);
    }
    requestStop();
  }
}
