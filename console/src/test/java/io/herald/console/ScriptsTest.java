package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.operation.Operations;
import io.herald.http.operation.Reach;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The scripts name operations and views as text, which no compiler checks. */
class ScriptsTest {
  private static final Pattern CHANGE = Pattern.compile("(?<!function )\\bchange\\(([^,]*),");
  private static final Pattern QUOTED = Pattern.compile("['`]([^'`]*)['`]");
  private static final Pattern VIEW = Pattern.compile("['`]view/(\\w+)");

  @Test
  void everyChangeIsADeclaredOperationThatTheConsoleCanForward() throws IOException {
    List<String> paths = new ArrayList<>();
    for (String argument : found(CHANGE, scripts())) {
      assertThat(found(QUOTED, argument)).as("the paths in change(%s)", argument).isNotEmpty();
      for (String path : found(QUOTED, argument)) {
        paths.add(path.replace("${verb}", "pause"));
        paths.add(path.replace("${verb}", "unpause"));
      }
    }
    assertThat(paths).contains("pub", "topic/unpause", "channel/config", "topic/schedule/run");
    assertThat(paths)
        .allMatch(
            path ->
                Operations.find("POST", "/" + path)
                    .filter(it -> it.reach != Reach.NONE)
                    .isPresent());
  }

  @Test
  void everyViewExists() throws IOException {
    String views = Files.readString(Path.of("src/main/java/io/herald/console/Views.java"));
    assertThat(found(VIEW, scripts()))
        .contains("schedules")
        .allMatch(name -> views.contains('"' + name + '"'));
  }

  private static List<String> found(Pattern pattern, String text) {
    return pattern.matcher(text).results().map((MatchResult it) -> it.group(1)).toList();
  }

  private static String scripts() throws IOException {
    StringBuilder all = new StringBuilder();
    try (Stream<Path> files = Files.list(Path.of("src/main/resources/io/herald/console/web"))) {
      for (Path file : files.filter(it -> it.toString().endsWith(".js")).toList()) {
        all.append(Files.readString(file));
      }
    }
    return all.toString();
  }
}
