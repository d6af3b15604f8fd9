package io.herald.apps.cluster;

import akka.actor.ExtendedActorSystem;
import akka.actor.Identify;
import akka.dispatch.sysmsg.DeathWatchNotification;
import akka.dispatch.sysmsg.Unwatch;
import akka.dispatch.sysmsg.Watch;
import akka.remote.serialization.MiscMessageSerializer;
import akka.remote.serialization.SystemMessageSerializer;
import java.util.Set;
import scala.Option;

/**
 * Akka lets every node stop any actor of another one, which nodes of Herald never do. These
 * serializers turn such commands into harmless messages; herald-node.conf puts them in the place of
 * Akka's serializers. The built-in option, {@code untrusted-mode}, also drops what nodes need to
 * watch each other's actors.
 */
final class RefusedOrders {
  private RefusedOrders() {}

  /** Akka's messages of many kinds. */
  static final class Misc extends MiscMessageSerializer {
    /** PoisonPill, Kill, and a configuration, which may include any file. */
    private static final Set<String> REFUSED = Set.of("P", "K", "CF");

    Misc(ExtendedActorSystem system) {
      super(system);
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) {
      return REFUSED.contains(manifest)
          ? new Identify(manifest) // answered by Akka itself
          : super.fromBinary(bytes, manifest);
    }
  }

  /** Akka's system messages; only those of death watch are accepted. */
  static final class ToActors extends SystemMessageSerializer {
    ToActors(ExtendedActorSystem system) {
      super(system);
    }

    @Override
    public Object fromBinary(byte[] bytes, Option<Class<?>> manifest) {
      Object message = super.fromBinary(bytes, manifest);
      return message instanceof Watch
              || message instanceof Unwatch
              || message instanceof DeathWatchNotification
          ? message
          : new DeathWatchNotification(system().deadLetters(), false, false);
    }
  }
}
