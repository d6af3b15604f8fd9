package io.herald.tools.pipe;

import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Collects evidence that an ambiguous error is about its item. An item gets a strike when three
 * things happen in sequence: it fails, its target accepts another item, and it fails again.
 * Overlapping writes prove nothing, because an outage may have begun between them. Thread-safe.
 */
final class Suspects {
  private final Function<Item, String> targetOf;
  private final IdentityHashMap<Item, Suspect> suspects = new IdentityHashMap<>();
  private final Map<String, Target> targets = new HashMap<>(); // only those that have suspects
  private long writes;

  private static final class Target {
    private int suspectCount;
    private long newestAcceptedWrite;
  }

  private static final class Suspect {
    private final Target target;
    private long writesBeforeFailure;
    private boolean wasOvertakenAtWrite;
    private int strikes;

    Suspect(Target target, long writesBeforeFailure) {
      this.target = target;
      this.writesBeforeFailure = writesBeforeFailure;
    }

    boolean isOvertaken() {
      return target.newestAcceptedWrite > writesBeforeFailure;
    }
  }

  Suspects(Function<Item, String> targetOf) {
    this.targetOf = targetOf;
  }

  /** Returns the number of the write. */
  synchronized long writeStarted(List<Item> items) {
    if (!suspects.isEmpty()) {
      for (Item item : items) {
        Suspect suspect = suspects.get(item);
        if (suspect != null) {
          suspect.wasOvertakenAtWrite = suspect.isOvertaken();
        }
      }
    }
    return ++writes;
  }

  /** Records a failure; returns the item's strikes. */
  synchronized int failed(Item item) {
    Suspect suspect = suspects.computeIfAbsent(item, this::newSuspect);
    if (suspect.wasOvertakenAtWrite) {
      suspect.wasOvertakenAtWrite = false;
      suspect.writesBeforeFailure = writes;
      suspect.strikes++;
    }
    return suspect.strikes;
  }

  synchronized int strikes(Item item) {
    Suspect suspect = suspects.get(item);
    return suspect == null ? 0 : suspect.strikes;
  }

  private Suspect newSuspect(Item item) {
    Target target = targets.computeIfAbsent(targetOf.apply(item), any -> new Target());
    target.suspectCount++;
    return new Suspect(target, writes);
  }

  synchronized void accepted(List<Item> items, long write) {
    for (int i = 0; i < items.size() && !suspects.isEmpty(); i++) {
      Target target = targets.get(targetOf.apply(items.get(i)));
      if (target != null) {
        target.newestAcceptedWrite = Math.max(target.newestAcceptedWrite, write);
        forget(items.get(i));
      }
    }
  }

  /**
   * Whether the item's target has accepted a write that started after the item's last strike, or
   * its first failure.
   */
  synchronized boolean isOvertaken(Item item) {
    Suspect suspect = suspects.get(item);
    return suspect != null && suspect.isOvertaken();
  }

  synchronized void forget(Item item) {
    Suspect suspect = suspects.remove(item);
    if (suspect != null && --suspect.target.suspectCount == 0) {
      targets.remove(targetOf.apply(item));
    }
  }
}
