package io.herald.broker.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.re2j.PatternSyntaxException;
import io.herald.common.text.RegexSet;
import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A consumer's regex or glob is rejected, or compiles to a small program. Any text matches itself
 * as a glob once it is escaped.
 */
class HeaderFilterFuzzTest extends FuzzTarget {
  /** A character of the estimate can be two instructions, as in {@code a{0,9}}. */
  private static final int INSTRUCTIONS_MAX = 2 * RegexSet.FROM_CLIENT.charactersMax();

  private static final RegexSet.Limits ONLY_ESTIMATES =
      new RegexSet.Limits(
          RegexSet.FROM_CLIENT.charactersMax(),
          Integer.MAX_VALUE,
          RegexSet.FROM_CLIENT.caseFoldedMax());

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "(?i)^(a|[b-d]{1,3}){2}\\x{41}+$", "(\\pL\\Q.\\E){3,}é?", "shop-*.{eu,us}[!0-9]\\?");
  }

  @Override
  protected boolean check(byte[] input) {
    String text = new String(input, UTF_8);
    matches(HeaderFilter.Kind.GLOB, text, text);
    String escaped = text.replaceAll("[*?\\[\\]{},!\\\\-]", "\\\\$0");
    assertThat(matches(HeaderFilter.Kind.GLOB, escaped, text).orElse(true)).isTrue();
    try {
      assertThat(new RegexSet(ONLY_ESTIMATES).compile(text).programSize())
          .isLessThanOrEqualTo(INSTRUCTIONS_MAX);
    } catch (PatternSyntaxException rejected) {
      return false;
    }
    return matches(HeaderFilter.Kind.REGEX, text, text).isPresent();
  }

  /** Empty if the pattern is rejected. */
  private static Optional<Boolean> matches(HeaderFilter.Kind kind, String pattern, String value) {
    var filter =
        new HeaderFilter("", List.of(new HeaderFilter.Condition(kind, "h", pattern)), false, false);
    try {
      return Optional.of(filter.compile().test(Map.of("h", value)));
    } catch (PatternSyntaxException rejected) {
      return Optional.empty();
    }
  }
}
