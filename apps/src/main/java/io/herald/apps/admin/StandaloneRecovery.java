package io.herald.apps.admin;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.apps.api.NodeException;
import io.herald.apps.text.TextTable;
import io.herald.broker.shard.RecoveredStore;
import io.herald.common.file.FileStatus;
import io.herald.config.DataSettings;
import io.herald.config.NodeSettings;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.serialization.Json;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Converts the replicas of a stopped node into an embedded store. The Raft logs are removed last.
 * If the conversion is interrupted, their presence keeps a node from starting on the half-converted
 * directory, and lets the user run the conversion again.
 */
record StandaloneRecovery(PrintStream out, Path dataPath, boolean acceptsDamage) {
  private static final Map<String, String> CONFIG =
      Map.of(
          "akka.loglevel", "WARNING",
          "akka.actor.provider", "local",
          "akka.persistence.journal.plugin", "herald.persistence.embedded-journal",
          "akka.persistence.snapshot-store.plugin", "herald.persistence.embedded-snapshot-store",
          "herald.embedded-store.durability", "process");

  void run() throws NodeException, InterruptedException {
    Path copies = dataPath.resolve(DataDirectory.RAFT);
    try {
      if (!FileStatus.exists(copies)) {
        throw new NodeException(dataPath + " does not contain a replicated store");
      }
    } catch (IOException unknown) {
      throw new NodeException("cannot read " + dataPath + ": " + FileErrors.describe(unknown));
    }
    try (DataDirectory directory = DataDirectory.open(dataPath)) {
      Detachment.Outcome outcome;
      try (var replica = new OpenStore(new EmbeddedStoreSetup(directory, Detachment.NO_OTHERS))) {
        outcome = Detachment.run(replica.store(), new RatisLogFiles(), copies, acceptsDamage);
        outcome.damage().forEach(this::printDamage);
        replica.store().repairReports().forEach(this::printDamage);
      }
      try (var embedded = new OpenStore(new EmbeddedStoreSetup(directory))) {
        rebuildTopics(embedded);
        // Otherwise, a command sent to the converted node would also change its former cluster.
        Files.deleteIfExists(dataPath.resolve(NodeSettings.MEMBERS_FILE));
        Detachment.complete(embedded.store(), copies, acceptsDamage);
      }
      printSummary(outcome, copies);
      printSettings();
    } catch (IllegalStateException failure) {
      throw new NodeException(failure.getMessage());
    } catch (IOException failure) {
      throw new NodeException(FileErrors.describe(failure), failure);
    }
  }

  private void rebuildTopics(OpenStore embedded) throws IOException, InterruptedException {
    var topics =
        new RecoveredStore(
            embedded.system(),
            damage -> {
              Detachment.checkIsAccepted(acceptsDamage, damage);
              printDamage(damage);
            });
    for (TopicName topic : topics.rebuild(embedded.store().ids())) {
      out.println(
          "Topic %s was rebuilt from its partitions. Check its settings and those of its channels."
              .formatted(topic));
    }
    embedded.store().repairReports().forEach(this::printDamage);
  }

  private void printDamage(Object damage) {
    out.println("damage: " + damage);
  }

  private void printSummary(Detachment.Outcome outcome, Path copies) {
    List<String> absent = outcome.absentGroups().stream().map(String::valueOf).toList();
    if (!absent.isEmpty()) {
      out.println(
          "This disk has no replica of Raft %s %s, whose partitions are empty or missing here."
              .formatted(absent.size() == 1 ? "group" : "groups", String.join(", ", absent)));
    }
    if (acceptsDamage) {
      out.println("The Raft logs are kept in " + Detachment.kept(copies) + ".");
    }
    out.println(
        "%s %s (%s from the Raft log). Start the node without --store=replicated."
            .formatted(
                dataPath,
                absent.isEmpty() && !acceptsDamage ? "is complete" : "may lack messages",
                TextTable.count(outcome.changes(), "change")));
  }

  /**
   * Prints the flags that preserve the former cluster's settings. Without them, the standalone node
   * could fall back to the default retention and delete messages.
   */
  private void printSettings() throws IOException {
    Path file = dataPath.resolve(DataSettings.FILE);
    if (FileStatus.exists(file)) {
      var flags = Json.readFile(file, DataSettings.class).flags();
      if (!flags.isEmpty()) {
        out.println("To keep the settings of its cluster, add " + String.join(" ", flags));
      }
    }
  }

  /** An actor system that runs only the store. */
  private record OpenStore(ActorSystem<Void> system) implements AutoCloseable {
    OpenStore(EmbeddedStoreSetup setup) {
      this(
          ActorSystem.create(
              Behaviors.<Void>empty(),
              "herald",
              ActorSystemSetup.create(
                  BootstrapSetup.create(
                      ConfigFactory.parseMap(CONFIG).withFallback(ConfigFactory.load())),
                  setup)));
    }

    EmbeddedStore store() {
      return EmbeddedStore.of(system);
    }

    @Override
    public void close() {
      system.terminate();
      system.getWhenTerminated().toCompletableFuture().join();
    }
  }
}
