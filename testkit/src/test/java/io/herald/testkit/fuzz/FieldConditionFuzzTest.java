package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.text.FieldCondition;
import io.herald.common.text.JsonPath;
import java.util.List;

/** The escapes can express every name and value. An input is a standard pointer, = and a value. */
class FieldConditionFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8("/a,/*/b~1c !=x,b=y", "/n>5;|=f(x, n=2) and /m != 3", "/a=x&&b\\=y");
  }

  @Override
  protected boolean check(byte[] input) {
    String[] parts = new String(input, UTF_8).split("=", 2);
    if (parts.length < 2 || !parts[0].startsWith("/")) {
      return false;
    }
    try {
      var unused = JsonPath.parseLiterally(parts[0]);
    } catch (IllegalArgumentException notAPointer) {
      return false;
    }
    String name = parts[0].replaceAll("[,;|!<>*\\h]", "~$0");
    String value = parts[1];
    FieldCondition condition =
        FieldCondition.parse(
            name + "=" + (isLiteral(value) ? value : value.replaceFirst("=", "\\\\=")));
    assertThat(condition.path().pointer()).isEqualTo(parts[0]);
    assertThat(condition.path()).hasToString(name); // commands send this to a node
    assertThat(condition.value()).isEqualTo(value);
    return true;
  }

  private static boolean isLiteral(String value) {
    try {
      return FieldCondition.parse("/a=" + value).value().equals(value);
    } catch (IllegalArgumentException ambiguous) {
      return false;
    }
  }
}
