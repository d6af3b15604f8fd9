package io.herald.http.route;

import io.herald.broker.loop.FairScheduler;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/**
 * The threads that decompress or convert request bodies, so that those cannot delay other requests.
 * Their number also bounds the native memory for zstd windows.
 */
final class Decoders {
  private static final NodeRuntime.Local<List<Decoders>> ALL =
      new NodeRuntime.Local<>(
          () ->
              Stream.generate(Decoders::new)
                  .limit(Math.min(4, (Runtime.getRuntime().availableProcessors() + 1) / 2))
                  .toList());

  private final Executor thread = NodeRuntime.current().pool("herald-http-decoder", 1);
  private final FairScheduler scheduler = new FairScheduler(thread, NodeClock::monotonicNanos);

  private Decoders() {}

  /** An executor for one body, which charges the time to its topic. */
  static Executor forTopic(String topic) {
    Decoders next = ALL.get().get(ThreadLocalRandom.current().nextInt(ALL.get().size()));
    return task -> next.thread.execute(() -> next.scheduler.run(topic, task));
  }
}
