package io.herald.tools.pipe;

import com.google.re2j.Pattern;
import io.herald.common.text.GoDuration;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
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
