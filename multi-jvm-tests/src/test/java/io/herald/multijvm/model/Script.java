package io.herald.multijvm.model;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A sequence of {@link Step}s, one per line. Steps on one line are separated by {@code &} and run
 * at the same time. The text form can be pasted into {@link ModelSuite#assertPasses}.
 */
record Script(List<String> lines) {
  static final String AND = " & ";

  static Script parse(String text) {
    return new Script(
        text.lines()
            .map(String::trim)
            .filter(line -> !line.isEmpty() && !line.startsWith("#"))
            .toList());
  }

  static List<Step> steps(String line) {
    return Stream.of(line.split(AND)).map(Step::parse).toList();
  }

  int stepCount() {
    return lines.stream().mapToInt(line -> steps(line).size()).sum();
  }

  /**
   * Removes as much as possible while the script still fails: halves, quarters and so on down to
   * single lines, and then single steps of a line.
   */
  Script shrink(Predicate<Script> fails) {
    List<String> kept = lines;
    for (int size = Math.max(1, kept.size() / 2); size > 0; size = size == 3 ? 2 : size / 2) {
      for (int end = kept.size(); end > 0; end -= size) {
        List<String> shorter = new ArrayList<>(kept);
        shorter.subList(Math.max(0, end - size), end).clear();
        kept = fails.test(new Script(shorter)) ? shorter : kept;
      }
    }
    for (int i = 0; i < kept.size(); i++) {
      for (String step : kept.get(i).split(AND, -1)) {
        List<String> simpler = new ArrayList<>(kept);
        simpler.set(i, step);
        kept = kept.get(i).contains(AND) && fails.test(new Script(simpler)) ? simpler : kept;
      }
    }
    return new Script(kept);
  }

  @Override
  public String toString() {
    return String.join("\n", lines);
  }
}
