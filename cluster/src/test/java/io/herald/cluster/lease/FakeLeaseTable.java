package io.herald.cluster.lease;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Lease tables on a store that is sometimes slow: a change is applied at an arbitrary time, the
 * response is late or lost, and a change may still be applied after its sender has timed out.
 */
final class FakeLeaseTable implements LeaseTable {
  private static final long REQUEST_TIMEOUT_MILLIS = 2000;

  private final LeaseWorld world;
  private double troubles;
  private final Map<String, Long> sessions = new HashMap<>();
  private Optional<ShardMap> shards = Optional.empty();
  private boolean isThrowing;
  private int proposals;

  /** {@code troubles} is the fraction of requests that fail. */
  FakeLeaseTable(LeaseWorld world, double troubles) {
    this.world = world;
    this.troubles = troubles;
  }

  /** Sets whether requests fail before they are sent, as on a closed connection. */
  void throwing(boolean throwing) {
    isThrowing = throwing;
  }

  int sessionCount() {
    return sessions.size();
  }

  void stopFailing() {
    troubles = 0;
  }

  int proposals() {
    return proposals;
  }

  @Override
  public CompletionStage<Done> begin(String session, String node) {
    return later(
        () -> {
          sessions.putIfAbsent(session, 0L);
          return Done.getInstance();
        });
  }

  @Override
  public CompletionStage<Renewal> renew(String session, long renewals) {
    return later(
        () -> {
          boolean isApplied = sessions.replace(session, renewals, renewals + 1);
          return new Renewal(isApplied, sessions.getOrDefault(session, -1L));
        });
  }

  @Override
  public CompletionStage<Map<String, Long>> sessions() {
    return later(() -> Map.copyOf(sessions));
  }

  @Override
  public CompletionStage<OptionalLong> renewals(String session) {
    return later(
        () ->
            sessions.containsKey(session)
                ? OptionalLong.of(sessions.get(session))
                : OptionalLong.empty());
  }

  @Override
  public CompletionStage<Boolean> end(String session, long renewals) {
    return later(() -> sessions.remove(session, renewals) || !sessions.containsKey(session));
  }

  @Override
  public CompletionStage<Optional<ShardMap>> shards() {
    return later(() -> shards);
  }

  @Override
  public CompletionStage<Done> create(ShardMap first) {
    return later(
        () -> {
          shards = shards.or(() -> stored(first));
          return Done.getInstance();
        });
  }

  @Override
  public CompletionStage<Boolean> replace(ShardMap next) {
    proposals++;
    return later(
        () -> {
          boolean isApplied = shards.orElseThrow().version() == next.version() - 1;
          shards = isApplied ? stored(next) : shards;
          return isApplied;
        });
  }

  private static Optional<ShardMap> stored(ShardMap map) {
    ShardMap parsed = ShardMap.parse(map.version(), map.format());
    assertThat(parsed).isEqualTo(map);
    return Optional.of(parsed);
  }

  private <T> CompletionStage<T> later(Supplier<T> change) {
    if (isThrowing) {
      throw new IllegalStateException("closed");
    }
    CompletableFuture<T> answer = new CompletableFuture<>();
    boolean isTroubled = world.random().nextDouble() < troubles;
    long appliedAfter = world.span(isTroubled ? 4 * REQUEST_TIMEOUT_MILLIS : 20);
    boolean isAnswerLost = isTroubled && world.random().nextBoolean();
    world.at(
        world.now() + appliedAfter,
        () -> {
          T result = change.get();
          if (!isAnswerLost) {
            world.at(world.now() + world.span(20), () -> answer.complete(result));
          }
        });
    world.at(
        world.now() + REQUEST_TIMEOUT_MILLIS * 1_000_000,
        () -> answer.completeExceptionally(new IOException("no answer")));
    return answer;
  }
}
