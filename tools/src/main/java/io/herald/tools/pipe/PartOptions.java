package io.herald.tools.pipe;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.common.text.ByteSize;
import io.herald.common.text.FieldCondition;
import io.herald.common.text.GoDuration;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.TypeConversionException;

/** Reads and checks the options of inputs, steps, outputs and tools. */
public final class PartOptions {
  private static final Set<String> SIZE_LABELS = Set.of("BYTES", "SIZE");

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
    return withValueTypes(line);
  }

  /**
   * Makes a command and its subcommands read values as the node does. An option whose label is
   * BYTES or SIZE takes a unit. A word such as {@code @timestamp} is text, not a file of arguments.
   */
  public static CommandLine withValueTypes(CommandLine line) {
    addSizeUnits(line);
    return line.registerConverter(Duration.class, explained(GoDuration::parse))
        .registerConverter(
            Pattern.class, explained(text -> new RegexSet(RegexSet.FROM_OPERATOR).compile(text)))
        .registerConverter(Path.class, explained(PartOptions::path))
        .registerConverter(HostPort.class, HostPort::parse)
        .registerConverter(JsonPath.class, explained(JsonPath::parse))
        .registerConverter(FieldCondition.class, explained(FieldCondition::parse))
        .registerConverter(TopicPattern.class, TopicPattern::new)
        .setExpandAtFiles(false)
        .setCaseInsensitiveEnumValuesAllowed(true);
  }

  /** A shell does not expand the tilde in {@code --name=~/x}, which would create a directory ~. */
  public static Path path(String text) {
    require(
        !text.equals("~") && !text.startsWith("~/"),
        "the shell has not expanded the ~ in " + text + "; write $HOME instead");
    return Path.of(text);
  }

  private static void addSizeUnits(CommandLine line) {
    CommandSpec spec = line.getCommandSpec();
    for (OptionSpec option : List.copyOf(spec.options())) {
      if (SIZE_LABELS.contains(option.paramLabel()) && option.converters().length == 0) {
        boolean isInt = option.type() == int.class || option.type() == Integer.class;
        spec.remove(option)
            .addOption(option.toBuilder().converters(text -> size(text, isInt)).build());
      }
    }
    line.getSubcommands().values().forEach(PartOptions::addSizeUnits);
  }

  private static Number size(String text, boolean isInt) {
    long bytes;
    try {
      bytes = ByteSize.parse(text);
    } catch (IllegalArgumentException wrong) {
      throw new TypeConversionException("'" + text + "' " + wrong.getMessage());
    }
    if (!isInt) {
      return bytes;
    } else if (bytes > Integer.MAX_VALUE) {
      throw new TypeConversionException("must be less than 2GiB");
    }
    return (int) bytes;
  }

  /** Picocli adds class names to the message of any other exception. */
  private static <T> ITypeConverter<T> explained(Function<String, T> parser) {
    return text -> {
      try {
        return parser.apply(text);
      } catch (IllegalArgumentException | PatternSyntaxException wrong) {
        throw new TypeConversionException(wrong.getMessage());
      }
    };
  }

  /** A single byte, given literally or as {@code \n}, {@code \r}, {@code \t} or {@code \0}. */
  public static final class Delimiter implements ITypeConverter<Byte> {
    @Override
    public Byte convert(String text) throws Exception {
      return explained(Delimiter::parse).convert(text);
    }

    /** Throws IllegalArgumentException for any other text. */
    public static byte parse(String text) {
      String character = text.matches("\\\\[nrt0]") ? text.translateEscapes() : text;
      byte[] bytes = character.getBytes(StandardCharsets.UTF_8);
      require(bytes.length == 1, "--delimiter must be a single byte");
      return bytes[0];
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
