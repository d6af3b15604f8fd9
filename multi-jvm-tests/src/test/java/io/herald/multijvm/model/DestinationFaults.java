package io.herald.multijvm.model;

import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * The lasting faults of a backup's destination. The step {@code fail-destination} has these
 * options:
 *
 * <pre>
 * free    it is full except for so many bytes. As in a directory, replacing an object needs space
 * hang    requests are not answered for so many milliseconds
 * lose    an object under this prefix vanishes
 * </pre>
 */
final class DestinationFaults {
  private final Simulation simulation = Host.running().simulation();
  private final Tally situations;
  private final NavigableMap<String, byte[]> objects;
  private final Map<String, byte[]> lost = new HashMap<>();
  private long capacity = Long.MAX_VALUE;
  private long hangsUntilNanos;

  DestinationFaults(Tally situations, NavigableMap<String, byte[]> objects) {
    this.situations = situations;
    this.objects = objects;
  }

  void inject(Step step) {
    if (step.options().containsKey("free") && isFull()) {
      return; // a second limit could take the space of a reserve that has been released
    } else if (step.options().containsKey("free")) {
      capacity =
          objects.containsKey("state/reserve") ? usedBytes() + step.number("free", 0) : capacity;
    } else if (step.options().containsKey("hang")) {
      hangsUntilNanos = simulation.nanos() + TimeUnit.MILLISECONDS.toNanos(step.number("hang", 0));
    } else {
      List<String> keys =
          objects.keySet().stream().filter(key -> key.startsWith(step.text("lose"))).toList();
      if (!keys.isEmpty()) {
        String key = keys.get(simulation.random().nextInt(keys.size()));
        lost.put(key, objects.remove(key));
      }
    }
  }

  private long usedBytes() {
    return objects.values().stream().mapToLong(object -> object.length).sum();
  }

  boolean isFull() {
    return capacity != Long.MAX_VALUE;
  }

  boolean hasRoom(int bytes) {
    boolean hasRoom = !isFull() || usedBytes() + bytes <= capacity;
    situations.count("full destination", !hasRoom);
    return hasRoom;
  }

  /** How long a request that is sent now hangs. */
  long hangNanos() {
    long nanos = Math.max(0, hangsUntilNanos - simulation.nanos());
    situations.count("hanging destination", nanos > 0);
    return nanos;
  }

  boolean hasLostObjects() {
    return !lost.isEmpty();
  }

  /** The objects as if none had vanished. */
  Map<String, byte[]> withLost() {
    Map<String, byte[]> all = new TreeMap<>(lost);
    all.putAll(objects);
    return all;
  }

  /** Puts the lost objects back. */
  void undoLosses() {
    objects.putAll(lost);
    lost.clear();
  }

  void grow() {
    capacity = Long.MAX_VALUE;
  }
}
