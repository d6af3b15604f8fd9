package io.herald.tools.pipe;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Queues the items of each {@link Output#target} that has failed, in order, until it accepts them
 * again. The inputs limit their unacknowledged items, and thus these queues. Thread-safe.
 */
final class BlockedTargets {
  private final Function<Item, String> targetOf;
  private final Map<String, Backlog> backlogs = new ConcurrentHashMap<>();

  private static final class Backlog {
    private final ArrayDeque<Item> waiting = new ArrayDeque<>();

    /** The batch that is being retried, and those of its items that have failed again. */
    private final Set<Item> retried = Collections.newSetFromMap(new IdentityHashMap<>());

    private final List<Item> failedAgain = new ArrayList<>();

    /** The topics whose items another target has accepted since this one failed. */
    private final Set<String> sharedTopics = new HashSet<>();

    void add(Item item) {
      (retried.contains(item) ? failedAgain : waiting).add(item);
    }
  }

  BlockedTargets(Function<Item, String> targetOf) {
    this.targetOf = targetOf;
  }

  /** Queues a failed item; returns true if its target was not blocked before. */
  synchronized boolean block(String target, Item item) {
    boolean isNew = !backlogs.containsKey(target);
    backlogs.computeIfAbsent(target, any -> new Backlog()).add(item);
    return isNew;
  }

  /** Queues the items of blocked targets, and returns those that may be written now. */
  List<Item> admit(List<Item> items) {
    if (backlogs.isEmpty()) {
      return items;
    }
    List<Item> admitted = new ArrayList<>(items.size());
    synchronized (this) {
      for (Item item : items) {
        Backlog backlog = backlogs.get(targetOf.apply(item));
        if (backlog == null || (backlog.retried.contains(item) && backlog.failedAgain.isEmpty())) {
          admitted.add(item);
        } else {
          backlog.add(item);
        }
      }
    }
    return admitted;
  }

  void accepted(List<Item> items) {
    if (backlogs.isEmpty()) {
      return;
    }
    Set<String> topics = new HashSet<>();
    synchronized (this) {
      for (Item item : items) {
        if (!backlogs.containsKey(targetOf.apply(item))) {
          topics.add(item.topic());
        }
      }
      backlogs.values().forEach(backlog -> backlog.sharedTopics.addAll(topics));
    }
  }

  /** Takes the oldest items for a retry. If there are none, the target is no longer blocked. */
  synchronized List<Item> beginRetry(String target, int countMax, long bytesMax) {
    Backlog backlog = backlogs.get(target);
    List<Item> batch = new ArrayList<>();
    long bytes = 0;
    while (!backlog.waiting.isEmpty() && batch.size() < countMax && bytes < bytesMax) {
      Item item = backlog.waiting.remove();
      batch.add(item);
      bytes += item.body().length;
    }
    backlog.retried.addAll(batch);
    if (batch.isEmpty()) {
      backlogs.remove(target);
    }
    return batch;
  }

  /** Puts the items that failed again back at the front, and returns their number. */
  synchronized int endRetry(String target) {
    Backlog backlog = backlogs.get(target);
    int count = backlog.failedAgain.size();
    for (int i = count - 1; i >= 0; i--) {
      backlog.waiting.addFirst(backlog.failedAgain.get(i));
    }
    backlog.failedAgain.clear();
    backlog.retried.clear();
    return count;
  }

  /** Offers each waiting item to {@code taker}, and removes those that it takes. */
  synchronized void release(String target, Predicate<Item> taker) {
    backlogs.get(target).waiting.removeIf(taker);
  }

  /** Like {@link #release}, for the items whose topic also has items for a working target. */
  synchronized void releaseShared(String target, Predicate<Item> taker) {
    Set<String> topics = backlogs.get(target).sharedTopics;
    release(target, item -> topics.contains(item.topic()) && taker.test(item));
  }
}
