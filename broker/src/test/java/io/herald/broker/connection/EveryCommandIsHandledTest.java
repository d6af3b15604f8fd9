package io.herald.broker.connection;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply.AllAppended;
import io.herald.broker.api.ConnectionMessage.AppendReply.Failed;
import io.herald.broker.api.ConnectionMessage.Terminate;
import io.herald.broker.publish.AppendSender;
import io.herald.protocol.command.ClientCommand;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The exhaustiveness check that a pattern switch would do at compile time: a connection handles
 * every type of client command and every type of message from the broker's actors.
 */
class EveryCommandIsHandledTest {
  private static Set<String> usedBy(Class<?>... classes) {
    Set<String> used = new HashSet<>();
    for (JavaClass each : new ClassFileImporter().importClasses(classes)) {
      each.getDirectDependenciesFromSelf().stream()
          .map(Dependency::getTargetClass)
          .map(JavaClass::getName)
          .forEach(used::add);
    }
    return used;
  }

  /** The records and enums that implement a sealed interface. */
  private static Stream<Class<?>> kinds(Class<?> type) {
    return type.isSealed()
        ? Arrays.stream(type.getPermittedSubclasses()).flatMap(EveryCommandIsHandledTest::kinds)
        : Stream.of(type);
  }

  @Test
  void aConnectionHandlesEveryCommand() {
    assertThat(usedBy(ConnectionSession.class, Publishing.class, Subscription.class))
        .containsAll(kinds(ClientCommand.class).map(Class::getName).toList());
  }

  @Test
  void aConnectionHandlesEveryBrokerMessage() {
    assertThat(
            usedBy(
                AppendSender.class, ConnectionSession.class, Publishing.class, Subscription.class))
        .containsAll(
            kinds(ConnectionMessage.class)
                .filter(type -> type != AllAppended.class) // only the proxy of a partition gets it
                .filter(type -> type != Terminate.class) // the stage handles it, not the session
                .map(type -> Failed.class.isAssignableFrom(type) ? Failed.class : type)
                .map(Class::getName)
                .toList());
  }
}
