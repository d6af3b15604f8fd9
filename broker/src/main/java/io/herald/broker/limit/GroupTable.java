package io.herald.broker.limit;

import io.herald.cluster.runtime.HeapBudget;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The rate limit state of one topic, per publisher name or header value. Clients choose these
 * names, so the table is bounded. When it is full, a new name may evict only an entry that has been
 * idle for a minute, or that was never used after its first second. A flood of new names therefore
 * cannot evict active entries.
 */
final class GroupTable {
  static final int GROUPS_MAX = 10_000;

  /** How long after its first use a publisher name or header value counts as new. */
  static final long NEW_MILLIS = 1_000;

  private static final long REPLACEABLE_MILLIS = 60_000;
  private static final long FORGOTTEN_MILLIS = 600_000;

  /** Longer names are truncated, as client IDs are. At worst, two names then share one limit. */
  private static final int NAME_CHARS_MAX = 128;

  /** The heap that a group and its map entry use, without the characters of its name. */
  private static final int GROUP_BYTES = 512;

  private final Rate limit;
  private final HeapBudget budget;
  private final Map<String, Group> fresh = new LinkedHashMap<>(); // oldest first
  private final Map<String, Group> established = new LinkedHashMap<>(16, 0.75f, true); // LRU order

  GroupTable(Rate limit, HeapBudget budget) {
    this.limit = limit;
    this.budget = budget;
  }

  static String shortened(String name) {
    return name.length() > NAME_CHARS_MAX ? name.substring(0, NAME_CHARS_MAX) : name;
  }

  static boolean isNew(Group group, long now) {
    return group == null || now - group.createdMillis < NEW_MILLIS;
  }

  /** Finds or adds the token buckets for a name; null if the table has no room for it. */
  Group use(String name, long now) {
    Group group = established.get(name);
    if (group == null) {
      group = fresh.get(name);
      if (group == null) {
        return add(name, now);
      } else if (!isNew(group, now)) {
        established.put(name, fresh.remove(name));
      }
    }
    group.seenMillis = now;
    return group;
  }

  private Group add(String name, long now) {
    while (size() >= GROUPS_MAX || !budget.tryTake(heapBytes(name))) {
      if (!removeFirst(established, now - REPLACEABLE_MILLIS) && !removeFirst(fresh, now)) {
        return null;
      }
    }
    Group group = new Group(name, limit, PublishLimiter.BURST_MILLIS, now);
    fresh.put(name, group);
    return group;
  }

  private boolean removeFirst(Map<String, Group> groups, long idleSince) {
    Iterator<Group> all = groups.values().iterator();
    Group first = all.hasNext() ? all.next() : null;
    if (first == null || first.seenMillis > idleSince) {
      return false;
    }
    all.remove();
    budget.add(-heapBytes(first.name));
    return true;
  }

  /** Removes the groups that have been idle for ten minutes. */
  void sweep(long now) {
    while (removeFirst(established, now - FORGOTTEN_MILLIS)
        || removeFirst(fresh, now - FORGOTTEN_MILLIS)) {}
  }

  void clear() {
    while (removeFirst(established, Long.MAX_VALUE) || removeFirst(fresh, Long.MAX_VALUE)) {}
  }

  int size() {
    return fresh.size() + established.size();
  }

  Stream<Group> groups() {
    return Stream.concat(established.values().stream(), fresh.values().stream());
  }

  private static long heapBytes(String name) {
    return GROUP_BYTES + 2L * name.length();
  }
}
