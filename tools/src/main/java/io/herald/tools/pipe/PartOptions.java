package io.herald.tools.pipe;

import com.google.re2j.Pattern;
import io.herald.common.text.GoDuration;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import picocli.CommandLine;

/** Reads and checks the options of inputs, steps, outputs and tools. */
public final class PartOptions {
  private PartOptions() {}

  /** A component that an NSQ tool also uses, but with fewer options. */
  public interface Extended {
    /** The options that it has only as part of a pipe, as a picocli mixin. */
    Object pipeOptions();
  }

  /**
   * Wraps a component in a picocli command line. Durations and regular expressions use Go syntax,
   * as in the NSQ utilities.
   */
  public static CommandLine commandLine(Object part) {
    CommandLine line = new CommandLine(part);
    if (part instanceof ServerOptions.User user) {
      user.server().ifPresent(server -> line.addMixin(ServerOptions.MIXIN, server));
    }
    if (part instanceof Extended extended) {
      line.addMixin("pipe", extended.pipeOptions());
    }
    return line.registerConverter(Duration.class, GoDuration::parse)
        .registerConverter(
            Pattern.class, text -> new RegexSet(RegexSet.FROM_OPERATOR).compile(text))
        .registerConverter(HostPort.class, HostPort::parse)
        .registerConverter(JsonPath.class, JsonPath::parse)
        .registerConverter(TopicPattern.class, TopicPattern::new)
        .setCaseInsensitiveEnumValuesAllowed(true);
  }

  /**
   * An option's value or, for {@code @FILE}, the contents of that file, which keeps the secret out
   * of the process list.
   *
   * @throws IllegalArgumentException if the file cannot be read
   */
  public static String secret(String given) {
    if (!given.startsWith("@")) {
      return given;
    }
    try {
      return Files.readString(Path.of(given.substring(1))).strip();
    } catch (IOException unreadable) {
      throw new IllegalArgumentException(
          "cannot read %s (%s)"
              .formatted(given.substring(1), unreadable.getClass().getSimpleName()),
          unreadable);
    }
  }

  /**
   * Validates a combination of options.
   *
   * @throws IllegalArgumentException with this message for the user, unless {@code condition} holds
   */
  public static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
