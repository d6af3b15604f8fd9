package io.herald.persistence.journal;

import akka.actor.AbstractExtensionId;
import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import akka.actor.ExtensionIdProvider;
import com.typesafe.config.Config;
import io.herald.config.OpenFileLimit;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Finds or opens the single store of an actor system. The data directory comes from an {@link
 * EmbeddedStoreSetup} if there is one, otherwise from {@code herald.embedded-store.dir}. A
 * directory that is already open in this JVM is reused; otherwise the store opens and owns it. The
 * store closes when the system terminates.
 */
public final class EmbeddedStoreExtension extends AbstractExtensionId<EmbeddedStore>
    implements ExtensionIdProvider {
  static final EmbeddedStoreExtension ID = new EmbeddedStoreExtension();
  static final String DISPATCHER = "herald.store-dispatcher";

  private EmbeddedStoreExtension() {}

  @Override
  public EmbeddedStoreExtension lookup() {
    return ID;
  }

  @Override
  public EmbeddedStore get(ClassicActorSystemProvider system) {
    return super.get(system);
  }

  @Override
  public EmbeddedStore createExtension(ExtendedActorSystem system) {
    Optional<EmbeddedStoreSetup> setup = system.settings().setup().get(EmbeddedStoreSetup.class);
    Config config = system.settings().config();
    Path directory =
        setup
            .map(given -> given.dataDirectory().path())
            .orElseGet(() -> EmbeddedStoreSettings.directory(config));
    boolean isMine = setup.isEmpty() && !DataDirectory.isHeld(directory);
    DataDirectory data = DataDirectory.attach(directory);
    EmbeddedStore store =
        EmbeddedStore.open(
            data,
            EmbeddedStoreSettings.from(
                config,
                directory,
                DiskSpace.of(data.path()).totalBytes(),
                OpenFileLimit.ofThisProcess().storeMax()),
            setup.map(EmbeddedStoreSetup::storage).orElseGet(Storage.Disk::new),
            setup.flatMap(EmbeddedStoreSetup::replication),
            system.dispatchers().lookup(DISPATCHER));
    system.registerOnTermination(
        () -> {
          store.close();
          if (isMine) {
            data.close();
          }
        });
    return store;
  }
}
