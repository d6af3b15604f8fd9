package io.herald.apps.admin;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.FileTrouble;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.replicated.Detachment;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code herald cluster detach}: one of several copies becomes the store of a single node. */
@Command(
    name = "detach",
    description = {
      "Turn a stopped node's copy (--store=replicated) into a store that works without the other"
          + " nodes.",
      "It has everything that had reached this node. Do this on one node only, and on a copy of the"
          + " data directory if you may need the other nodes again."
    })
public final class ClusterDetachCommand implements Callable<Integer> {
  /** The subdirectory of a data directory that holds Raft's logs. */
  public static final String COPIES = "raft";

  private final PrintStream out;

  @Option(
      names = "--data-path",
      required = true,
      paramLabel = "DIR",
      description = "The data directory of the stopped node.")
  private Path dataPath;

  @Option(
      names = "--accept-damage",
      description =
          "Use damaged logs as far as they can be read, if no other node has intact ones.")
  private boolean acceptsDamage;

  public ClusterDetachCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException, InterruptedException {
    Path copies = dataPath.resolve(COPIES);
    if (Files.notExists(copies)) {
      throw new NodeException(dataPath + " holds no copy of a replicated store");
    }
    try (DataDirectory directory = DataDirectory.open(dataPath)) {
      long changes = detach(directory, copies);
      out.println(
          "%s is complete (%s from Raft's log). Start the node without --store=replicated."
              .formatted(dataPath, TextTable.count(changes, "change")));
      return 0;
    } catch (IllegalStateException refusal) {
      throw new NodeException(refusal.getMessage());
    } catch (IOException failure) {
      throw new NodeException(FileTrouble.words(failure), failure);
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
