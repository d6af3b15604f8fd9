package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeRuntime;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/**
 * Serves the points of a node's store. After a follower's point, it keeps the capture for a while,
 * so that the next point needs no list of positions and examines only the logs that have changed.
 * Thread-safe.
 */
public final class Backups {
  /** How long a capture waits for its follower. Remote parts wait twice as long. */
  public static final Duration IDLE_MAX = Duration.ofMinutes(5);

  /** Each idle capture takes about 300 bytes per log. */
  private static final int IDLE_CAPTURES_MAX = 4;

  private final BackupSource source;
  private final Site site;
  private final Executor releases = NodeRuntime.current().pool("herald-backup-release", 1);
  private final Map<Long, Idle> idle = new LinkedHashMap<>(); // by last point; guarded by this

  /** The node or cluster that owns the store. */
  public interface Site {
    String id();

    /** An ID of the current freeze if it is complete on all nodes; otherwise empty. Blocks. */
    OptionalLong completedFreeze();
  }

  private record Idle(Capture capture, Future<?> expiry) {}

  public Backups(BackupSource source, Site site) {
    this.source = source;
    this.site = site;
  }

  /**
   * A whole point, which is taken as it is read. The caller must close it.
   *
   * @param topics empty for all
   * @throws IllegalStateException with a message for the operator if the store is unavailable
   */
  public InputStream open(Collection<String> topics) {
    source.checkIsAvailable();
    var capture = new Capture(source, List.copyOf(topics));
    return new Backup(
        () -> capture, source, site.id(), site::completedFreeze, (id, done) -> done.release());
  }

  /**
   * Like {@link #open}, but with only what a follower lacks.
   *
   * @param previous the ID of a point whose positions the follower has
   * @param positions the positions that differ from that point's; without one, all of them
   * @return empty if this node no longer knows that point
   */
  public Optional<InputStream> follow(OptionalLong previous, List<Position> positions) {
    source.checkIsAvailable();
    if (previous.isPresent() && !isIdle(previous.getAsLong())) {
      return Optional.empty();
    }
    // A stream that is never read is not closed either, so it must not own the capture yet.
    Supplier<Capture> capture =
        () -> {
          Capture found =
              previous.isEmpty()
                  ? new Capture(source, List.of())
                  : take(previous.getAsLong())
                      .orElseThrow(
                          () -> new IllegalStateException("the previous point has expired"));
          found.know(positions);
          return found;
        };
    return Optional.of(new Backup(capture, source, site.id(), site::completedFreeze, this::keep));
  }

  private synchronized boolean isIdle(long point) {
    return idle.containsKey(point);
  }

  private synchronized Optional<Capture> take(long point) {
    Optional<Idle> found = Optional.ofNullable(idle.remove(point));
    found.ifPresent(its -> its.expiry().cancel(false));
    return found.map(Idle::capture);
  }

  private synchronized void keep(long point, Capture capture) {
    Future<?> expiry = NodeRuntime.current().schedule(IDLE_MAX.toNanos(), () -> release(point));
    idle.put(point, new Idle(capture, expiry));
    if (idle.size() > IDLE_CAPTURES_MAX) {
      release(new ArrayList<>(idle.keySet()).get(0));
    }
  }

  private void release(long point) {
    take(point).ifPresent(capture -> releases.execute(capture::release));
  }
}
