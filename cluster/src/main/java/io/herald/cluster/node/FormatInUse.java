package io.herald.cluster.node;

import akka.actor.AbstractExtensionId;
import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import akka.actor.Extension;
import io.herald.common.format.DataFormat;
import java.util.function.Supplier;

/**
 * The data format that this node may write and send. It is {@link DataFormat#OLDEST_WRITTEN} until
 * every member of the cluster has agreed to a newer one. Any feature that needs a newer format asks
 * here. Thread-safe.
 */
public final class FormatInUse implements Extension, Supplier<DataFormat> {
  private static final AbstractExtensionId<FormatInUse> ID =
      new AbstractExtensionId<>() {
        @Override
        public FormatInUse createExtension(ExtendedActorSystem system) {
          return new FormatInUse();
        }
      };

  private volatile DataFormat format = DataFormat.OLDEST_WRITTEN;

  private FormatInUse() {}

  public static FormatInUse of(ClassicActorSystemProvider system) {
    return ID.get(system);
  }

  @Override
  public DataFormat get() {
    return format;
  }

  /** Call this only after the store has durably recorded that it may contain the format. */
  public void turnOn(DataFormat next) {
    format = next;
  }
}
