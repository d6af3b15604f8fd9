package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Gives the help of all commands the same layout, with examples from {@code examples.txt}. */
final class CommandHelp {
  private static final int GROUP_EXAMPLES_MAX = 4;

  /** Each entry is a help heading followed by its commands. Unlisted commands come last. */
  private static final List<String> SECTIONS =
      List.of(
          "Run: start status cluster config",
          "Messages: publish tail search trace dead-letters redrive replay message",
          "Topics and channels: topic channel schedule stat connection",
          "Data: pipe pubsub backup restore import verify");

  private CommandHelp() {}

  static void addTo(CommandLine herald) {
    List<String> examples = examples();
    herald.getSubcommands().values().forEach(command -> addTo(command, examples));
    herald.getCommandSpec().usageMessage().commandListHeading("");
    herald
        .getHelpSectionMap()
        .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, CommandHelp::commands);
  }

  private static void addTo(CommandLine command, List<String> examples) {
    UsageMessageSpec usage = command.getCommandSpec().usageMessage();
    boolean hasArguments =
        command.getCommandSpec().positionalParameters().stream().anyMatch(each -> !each.hidden());
    usage
        .abbreviateSynopsis(true)
        .sortOptions(false)
        .parameterListHeading(hasArguments ? "%nArguments:%n" : "")
        .optionListHeading("%nOptions:%n")
        .commandListHeading("%nCommands:%n");
    String name = command.getCommandSpec().qualifiedName() + " ";
    String own =
        examples.stream()
            .filter(example -> (example + " ").startsWith(name))
            .limit(GROUP_EXAMPLES_MAX)
            .map(example -> "  " + example + "%n")
            .collect(Collectors.joining());
    if (!own.isEmpty() && usage.headerHeading().isEmpty()) {
      usage.headerHeading("Examples:%n" + own + "%n");
    }
    command.getSubcommands().values().forEach(each -> addTo(each, examples));
  }

  private static List<String> examples() {
    try (InputStream text = CommandHelp.class.getResourceAsStream("examples.txt")) {
      return new String(text.readAllBytes(), UTF_8).lines().toList();
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  private static String commands(Help help) {
    Map<String, Help> left = new LinkedHashMap<>(help.subcommands());
    List<String> text = new ArrayList<>();
    for (String section : SECTIONS) {
      String[] parts = section.split(": ", 2);
      Map<String, Help> listed = new LinkedHashMap<>();
      for (String name : parts[1].split(" ", -1)) {
        if (left.containsKey(name)) {
          listed.put(name, left.remove(name));
        }
      }
      text.add("\n" + parts[0] + ":\n" + help.commandList(listed));
    }
    return String.join("", text) + "\nOther:\n" + help.commandList(left);
  }
}
