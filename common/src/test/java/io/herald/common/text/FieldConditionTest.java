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
        "/a,b~!==error,warn;  /a,b!;        =error,warn",
        "/a~,/~*/n~>5;        /a,/*/n>5;",
        "/<b>x=1;             /<b>x;        1",
        "a=x,b\\=y;           /a;           x,b=y",
        "a=x,b\\\\=y;         /a;           x,b\\=y",
        "a=x\\=y;             /a;           x\\=y",
        "call=f(x, n=2);      /call;        f(x, n=2)"
      })
  void aConditionIsANameAndAValue(String text, String pointer, String value) {
    assertThat(FieldCondition.parse(text).path().pointer()).isEqualTo(pointer);
    assertThat(FieldCondition.parse(text).value()).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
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
        "level=\"error\"",
        "pass*"
      })
  void operatorsAndListsAreRejectedWithTheWayToMeanThemLiterally(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> FieldCondition.parse(text))
        .withMessageContaining("JSON Pointer: /");
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      value = {
        "a=x,b=y -> second NAME=VALUE",
        "a=x&&b=y -> second NAME=VALUE",
        "a=x AND b != y -> second NAME=VALUE",
        "a=x|b=y -> second NAME=VALUE",
        "/a=x,b=y -> second NAME=VALUE",
        "/a=x, /b/c>=2 -> second NAME=VALUE",
        "/a!=x -> write ~ before it",
        "/a>=1 -> write ~ before it",
        "/a<1 -> write ~ before it",
        "/a = x -> write ~ before it",
        "/a,/b -> JSON Pointer: /a~,/b",
        "/a /b=x -> JSON Pointer: /a~ /b",
        "/users/*/id=1 -> JSON Pointer: /users/~*/id"
      })
  void aPointerOrASecondConditionHidesNoMistake(String text, String advice) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> FieldCondition.parse(text))
        .withMessageContaining(advice);
  }
}
