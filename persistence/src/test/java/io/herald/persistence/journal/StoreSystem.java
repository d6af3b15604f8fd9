package io.herald.persistence.journal;

import akka.actor.ActorRef;
import akka.actor.ActorSystem;
import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.persistence.Persistence;
import akka.testkit.javadsl.TestKit;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.config.Durability;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.Optional;
import scala.concurrent.duration.Duration;

/** An actor system with an embedded store in a directory; closing it is a clean shutdown. */
final class StoreSystem implements AutoCloseable {
  private final ActorSystem system;

  StoreSystem(Path directory, Durability durability, String... settings) {
    this.system = ActorSystem.create("store", config(directory, durability, settings));
  }

  /** Uses the given storage. The caller closes the directory afterward. */
  StoreSystem(DataDirectory data, Storage storage, Durability durability) {
    this(new EmbeddedStoreSetup(data, storage, Optional.empty()), data.path(), durability);
  }

  StoreSystem(EmbeddedStoreSetup setup, Path directory, Durability durability) {
    Config config = config(directory, durability);
    this.system =
        ActorSystem.create("store", ActorSystemSetup.create(BootstrapSetup.create(config), setup));
  }

  private static Config config(Path directory, Durability durability, String... settings) {
    return ConfigFactory.parseString(
            String.join("\n", settings)
                + """

                    akka.persistence.journal.plugin = "herald.persistence.embedded-journal"
                    akka.persistence.snapshot-store.plugin = "herald.persistence.embedded-snapshot-store"
                    akka.persistence.publish-plugin-commands = on
                    akka.actor.allow-java-serialization = off
                    akka.log-dead-letters = off
                    akka.loglevel = WARNING
                    """)
        .withFallback(
            ConfigFactory.parseString(
                "herald.embedded-store { dir = \""
                    + directory
                    + "\", durability = "
                    + durability.label()
                    + " }"))
        .withFallback(ConfigFactory.load());
  }

  ActorSystem system() {
    return system;
  }

  EmbeddedStore store() {
    return EmbeddedStore.of(system);
  }

  ActorRef journal() {
    return Persistence.get(system)
        .journalFor("herald.persistence.embedded-journal", ConfigFactory.empty());
  }

  ActorRef snapshotStore() {
    return Persistence.get(system)
        .snapshotStoreFor("herald.persistence.embedded-snapshot-store", ConfigFactory.empty());
  }

  TestKit probe() {
    return new TestKit(system);
  }

  @Override
  public void close() {
    TestKit.shutdownActorSystem(system, Duration.create(Await.limitMillis(), "ms"), true);
  }
}
