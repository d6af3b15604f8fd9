package io.herald.tools.source;

import com.google.re2j.Pattern;
import java.nio.charset.Charset;
import java.time.Duration;
import java.util.Map;
import java.util.Stack;
import java.util.function.Predicate;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The options that decode lines and join them into one message. */
final class RecordOptions {
  private static final String STACK_TRACES = "";

  /** Accepts a value only after =, because the next argument may be a file. */
  static final class Attached implements IParameterPreprocessor {
    @Override
    @SuppressWarnings("JdkObsolete") // picocli's interface has a Stack
    public boolean preprocess(
        Stack<String> words, CommandSpec command, ArgSpec option, Map<String, Object> info) {
      if (" ".equals(info.get("separator"))) {
        words.push(STACK_TRACES);
      }
      return false;
    }
  }

  @Option(
      names = "--multiline",
      paramLabel = "REGEX",
      arity = "0..1",
      fallbackValue = STACK_TRACES,
      preprocessor = Attached.class,
      description = {
        "Join lines into one message."
            + " REGEX matches the first line of a message, such as '^\\d{4}-';",
        "without it, stack traces are joined with the line before them."
      })
  private Pattern first;

  @Option(
      names = "--multiline-lines",
      paramLabel = "N",
      defaultValue = "5000",
      description = "Maximum lines per message; the rest goes into the next one (default: 5000).")
  private int linesMax;

  @Option(
      names = "--multiline-wait",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "Deliver a pending message after this long without a new line (default: 2s).")
  private Duration timeout;

  @Option(
      names = "--encoding",
      paramLabel = "NAME",
      description = {
        "Convert lines from this encoding, such as UTF-16LE or ISO-8859-1, to UTF-8.",
        "By default, only UTF-16 with a byte order mark is converted."
      })
  private Charset encoding;

  /** The encoding of a text that starts with these bytes. */
  LineEncoding encoding(byte[] first) {
    return LineEncoding.of(encoding, first);
  }

  boolean hasEncoding() {
    return encoding != null;
  }

  /** Null if each line is a message. */
  RecordJoiner joiner(LineLimit limit) {
    if (first == null) {
      return null;
    }
    Predicate<String> begins =
        first.pattern().equals(STACK_TRACES)
            ? new StackTraces()
            : line -> first.matcher(line).find();
    return new RecordJoiner(begins, linesMax, limit);
  }

  /** How long to wait for a continuation line before the last message is flushed. */
  Duration timeout() {
    return timeout;
  }
}
