package io.herald.node;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.GoDuration;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Waits for the steps of a startup or shutdown, and names the one that fails. */
final class Steps {
  private Steps() {}

  /** Opens a port; {@code flag} is the setting that the operator may have to change. */
  static <L> L bound(
      String flag, Endpoint address, Function<Endpoint, CompletionStage<L>> binding) {
    return await(flag + ": cannot listen on " + address, binding.apply(address));
  }

  static <T> T await(String what, CompletionStage<T> stage) {
    return await(what, stage, Timeouts.START_STEP);
  }

  static <T> T await(String what, CompletionStage<T> stage, Duration limit) {
    if (!endsWithin(limit, stage)) {
      throw new IllegalStateException(what + " took longer than " + GoDuration.format(limit));
    }
    try {
      return stage.toCompletableFuture().join();
    } catch (CompletionException failure) {
      throw new IllegalStateException(what, failure.getCause());
    }
  }

  /** Blocks, and returns whether the stage has completed or failed in time. */
  static boolean endsWithin(Duration limit, CompletionStage<?> stage) {
    CompletableFuture<Boolean> ended =
        stage.toCompletableFuture().handle((result, failure) -> true);
    return NodeRuntime.current().await(NodeRuntime.current().completeAfter(limit, ended, false));
  }
}
