package io.herald.multijvm.faults;

import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.multijvm.HeraldOnly;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.api.parallel.Resources;

/** Runs one round each of recovery, repair and growth, with a fixed default seed. */
@Tag("long")
@Tag("rotation-6")
@HeraldOnly("has no replication")
@ResourceLock(Resources.GLOBAL) // alongside another cluster, both take several times as long
class MembershipFaultsTest {
  @TestFactory
  Stream<DynamicTest> nothingIsLostWhileTheMembersChange() throws IOException {
    Summary summary = new Summary("membership.md", Long.getLong("faults.seed", 1));
    return FaultCatalog.MEMBERSHIP.stream()
        .map(
            entry ->
                dynamicTest(
                    entry.fault().name(),
                    () -> {
                      try (Rounds rounds = new Rounds(summary)) {
                        FaultsTest.assertKept(rounds.play(entry));
                      }
                    }));
  }
}
