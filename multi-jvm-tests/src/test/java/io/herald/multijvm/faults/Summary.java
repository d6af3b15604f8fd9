package io.herald.multijvm.faults;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Writes the results of all rounds of a run, including parallel ones, to a file in {@code
 * target/faults}.
 */
final class Summary {
  private final List<RoundResult> results = new ArrayList<>();
  private final Path file;
  private long nextSeed;

  /**
   * @param name the file name
   * @param seed the first round's seed; each later round uses the next number
   */
  Summary(String name, long seed) throws IOException {
    file = Path.of("target", "faults", name);
    nextSeed = seed;
    Files.createDirectories(file.getParent());
    System.out.println(RoundResult.TITLE);
  }

  /** What {@link #nextSeed} will return. */
  synchronized long peekSeed() {
    return nextSeed;
  }

  synchronized long nextSeed() {
    return nextSeed++;
  }

  synchronized void add(RoundResult result) throws IOException {
    results.add(result);
    System.out.println(result.row());
    write();
  }

  /** Messages acknowledged in all rounds. */
  synchronized long acknowledged() {
    return results.stream().mapToLong(result -> result.report().acknowledged()).sum();
  }

  /** The fraction of all deliveries that followed a FIN that the broker had processed. */
  synchronized double duplicateShare() {
    long duplicates = results.stream().mapToLong(result -> result.report().forgotten()).sum();
    long consumed = results.stream().mapToLong(result -> result.report().consumed()).sum();
    return duplicates == 0 ? 0 : (double) duplicates / (consumed + duplicates);
  }

  private void write() throws IOException {
    StringBuilder text = new StringBuilder(RoundResult.TITLE).append('\n');
    results.forEach(result -> text.append(result.row()).append('\n'));
    text.append('\n').append(acknowledged()).append(" acknowledged messages verified in ");
    text.append(results.size()).append(" rounds, ");
    text.append(String.format(Locale.ROOT, "%.3f", 100 * duplicateShare()));
    text.append(" % of the deliveries were of finished messages.\n");
    for (RoundResult result : results) {
      for (String violation : result.report().violations()) {
        text.append("\n- seed ").append(result.seed()).append(": ").append(violation);
      }
    }
    Files.writeString(file, text, UTF_8);
  }
}
