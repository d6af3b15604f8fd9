package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * A property that a parser must have for every input. A subclass named {@code XFuzzTest} is a test
 * that checks seeded mutations of its samples, and {@code make fuzz TARGET=X} runs it under Jazzer.
 */
public abstract class FuzzTarget {
  private static final long SEED = Long.getLong("seed", 4150);

  /** Valid inputs that together use all of the syntax. */
  protected abstract List<byte[]> samples() throws Exception;

  /**
   * Throws if the property does not hold. The result must depend only on the input.
   *
   * @return whether the parser accepted the input
   */
  protected abstract boolean check(byte[] input) throws Exception;

  /** The number of mutations in a build. A target with slow checks needs fewer. */
  protected int rounds() {
    return 1_000;
  }

  @Test
  final void thePropertyHoldsForMutatedSamples() throws Exception {
    System.out.println(getClass().getSimpleName() + " runs with -Dseed=" + SEED);
    List<byte[]> samples = samples();
    for (byte[] sample : samples) {
      if (!checkAndReport(sample)) {
        throw new AssertionError("the parser rejects the sample " + describe(sample));
      }
    }
    Mutator mutator = new Mutator(samples, SEED);
    for (int round = Volume.of(rounds(), 100 * rounds()); round > 0; round--) {
      checkAndReport(mutator.next());
    }
  }

  private boolean checkAndReport(byte[] input) {
    try {
      return check(input.clone());
    } catch (Exception | AssertionError | StackOverflowError failure) {
      throw new AssertionError("-Dseed=" + SEED + " fails for " + describe(input), failure);
    }
  }

  private static String describe(byte[] input) {
    return "'" + new String(input, UTF_8) + "', in hex " + HexFormat.of().formatHex(input);
  }

  protected static List<byte[]> utf8(String... texts) {
    return Stream.of(texts).map(text -> text.getBytes(UTF_8)).toList();
  }

  /** Splits an input at random, as a network does. The same input always has the same chunks. */
  protected static List<byte[]> chunks(byte[] input) {
    SplittableRandom random = new SplittableRandom(Arrays.hashCode(input));
    int lengthMax = 1 + random.nextInt(random.nextBoolean() ? 8 : 200);
    List<byte[]> chunks = new ArrayList<>();
    for (int at = 0; at < input.length; ) {
      int end = Math.min(input.length, at + 1 + random.nextInt(lengthMax));
      chunks.add(Arrays.copyOfRange(input, at, end));
      at = end;
    }
    return chunks;
  }
}
