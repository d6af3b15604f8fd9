package io.herald.multijvm.faults;

import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.StartsCluster;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/** Runs one round each of recovery, repair and growth, with a fixed default seed. */
@Tag("long")
@HeraldOnly("has no replication")
@StartsCluster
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
