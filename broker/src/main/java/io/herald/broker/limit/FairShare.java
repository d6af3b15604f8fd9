package io.herald.broker.limit;

import java.util.HashSet;
import java.util.Set;

/**
 * Divides one limit equally among the publishers that wait for it, whatever the size of their
 * publishes (start-time fair queuing). Each publisher has a position: how much of the limit it has
 * used, in milliseconds. The floor is the lowest position of a waiting publisher, and a publisher's
 * distance from it determines how full the bucket must be:
 *
 * <pre>
 *   below the floor      not empty     quiet publishers, for which half of the burst is kept
 *   within a round       half full     the waiting publishers whose turn it is
 *   further ahead        nearly full   only what the others have left unused
 * </pre>
 *
 * <p>Publishers ask again while they wait, so one that has disconnected just drops out.
 */
final class FairShare {
  /** How long a publisher counts as waiting; several times the interval at which it asks. */
  private static final long WAITING_MILLIS = 400;

  /** The part of the limit that all waiting publishers together may use in one round. */
  private static final double ROUND_MILLIS = 400;

  private static final long UPDATE_MILLIS = 10;
  private static final double IN_TURN_LEVEL = 0.5;
  private static final double AHEAD_LEVEL = 0.95;

  /** The state of one publisher. */
  static final class Turn {
    private double position;
    private long waitedMillis;
  }

  private final Set<Turn> waiting = new HashSet<>();
  private double floor;
  private double quantum = ROUND_MILLIS;
  private long updatedMillis;

  /**
   * How full the bucket must be (0 to 1) for this publisher's next publish.
   *
   * @param isQuiet whether the publisher may be preferred if it has used less than the others
   */
  double levelFor(Turn turn, boolean isQuiet, long now) {
    if (!waiting.isEmpty() && now - updatedMillis >= UPDATE_MILLIS) {
      update(now);
    }
    if (waiting.isEmpty()) {
      turn.position = floor - quantum; // usage counts only while publishers compete
      return 0;
    }
    turn.position = Math.max(turn.position, floor - quantum);
    if (turn.position < floor && isQuiet) {
      return 0;
    }
    return turn.position < floor + quantum ? IN_TURN_LEVEL : AHEAD_LEVEL;
  }

  private void update(long now) {
    updatedMillis = now;
    waiting.removeIf(turn -> now - turn.waitedMillis > WAITING_MILLIS);
    floor = Math.max(floor, waiting.stream().mapToDouble(turn -> turn.position).min().orElse(0));
    quantum = ROUND_MILLIS / Math.max(1, waiting.size());
  }

  void used(Turn turn, double millis) {
    turn.position += millis;
  }

  void waits(Turn turn, long now) {
    turn.waitedMillis = now;
    if (waiting.add(turn)) {
      turn.position = Math.max(turn.position, floor);
    }
  }
}
