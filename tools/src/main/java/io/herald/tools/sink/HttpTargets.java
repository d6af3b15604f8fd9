package io.herald.tools.sink;

import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Chooses among addresses. A failed one is skipped with a backoff of 30 s to 15 minutes. If all
 * have failed, all are tried, except those that have asked for a pause.
 */
final class HttpTargets {
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofSeconds(30), Duration.ofMinutes(15));

  /** How often "epsilon-greedy" picks a random address, to detect that a slow one has recovered. */
  private static final double EXPLORED = 0.1;

  private static final double WEIGHT_OF_NEWEST = 0.1;

  private final List<Target> targets;
  private final boolean prefersFast;
  private long turn; // guarded by this

  HttpTargets(List<String> addresses, boolean prefersFast) {
    this.targets = addresses.stream().map(Target::new).toList();
    this.prefersFast = prefersFast;
  }

  /** An address and its recent health and latency. */
  static final class Target {
    private final String address;
    private boolean isResting;
    private boolean hasJustAccepted;
    private boolean hasJustRefused;
    private int retries;
    private long restsUntil;
    private long throttledAt;
    private long throttleNanos;
    private double averageNanos = 1;

    private Target(String address) {
      this.address = address;
    }

    String address() {
      return address;
    }
  }

  List<Target> all() {
    return targets;
  }

  /**
   * The next target to use, which is throttled only if all are.
   *
   * @param now a {@link System#nanoTime} value
   */
  synchronized Target next(long now) {
    List<Target> allowed = targets.stream().filter(each -> !isThrottled(each, now)).toList();
    if (allowed.isEmpty()) {
      return targets.get(0);
    }
    List<Target> awake =
        allowed.stream().filter(each -> !each.isResting || now - each.restsUntil >= 0).toList();
    if (awake.isEmpty()) {
      allowed.forEach(each -> each.isResting = false);
      awake = allowed;
    }
    ThreadLocalRandom random = ThreadLocalRandom.current();
    Target chosen =
        prefersFast && random.nextDouble() > EXPLORED
            ? fast(awake, random.nextDouble())
            : awake.get(Math.floorMod(turn++, awake.size()));
    if (chosen.isResting) { // probe it with a single request
      chosen.restsUntil = now + BACKOFF.delay(++chosen.retries).toNanos();
    }
    return chosen;
  }

  /** Chooses a target; faster ones are chosen more often. */
  private static Target fast(List<Target> awake, double random) {
    double left = random * awake.stream().mapToDouble(each -> 1 / each.averageNanos).sum();
    for (Target target : awake) {
      left -= 1 / target.averageNanos;
      if (left <= 0) {
        return target;
      }
    }
    return awake.get(0);
  }

  /** Keeps requests from the target for this long, unless it has already asked for longer. */
  synchronized void throttle(Target target, Duration delay, long now) {
    if (delay.toNanos() > throttleLeft(target, now)) {
      target.throttledAt = now;
      target.throttleNanos = delay.toNanos();
    }
  }

  synchronized boolean isThrottled(Target target, long now) {
    return throttleLeft(target, now) > 0;
  }

  /** The time until at least one target is not throttled. */
  synchronized Duration shortestThrottle(long now) {
    return Duration.ofNanos(
        targets.stream().mapToLong(each -> throttleLeft(each, now)).min().orElse(0));
  }

  private static long throttleLeft(Target target, long now) {
    return target.throttleNanos == 0
        ? 0
        : Math.max(0, target.throttleNanos - (now - target.throttledAt));
  }

  synchronized void accepted(Target target) {
    target.hasJustAccepted = true;
    target.hasJustRefused = false;
  }

  /** Records a bad request. Returns whether the target keeps refusing while another accepts. */
  synchronized boolean refusedAlone(Target target) {
    boolean isRepeated = target.hasJustRefused;
    target.hasJustAccepted = false;
    target.hasJustRefused = true;
    return isRepeated && targets.stream().anyMatch(other -> other.hasJustAccepted);
  }

  synchronized void succeeded(Target target, long nanos) {
    target.isResting = false;
    target.averageNanos += WEIGHT_OF_NEWEST * (nanos - target.averageNanos);
  }

  synchronized void failed(Target target, long now) {
    if (!target.isResting) {
      target.isResting = true;
      target.retries = 0;
      target.restsUntil = now + BACKOFF.delay(0).toNanos();
    }
  }
}
