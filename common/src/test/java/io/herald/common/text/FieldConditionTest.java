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
        "http.status=500;             /http/status; 500",
        "level;                       /level;",
        "level=;                      /level;       ''",
        "User Agent=a b;              /User Agent;  a b",
        "message_id=<a1@example.com>; /message_id;  <a1@example.com>",
        "amount=12,50;                /amount;      12,50",
        "msg=retrying, attempt=3;     /msg;         retrying, attempt=3",
        "level==error;                /level;       =error",
        "level=\"err*\";              /level;       \"err*\"",
        "a=x,b\\=y;                   /a;           x,b\\=y",
        "/a,/*/b!=x;                  /a,/*/b!;     x"
      })
  void everythingAfterTheFirstEqualsSignIsTheValue(String text, String pointer, String value) {
    assertThat(FieldCondition.parse(text).path().pointer()).isEqualTo(pointer);
    assertThat(FieldCondition.parse(text).value()).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"level!=info", "status>=500", "status<500", "level~=err", "level = error", "a,b"})
  void anOperatorIsRejectedWithTheWayToMeanItLiterally(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> FieldCondition.parse(text))
        .withMessageContaining("JSON Pointer: /");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "level=error,warn; true",
        "level==error;     true",
        "a=x AND b=y;      true",
        "/level!=info;     true",
        "level:error;      true",
        "level=error;      false",
        "at=12:30 today;   false"
      })
  void whatLooksLikeOtherSyntaxGetsAdvice(String text, boolean isAdvised) {
    assertThat(FieldCondition.advice(text).isPresent()).isEqualTo(isAdvised);
  }
}
