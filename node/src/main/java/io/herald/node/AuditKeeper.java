package io.herald.node;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.Behaviors;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.RecentAudit;
import io.herald.http.route.RecentAudit.Content;
import io.herald.http.route.RecentAudit.Copy;
import io.herald.http.route.RecentAudit.Entry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a node's {@link RecentAudit} outlast the node. A file has the entries after a restart, and
 * the other nodes have copies while this one is down. Neither delays a request, so a crash can lose
 * the entries of its last moment; the log is the complete record. Thread-safe.
 */
final class AuditKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(AuditKeeper.class);

  private static final String FILE = "audit.json";
  private static final String NAME = "herald-audit";

  /** Limits how often the file is rewritten while a script makes thousands of changes. */
  private static final Duration FLUSH_DELAY = Duration.ofMillis(250);

  /** Keeps a message below 100 KB. */
  private static final int ENTRIES_PER_MESSAGE = 25;

  /**
   * New entries of a node, oldest first.
   *
   * @param node its HTTP address
   */
  record AuditCopy(String node, List<Entry> entries) implements NodeMessage {}

  private final ActorSystem<?> system;
  private final Membership cluster;
  private final boolean isStoreShared;
  private final Path file;
  private final RecentAudit recent;
  private final BlockingQueue<Entry> unsent = new LinkedBlockingQueue<>(RecentAudit.ENTRIES_MAX);
  private final AtomicBoolean isUnsaved = new AtomicBoolean();
  private final AtomicBoolean isScheduled = new AtomicBoolean();
  private boolean isClosed;
  private boolean hasWarned;

  private AuditKeeper(ActorSystem<?> system, Settings settings, Membership cluster) {
    this.system = system;
    this.cluster = cluster;
    this.isStoreShared = settings.store().store().isShared();
    this.file = settings.node().dataPath().resolve(FILE);
    this.recent = RecentAudit.of(system);
  }

  /** Loads the stored entries. Call it once, before the ports open. */
  static AuditKeeper start(ActorSystem<?> system, Settings settings, Membership cluster) {
    AuditKeeper keeper = new AuditKeeper(system, settings, cluster);
    keeper.load();
    keeper.recent.onEntry(keeper::onEntry);
    system.systemActorOf(
        NodeActors.supervised(
            Behaviors.<AuditCopy>receiveMessage(
                copy -> {
                  keeper.onCopy(copy);
                  return Behaviors.same();
                })),
        NAME,
        DispatcherSelector.blocking());
    CoordinatedShutdown.get(system) // the last entry may be the one that has stopped this node
        .addTask(
            CoordinatedShutdown.PhaseServiceUnbind(),
            NAME,
            () -> {
              keeper.send();
              return CompletableFuture.completedFuture(Done.getInstance());
            });
    return keeper;
  }

  private void load() {
    try {
      if (FileStatus.exists(file)) {
        recent.restore(
            HeraldJson.MAPPER
                .readerFor(Content.class)
                .with(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                .<Content>readValue(FileFormat.readJson(file)));
      }
    } catch (IOException | RuntimeException damaged) {
      LOG.warn(
          "Cannot read {}, so /audit omits the earlier entries; they are in the log: {}",
          file,
          damaged.getMessage());
    }
  }

  private void onEntry(Entry entry) {
    while (!unsent.offer(entry)) {
      unsent.poll();
    }
    scheduleFlush();
  }

  private void onCopy(AuditCopy copy) {
    copy.entries().forEach(entry -> recent.add(new Copy(copy.node(), entry)));
    scheduleFlush();
  }

  private void scheduleFlush() {
    isUnsaved.set(true);
    if (isScheduled.compareAndSet(false, true)) {
      try {
        var executor = system.dispatchers().lookup(DispatcherSelector.blocking());
        system.scheduler().scheduleOnce(FLUSH_DELAY, this::flush, executor);
      } catch (IllegalStateException terminated) {
        // The node is stopping, and close() saves the entries.
      }
    }
  }

  private void flush() {
    isScheduled.set(false);
    send();
    save();
  }

  private void send() {
    List<Entry> entries = new ArrayList<>();
    unsent.drainTo(entries);
    if (entries.isEmpty() || cluster.reachable().isEmpty()) {
      return;
    }
    ClusterView.Member self = cluster.self();
    for (ClusterView.Member member : cluster.members()) {
      // Independent nodes do not agree on a format, so another release may not know the message.
      if (member.isReachable()
          && !member.endpoint().equals(self.endpoint())
          && (isStoreShared || member.version().equals(self.version()))) {
        send(Endpoint.parse(member.endpoint()), self.profile().http(), entries);
      }
    }
  }

  private void send(Endpoint receiver, String self, List<Entry> entries) {
    String address = NodeActors.address(system.address(), receiver).toString();
    for (int from = 0; from < entries.size(); from += ENTRIES_PER_MESSAGE) {
      List<Entry> part =
          entries.subList(from, Math.min(entries.size(), from + ENTRIES_PER_MESSAGE));
      NodeActors.on(system, address, NAME).tell(new AuditCopy(self, List.copyOf(part)));
    }
  }

  private synchronized void save() {
    if (isClosed || !isUnsaved.getAndSet(false)) {
      return;
    }
    try {
      ObjectNode content = HeraldJson.MAPPER.valueToTree(recent.newest(RecentAudit.ENTRIES_MAX));
      byte[] json = HeraldJson.MAPPER.writeValueAsBytes(FileFormat.withVersion(content));
      DurableFile.replaceWithoutDirectorySync(file, json);
      hasWarned = false;
    } catch (IOException failure) {
      isUnsaved.set(true);
      if (!hasWarned) {
        LOG.warn(
            "Cannot write {}, so /audit may omit entries after a restart; they are in the log: {}",
            file,
            failure.getMessage());
      }
      hasWarned = true;
    }
  }

  /** Saves the entries for the last time, while the data directory is still locked. */
  synchronized void close() {
    save();
    isClosed = true;
  }
}
