package io.herald.multijvm.faults;

import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.StartsCluster;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Crosses each operation on a replicated cluster with each interruption. Every combination must end
 * with a healthy cluster that has all acknowledged messages, without manual repair.
 *
 * <p>By default, each operation runs once and each interruption twice. {@code
 * -Dfaults.profile=long} runs all 32 combinations, and {@code -Dfaults.only=REGEX} those whose name
 * matches, such as {@code remove, kill all}. {@code -Dfaults.seed=N} reproduces the sample, the
 * timing and the victims.
 */
@Tag("long")
@HeraldOnly("has no replication")
@StartsCluster
class InterruptedOperationsTest {
  private static final String ONLY = System.getProperty("faults.only", "");

  /** Ordered so that most operations can reuse the previous one's cluster. */
  enum Operation {
    FORM,
    REMOVE,
    REPLACE,
    ADD,
    ONE_NODE_TO_THREE,
    ROLLING_RESTART,
    RESTORE,
    CATCH_UP
  }

  /** SIGTERM or SIGKILL, to one node or to all. */
  enum Interruption {
    TERM_ONE,
    KILL_ONE,
    TERM_ALL,
    KILL_ALL;

    boolean isKill() {
      return this == KILL_ONE || this == KILL_ALL;
    }

    boolean isOfAll() {
      return this == TERM_ALL || this == KILL_ALL;
    }
  }

  record Cell(Operation operation, Interruption interruption) {
    @Override
    public String toString() {
      return (operation + ", " + interruption).toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  private Operator operator;

  @BeforeEach
  void createOperator() throws IOException {
    operator = new Operator();
  }

  @AfterEach
  void stopAll() throws IOException {
    operator.close();
  }

  @TestFactory
  Stream<DynamicTest> theClusterRecoversWithAllMessages() {
    long seed = Long.getLong("faults.seed", System.nanoTime());
    System.out.println("InterruptedOperationsTest: -Dfaults.seed=" + seed);
    List<Cell> cells = Volume.isLong() || !ONLY.isEmpty() ? matrix() : sample(new Random(seed));
    return cells.stream()
        .filter(cell -> Pattern.compile(ONLY).matcher(cell.toString()).find())
        .map(
            cell ->
                dynamicTest(cell + ", seed " + seed, () -> operator.run(cell, seedOf(cell, seed))));
  }

  /** Depends only on the name, so that a cell makes the same choices when it runs alone. */
  private static long seedOf(Cell cell, long seed) {
    return new SplittableRandom(seed + cell.toString().hashCode()).nextLong();
  }

  private static List<Cell> matrix() {
    return Stream.of(Interruption.values())
        .flatMap(how -> Stream.of(Operation.values()).map(operation -> new Cell(operation, how)))
        .toList();
  }

  private static List<Cell> sample(Random random) {
    List<Interruption> interruptions = new ArrayList<>();
    while (interruptions.size() < Operation.values().length) {
      interruptions.addAll(List.of(Interruption.values()));
    }
    Collections.shuffle(interruptions, random);
    List<Cell> cells = new ArrayList<>();
    for (Operation operation : Operation.values()) {
      cells.add(new Cell(operation, interruptions.get(cells.size())));
    }
    return cells;
  }
}
