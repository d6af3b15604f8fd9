package io.herald.tools.source;

import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Distinguishes the first line of a message from the lines of a Java, Python, .NET, JavaScript,
 * Ruby or Go stack trace:
 *
 * <pre>
 *   2026-12-20 12:00:00 ERROR order 7 failed      starts a message
 *   java.lang.IllegalStateException: no stock     belongs to it
 *       at shop.Stock.take(Stock.java:42)
 *   Caused by: java.io.IOException: timeout
 *       ... 12 more
 * </pre>
 */
final class StackTraces implements Predicate<String> {
  private static final Pattern PART =
      Pattern.compile(
          "\\s|Caused by: |Suppressed: |--- End of |goroutine \\d+ \\[|created by |exit status \\d");

  /** The line between two chained Python tracebacks. */
  private static final Pattern LINK =
      Pattern.compile("During handling of the above exception|The above exception was the direct");

  private static final String PYTHON = "Traceback (most recent call last):";

  /** The first line of a stack trace, which belongs to the preceding log line. */
  private static final Pattern HEAD =
      Pattern.compile(
          "(?:[A-Za-z_$][\\w$]{0,99}\\.){1,30}[\\w$]{0,99}(?:Exception|Error|Throwable)\\b|panic: ");

  private boolean hasHead;
  private boolean isPython; // until its last line, which is not indented
  private boolean isGo; // Go does not indent function names

  /** Whether a line starts a new message. */
  @Override
  public boolean test(String line) {
    boolean isLink = LINK.matcher(line).lookingAt();
    boolean isHead = line.startsWith(PYTHON) || HEAD.matcher(line).lookingAt();
    boolean isPart = isLink || PART.matcher(line).lookingAt();
    boolean isLast = isPython && !isPart;
    boolean begins = !isPart && !isLast && !(isHead && !hasHead) && !(isGo && line.endsWith(")"));
    if (begins) {
      isGo = false;
      hasHead = false;
    }
    hasHead = isHead || (hasHead && !isLink);
    isPython = line.startsWith(PYTHON) || (isPython && isPart);
    isGo |= line.startsWith("goroutine ");
    return begins;
  }
}
