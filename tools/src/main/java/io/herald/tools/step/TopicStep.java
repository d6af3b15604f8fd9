package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.re2j.Matcher;
import com.google.re2j.Pattern;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import io.herald.tools.pipe.TopicPattern;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Changes the topic of messages, for outputs that use the topic. */
@Command(name = "topic", description = "Rename topics, for example by a JSON field.")
public final class TopicStep implements Step {
  private static final String OLD = "topic";

  @Parameters(
      paramLabel = "PATTERN",
      description =
          "New name, such as 'site2.{topic}', or 'logs.{level}' with the JSON field level.")
  private TopicPattern name;

  @Option(
      names = "--match",
      paramLabel = "REGEX",
      description = "Rename only topics whose whole name matches; {1} is the first group.")
  private Pattern pattern;

  private final Map<String, JsonPath> paths = new HashMap<>();

  @Override
  public void start() {
    require(
        pattern == null || !pattern.pattern().matches("[^{\\[]*,.*"),
        "topic: --match has a comma, which no topic name has; separate alternatives with |");
    name.fields().forEach(field -> paths.put(field, JsonPath.parse(field)));
  }

  @Override
  public Optional<Item> apply(Item item) {
    Matcher match = pattern == null ? null : pattern.matcher(item.topic());
    if (match != null && !match.matches()) {
      return Optional.of(item);
    }
    return Optional.of(item.withTopic(name.name(new Fields(item, match))));
  }

  private final class Fields implements UnaryOperator<String> {
    private final Item item;
    private final Matcher match;
    private ObjectNode object;

    Fields(Item item, Matcher match) {
      this.item = item;
      this.match = match;
    }

    @Override
    public String apply(String field) {
      if (field.equals(OLD)) {
        return item.topic();
      }
      if (match != null && field.length() == 1 && Character.isDigit(field.charAt(0))) {
        int group = field.charAt(0) - '0';
        return group <= match.groupCount() ? match.group(group) : null;
      }
      object = object == null ? JsonBody.find(item) : object;
      return paths.get(field).text(object);
    }
  }
}
