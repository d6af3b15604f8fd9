package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.TextFile;
import io.herald.config.RuntimeSettings;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.composer.Composer;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeId;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.parser.ParserImpl;
import org.yaml.snakeyaml.reader.StreamReader;
import org.yaml.snakeyaml.resolver.Resolver;

/**
 * Reads the YAML or JSON file of {@code herald topic apply}. Names and values stay the text that
 * was written, where YAML's own types would turn {@code no} into false and {@code 010} into 8.
 */
final class DeclarationFile {
  private static final int BYTES_MAX = 2 << 20;
  private static final int VALUES_MAX = 500_000;
  private static final int EXPANDED_CHARS_MAX = 16 << 20;
  private static final int DEPTH_MAX = 20;
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private static final Pattern BARE_CRON = Pattern.compile("\\bcron: +[^'\" ]");

  private final String name;
  private int values;
  private int chars;

  private DeclarationFile(String name) {
    this.name = name;
  }

  /**
   * The settings of each topic by its name; the file {@code -} is {@code in}.
   *
   * @throws IOException with a message for the user
   */
  static JsonNode read(String file, InputStream in) throws IOException {
    return file.equals("-")
        ? parse("standard input", TextFile.read("standard input", in, BYTES_MAX))
        : parse(file, TextFile.read(Path.of(file), BYTES_MAX));
  }

  static JsonNode parse(String name, String text) throws IOException {
    try {
      if (compose(text) instanceof MappingNode topics) {
        return new DeclarationFile(name).json(topics, "", 0);
      }
      throw new IOException(name + ": must be a map of topic names to settings");
    } catch (MarkedYAMLException broken) {
      int line = broken.getProblemMark().getLine() + 1;
      String context = broken.getContext() == null ? "" : " (" + broken.getContext() + ")";
      String problem = broken.getProblem() + context + noBreakSpace(text) + cronHint(text, line);
      throw new IOException(name + ", line " + line + ": " + problem, broken);
    } catch (YAMLException | IllegalArgumentException broken) { // the latter for a wrong escape
      throw new IOException(name + ": " + broken.getMessage(), broken);
    }
  }

  /** Text that was copied from a web page may have one, and the parser fails on a later line. */
  private static String noBreakSpace(String text) {
    long line = text.substring(0, text.indexOf('\u00A0') + 1).lines().count();
    return line == 0
        ? ""
        : "; line " + line + " has a no-break space, which YAML reads as a letter";
  }

  /** In YAML, a value that starts with a star is an alias, and none may start with an at sign. */
  private static String cronHint(String text, int line) {
    boolean isBare =
        text.lines().skip(line - 1L).limit(1).anyMatch(each -> BARE_CRON.matcher(each).find());
    return isBare ? "; put the cron expression in quotes" : "";
  }

  private static Node compose(String text) {
    LoaderOptions options = new LoaderOptions();
    options.setNestingDepthLimit(DEPTH_MAX);
    options.setMaxAliasesForCollections(VALUES_MAX); // many topics may share their defaults
    Resolver counting =
        new Resolver() {
          private int nodes;

          @Override
          public Tag resolve(NodeId kind, String value, boolean isImplicit) {
            if (++nodes > VALUES_MAX) { // the tree would fill the heap
              throw new YAMLException("has more than " + VALUES_MAX + " names and values");
            }
            return super.resolve(kind, value, isImplicit);
          }
        };
    // JSON may be indented with tabs, which SnakeYAML rejects.
    String spaced = text.stripLeading().startsWith("{") ? text.replace('\t', ' ') : text;
    return new Composer(new ParserImpl(new StreamReader(spaced), options), counting, options)
        .getSingleNode();
  }

  private JsonNode json(Node node, String key, int depth) throws IOException {
    count(node, depth);
    if (node instanceof MappingNode map) {
      return object(map, depth);
    } else if (node instanceof SequenceNode list) {
      ArrayNode array = JSON.arrayNode();
      for (Node each : list.getValue()) {
        array.add(
            each instanceof ScalarNode ? JSON.textNode(text(each)) : json(each, "", depth + 1));
      }
      return array;
    }
    String text = ((ScalarNode) node).getValue();
    try {
      ConfigTable.checkPath(key, text);
    } catch (IllegalArgumentException wrong) {
      throw problem(node, wrong.getMessage());
    }
    if (node.getTag().equals(Tag.BOOL) && isSwitch(key)) {
      return JSON.booleanNode(text.matches("(?i)true|yes|on"));
    }
    return node.getTag().equals(Tag.NULL) ? JSON.nullNode() : JSON.textNode(text);
  }

  private static boolean isSwitch(String key) {
    return key.equals("ordered")
        || RuntimeSettings.TOPIC
            .find(key)
            .or(() -> RuntimeSettings.CHANNEL.find(key))
            .filter(setting -> setting.fallback().get() instanceof Boolean)
            .isPresent();
  }

  private ObjectNode object(MappingNode map, int depth) throws IOException {
    ObjectNode object = JSON.objectNode();
    Set<String> keys = new HashSet<>();
    for (NodeTuple entry : map.getValue()) {
      String key = text(entry.getKeyNode());
      Node value = entry.getValueNode();
      if (!keys.add(key)) {
        throw problem(entry.getKeyNode(), "found duplicate key " + key);
      } else if (entry.getKeyNode().getTag().equals(Tag.MERGE)) {
        for (Node each : value instanceof SequenceNode list ? list.getValue() : List.of(value)) {
          if (!(json(each, "", depth + 1) instanceof ObjectNode defaults)) {
            throw problem(entry.getKeyNode(), "<< must be followed by a map");
          }
          defaults.forEachEntry(object::putIfAbsent);
        }
      } else {
        object.set(key, json(value, key, depth + 1));
      }
    }
    return object;
  }

  private String text(Node node) throws IOException {
    count(node, 0);
    if (node instanceof ScalarNode scalar) {
      return scalar.getValue();
    }
    throw problem(node, "a name must be text, not a list or a map");
  }

  /** Aliases repeat nodes, so a small file can stand for a huge one. */
  private void count(Node node, int depth) throws IOException {
    chars += node instanceof ScalarNode scalar ? scalar.getValue().length() : 0;
    if (depth > DEPTH_MAX) {
      throw problem(node, "an alias contains itself, or nests more than " + DEPTH_MAX + " levels");
    } else if (++values > VALUES_MAX || chars > EXPANDED_CHARS_MAX) {
      throw problem(node, "aliases expand to more than " + VALUES_MAX + " values or 16 MiB");
    } else if (!Tag.standardTags.contains(node.getTag()) && !node.getTag().equals(Tag.MERGE)) {
      throw problem(node, "the tag " + node.getTag() + " is not supported");
    }
  }

  private IOException problem(Node node, String problem) {
    return new IOException(name + ", line " + (node.getStartMark().getLine() + 1) + ": " + problem);
  }
}
