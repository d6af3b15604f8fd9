package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class FieldConditionTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "http.status=500;     /http/status; 500",
        "level;               /level;",
        "level=;              /level;       ''",
        "User Agent=a b;      /User Agent;  a b",
        "name=Doe, John;      /name;        Doe, John",
        "dc:id=YQ==;          /dc:id;       YQ==",
        "dn=cn=a,ou=b;        /dn;          cn=a,ou=b",
        "/a,b!==error,warn;   /a,b!;        =error,warn"
      })
  void aConditionIsANameAndAValue(String text, String pointer, String value) {
    assertThat(FieldCondition.parse(text).path().pointer()).isEqualTo(pointer);
    assertThat(FieldCondition.parse(text).value()).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "level=error&&n=2",
        "level=error AND n=2",
        "level=err*",
        "level!=info",
        "level==error",
        "status>=500",
        "status<500",
        "level=~err",
        "level~=err",
        "level = error",
        "level= error",
        "level:error",
        "level error",
        "!level",
        "a,b",
        "level=error,warn",
        "level=error|warn",
        "level=error,site=a",
        "level=\"error\"",
        "pass*"
      })
  void operatorsAndListsAreRejectedWithTheWayToMeanThemLiterally(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> FieldCondition.parse(text))
        .withMessageContaining("JSON Pointer: /");
  }
}
