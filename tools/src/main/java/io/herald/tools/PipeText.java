package io.herald.tools;

import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.MergedInput;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.pipe.Step;
import io.herald.tools.sink.ElasticsearchOutput;
import io.herald.tools.sink.FileOutput;
import io.herald.tools.sink.HttpOutput;
import io.herald.tools.sink.KafkaOutput;
import io.herald.tools.sink.MetricsOutput;
import io.herald.tools.sink.NullOutput;
import io.herald.tools.sink.OtlpOutput;
import io.herald.tools.sink.StdoutOutput;
import io.herald.tools.sink.SyslogOutput;
import io.herald.tools.sink.TarOutput;
import io.herald.tools.sink.TopicOutput;
import io.herald.tools.source.FilesInput;
import io.herald.tools.source.StdinInput;
import io.herald.tools.source.SyslogInput;
import io.herald.tools.source.TopicInput;
import io.herald.tools.step.AddStep;
import io.herald.tools.step.CodingSteps.DecodeStep;
import io.herald.tools.step.CodingSteps.EncodeStep;
import io.herald.tools.step.FieldSteps.DropStep;
import io.herald.tools.step.FieldSteps.KeepStep;
import io.herald.tools.step.FilterStep;
import io.herald.tools.step.LimitStep;
import io.herald.tools.step.SampleStep;
import io.herald.tools.step.TopicStep;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParameterException;

/**
 * The description of a pipe, on the command line or in a file:
 *
 * <pre>
 *   from topic orders --channel=search then filter --field=level=error to stdout
 * </pre>
 *
 * <p>Multiple inputs share the steps and the output. Each input, step and output is a picocli
 * command with its own options and help.
 *
 * @param input follows {@code from}
 * @param steps one follows each {@code then}
 * @param output follows {@code to}
 */
record PipeText(Input input, List<Step> steps, Output output) {
  private static final int HELP_WIDTH = 80;
  private static final Set<String> SEPARATORS = Set.of("from", "then", "to");

  static final List<Supplier<Input>> INPUTS =
      List.of(TopicInput::new, FilesInput::new, StdinInput::new, SyslogInput::new);

  static final List<Supplier<Step>> STEPS =
      List.of(
          FilterStep::new,
          KeepStep::new,
          DropStep::new,
          SampleStep::new,
          LimitStep::new,
          TopicStep::new,
          AddStep::new,
          DecodeStep::new,
          EncodeStep::new);

  static final List<Supplier<Output>> OUTPUTS =
      List.of(
          StdoutOutput::new,
          FileOutput::new,
          () -> new HttpOutput("herald"),
          TopicOutput::new,
          TarOutput::new,
          KafkaOutput::new,
          ElasticsearchOutput::new,
          OtlpOutput::new,
          SyslogOutput::new,
          MetricsOutput::new,
          NullOutput::new);

  /** Parses a pipe; throws ParameterException with a one-line message if it is invalid. */
  static PipeText parse(CommandLine command, List<String> words) {
    List<Input> inputs = new ArrayList<>();
    List<Step> steps = new ArrayList<>();
    Output output = null;
    int at = 0;
    while (at < words.size()) {
      String separator = words.get(at);
      int end = at + 1;
      while (end < words.size() && !SEPARATORS.contains(words.get(end))) {
        end++;
      }
      List<String> part = words.subList(at + 1, end);
      if (separator.equals("from") && steps.isEmpty() && output == null) {
        inputs.add(part(command, separator, INPUTS, part));
      } else if (separator.equals("then") && !inputs.isEmpty() && output == null) {
        steps.add(part(command, separator, STEPS, part));
      } else if (separator.equals("to") && !inputs.isEmpty() && output == null) {
        output = part(command, separator, OUTPUTS, part);
      } else {
        throw new ParameterException(
            command, "expected 'from … then … to …', but found: " + separator);
      }
      at = end;
    }
    if (output == null) {
      throw inputs.isEmpty()
          ? new ParameterException(command, "expected 'from … then … to …'; see herald pipe --help")
          : unknown(command, "to", OUTPUTS);
    }
    if (Stream.concat(inputs.stream(), Stream.of(output))
        .noneMatch(ServerOptions.User.class::isInstance)) {
      requireNoSecurityFlags(command);
    }
    return of(inputs, steps, output, words);
  }

  private static PipeText of(List<Input> inputs, List<Step> steps, Output to, List<String> words) {
    for (Input input : inputs) {
      if (input instanceof FilesInput files) {
        files.route(() -> route(words, to));
      }
    }
    return new PipeText(MergedInput.of(inputs), steps, to);
  }

  /** The words after the inputs, and the directory or the servers that they may leave unsaid. */
  static List<?> route(List<String> words, Output output) {
    return List.of(
        words.stream().dropWhile(word -> !word.equals("then") && !word.equals("to")).toList(),
        output instanceof FileOutput || output instanceof TarOutput
            ? Path.of("").toAbsolutePath()
            : "",
        output instanceof ServerOptions.User user
            ? user.server().orElseThrow().servers().stream().map(ServerOptions.Server::url).toList()
            : "");
  }

  private static void requireNoSecurityFlags(CommandLine command) {
    try {
      if (command.getMixins().get(ServerOptions.MIXIN) instanceof ServerOptions ofPipe) {
        ofPipe.requireNoSecurityFlags(
            "this pipe has no topic; other inputs and outputs have their own options");
      }
    } catch (IllegalArgumentException wrong) {
      throw new ParameterException(command, wrong.getMessage(), wrong);
    }
  }

  /**
   * Checks a new pipe before it replaces a running one. A checked pipe cannot be started; parse the
   * arguments again to start it.
   *
   * @throws Exception if the pipe cannot work; the message is for the user
   */
  void check() throws Exception {
    input.check();
    for (Step step : steps) {
      step.start();
    }
    output.check();
  }

  /** The help for the component that precedes {@code --help}, or the list of components. */
  static String help(List<String> words) {
    int help = words.indexOf("--help");
    int separator = help;
    while (separator > 0 && !SEPARATORS.contains(words.get(separator))) {
      separator--;
    }
    List<? extends Supplier<?>> known =
        switch (words.get(separator)) {
          case "from" -> INPUTS;
          case "then" -> STEPS;
          default -> OUTPUTS;
        };
    String name = separator + 1 < help ? words.get(separator + 1) : "";
    StringBuilder list = new StringBuilder();
    for (Supplier<?> each : known) {
      CommandLine line = PartOptions.commandLine(each.get());
      if (line.getCommandName().equals(name)) {
        line.setCommandName("herald pipe … " + words.get(separator) + " " + name);
        line.getCommandSpec()
            .usageMessage()
            .abbreviateSynopsis(true)
            .optionListHeading("%nOptions:%n");
        return line.setUsageHelpWidth(HELP_WIDTH).getUsageMessage();
      }
      String[] description = line.getCommandSpec().usageMessage().description();
      list.append("%-14s %s%n".formatted(line.getCommandName(), String.join(" ", description)));
    }
    return list.toString();
  }

  private static <T> T part(
      CommandLine command, String separator, List<Supplier<T>> known, List<String> words) {
    for (Supplier<T> each : known) {
      T part = each.get();
      if (!words.isEmpty() && words.get(0).equals(name(part))) {
        CommandLine line = PartOptions.commandLine(part);
        read(command, line, words.subList(1, words.size()));
        if (line.getMixins().get(ServerOptions.MIXIN) instanceof ServerOptions own
            && command.getMixins().get(ServerOptions.MIXIN) instanceof ServerOptions ofPipe) {
          own.inherit(ofPipe);
        }
        return part;
      }
    }
    throw unknown(command, separator, known);
  }

  /** Faster than building the component's command line. */
  private static String name(Object part) {
    return part.getClass().getAnnotation(Command.class).name();
  }

  private static ParameterException unknown(
      CommandLine command, String separator, List<? extends Supplier<?>> known) {
    String names = known.stream().map(each -> name(each.get())).collect(Collectors.joining(", "));
    return new ParameterException(
        command, "'" + separator + "' must be followed by one of: " + names);
  }

  private static void read(CommandLine command, CommandLine part, List<String> words) {
    try {
      part.parseArgs(words.toArray(String[]::new));
    } catch (ParameterException e) {
      String problem =
          misspelt(part, words).map(word -> "unknown option " + word).orElse(e.getMessage());
      throw new ParameterException(command, part.getCommandName() + ": " + problem, e);
    }
  }

  /** Finds a misspelled option, which picocli would report as a missing required option instead. */
  private static Optional<String> misspelt(CommandLine part, List<String> words) {
    Set<String> options = part.getCommandSpec().optionsMap().keySet();
    return words.stream()
        .filter(word -> word.startsWith("--") && !options.contains(word.replaceFirst("=.*", "")))
        .findFirst();
  }
}
