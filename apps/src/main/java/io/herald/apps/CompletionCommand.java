package io.herald.apps;

import io.herald.config.Setting;
import io.herald.config.SettingTable;
import java.io.File;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Parameters;

@Command(
    name = "completion",
    description = "Print a shell completion script.",
    footer = {
      "",
      "Run one of these, or add it to your shell's startup file:",
      "  source <(herald completion bash)",
      "  source <(herald completion zsh)",
      "  herald completion fish | source",
    })
final class CompletionCommand implements Runnable {
  private static final String HERALD = "herald";

  /** Fish functions that compare the typed words, ignoring options, with a command's name. */
  private static final String FISH_FUNCTIONS =
      """
      function __herald_next
          set -l typed (string match -v -- '-*' (commandline -opc)[2..-1])
          test "$typed" = "$argv"
      end
      function __herald_in
          set -l typed (string match -v -- '-*' (commandline -opc)[2..-1])
          string match -q -- "$argv *" "$typed "
      end
      complete -c herald -f
      """;

  private enum Shell {
    BASH,
    ZSH,
    FISH;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private final PrintStream out;
  private final Supplier<CommandLine> herald;

  @Parameters(paramLabel = "bash|zsh|fish", description = "Your shell.")
  private Shell shell;

  CompletionCommand(PrintStream out, Supplier<CommandLine> herald) {
    this.out = out;
    this.herald = herald;
  }

  @Override
  public void run() {
    CommandLine all = herald.get();
    addSettings(all);
    if (shell == Shell.FISH) {
      List<String> lines = new ArrayList<>();
      addFish(lines, "", all.getCommandSpec());
      out.print(FISH_FUNCTIONS);
      lines.forEach(out::println);
    } else { // the bash script also works in zsh
      out.println(AutoComplete.bash(HERALD, all));
    }
  }

  /**
   * Declares Herald's settings as picocli options on every command that accepts settings, so that
   * the completion script includes them. Normally, picocli does not know these flags.
   */
  private static void addSettings(CommandLine command) {
    if (command.isUnmatchedOptionsArePositionalParams() && !command.isStopAtPositional()) {
      SettingTable.all().stream()
          .filter(each -> command.getCommandSpec().findOption("--" + each.name()) == null)
          .forEach(each -> command.getCommandSpec().addOption(option(each)));
    }
    command.getSubcommands().values().forEach(CompletionCommand::addSettings);
  }

  private static OptionSpec option(Setting<?> setting) {
    String label = setting.label();
    return OptionSpec.builder("--" + setting.name())
        .paramLabel(label)
        .type(
            label.matches("path|text")
                ? Path.class
                : String.class) // many string settings are file names
        .completionCandidates(
            label.matches("[^:|]+(\\|[^:|]+)+") ? List.of(label.split("\\|")) : null)
        .description(setting.description().replace("%", "%%"))
        .build();
  }

  private static void addFish(List<String> lines, String path, CommandSpec command) {
    command
        .subcommands()
        .forEach(
            (name, line) -> {
              CommandSpec sub = line.getCommandSpec();
              if (!sub.usageMessage().hidden()) {
                String about = explained(sub.usageMessage().description());
                lines.add(
                    "complete -c herald -n '__herald_next%s' -a %s%s".formatted(path, name, about));
                addFish(lines, path + " " + name, sub);
              }
            });
    for (OptionSpec option : command.options()) {
      String names =
          Stream.of(option.names())
              .filter(name -> name.startsWith("--") || name.length() == 2)
              .map(
                  name ->
                      name.startsWith("--") ? " -l " + name.substring(2) : " -s " + name.charAt(1))
              .reduce("", String::concat);
      lines.add(
          "complete -c herald -n '__herald_in%s'%s%s%s"
              .formatted(path, names, value(option), explained(option.description())));
    }
  }

  private static String value(OptionSpec option) {
    if (option.arity().max() == 0) {
      return "";
    } else if (Set.of(Path.class, File.class).contains(option.type())) {
      return " -rF";
    }
    List<String> words = new ArrayList<>();
    if (option.completionCandidates() != null) {
      option.completionCandidates().forEach(words::add);
    }
    return words.isEmpty() ? " -x" : " -x -a '" + String.join(" ", words) + "'";
  }

  /** The fish option {@code -d}, with the first sentence of a description. */
  private static String explained(String... description) {
    String first = description.length == 0 ? "" : description[0];
    String sentence = first.replaceFirst("(?s)(\\.( [A-Z].*)?$| *[(\\[][^)\\]]*$|; .*)", "");
    return " -d '" + sentence.replace("\\", "\\\\").replace("'", "\\'") + "'";
  }
}
