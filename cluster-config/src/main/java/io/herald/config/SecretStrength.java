package io.herald.config;

import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Recognizes obviously weak secrets: short ones, repetitions, sequences, keyboard rows, and the
 * words that people put into examples. Passing proves nothing; only a random secret is strong.
 */
final class SecretStrength {
  static final int LENGTH_MIN = 16;

  /**
   * The minimum number of unpredictable characters. It is low enough that 32 random hex digits
   * practically never fail.
   */
  private static final int UNPREDICTABLE_MIN = 10;

  /**
   * The length of the sequences that are checked. A character is predictable if it ends a known
   * sequence of this length.
   */
  private static final int RUN = 3;

  private static final String SEQUENCES =
      "01234567890 0123456789abcdefghijklmnopqrstuvwxyz qwertyuiopasdfghjklzxcvbnm"
          + " qwertzuiop azertyuiop 1q2w3e4r5t6y7u8i9o0p 1qaz2wsx3edc4rfv";
  private static final String KNOWN_RUNS = SEQUENCES + new StringBuilder(SEQUENCES).reverse();

  /** Common words, each of which counts as only one character. */
  private static final Pattern COMMON_WORDS =
      Pattern.compile(
          "correcthorsebatterystaple|p[a@]ssw[o0]rd|passphrase|s[e3]cr[e3]t|secure|change|replace"
              + "|herald|cluster|admin|default|example|letmein|welcome|iloveyou|deadbeef|random"
              + "|production|please|super|token|very|long|your|this|here|test|word");

  private static final Pattern SEPARATORS = Pattern.compile("[\\s._-]");

  private SecretStrength() {}

  static boolean isWeak(String secret) {
    String joined = SEPARATORS.matcher(secret.toLowerCase(Locale.ROOT)).replaceAll("");
    String text = COMMON_WORDS.matcher(joined).replaceAll("*");
    int unpredictable = Math.min(text.length(), RUN - 1);
    for (int start = 0; start + RUN <= text.length(); start++) {
      String run = text.substring(start, start + RUN);
      boolean isRepeated = text.indexOf(run) < start || run.chars().distinct().count() == 1;
      if (!isRepeated && !KNOWN_RUNS.contains(run)) {
        unpredictable++;
      }
    }
    return secret.strip().length() < LENGTH_MIN || unpredictable < UNPREDICTABLE_MIN;
  }
}
