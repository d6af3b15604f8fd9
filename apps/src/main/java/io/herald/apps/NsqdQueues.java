package io.herald.apps;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Detects disk queues left by nsqd. Herald does not read them, so an operator who reuses nsqd's
 * {@code --data-path} must be warned.
 */
final class NsqdQueues {
  private NsqdQueues() {}

  /** A warning if there are messages in nsqd's files in this directory. */
  static Optional<String> warning(Path directory) {
    long messages = 0;
    try (DirectoryStream<Path> queues =
        Files.newDirectoryStream(directory, "*.diskqueue.meta.dat")) {
      for (Path queue : queues) {
        List<String> lines = Files.readAllLines(queue);
        messages += lines.isEmpty() ? 0 : Long.parseLong(lines.get(0)); // the depth
      }
    } catch (IOException | NumberFormatException noQueue) {
      return Optional.empty();
    }
    return messages == 0
        ? Optional.empty()
        : Optional.of(
            ("nsqd has left %d messages in %s, which Herald does not read; to deliver"
                    + " them, start nsqd on that directory with different ports")
                .formatted(messages, directory));
  }
}
