package io.herald.apps.admin;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.replicated.disk.Detachment;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** Converts the replicas of a stopped node into an embedded store. */
public final class StandaloneRecovery {
  /** The subdirectory of the data directory that holds the Raft logs. */
  public static final String RAFT_DIRECTORY = "raft";

  private final PrintStream out;
  private final Path dataPath;
  private final boolean acceptsDamage;

  StandaloneRecovery(PrintStream out, Path dataPath, boolean acceptsDamage) {
    this.out = out;
    this.dataPath = dataPath;
    this.acceptsDamage = acceptsDamage;
  }

  void run() throws NodeException, InterruptedException {
    Path copies = dataPath.resolve(RAFT_DIRECTORY);
    if (Files.notExists(copies)) {
      throw new NodeException(dataPath + " does not contain a replicated store");
    }
    try (DataDirectory directory = DataDirectory.open(dataPath)) {
      long changes = detach(directory, copies);
      out.println(
          ("%s is complete (%s from the Raft log). Start the node without" + " --store=replicated.")
              .formatted(dataPath, TextTable.count(changes, "change")));

    } catch (IllegalStateException refusal) {
      throw new NodeException(refusal.getMessage());
    } catch (IOException failure) {
      throw new NodeException(FileErrors.describe(failure), failure);
    }
  }

  private long detach(DataDirectory directory, Path copies) throws IOException {
    ActorSystem<Void> system =
        ActorSystem.create(
            Behaviors.<Void>empty(),
            "herald",
            ActorSystemSetup.create(
                BootstrapSetup.create(
                    ConfigFactory.parseMap(
                            Map.of(
                                "akka.loglevel", "WARNING",
                                "akka.actor.provider", "local",
                                "herald.embedded-store.durability", "process"))
                        .withFallback(ConfigFactory.load())),
                new EmbeddedStoreSetup(directory, Detachment.NO_OTHERS)));
    try {
      EmbeddedStore store = EmbeddedStore.of(system);
      long changes = Detachment.run(store, copies, acceptsDamage);
      for (RepairReport repair : store.repairReports()) {
        out.println("damage: " + repair);
      }
      return changes;
    } finally {
      system.terminate();
      system.getWhenTerminated().toCompletableFuture().join();
    }
  }
}
