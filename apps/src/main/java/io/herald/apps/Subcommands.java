package io.herald.apps;

import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The subcommands of {@code herald}, in help order. Picocli is slow to read annotations, so only
 * the command that is run gets loaded.
 */
final class Subcommands {
  /** A subcommand; {@code type} supplies its description, and is empty for a hidden command. */
  private record Entry(Optional<Class<?>> type, Supplier<CommandLine> loader) {}

  private final Map<String, Entry> byName = new LinkedHashMap<>();

  void add(String name, Class<?> type, Supplier<CommandLine> loader) {
    byName.put(name, new Entry(Optional.of(type), loader));
  }

  void addHidden(String name, Supplier<CommandLine> loader) {
    byName.put(name, new Entry(Optional.empty(), loader));
  }

  CommandLine addAllTo(CommandLine herald) {
    byName.forEach((name, entry) -> herald.addSubcommand(name, entry.loader.get()));
    return herald;
  }

  /**
   * Loads the subcommand that the arguments name, and adds it to {@code herald}. If the first
   * argument is not a subcommand, picocli may have to print the help or suggest a spelling, so all
   * other subcommands are added too, with only their descriptions.
   */
  CommandLine addTo(CommandLine herald, List<String> arguments) {
    String named = arguments.stream().filter(byName::containsKey).findFirst().orElse("");
    byName.forEach(
        (name, entry) -> {
          if (name.equals(named)) {
            herald.addSubcommand(name, entry.loader.get());
          } else if (arguments.indexOf(named) != 0 || named.isEmpty()) {
            herald.addSubcommand(name, summary(entry));
          }
        });
    return herald;
  }

  private static CommandSpec summary(Entry entry) {
    CommandSpec summary = CommandSpec.create();
    summary.usageMessage().hidden(entry.type.isEmpty());
    entry.type.ifPresent(
        type ->
            summary.usageMessage().description(type.getAnnotation(Command.class).description()));
    return summary;
  }

  /**
   * Loads a command group such as {@code topic}, whose annotation has {@code
   * addMethodSubcommands=false}. If the second argument names a subcommand, only that subcommand is
   * loaded; otherwise all are.
   */
  static CommandLine group(Object group, List<String> arguments) {
    List<Method> all = CommandLine.getCommandMethods(group.getClass(), null);
    String asked = arguments.size() > 1 ? arguments.get(1) : "";
    List<Method> named =
        all.stream()
            .filter(each -> each.getAnnotation(Command.class).name().equals(asked))
            .toList();
    CommandLine line = new CommandLine(group);
    (named.isEmpty() ? all : named).forEach(method -> line.addSubcommand(new CommandLine(method)));
    return line;
  }
}
