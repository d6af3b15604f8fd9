package io.herald.http.route;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.http.response.HttpError;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class QueryParametersTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      value = {"topic=a a", "topic=a&topic=b a", "x&topic=a%23b a#b", "&&topic=%e2%82%ac €"})
  void theFirstValueWinsAndIsDecoded(String query, String topic) {
    assertThat(QueryParameters.parse(query).find("topic")).contains(topic);
  }

  @Test
  void aPlusIsASpaceAndAKeyAloneIsEmpty() {
    assertThat(QueryParameters.parse("topic=a+b").find("topic")).contains("a b");
    assertThat(QueryParameters.parse("topic").find("topic")).contains("");
    assertThat(QueryParameters.parse("").find("topic")).isEmpty();
  }

  @Test
  void keysAreDecodedAndEndAtTheFirstEqualsSign() {
    QueryParameters query = QueryParameters.parse("&%61=1=2&a=3&ab&=4&b+c=&");
    assertThat(query.all("a")).containsExactly("1=2", "3");
    assertThat(query.toMap()).isEqualTo(Map.of("a", "1=2", "ab", "", "", "4", "b c", ""));
  }

  @Test
  void aKeyMayBeRepeated() {
    QueryParameters query = QueryParameters.parse("topic=a&x=1&topic=b%23c&topic");
    assertThat(query.all("topic")).containsExactly("a", "b#c", "");
    assertThat(query.all("channel")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a;b", "topic=%zz", "topic=%2", "%", "x=1&y=%4"})
  void aBadEscapeOrASemicolonInvalidatesTheQuery(String query) {
    assertThatThrownBy(() -> QueryParameters.parse(query))
        .isInstanceOf(HttpError.class)
        .hasMessage("INVALID_REQUEST");
  }

  @ParameterizedTest
  @CsvSource({
    "f=true, true",
    "f=1, true",
    "f=zzz, true",
    "f, true",
    "f=false, false",
    "f=0, false"
  })
  void aFlagIsOffOnlyForFalseAndZero(String query, boolean on) {
    assertThat(QueryParameters.parse(query).flag("f", !on)).isEqualTo(on);
  }
}
