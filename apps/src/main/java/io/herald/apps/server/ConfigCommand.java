package io.herald.apps.server;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.apps.admin.CommandGroup;
import io.herald.apps.text.TextTable;
import io.herald.config.LoadedSettings;
import io.herald.config.SettingsLoader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "config", description = "Show the settings that a node would start with.")
public final class ConfigCommand extends CommandGroup {
  @Command(
      name = "show",
      description =
          "Print every setting with its value and source. Accepts the same flags as start.")
  public static final class Show implements Callable<Integer> {
    private final PrintStream out;
    private final PrintStream err;

    @Option(names = "--json", description = "Print a JSON array instead of a table.")
    private boolean json;

    @Parameters(hidden = true, arity = "0..*")
    private List<String> flags = new ArrayList<>();

    public Show(PrintStream out, PrintStream err) {
      this.out = out;
      this.err = err;
    }

    private record Line(String key, String value, String source) {}

    @Override
    public Integer call() throws JsonProcessingException {
      LoadedSettings loaded = SettingsLoader.load(flags, System.getenv());
      loaded.warnings().forEach(warning -> err.println("warning: " + warning));
      List<Line> lines =
          loaded.values().stream()
              .map(each -> new Line(each.key(), each.value(), each.origin().toString()))
              .toList();
      if (json) {
        out.println(new ObjectMapper().writerWithDefaultPrettyPrinter().writeValueAsString(lines));
        return 0;
      }
      List<List<String>> rows = new ArrayList<>(List.of(List.of("KEY", "VALUE", "SOURCE")));
      lines.forEach(line -> rows.add(List.of(line.key(), line.value(), line.source())));
      TextTable.lines(rows).forEach(out::println);
      return 0;
    }
  }
}
