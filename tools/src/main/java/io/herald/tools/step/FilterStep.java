package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.common.text.FieldCondition;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
import io.herald.common.text.SingleValue;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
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
  private final List<FieldCondition> fields = new ArrayList<>();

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
  private boolean isAscii;

  @Override
  public void start() {
    require(
        !fields.isEmpty() || !fieldMatches.isEmpty() || !matches.isEmpty(),
        "filter: --field, --field-match or --match required");
    matches.forEach(regex -> ofBody.add(pattern(regex)));
    isAscii =
        Stream.of(fields, fieldMatches, matches)
            .allMatch(conditions -> US_ASCII.newEncoder().canEncode(conditions.toString()));
    for (FieldCondition condition : fields) {
      JsonPath path = condition.path();
      paths.add(path);
      ofObject.add(
          condition.value() == null
              ? object -> path.find(object) != null
              : object -> condition.value().equals(path.text(object)));
    }
    for (String condition : fieldMatches) {
      Pattern pattern = pattern(regexIn(condition));
      JsonPath path = FieldCondition.pathIn(condition);
      paths.add(path);
      ofObject.add(
          object -> {
            String text = path.text(object);
            return text != null && pattern.matcher(text).find();
          });
    }
  }

  /** Rejects what is valid as a regex, but would silently match nothing that its author meant. */
  private static String regexIn(String condition) {
    String option = "filter: --field-match " + condition;
    String[] parts = condition.split("=", 2);
    require(parts.length == 2 && !parts[0].isEmpty(), option + " is not NAME=REGEX");
    String regex = parts[1];
    var unused = SingleValue.parse(parts[0], regex); // RE2 reads the backslash itself
    require(!regex.matches("[=~].*"), option + " must have = alone; escape a literal ~ or =");
    require(
        !regex.matches("\\^?\\(?[\\w.-]++(,[\\w.-]++)++\\)?\\$?"),
        option + " is ambiguous: separate alternatives with |, or write \\, for a comma");
    return regex;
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
    boolean isMatch = meetsAll(item);
    if (!isMatch && !isAscii) { // the letter may be there in another encoding
      JsonBody.requireUtf8(item);
    }
    return isMatch == isInverted ? Optional.empty() : Optional.of(item);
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
