package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RegexSetTest {
  private static Pattern fromClient(String regex) {
    return new RegexSet(RegexSet.FROM_CLIENT).compile(regex);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "(?i)[\\x{100}-\\x{2000}]",
        "(?i)\\x{0000001c80}",
        "(?i)\u1c80",
        "(?i)\\Q\u1c88\\E",
        "(?sUi:[^a-\u3000])",
        "(?i)[b-\ud83d\ude00]",
        "a|(?P<n>(?mi)\\x{1C84})"
      })
  void patternsThatHangRe2jAreRejectedFromAnySource(String regex) {
    for (RegexSet.Limits limits : List.of(RegexSet.FROM_CLIENT, RegexSet.FROM_OPERATOR)) {
      assertThatThrownBy(() -> new RegexSet(limits).compile(regex))
          .isInstanceOf(PatternSyntaxException.class)
          .hasMessageContaining("(?i) supports only");
    }
  }

  /** Depends on the Unicode version of the JDK. */
  @Test
  void everyAllowedCharacterCanBeFoldedAndComparedWithAnyText() {
    var regexes = new RegexSet(RegexSet.FROM_OPERATOR);
    int highest = RegexSet.FROM_OPERATOR.caseFoldedMax();
    for (int letter = 'A'; letter <= highest; letter++) {
      Pattern pattern = regexes.compile("(?i)\\x{%x}".formatted(letter));
      assertThat(pattern.matcher("\u1c80\u1c84" + Character.toString(letter)).find()).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a{0,1000}a{0,1000}a{0,1000}b",
        "a{0,200}b",
        "(.*){100}",
        "(a?){30}(?i){30}",
        "a{30}\\Q\\E{30}",
        "((a{1000}){1000}){1000}",
        "\\pL\\pL\\pL\\pL\\pL"
      })
  void expensivePatternsFromClientsAreRejected(String regex) {
    assertThatThrownBy(() -> fromClient(regex)).hasMessageContaining("too large");
  }

  @Test
  void ordinaryPatternsAreAcceptedFromClients() {
    assertThat(fromClient("(?i)^(shop|bank)-\\d+$").matches("Shop-12")).isTrue();
    assertThat(fromClient("商店.*").matches("商店1")).isTrue();
    assertThat(
            fromClient("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
                .matches("123e4567-e89b-12d3-a456-426614174000"))
        .isTrue();
  }
}
