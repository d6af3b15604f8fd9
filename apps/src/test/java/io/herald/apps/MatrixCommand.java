package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.testkit.CommandBytes;
import java.util.List;

/** Completes the commands of {@code command-matrix.csv}. */
final class MatrixCommand {
  static final String FILE = "/command-matrix.csv";

  private MatrixCommand() {}

  /** A topic name that no other row uses. */
  static String topicFor(String command) {
    return "matrix" + Integer.toHexString(command.hashCode());
  }

  /** The command with a valid body, if it takes one. */
  static byte[] bytes(String line) {
    String word = line.substring(0, line.indexOf(' '));
    if (!word.contains("PUB")) {
      return CommandBytes.line(line);
    }
    String prefix = word.endsWith("_EXT") ? "\0\2{}" : word.endsWith("_TRACE") ? "12345678" : "";
    byte[] message = (prefix + "x").getBytes(UTF_8);
    return CommandBytes.withBody(
        line, word.startsWith("MPUB") ? CommandBytes.batch(List.of(message)) : message);
  }
}
