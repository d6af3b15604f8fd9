package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.List;
import java.util.SplittableRandom;

/** Damages samples slightly, so that most inputs get past a parser's first checks. */
final class Mutator {
  private static final int EDITS_MAX = 3;
  private static final int SPAN_MAX = 12;
  private static final String PUNCTUATION = " \t\r\n\0\"'\\%#,:=.-+*/[]{}<>";

  /** Numbers at the limits of their types, a byte order mark, and broken UTF-8 and UTF-16. */
  private static final List<String> EXTREMES =
      List.of(
          "0",
          "-1",
          "2147483648",
          "9223372036854775807",
          "99999999999999999999",
          "1e999",
          "\177\377\377\377",
          "\377\377\377\377",
          "\357\273\277",
          "\342\202",
          "\\ud800");

  private final List<String> samples; // with one char per byte
  private final SplittableRandom random;

  Mutator(List<byte[]> samples, long seed) {
    this.samples = samples.stream().map(sample -> new String(sample, ISO_8859_1)).toList();
    this.random = new SplittableRandom(seed);
  }

  byte[] next() {
    StringBuilder input = new StringBuilder(anyOf(samples));
    for (int edits = 1 + random.nextInt(EDITS_MAX); edits > 0; edits--) {
      int at = random.nextInt(input.length() + 1);
      int end = at + random.nextInt(2); // an edit inserts or overwrites
      switch (random.nextInt(7)) {
        case 0 -> input.replace(at, end, Character.toString(random.nextInt(256)));
        case 1 -> input.replace(at, end, spanOf(PUNCTUATION, 1));
        case 2 -> input.replace(at, end, Integer.toString(random.nextInt(10)));
        case 3 -> input.replace(at, end, anyOf(EXTREMES));
        case 4 -> input.replace(at, end, spanOf(anyOf(samples), 4 * SPAN_MAX));
        case 5 -> input.delete(at, at + 1 + random.nextInt(SPAN_MAX));
        default -> input.replace(at, input.length(), random.nextBoolean() ? "" : anyOf(samples));
      }
    }
    return input.toString().getBytes(ISO_8859_1);
  }

  private String anyOf(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private String spanOf(String text, int lengthMax) {
    int from = random.nextInt(text.length() + 1);
    return text.substring(from, Math.min(text.length(), from + 1 + random.nextInt(lengthMax)));
  }
}
