package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.broker.stats.Count;
import io.herald.client.ClientSettings;
import io.herald.common.text.GoDuration;
import io.herald.config.Program;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.config.SettingTable;
import io.herald.http.route.ApiDescription;
import io.herald.persistence.RecordSerializer;
import io.herald.protocol.command.CommandDecoder;
import io.herald.protocol.error.ErrorCode;
import io.herald.tools.pipe.PartOptions;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * Checks that the generated regions in docs/reference match the code. {@code make reference}
 * rewrites them.
 */
class ReferenceTest {
  private static final Path ROOT = Path.of("..");

  /** A call such as {@code gauge("name", "Help.", …)}; the help may be in a variable. */
  private static final Pattern METRIC_CALL =
      Pattern.compile(
          "(\\w+)\\(\\s*\"([a-z][a-z0-9_]*)\",\\s*(?:\"([^\"]* [^\"]*)\"|help)\\s*[,)]");

  private static final Pattern METRIC_BUILDER =
      Pattern.compile(
          "(\\w+?)(?:Snapshot|WithCallback)?\\.builder\\(\\)\\s*"
              + "\\.name\\(\"(\\w+)\"\\)\\s*\\.help\\(\\s*\"([^\"]*)\"\\)");

  /** Metric types by the name of the declaring method or builder. */
  private static final Map<String, String> METRIC_TYPES =
      Map.of(
          "counter",
          "counter",
          "count",
          "counter",
          "gauge",
          "gauge",
          "highest",
          "gauge",
          "bybudget",
          "gauge",
          "byoperation",
          "counter",
          "show",
          "gauge",
          "histogram",
          "histogram",
          "info",
          "info");

  @Test
  void settings() throws IOException {
    StringBuilder node = new StringBuilder();
    for (SettingTable.Group group : SettingTable.groups()) {
      node.append("### " + group.title() + "\n\n" + settingTable("--", group.settings()) + "\n");
    }
    check(
        "settings",
        Map.of(
            "node", node.toString(),
            "topic", settingTable("", RuntimeSettings.TOPIC.all()),
            "channel", settingTable("", RuntimeSettings.CHANNEL.all()),
            "client", clientSettings()));
  }

  private static String settingTable(String dashes, List<Setting<?>> settings) {
    List<String> rows = new ArrayList<>();
    for (Setting<?> setting : settings) {
      // Constant defaults are lambdas of Setting; Setting.derived gets its supplier from elsewhere.
      boolean isConstant = setting.fallback().getClass().getNestHost().equals(Setting.class);
      String fallback =
          setting.description().contains("unset =") ? "unset" : code(setting.defaultText());
      String label =
          setting.label().contains("|")
              ? "`" + setting.label().replace("|", "`, `") + "`"
              : text(setting.label());
      rows.add(
          row(
              code(dashes + setting.name()) + (setting.inNsqd() ? " (nsqd)" : ""),
              isConstant ? fallback : "depends on the host",
              label + (setting.bounds().isEmpty() ? "" : ", " + setting.bounds()),
              text(setting.description())));
    }
    return table(rows, "Setting", "Default", "Values", "Description");
  }

  private static String clientSettings() throws IOException {
    Map<String, String> docs = javadoc("client", ClientSettings.class);
    List<String> rows = new ArrayList<>();
    for (ClientSettings.Setting<?> setting : ClientSettings.all()) {
      Object value = setting.defaultValue();
      String fallback = value instanceof Duration time ? GoDuration.format(time) : value.toString();
      boolean isHost = List.of("client_id", "hostname").contains(setting.name());
      rows.add(
          row(
              code(setting.name()),
              isHost ? "depends on the host" : value instanceof Optional ? "" : code(fallback),
              text(setting.range()),
              docs.getOrDefault(setting.name().toUpperCase(Locale.ROOT), "")));
    }
    return table(rows, "Setting", "Default", "Values", "Description");
  }

  @Test
  void commands() throws Exception {
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream(), true, UTF_8);
    CommandSpec herald = HeraldCommand.complete(nowhere).getCommandSpec();
    // The default channel of herald tail contains a random number.
    String commands =
        command("###", "herald", "herald", herald).replaceAll("\\d+#ephemeral", "NNNNNN#ephemeral");
    StringBuilder servers = new StringBuilder();
    for (Program program : Program.values()) {
      if (!program.isNode()) {
        servers.append("### herald " + program.word() + "\n\n");
        servers.append(block(String.join("\n", program.help()).stripIndent()));
      }
    }
    // This help shows defaults that depend on the host.
    String help = servers.toString().replaceAll("(--broadcast-address=\\S+) .*", "$1");
    check(
        "commands",
        Map.of(
            "commands", commands,
            "servers", help,
            "inputs", pipeParts("from", "INPUTS"),
            "steps", pipeParts("then", "STEPS"),
            "outputs", pipeParts("to", "OUTPUTS")));
  }

  private static String pipeParts(String keyword, String list) throws ReflectiveOperationException {
    StringBuilder parts = new StringBuilder();
    for (Object part : (List<?>) constant(Class.forName("io.herald.tools.PipeText"), list)) {
      CommandSpec spec = PartOptions.commandLine(((Supplier<?>) part).get()).getCommandSpec();
      String name = keyword + " " + spec.name();
      parts.append(command("###", name, "herald pipe … " + name, spec));
    }
    return parts.toString();
  }

  private static String command(String level, String title, String words, CommandSpec spec) {
    UsageMessageSpec usage = spec.usageMessage();
    List<String> rows = new ArrayList<>();
    StringBuilder synopsis = new StringBuilder(words);
    for (ArgSpec argument : spec.positionalParameters()) {
      if (!argument.hidden()) {
        String label = argument.paramLabel() + (argument.isMultiValue() ? "..." : "");
        synopsis.append(argument.arity().min() > 0 ? " " + label : " [" + label + "]");
        if (argument.description().length > 0) {
          rows.add(row(code(label), text(String.join(" ", argument.description()))));
        }
      }
    }
    int positionals = rows.size();
    for (OptionSpec option : spec.options()) {
      if (!option.hidden() && !option.usageHelp()) {
        String value = option.arity().max() > 0 ? "=" + option.paramLabel() : "";
        rows.add(
            row(
                code(String.join(", ", option.names()) + value),
                text(String.join(" ", option.description()))
                    + ((option.required() && option.group() == null) ? " Required." : "")));
      }
    }
    synopsis.append(rows.size() > positionals ? " [options]" : "");
    synopsis.append(spec.subcommands().isEmpty() ? "" : " [COMMAND]");
    String custom = lines(usage.customSynopsis()).replaceAll("(?m)^ +", "");
    StringBuilder page = new StringBuilder(level + " " + title + "\n\n");
    // An example in the description starts at the first indented line.
    String[] description = lines(usage.description()).split("\n(?= )", 2);
    page.append(text(lines(usage.header()) + " " + description[0]) + "\n\n");
    page.append(description.length > 1 ? block(description[1]) : "");
    page.append(block(custom.isEmpty() ? synopsis.toString() : custom));
    page.append(rows.isEmpty() ? "" : table(rows, "Argument", "Description") + "\n");
    page.append(block(lines(usage.footer()))).append(block(lines(usage.headerHeading())));
    for (var sub : spec.subcommands().values()) {
      String name = words + " " + sub.getCommandName();
      page.append(
          command(spec.parent() == null ? "###" : "####", name, name, sub.getCommandSpec()));
    }
    return page.toString();
  }

  /** Expands picocli's format strings. */
  private static String lines(String... formats) {
    return String.join("\n", formats).replace("%n", "\n").replace("%%", "%");
  }

  /** Reads the sources, because a scrape shows only the metrics that apply to that node. */
  @Test
  void metrics() throws IOException {
    Map<String, String> rows = new TreeMap<>();
    try (Stream<Path> files =
        Files.list(ROOT.resolve("http-api/src/main/java/io/herald/http/metrics"))) {
      for (Path file : files.toList()) {
        addMetrics(rows, file);
      }
    }
    addMetrics(rows, ROOT.resolve("tools/src/main/java/io/herald/tools/PipeRun.java"));
    addMetrics(rows, ROOT.resolve("apps/src/main/java/io/herald/apps/backup/FollowerOutput.java"));
    addMetrics(rows, ROOT.resolve("apps/src/main/java/io/herald/apps/backup/StandbyOutput.java"));
    for (Count count : Count.CHANNEL_COUNTERS) {
      String name = "herald_channel_" + count.label() + "_messages";
      addMetric(rows, name, "counter", "", count.description());
    }
    Map<String, String> regions = new HashMap<>();
    for (String prefix :
        List.of(
            "herald_topic_",
            "herald_channel_",
            "herald_raft_",
            "herald_pipe_",
            "herald_backup_follower_",
            "herald_standby_",
            "nsq_",
            "")) {
      List<String> names = rows.keySet().stream().filter(name -> name.startsWith(prefix)).toList();
      List<String> section = new ArrayList<>();
      names.forEach(name -> section.add(rows.remove(name)));
      regions.put(prefix + "*", table(section, "Metric", "Type", "Labels", "Description"));
    }
    check("metrics", regions);
  }

  private static void addMetrics(Map<String, String> rows, Path file) throws IOException {
    String source = Files.readString(file).replaceAll("\"\\s*\\+\\s*\"", "");
    String prefix = first("\\(\"(herald_\\w+)\" \\+ name[,)]", source);
    for (Matcher call = METRIC_CALL.matcher(source); call.find(); ) {
      String before = source.substring(0, call.start());
      String help =
          call.group(3) != null
              ? call.group(3)
              : first("\"([^\"]*)\"", before.substring(before.lastIndexOf("String help =")));
      String label =
          Map.of("byBudget", "budget", "byOperation", "operation").getOrDefault(call.group(1), "");
      if (call.group(1).matches("gauges|counters")) {
        label = first("\\.add\\([^;\"]*\"(\\w+)\"", source.substring(call.end()));
      }
      String name = call.group(2).startsWith("herald_") ? call.group(2) : prefix + call.group(2);
      addMetric(rows, name, call.group(1).replaceFirst("s$", ""), label, help);
    }
    for (Matcher builder = METRIC_BUILDER.matcher(source); builder.find(); ) {
      String method = source.substring(builder.end(), source.indexOf("\n  }", builder.end()));
      String label = first("(?:Labels\\.of|labelNames)\\(\"(\\w+)\"", method);
      addMetric(rows, builder.group(2), builder.group(1), label, builder.group(3));
    }
    for (Matcher name = Pattern.compile("\"((?:herald|nsq)_\\w*[^_\"])\"").matcher(source);
        name.find(); ) {
      assertThat(rows).as("metrics recognized in %s", file).containsKey(name.group(1));
    }
  }

  private static void addMetric(
      Map<String, String> rows, String name, String method, String label, String help) {
    String type = METRIC_TYPES.get(method.toLowerCase(Locale.ROOT));
    assertThat(type).as("the type of %s, declared with %s", name, method).isNotNull();
    String suffix = type.equals("counter") ? "_total" : type.equals("info") ? "_info" : "";
    String labels =
        switch (first("^[a-z]+_([a-z]+)_", name)) {
          case "topic" -> "topic";
          case "channel" -> "topic, channel";
          case "raft" -> name.contains("_busy_") ? "group, stage" : "group";
          case "rejected" -> "port, reason, topic";
          case "stuck", "recently" -> "topic, channel, reason";
          default -> label;
        };
    labels += name.startsWith("nsq_") ? ", paused" : "";
    rows.put(name, row(code(name + suffix), type, labels, text(help)));
  }

  @Test
  void protocol() throws Exception {
    Object[] words =
        Class.forName(CommandDecoder.class.getPackageName() + ".CommandLine$Word")
            .getEnumConstants();
    String commands =
        Stream.of(words).map(word -> code(word.toString())).sorted().collect(joining(", "));
    List<String> fields = new ArrayList<>();
    Class<?> identify = Class.forName("io.herald.broker.connection.NegotiatedSettings$Request");
    Map<Class<?>, String> types =
        Map.of(
            String.class,
            "string",
            boolean.class,
            "boolean",
            Boolean.class,
            "boolean",
            long.class,
            "integer");
    for (var component : identify.getRecordComponents()) {
      String name = component.getAccessor().getAnnotation(JsonProperty.class).value();
      fields.add(row(code(name), types.getOrDefault(component.getType(), "object")));
    }
    Map<String, String> docs = javadoc("protocol", ErrorCode.class);
    List<String> errors =
        Stream.of(ErrorCode.values())
            .map(error -> row(code(error.name()), docs.getOrDefault(error.name(), "")))
            .toList();
    check(
        "protocol",
        Map.of(
            "commands", commands,
            "identify", table(fields, "Field", "Type"),
            "errors", table(errors, "Code", "Meaning")));
  }

  @Test
  void httpApi() throws IOException {
    JsonNode nsqd = ApiDescription.NSQD.openApi(false);
    JsonNode lookup = ApiDescription.LOOKUP.openApi(false);
    Map<String, String> schemas = new TreeMap<>();
    for (JsonNode document : List.of(nsqd, lookup)) {
      for (var schema : document.at("/components/schemas").properties()) {
        schemas.put(schema.getKey(), schema(schema.getKey(), schema.getValue()));
      }
    }
    check(
        "http-api",
        Map.of(
            "introduction", nsqd.at("/info/description").asText(),
            "nsqd", operations(nsqd, MissingNode.getInstance()),
            "lookup", operations(lookup, nsqd),
            "schemas", String.join("", schemas.values())));
  }

  /** The operations by tag. Those that are the same in {@code earlier} are only listed. */
  private static String operations(JsonNode document, JsonNode earlier) {
    Map<String, String> byTag = new LinkedHashMap<>();
    List<String> same = new ArrayList<>();
    for (var path : document.get("paths").properties()) {
      for (var method : path.getValue().properties()) {
        String route = method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey();
        JsonNode operation = method.getValue();
        if (operation.equals(earlier.path("paths").path(path.getKey()).path(method.getKey()))) {
          same.add(code(route));
        } else {
          byTag.merge(
              operation.at("/tags/0").asText(), operation(route, operation), String::concat);
        }
      }
    }
    StringBuilder page = new StringBuilder();
    page.append(same.isEmpty() ? "" : "As on port 4151: " + String.join(", ", same) + ".\n\n");
    byTag.forEach((tag, text) -> page.append("### " + tag + "\n\n" + text));
    return page.toString();
  }

  private static String operation(String route, JsonNode operation) {
    List<String> rows = new ArrayList<>();
    for (JsonNode parameter : operation.get("parameters")) {
      String in = parameter.get("in").asText();
      String name = code(parameter.get("name").asText()) + (in.equals("header") ? " header" : "");
      rows.add(member(name, parameter.get("required").asBoolean(), parameter));
    }
    if (operation.has("requestBody")) {
      JsonNode body = operation.get("requestBody");
      rows.add(member("body", body.get("required").asBoolean(), body));
    }
    StringBuilder responses = new StringBuilder();
    for (var each : operation.get("responses").properties()) {
      JsonNode response = each.getValue();
      if (!each.getKey().equals("default")) {
        String text = response.get("description").asText().replace("Success.", "");
        responses.append(
            ("- " + each.getKey() + ": " + typeOf(response) + ". " + text).strip() + "\n");
        for (var header : response.path("headers").properties()) {
          String meaning = header.getValue().get("description").asText();
          responses.append("    - " + code(header.getKey()) + " header: " + meaning + "\n");
        }
      }
    }
    String facts =
        "Operation `%s`. Role: %s. Origin: %s.%s"
            .formatted(
                operation.get("operationId").asText(),
                operation.get("x-role").asText(),
                Map.of(
                        "herald",
                        "Herald",
                        "nsq",
                        "NSQ",
                        "youzan",
                        "Youzan's NSQ",
                        "otlp",
                        "OpenTelemetry")
                    .get(operation.get("x-origin").asText()),
                operation.get("x-cluster").asBoolean() ? " Accepts `cluster=true`." : "");
    String about =
        operation.get("summary").asText() + ". " + operation.path("description").asText();
    return "#### %s\n\n%s\n\n%s\n\n%s%s\n"
        .formatted(
            route,
            about.strip(),
            facts,
            rows.isEmpty() ? "" : table(rows, "Parameter", "Type", "Description") + "\n",
            responses);
  }

  private static String schema(String name, JsonNode schema) {
    List<String> required = schema.path("required").valueStream().map(JsonNode::asText).toList();
    List<String> rows = new ArrayList<>();
    for (var field : schema.path("properties").properties()) {
      rows.add(member(code(field.getKey()), required.contains(field.getKey()), field.getValue()));
    }
    String about = schema.has("description") ? schema.get("description").asText() + "\n\n" : "";
    String shape =
        rows.isEmpty()
            ? "Type: " + typeOf(schema) + ".\n"
            : table(rows, "Field", "Type", "Description");
    return "### " + name + "\n\n" + about + shape + "\n";
  }

  private static String member(String name, boolean isRequired, JsonNode member) {
    String description = member.path("description").asText().replace("|", "&#124;");
    return row(name, typeOf(member) + (isRequired ? "" : ", optional"), description);
  }

  /** The type of a schema, or of a parameter, body or response that has one. */
  private static String typeOf(JsonNode schema) {
    if (schema.has("schema")) {
      return typeOf(schema.get("schema"));
    }
    String type = schema.path("format").asText(schema.path("type").asText("any"));
    if (schema.has("content")) {
      type =
          schema.get("content").properties().stream()
              .map(it -> it.getKey().endsWith("/json") ? typeOf(it.getValue()) : code(it.getKey()))
              .collect(joining(" or "));
    } else if (schema.has("$ref")) {
      String name = schema.get("$ref").asText().replaceAll(".*/", "");
      type = "[" + name + "](#" + name.toLowerCase(Locale.ROOT) + ")";
    } else if (schema.has("anyOf")) {
      type = schema.get("anyOf").valueStream().map(ReferenceTest::typeOf).collect(joining(" or "));
    } else if (schema.has("enum")) {
      type = schema.get("enum").valueStream().map(it -> code(it.asText())).collect(joining(", "));
    } else if (schema.has("items")) {
      type = "array of " + typeOf(schema.get("items"));
    } else if (schema.has("additionalProperties")) {
      type = "map of " + typeOf(schema.get("additionalProperties"));
    } else if (schema.has("minimum")) {
      type = schema.get("minimum") + " to " + schema.get("maximum");
    } else if (!schema.has("type") && schema.has("description")) {
      type = "no body";
    }
    return type
        + (schema.has("default") ? " (default " + code(schema.get("default").asText()) + ")" : "");
  }

  @Test
  void storageFormat() throws Exception {
    var compact = (Map<?, ?>) constant(RecordSerializer.class, "COMPACT");
    List<Class<?>> stored = new ArrayList<>();
    List<String> rows = new ArrayList<>();
    for (Object each : (List<?>) constant(RecordSerializer.class, "STORED")) {
      Class<?> family = (Class<?>) each;
      Stream.of(family.isSealed() ? family.getPermittedSubclasses() : new Class<?>[] {family})
          .sorted(Comparator.comparing(Class::getSimpleName))
          .forEach(stored::add);
    }
    int topLevel = stored.size();
    for (int i = 0; i < stored.size(); i++) { // grows as nested types are found
      Class<?> type = stored.get(i);
      List<String> parts = new ArrayList<>();
      if (compact.containsKey(type)) {
        parts.add("custom encoding");
      } else if (type.isEnum()) {
        Stream.of(type.getEnumConstants())
            .forEach(each -> parts.add(code(((Enum<?>) each).name())));
      } else {
        for (var component : type.getRecordComponents()) {
          parts.add(
              code(component.getName() + ": " + typeName(component.getGenericType(), stored)));
        }
      }
      String name = code(type.getSimpleName());
      for (Class<?> family : type.getInterfaces()) {
        name += family.isSealed() ? " (" + family.getSimpleName() + ")" : "";
      }
      rows.add(row(name, parts.isEmpty() ? "none" : String.join(", ", parts)));
    }
    List<String> nested = rows.stream().skip(topLevel).sorted().toList();
    check(
        "storage-format",
        Map.of(
            "records", table(rows.subList(0, topLevel), "Manifest", "Components"),
            "types", table(nested, "Type", "Components or values")));
  }

  /** Returns the name without packages, and adds any new Herald types to {@code found}. */
  private static String typeName(Type type, List<Class<?>> found) {
    if (type instanceof ParameterizedType generic) {
      return Stream.of(generic.getActualTypeArguments())
          .map(argument -> typeName(argument, found))
          .collect(joining(", ", typeName(generic.getRawType(), found) + "<", ">"));
    }
    Class<?> plain = (Class<?>) type;
    if (plain.getName().startsWith("io.herald.") && !found.contains(plain)) {
      found.add(plain);
    }
    return plain.getSimpleName();
  }

  /** Compares or rewrites the regions between a page's marker comments. */
  private static void check(String name, Map<String, String> regions) throws IOException {
    Path file = ROOT.resolve("docs/reference/" + name + ".md");
    String actual = Files.readString(file);
    String expected = actual;
    for (Map.Entry<String, String> region : regions.entrySet()) {
      String marker = "<!-- generated by make reference: " + region.getKey() + " -->\n";
      assertThat(expected).as("%s", file).contains(marker);
      int start = expected.indexOf(marker) + marker.length();
      String rest = expected.substring(expected.indexOf("<!-- end -->", start));
      expected = expected.substring(0, start) + "\n" + region.getValue().strip() + "\n\n" + rest;
    }
    if (Boolean.getBoolean("herald.reference.write")) {
      Files.writeString(file, expected);
    } else {
      assertThat(file).as("%s is out of date; run make reference", file).hasContent(expected);
    }
  }

  private static Object constant(Class<?> type, String name) throws ReflectiveOperationException {
    Field field = type.getDeclaredField(name);
    field.setAccessible(true);
    return field.get(null);
  }

  /** The Javadoc of a class's constants as Markdown, by constant name. */
  private static Map<String, String> javadoc(String module, Class<?> type) throws IOException {
    String path = module + "/src/main/java/" + type.getName().replace('.', '/') + ".java";
    Pattern documented = Pattern.compile("(?s)/\\*\\*(.*?)\\*/[^;,=({]*?(\\w+)\\s*[;,=({]");
    Map<String, String> docs = new HashMap<>();
    for (Matcher doc = documented.matcher(Files.readString(ROOT.resolve(path))); doc.find(); ) {
      String plain = doc.group(1).replaceAll("\n *\\*|<p>", " ");
      docs.put(doc.group(2), text(plain).replaceAll("\\{@\\w+ #?([^}]*)}", "<code>$1</code>"));
    }
    return docs;
  }

  private static String first(String regex, String text) {
    Matcher found = Pattern.compile(regex).matcher(text);
    return found.find() ? found.group(1) : "";
  }

  private static String table(List<String> rows, String... headings) {
    return row(headings) + "|---".repeat(headings.length) + "|\n" + String.join("", rows);
  }

  private static String row(String... cells) {
    return Stream.of(cells).map(String::strip).collect(joining(" | ", "| ", " |\n"));
  }

  private static String block(String text) {
    String trimmed = text.replaceAll("(?m) +$", "").replaceAll("^\n+|\n+$", "");
    return trimmed.isEmpty() ? "" : "```text\n" + trimmed + "\n```\n\n";
  }

  /** GitHub and MkDocs disagree on how to escape a pipe between backticks, so that needs HTML. */
  private static String code(String text) {
    if (text.contains("|") || text.contains("`")) {
      return "<code>" + text(text) + "</code>";
    }
    return text.isEmpty() ? "" : "`" + text + "`";
  }

  /** Escapes plain text for Markdown and joins its lines. */
  private static String text(String plain) {
    return plain
        .strip()
        .replaceAll("\\s+", " ")
        .replace("&", "&amp;")
        .replace("<", "&lt;")
        .replace("|", "&#124;")
        .replace("](", "]&#40;")
        .replaceAll("[\\\\*`]|(?<![A-Za-z0-9])_|_(?![A-Za-z0-9])", "\\\\$0");
  }
}
