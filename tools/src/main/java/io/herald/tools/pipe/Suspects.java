package io.herald.tools.pipe;

import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Decides whether a {@link Fault#SUSPECT} error is about its item. It is if three things happen in
 * sequence: the item fails, its target accepts another item, and the item fails again. Overlapping
 * writes prove nothing, because an outage may have begun between them. Thread-safe.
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
    private final long writesBeforeFailure;
    private boolean isLastAttempt;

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
          suspect.isLastAttempt = suspect.isOvertaken();
        }
      }
    }
    return ++writes;
  }

  /** Records a failure; returns whether it is known to be about the item. */
  synchronized boolean failed(Item item) {
    return suspects.computeIfAbsent(item, this::newSuspect).isLastAttempt;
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

  /** Whether the item's target has accepted a write that started after the item first failed. */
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
