package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Program;
import io.herald.config.SettingException;
import io.herald.config.SettingsLoader;
import io.herald.tools.Tools;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** Checks that the commands, links and class names in all documents are valid. */
class DocumentationTest {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

  /** Up to what ends a command in a shell. */
  private static final Pattern COMMAND =
      Pattern.compile(
          "(?:^|[ (])(?:(?:\\./)?herald |(?=nsq_|to_nsq))((?:'[^']*'|\"[^\"]*\"|[^'\"|;&<>()#])*)");

  private static final Pattern WORD = Pattern.compile("(?:'[^']*'|\"[^\"]*\"|[^\\s'\"])+");
  private static final Pattern LINK = Pattern.compile("\\]\\(([^)#:]*)(?:#([^)]*))?\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");

  /** {@code `Class`} or {@code `Class.member`}. */
  private static final Pattern CODE = Pattern.compile("`([A-Z][a-z]\\w+)(?:\\.(\\w+))?`");

  /** The name of a test, which some tables print without backticks. */
  private static final Pattern TEST = Pattern.compile("\\b[A-Z]\\w+(?:Test|Scenario)\\b");

  private static final Pattern CAPITALIZED = Pattern.compile("\\b[A-Z][a-z]\\w+");
  private static final Pattern COMMENT = Pattern.compile("(?m)^ *(?:/\\*|\\*|//).*");

  /** Names from other projects, which Herald's code does not use. */
  private static final Set<String> FOREIGN_NAMES =
      Set.of(
          "GrpcLogAppender",
          "LogAppenderDefault",
          "LookupdPollInterval",
          "LookupdSeeds",
          "PureJavaCrc32C",
          "RawSize",
          "SegmentedRaftLog",
          "ServerImplUtils",
          "SetConsumeOffset",
          "StartLeaderElection",
          "StopChan",
          "TlsConfig",
          "TriggerAuthentication");

  /** Commands of the script, and those that take the rest of the line as it is. */
  private static final Set<String> ELSEWHERE =
      Set.of("build", "release", "bench", "bench-micro", "pipe", "help");

  private static final String SECRET = "HERALD_CLUSTER_SECRET";

  /** Every user of a machine can read these in the process list. */
  private static final Pattern SECRET_IN_FLAG =
      Pattern.compile(
          "--(cluster-secret|cassandra-password|token|api-key|user)[= ](?!@)|auth_secret,(?!@)"
              + "|--from-literal|-H .Authorization");

  @Test
  void noExamplePassesASecretAsAFlag() throws IOException {
    for (Path page : pages()) {
      assertThat(Files.readAllLines(page))
          .as("%s", page)
          .noneMatch(line -> line.startsWith("$ ") && SECRET_IN_FLAG.matcher(line).find());
    }
  }

  @Test
  void everyCommandIsUnderstood() throws IOException {
    List<String> problems = new ArrayList<>();
    CommandLine herald =
        HeraldCommand.complete(new PrintStream(new ByteArrayOutputStream(), true, UTF_8));
    int count = 0;
    for (Path page : pages()) {
      List<String> lines =
          Files.readString(page)
              .replaceAll("\\\\\n\\s*", "")
              .replaceAll("\\$\\(wc [^)]*\\)", "1")
              .lines()
              .toList();
      for (int i = 0; i < lines.size(); i++) {
        boolean isRejected = i + 1 < lines.size() && lines.get(i + 1).startsWith("herald: ");
        boolean namesARelease = lines.get(i).matches("\\$ (helm|kubectl) .*");
        if (!lines.get(i).startsWith("$ ") || isRejected || namesARelease) {
          continue;
        }
        boolean hasSecret = i > 0 && lines.get(i - 1).startsWith("$ export " + SECRET + "=");
        Map<String, String> variables =
            hasSecret ? Map.of(SECRET, "7f3c9a1e5b8d2046e1a7") : Map.of();
        for (Matcher found = COMMAND.matcher(lines.get(i)); found.find(); count++) {
          String problem = problem(herald, words(found.group(1)), variables);
          if (!problem.isEmpty()) {
            problems.add(ROOT.relativize(page) + ": " + found.group().strip() + ": " + problem);
          }
        }
      }
    }
    assertThat(problems).isEmpty();
    assertThat(count).isGreaterThan(50);
  }

  @Test
  @Tag("long")
  void everyLinkLeadsToAPageAndItsHeading() throws IOException {
    List<String> broken = new ArrayList<>();
    for (Path page : pages()) {
      for (Matcher link = LINK.matcher(prose(page)); link.find(); ) {
        Path target = link.group(1).isEmpty() ? page : page.resolveSibling(link.group(1));
        String heading = link.group(2);
        if (!Files.exists(target) || (heading != null && !headings(target).contains(heading))) {
          broken.add(ROOT.relativize(page) + ": " + link.group());
        }
      }
    }
    assertThat(broken).isEmpty();
  }

  @Test
  void everyGuideIsOnTheFrontPageAndInTheSite() throws IOException {
    String site = Files.readString(ROOT.resolve("docs/mkdocs.yml"));
    String front = Files.readString(ROOT.resolve("docs/guide/README.md"));
    for (Path page : pages()) {
      if (page.getParent().endsWith("guide") && !page.endsWith("README.md")) {
        assertThat(site).contains(" docs/guide/" + page.getFileName());
        assertThat(front).contains("(" + page.getFileName());
      }
    }
  }

  /** A name must occur in the code, and a member must be declared in its class's source file. */
  @Test
  @Tag("long")
  void everyClassAndMethodExists() throws IOException {
    Map<String, String> sources = sourcesWithoutComments();
    Set<String> names = new HashSet<>(FOREIGN_NAMES);
    names.addAll(find(CAPITALIZED, String.join("", sources.values())));
    names.addAll(find(CAPITALIZED, Files.readString(ROOT.resolve("docs/monitoring/alerts.yml"))));
    List<String> missing = new ArrayList<>();
    for (Path page : pages()) {
      String text = prose(page);
      for (Matcher name = CODE.matcher(text); name.find(); ) {
        String type = name.group(1);
        String member = name.group(2);
        boolean exists =
            member != null && sources.containsKey(type)
                ? declares(sources.get(type), member)
                : names.contains(type);
        if (!exists) {
          missing.add(ROOT.relativize(page) + ": " + name.group());
        }
      }
      for (String test : find(TEST, text)) {
        if (!names.contains(test)) {
          missing.add(ROOT.relativize(page) + ": " + test);
        }
      }
    }
    assertThat(missing).isEmpty();
  }

  @Test
  void everyStepOfTheMessagePathNamesAMethod() throws IOException {
    assertThat(Files.readAllLines(ROOT.resolve("ARCHITECTURE.md")))
        .filteredOn(line -> line.matches("\\| \\d+ \\|.*"))
        .hasSizeGreaterThan(15)
        .allMatch(step -> CODE.matcher(step).results().anyMatch(name -> name.group(2) != null));
  }

  /** The page without its code blocks. */
  private static String prose(Path page) throws IOException {
    return Files.readString(page).replaceAll("(?s)```.*?```", "");
  }

  private static Set<String> find(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(found -> found.group()).collect(Collectors.toSet());
  }

  /** By the name of the top-level class. */
  private static Map<String, String> sourcesWithoutComments() throws IOException {
    Map<String, String> sources = new HashMap<>();
    try (Stream<Path> files = Files.find(ROOT, 12, (file, attributes) -> isSource(file))) {
      for (Path file : files.toList()) {
        String name = file.getFileName().toString().replace(".java", "");
        sources.merge(name, COMMENT.matcher(Files.readString(file)).replaceAll(""), String::concat);
      }
    }
    return sources;
  }

  private static boolean isSource(Path file) {
    return file.toString().endsWith(".java");
  }

  private static boolean declares(String source, String member) {
    String declaration = "(?m)^ +(?!return |throw )[\\w<>\\[\\].,? ]*[\\w>\\]] %s(\\(|;| [={ei])";
    return Pattern.compile(declaration.formatted(member)).matcher(source).find();
  }

  private static List<Path> pages() throws IOException {
    try (Stream<Path> docs = Files.walk(ROOT.resolve("docs"))) {
      return Stream.concat(
              Stream.of(
                      "README.md",
                      "CHANGELOG.md",
                      "CONTRIBUTING.md",
                      "SECURITY.md",
                      "ARCHITECTURE.md")
                  .map(ROOT::resolve),
              docs)
          .filter(file -> file.toString().endsWith(".md"))
          .toList();
    }
  }

  /** As GitHub names them. */
  private static Set<String> headings(Path page) throws IOException {
    return HEADING
        .matcher(Files.readString(page))
        .results()
        .map(
            found ->
                found
                    .group(1)
                    .toLowerCase(Locale.ROOT)
                    .replaceAll("[^\\w\\- ]", "")
                    .replace(' ', '-'))
        .collect(Collectors.toSet());
  }

  private static List<String> words(String command) {
    return WORD.matcher(command)
        .results()
        .map(found -> found.group().replaceAll("['\"]", ""))
        .filter(word -> !word.matches("--supervise|--test")) // are no settings
        .toList();
  }

  /** What is wrong with a command line that is not run; empty if nothing is. */
  private static String problem(
      CommandLine herald, List<String> words, Map<String, String> variables) {
    if (words.isEmpty() || ELSEWHERE.contains(words.get(0))) {
      return "";
    }
    boolean isConfig = words.get(0).equals("config");
    if (isConfig || words.get(0).equals("start")) {
      return rejection(words.subList(isConfig ? 2 : 1, words.size()), variables);
    }
    try {
      herald.parseArgs(
          Tools.isCalledBy(words.get(0))
              ? Tools.spelledOut(
                  herald.getSubcommands().get(words.get(0)), words.toArray(String[]::new))
              : HeraldCommand.commandFirst(words.toArray(String[]::new)));
      return "";
    } catch (ParameterException rejected) {
      return rejected.getMessage();
    }
  }

  private static String rejection(List<String> flags, Map<String, String> variables) {
    List<String> settings =
        flags.stream()
            .filter(flag -> !flag.startsWith("--config=")) // there is no such file
            .map(flag -> flag.replace("10.0.0.1", "127.0.0.1")) // this machine is one of the seeds
            .toList();
    try {
      SettingsLoader.load(Program.HERALD, settings, variables);
      return "";
    } catch (SettingException rejected) {
      return rejected.getMessage();
    }
  }
}
