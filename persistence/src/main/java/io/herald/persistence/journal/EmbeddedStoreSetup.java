package io.herald.persistence.journal;

import akka.actor.setup.Setup;
import java.util.Optional;

/**
 * Passes the store a data directory that was locked before the actor system starts: {@code
 * ActorSystemSetup.create(BootstrapSetup.create(config), new EmbeddedStoreSetup(directory))}. The
 * creator closes the directory after the system has terminated.
 */
public final class EmbeddedStoreSetup extends Setup {
  private final DataDirectory dataDirectory;
  private final Storage storage;
  private final Optional<Replication> replication;

  public EmbeddedStoreSetup(DataDirectory dataDirectory) {
    this(dataDirectory, new Storage.Disk(), Optional.empty());
  }

  public EmbeddedStoreSetup(DataDirectory dataDirectory, Replication replication) {
    this(dataDirectory, new Storage.Disk(), Optional.of(replication));
  }

  EmbeddedStoreSetup(
      DataDirectory dataDirectory, Storage storage, Optional<Replication> replication) {
    this.dataDirectory = dataDirectory;
    this.storage = storage;
    this.replication = replication;
  }

  public DataDirectory dataDirectory() {
    return dataDirectory;
  }

  Storage storage() {
    return storage;
  }

  Optional<Replication> replication() {
    return replication;
  }
}
