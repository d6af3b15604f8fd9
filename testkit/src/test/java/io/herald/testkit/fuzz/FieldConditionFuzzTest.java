package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.text.FieldCondition;
import io.herald.common.text.JsonPath;
import java.util.List;

/** Every name and value can be written as it is. An input is a pointer, = and a value. */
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
    FieldCondition condition = FieldCondition.parse(parts[0] + "=" + parts[1]);
    assertThat(condition.path().pointer()).isEqualTo(parts[0]);
    assertThat(condition.path()).hasToString(parts[0]); // commands send this to a node
    assertThat(condition.value()).isEqualTo(parts[1]);
    return true;
  }
}
