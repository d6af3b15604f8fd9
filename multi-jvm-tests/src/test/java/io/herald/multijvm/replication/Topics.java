package io.herald.multijvm.replication;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.multijvm.replication.Ledger.Change;
import io.herald.multijvm.replication.Ledger.Log;
import io.herald.persistence.journal.Compressor;
import io.herald.persistence.journal.SimulatedLogs;
import io.herald.persistence.journal.SimulatedLogs.Content;
import io.herald.persistence.replicated.membership.ClusterMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Uses a node's store as its topics would. Each log has a writer on its group's leader, which reads
 * the log and then makes one change at a time. A writer relies on the store to fence it.
 */
final class Topics implements Leadership.Listener, Compressor.Policy {
  /** A segment with this many events is sealed, and is then only compressed and purged. */
  private static final int SEALED_EVENTS = 12;

  private final StoreCluster cluster;
  private final StoreNode node;
  private final SplittableRandom random;
  private final Map<Integer, LeaderEpoch> epochs = new HashMap<>();
  private final Map<Log, Writer> writers = new HashMap<>();

  Topics(StoreCluster cluster, StoreNode node) {
    this.cluster = cluster;
    this.node = node;
    this.random = cluster.simulation.random();
  }

  @Override
  public void elected(int shard, LeaderEpoch epoch) {
    cluster.check(epochs.put(shard, epoch) == null, "group %d is elected twice", shard);
    if (epoch.recoveredMillis() > 0) {
      cluster.count("leader of a recovered group");
    }
    cluster.ledger.logs.stream().filter(log -> shardOf(log) == shard).forEach(this::use);
  }

  @Override
  public CompletionStage<Done> resigned(int shard) {
    var stopped = new CompletableFuture<Done>();
    node.host.after(
        cluster.simulation.oneOf(0, 5, 300) * 1_000_000L,
        () -> {
          epochs.remove(shard);
          writers.values().removeIf(writer -> writer.shard == shard);
          stopped.complete(Done.getInstance());
        });
    return stopped;
  }

  @Override
  public void leaderChanged(int shard) {
    // Only routing depends on this.
  }

  private int shardOf(Log log) {
    return node.service.leadership().shardOf(TopicOrPartition.of(log.id));
  }

  /** Changes a log if this node leads it, and no change is in progress. */
  void use(Log log) {
    if (cluster.isWriting && !epochs.isEmpty() && epochs.containsKey(shardOf(log))) {
      writers.computeIfAbsent(log, Writer::new);
    }
    Writer writer = writers.get(log);
    if (cluster.isWriting && writer != null && !writer.isBusy) {
      writer.isBusy = true;
      node.host.after(cluster.simulation.delay(1000), writer::run);
    }
  }

  /** Reads the local replica of a log, which finds any damage. */
  void read(Log log) {
    node.host.after(
        0,
        () -> {
          try {
            var unused = SimulatedLogs.read(node.store, log.id);
          } catch (IOException damaged) {
            cluster.count("read of a damaged log");
          }
        });
  }

  private final class Writer {
    final Log log;
    final int shard;
    final LeaderEpoch epoch;
    Content content; // null if it must be read
    boolean isBusy;

    Writer(Log log) {
      this.log = log;
      this.shard = shardOf(log);
      this.epoch = epochs.get(shard);
    }

    void run() {
      if (content == null || random.nextInt(20) == 0) {
        try {
          content = null;
          node.host.await(epoch.awaitWrites().toCompletableFuture());
          content = SimulatedLogs.read(node.store, log.id);
        } catch (IOException damaged) {
          isBusy = false;
          return;
        }
      }
      if (writers.get(log) == this) {
        propose(next(cluster.nextSerial()));
      }
    }

    void propose(Change change) {
      cluster.ledger.onProposed(change, ClusterMap.Group.term(epoch.epoch()));
      var unused =
          node.service
              .replicate(log.id, change.bytes().duplicate())
              .whenComplete(
                  (done, failure) -> {
                    isBusy = false;
                    content = failure == null ? change.after() : null;
                    if (failure == null) {
                      cluster.ledger.onAcknowledged(change);
                    }
                  });
    }

    Change next(long serial) {
      long highest = content.highest();
      long deletedTo = content.deletedTo();
      long snapshot = content.snapshot();
      var events = new TreeMap<>(content.events());
      int dice = highest == 0 ? 99 : random.nextInt(100);
      ByteBuffer bytes;
      if (dice < (isSealed(log.id, highest) ? 25 : log.id.matches("(cursor|topic).*") ? 10 : 0)) {
        return new Change(log, serial, content, Content.EMPTY, SimulatedLogs.purge(log.id));
      } else if (isSealed(log.id, highest) || dice < 8) {
        bytes = SimulatedLogs.deleteSnapshotsBefore(log.id, snapshot);
      } else if (dice < 20 && events.getOrDefault(highest, 0L) > snapshot) { // one state per event
        snapshot = serial;
        bytes = SimulatedLogs.saveSnapshot(log.id, highest, serial);
      } else if (dice < 35 && !reads(log.id)) { // only what the snapshot covers
        long covered = events.values().stream().filter(each -> each < content.snapshot()).count();
        deletedTo += random.nextLong(covered + 1);
        events.headMap(deletedTo, true).clear();
        bytes = SimulatedLogs.deleteEvents(log.id, deletedTo);
      } else {
        int count = random.nextInt(1, 4);
        bytes = SimulatedLogs.append(log.id, highest + 1, count, serial, random.nextInt(1500));
        for (int n = 0; n < count; n++) {
          events.put(++highest, serial);
        }
      }
      return new Change(
          log, serial, content, new Content(highest, deletedTo, events, snapshot), bytes);
    }
  }

  private boolean isSealed(String id, long highest) {
    return reads(id) && highest >= SEALED_EVENTS;
  }

  @Override
  public boolean reads(String id) {
    return id.startsWith("segment|");
  }

  @Override
  public List<String> changed(String id) {
    return isSealed(id, node.store.highestSequenceNrs().getOrDefault(id, 0L))
        ? List.of(id)
        : List.of();
  }

  @Override
  public boolean isEnabled(String id) {
    return cluster.compresses;
  }
}
