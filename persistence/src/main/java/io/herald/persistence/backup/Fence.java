package io.herald.persistence.backup;

import io.herald.persistence.backup.ContinuousBackup.FreezeState;
import io.herald.persistence.backup.ContinuousBackup.Listener;
import io.herald.persistence.backup.ContinuousBackup.Site;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Freezes a site once its standby has been promoted. It runs beside the points and needs none of
 * them, because a site that is partly down cannot be backed up, and may still accept publishes.
 */
final class Fence {
  private static final Duration POLL_MIN = Duration.ofMillis(200);
  private static final Duration POLL_MAX = Duration.ofSeconds(5);

  private final Destination destination;
  private final Site site;
  private final Listener listener;
  private final Duration poll;
  private boolean hasAnnounced;
  private volatile FreezeState state; // null until it has seen a promotion

  Fence(Destination destination, Site site, Duration interval, Listener listener) {
    this.destination = destination;
    this.site = site;
    this.listener = listener;
    this.poll = Collections.max(List.of(POLL_MIN, Collections.min(List.of(POLL_MAX, interval))));
  }

  boolean is(FreezeState wanted) {
    return state == wanted;
  }

  boolean hasSeenPromotion() {
    return state != null;
  }

  /** Blocks. It keeps asking a frozen site, in order to notice an operator's unfreeze. */
  void watch(StopRequest end) {
    Optional<Destination.Promotion> promotion = Optional.empty();
    String superseded = null;
    do {
      try {
        promotion = promotion.isPresent() ? promotion : destination.promotion();
        if (promotion.isPresent()) {
          superseded = superseded == null ? destination.site() : superseded;
          freeze(superseded, promotion.get());
        }
      } catch (IOException failure) {
        if (promotion.isPresent()) { // otherwise, the next point reports the destination's failure
          listener.freezeFailed(failure);
        }
      }
    } while (state != FreezeState.OVERRULED
        && !end.await(state == FreezeState.PENDING ? POLL_MIN : poll));
  }

  private void freeze(String superseded, Destination.Promotion promotion) throws IOException {
    state = state == null ? FreezeState.PENDING : state;
    state = site.freeze(superseded, Math.max(1, promotion.id() >>> 1));
    if (!hasAnnounced && state != FreezeState.OVERRULED) {
      hasAnnounced = true;
      listener.freezing();
    }
  }
}
