package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Passes only messages that meet all conditions. Regular expressions use RE2, which runs in time
 * linear in the message length.
 */
@Command(name = "filter", description = "Pass only messages that meet all conditions.")
public final class FilterStep implements Step {
  @Option(
      names = "--field",
      paramLabel = "NAME[=VALUE]",
      description =
          "The JSON field exists, and has this value; write http.status for a nested field.")
  private final List<String> fields = new ArrayList<>();

  @Option(
      names = "--field-match",
      paramLabel = "NAME=REGEX",
      description = "The value of the JSON field matches this regular expression.")
  private final List<String> fieldMatches = new ArrayList<>();

  @Option(
      names = "--match",
      paramLabel = "REGEX",
      description = "The message matches this regular expression.")
  private final List<String> matches = new ArrayList<>();

  @Option(names = "--not", description = "Invert the filter: pass the other messages.")
  private boolean isInverted;

  private final List<Predicate<ObjectNode>> ofObject = new ArrayList<>();
  private final List<Pattern> ofBody = new ArrayList<>();
  private final List<JsonPath> paths = new ArrayList<>();

  @Override
  public void start() {
    require(
        !fields.isEmpty() || !fieldMatches.isEmpty() || !matches.isEmpty(),
        "filter: --field, --field-match or --match required");
    matches.forEach(regex -> ofBody.add(pattern(regex)));
    for (String condition : fields) {
      int equals = condition.indexOf('=');
      JsonPath path = path(equals < 0 ? condition : condition.substring(0, equals));
      String value = condition.substring(equals + 1);
      ofObject.add(
          equals < 0
              ? object -> path.find(object) != null
              : object -> value.equals(path.text(object)));
    }
    for (String condition : fieldMatches) {
      int equals = condition.indexOf('=');
      require(equals > 0, "filter: --field-match " + condition + " is not NAME=REGEX");
      JsonPath path = path(condition.substring(0, equals));
      Pattern pattern = pattern(condition.substring(equals + 1));
      ofObject.add(
          object -> {
            String text = path.text(object);
            return text != null && pattern.matcher(text).find();
          });
    }
  }

  private JsonPath path(String name) {
    JsonPath path = JsonPath.parse(name);
    paths.add(path);
    return path;
  }

  private static Pattern pattern(String regex) {
    try {
      return new RegexSet(RegexSet.FROM_OPERATOR).compile(regex);
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException("filter: " + e.getMessage(), e);
    }
  }

  @Override
  public Optional<Item> apply(Item item) throws RejectedException {
    return meetsAll(item) == isInverted ? Optional.empty() : Optional.of(item);
  }

  private boolean meetsAll(Item item) throws RejectedException {
    if (!ofBody.isEmpty()) {
      String text = item.text(); // on raw bytes, RE2 misreads whatever follows invalid UTF-8
      if (!ofBody.stream().allMatch(pattern -> pattern.matcher(text).find())) {
        return false;
      }
    }
    if (ofObject.isEmpty()) {
      return true;
    }
    ObjectNode object = JsonBody.unambiguous(item, paths);
    return object != null && ofObject.stream().allMatch(condition -> condition.test(object));
  }
}
