package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.common.text.FieldCondition;
import io.herald.common.text.JsonPath;
import io.herald.common.text.RegexSet;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Passes only messages that meet all conditions. Regular expressions use RE2, which runs in time
 * linear in the message length.
 */
@Command(name = "filter", description = "Pass only messages that meet all conditions.")
public final class FilterStep implements Step {
  private static final Logger LOG = LoggerFactory.getLogger(FilterStep.class);
  private static final int MISSES_BEFORE_ADVICE = 100;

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
  private final List<FieldCondition> fieldMatches = new ArrayList<>();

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
  private Optional<String> advice = Optional.empty(); // until a message matches
  private long seen;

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
      advice = advice.or(() -> FieldCondition.advice(condition.toString()));
      ofObject.add(
          condition.value() == null
              ? object -> path.find(object) != null
              : object -> condition.value().equals(path.text(object)));
    }
    for (FieldCondition condition : fieldMatches) {
      require(condition.value() != null, "filter: --field-match " + condition + " needs =REGEX");
      Pattern pattern = pattern(condition.value());
      JsonPath path = condition.path();
      paths.add(path);
      if (!condition.value().contains("|") && !condition.value().contains("*")) {
        advice = advice.or(() -> FieldCondition.advice(condition.toString()));
      }
      ofObject.add(
          object -> {
            String text = path.text(object);
            return text != null && pattern.matcher(text).find();
          });
    }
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
    advice = isMatch ? Optional.empty() : advice;
    if (++seen == MISSES_BEFORE_ADVICE) {
      end();
    }
    return isMatch == isInverted ? Optional.empty() : Optional.of(item);
  }

  @Override
  public void end() {
    advice.filter(any -> seen > 0).ifPresent(text -> LOG.warn("filter: {}", text));
    advice = Optional.empty();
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
