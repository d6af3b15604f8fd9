package io.herald.broker.loop;

import akka.dispatch.DispatcherPrerequisites;
import akka.dispatch.ExecutorServiceConfigurator;
import akka.dispatch.ExecutorServiceFactory;
import com.typesafe.config.Config;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * Makes an {@link EventLoops event loop} the executor of an Akka dispatcher. The dispatcher's
 * configuration names this class as {@code executor} and the loop as {@code herald-loop}.
 */
public final class EventLoopExecutor extends ExecutorServiceConfigurator {
  private final ExecutorService executor;

  public EventLoopExecutor(Config config, DispatcherPrerequisites prerequisites) {
    super(config, prerequisites);
    executor = new LoopService(EventLoops.named(config.getString("herald-loop")));
  }

  /** Always returns the same loop. Akka calls this again after the dispatcher has been idle. */
  @Override
  public ExecutorServiceFactory createExecutorServiceFactory(
      String id, ThreadFactory threadFactory) {
    return () -> executor;
  }

  /** Wraps the event loop in an ExecutorService that ignores Akka's requests to shut down. */
  private static final class LoopService extends AbstractExecutorService {
    private final EventLoop loop;

    LoopService(EventLoop loop) {
      this.loop = loop;
    }

    @Override
    public void execute(Runnable task) {
      loop.execute(() -> FairScheduler.of(loop).runActor(task));
    }

    @Override
    public void shutdown() {}

    @Override
    public List<Runnable> shutdownNow() {
      return List.of();
    }

    @Override
    public boolean isShutdown() {
      return loop.isShuttingDown();
    }

    @Override
    public boolean isTerminated() {
      return loop.isTerminated();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return true;
    }
  }
}
