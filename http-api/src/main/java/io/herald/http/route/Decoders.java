package io.herald.http.route;

import io.herald.broker.loop.FairScheduler;
import io.herald.config.DaemonThread;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * The threads that decompress or convert request bodies, so that those cannot delay other requests.
 * Their number also bounds the native memory for zstd windows.
 */
final class Decoders {
  private static final List<Decoders> ALL =
      Stream.generate(Decoders::new)
          .limit(Math.min(4, (Runtime.getRuntime().availableProcessors() + 1) / 2))
          .toList();
  private static final AtomicInteger NEXT = new AtomicInteger();

  private final Executor thread = new DaemonThread("herald-http-decoder").pool(1);
  private final FairScheduler scheduler = new FairScheduler(thread, System::nanoTime);

  private Decoders() {}

  /** An executor for one body, which charges the time to its topic. */
  static Executor forTopic(String topic) {
    Decoders next = ALL.get(Math.floorMod(NEXT.getAndIncrement(), ALL.size()));
    return task -> next.thread.execute(() -> next.scheduler.run(topic, task));
  }
}
