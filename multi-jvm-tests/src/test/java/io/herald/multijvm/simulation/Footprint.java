package io.herald.multijvm.simulation;

import akka.actor.ActorCell;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeRuntime;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Everything that a simulated node uses: its files, its actors, the usage of its budgets, and the
 * size of each map and collection. Those are found by following references, so a new one is covered
 * without being listed anywhere.
 */
public final class Footprint {
  /** What may have grown when all topics are deleted. Add an item only with its bound. */
  private static final Pattern BOUNDED =
      Pattern.compile(
          String.join(
              "|",
              // Created once, on first use.
              "file [^/]+", // such as the mark of a restore
              "actor /system/[^/]+",
              "actor /system/herald.persistence.embedded-journal/[*]",
              "RouteTable.*|Operation.(parts|query).*",
              "ConfigOptions.values",
              "Pool.lines",
              "Converter.byId",
              // One entry for each shard or node.
              "Locator.queues|ShardHost.(shards|unrouted)|Shards.gateways|Shards.led|TopicLoader.led",
              "Nodes.members|Nodes.serving|Replica.(members|unreachable)",
              "BalancingRounds.*|PlacementRule.*",
              "ArchiveMonitor.others|RemoteWatch.incoming|DiskReserve.lowNanos",
              "Activity.leaders|NodeHealth.contacts|Latencies.roundTrips|LinkProbes.measurements",
              "Controller.(responding|warnings)|Reports.(all|needed|usedBytes)|ReplicaRestarter.restarts",
              "LocalReplicas.entriesAtStart|RaftBudget.listed|DiskIdentity.contactedBy.*",
              "DiskMonitor.(committed|deletedBytes)|DiskPoll.reports|ClusterLayout.groups|Group.replicas",
              // What the last shutdown or the last search for disk space has found.
              "CleanMark.*",
              "DiskKeeper.candidates",
              // Limited by a constant.
              "DataSettings.(own|agreed)",
              "Newest.(changes|rejections)", // of the audit log
              "QueryTime.debts", // repaid only when the next query arrives
              "file commit/.*|CommitFile.dirtyFiles",
              "file history/.*|MetricsHistory.writers.*|Sum.entries",
              "Discards.bursts.*|Discards.totals|Rejections.counters",
              "NodeArchive.suspects|Collector.reports",
              "Checkpoints.termStarts|History.rounds.*|Measurement.samples",
              "ProposalQueue.inFlight|Proposal.changes",
              // Limited by keptLogBytes. The census checks what they contain.
              "file raft/.*",
              // The indexes of objects that something other than this node has deleted.
              "IndexCache.ranges|budget cache|Pool.byOwner",
              // A publish limit outlives the route to its topic by an hour.
              "PublishTraffic.(topics|limited|releasedMillis)|FairShare.debtors"));

  private static final Map<String, List<Field>> FIELDS = new HashMap<>();

  private final Map<String, Long> sizes = new TreeMap<>();
  private final Map<String, Collection<?>> keys = new HashMap<>(); // of one map in each field

  /**
   * An object, and the field that refers to it; empty if that is not in one of Herald's classes.
   */
  private record Reference(Object target, String field) {}

  Footprint(NodeRuntime runtime, Path directory, List<Object> roots) {
    addBudgets(runtime);
    addFiles(directory);
    addObjects(roots);
  }

  /** Describes each item that is larger than it was before. */
  public List<String> growthSince(Footprint before) {
    List<String> grown = new ArrayList<>();
    sizes.forEach(
        (item, size) -> {
          long earlier = before.sizes.getOrDefault(item, 0L);
          if (size > earlier && !BOUNDED.matcher(item).matches()) {
            String example = keys.containsKey(item) ? " " + keys.get(item) : "";
            grown.add("%s (%d, was %d)%s".formatted(item, size, earlier, example));
          }
        });
    return grown;
  }

  private void add(String item, long size) {
    sizes.merge(item, size, Long::sum);
  }

  private void addBudgets(NodeRuntime runtime) {
    NodeRuntime caller = NodeRuntime.current();
    NodeRuntime.install(runtime);
    HeapBudget.all().forEach(each -> add("budget " + each.name(), Math.abs(each.bytes())));
    NodeRuntime.install(caller);
  }

  private void addFiles(Path directory) {
    try (Stream<Path> files = Files.walk(directory)) {
      files.skip(1).forEach(file -> add("file " + directory.relativize(file), 1));
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
  }

  private void addObjects(List<Object> roots) {
    Map<String, List<Object>> seen = new HashMap<>(); // by class, as identity hash codes are all 1
    Deque<Reference> queue = new ArrayDeque<>();
    roots.forEach(root -> queue.add(new Reference(root, "")));
    while (!queue.isEmpty()) {
      Reference next = queue.remove();
      Object target = next.target();
      if (target == null || !isFollowed(target)) {
        continue;
      }
      List<Object> same =
          seen.computeIfAbsent(target.getClass().getName(), any -> new ArrayList<>());
      if (!containsItself(same, target)) {
        same.add(target);
        visit(target, next.field(), queue);
      }
    }
  }

  private static boolean containsItself(List<Object> objects, Object wanted) {
    for (Object each : objects) {
      if (each == wanted) {
        return true;
      }
    }
    return false;
  }

  /** The simulation's own objects lead to the other nodes, and libraries to their caches. */
  private static boolean isFollowed(Object target) {
    String name = target.getClass().getName();
    if (target instanceof WeakHashMap) {
      return false; // its size depends on the garbage collector
    } else if (name.startsWith("io.herald.")) {
      return !name.startsWith("io.herald.multijvm.") && !name.contains(".Simulated");
    }
    return name.startsWith("akka.")
        || name.startsWith("scala.")
        || target instanceof Object[]
        || target instanceof Optional
        || target instanceof AtomicReference
        || target instanceof CompletableFuture
        || (name.startsWith("java.") && (target instanceof Map || target instanceof Collection));
  }

  private void visit(Object target, String field, Deque<Reference> queue) {
    if (target instanceof ActorCell actor && !actor.isTerminated()) {
      add(
          "actor " + actor.self().path().toStringWithoutAddress().replaceAll("[$0-9][^/]*", "*"),
          1);
    }
    if (!target.getClass().getModule().isNamed() && !(target instanceof Object[])) {
      for (Field each : fields(target.getClass())) {
        Class<?> owner = each.getDeclaringClass();
        boolean isOwn = owner.getName().startsWith("io.herald.") && !owner.isHidden();
        String name = isOwn ? owner.getSimpleName() + "." + each.getName() : "";
        queue.add(new Reference(read(each, target), name));
      }
      return;
    }
    List<Object> contents = new ArrayList<>();
    if (target instanceof Map<?, ?> map) {
      contents.addAll(map.keySet());
      contents.addAll(map.values());
      count(field, map.size());
      keys.put(field, map.keySet());
    } else if (target instanceof Collection<?> collection) {
      contents.addAll(collection);
      count(field, collection.size());
    } else if (target instanceof Object[] array) {
      contents.addAll(Arrays.asList(array));
      count(field, contents.stream().filter(Objects::nonNull).count());
    } else if (target instanceof Optional<?> optional) {
      optional.ifPresent(contents::add);
    } else if (target instanceof AtomicReference<?> atomic) {
      contents.add(atomic.get());
    } else if (target instanceof CompletableFuture<?> future) {
      count(field, future.getNumberOfDependents());
    }
    if (!field.equals("CommitFile.dirtyFiles")) { // it leads to logs that have been deleted
      String inner = field.isEmpty() ? "" : field + "[]";
      contents.forEach(each -> queue.add(new Reference(each, inner)));
    }
  }

  private void count(String field, long size) {
    if (!field.isEmpty()) {
      add(field, size);
    }
  }

  private static List<Field> fields(Class<?> type) {
    return FIELDS.computeIfAbsent(
        type.getName(),
        name -> {
          List<Field> fields = new ArrayList<>();
          for (Class<?> each = type; each != null; each = each.getSuperclass()) {
            for (Field field : each.getDeclaredFields()) {
              if (!Modifier.isStatic(field.getModifiers())
                  && !field.getType().isPrimitive()
                  && !each.getModule().isNamed()) {
                field.setAccessible(true);
                fields.add(field);
              }
            }
          }
          return fields;
        });
  }

  /** The values of all {@link NodeRuntime.Local}s. */
  static Collection<?> singletons(NodeRuntime runtime) {
    return ((Map<?, ?>) read(fields(NodeRuntime.class).get(0), runtime)).values();
  }

  private static Object read(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException unexpected) {
      throw new IllegalStateException(unexpected);
    }
  }
}
