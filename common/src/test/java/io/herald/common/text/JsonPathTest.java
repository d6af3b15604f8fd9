package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class JsonPathTest {
  private static final JsonMapper JSON =
      JsonMapper.builder().enable(JsonReadFeature.ALLOW_UNQUOTED_FIELD_NAMES).build();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          $id       | {$id:1}                         | 1
          $.a.b     | {b:2,a:{b:1}}                   | 1
          .a.b      | {a:{b:[1]}}                     | [1]
          a[1].b    | {a:[{b:2},{b:1}]}               | 1
          a.1       | {a:[2,3]}                       | 3
          a[1]      | {a:{"1":3}}                     | 3
          $[1][0]   | [[2],[3]]                       | 3
          a/b~c     | {"a/b~c":1}                     | 1
          a.b.c     | {"a.b.c":1}                     | 1
          a.b.c     | {"a.b":{c:1}}                   | 1
          a.b.c     | {a:{"b.c":1}}                   | 1
          a.b.c     | {a:{b:[{c:2}]},"a.b":3,"a.b.c":1} | 1
          a.b[0]    | {a:{b:[]},"a.b":[1]}            | 1
          a.b       | {"a.b":1,a:{b:2}}               | 1
          a.b       | {a:{b:null},"a.b":2}            | null
          /a/b      | {"a.b":2,a:{b:1}}               | 1
          /a.b      | {a:{b:2},"a.b":1}               | 1
          /a~1~01/  | {"a/~1":{"":1}}                 | 1
          a.b       | {"a.":{b:1},"a.bc":1,"a.b.c":1} |
          a.b       | {a_b:1,"a..b":1,a:[{b:1}],b:1}  |
          a[1]      | {a:[1],b:2}                     |
          """)
  void streamsAndTreesGiveTheFirstMatch(String text, String body, String value) throws IOException {
    JsonPath path = JsonPath.parse(text);
    JsonNode expected = value == null ? null : JSON.readTree(value);
    assertThat(path.find(JSON.readTree(body))).isEqualTo(expected);
    try (JsonParser parser = JSON.createParser(body)) {
      JsonNode found = path.seek(parser) == null ? null : JSON.readTree(parser);
      assertThat(found).isEqualTo(expected);
    }
    assertThat(body).contains(path.requiredName());
  }

  @Test
  void aLongPathDoesNotTryEveryWayToSplitIt() throws IOException {
    String body = "{\"a.a\":{},a:".repeat(500) + "{}" + "}".repeat(500);
    streamsAndTreesGiveTheFirstMatch("a" + ".a".repeat(2047), body, null);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.b.c     | {a:{x:1},"a.b":{c:2,d:3}}  | {"a.b":{c:2}}    | {a:{x:1},"a.b":{d:3}}
          a.b       | {"a.b":1,a:{b:2,"b.c":3}}  | {"a.b":1}        | {a:{}}
          /a        | {a:1,"a.b":2}              | {a:1}            | {"a.b":2}
          a a.b     | {a:{b:1,c:2}}              | {a:{b:1,c:2}}    | {}
          a[1] a[2] | {a:[0,1,2,3]}              | {a:[null,1,2]}   | {a:[0,null,null,3]}
          a[1].b    | {a:[{b:1},{b:2,c:3}]}      | {a:[null,{b:2}]} | {a:[{b:1},{c:3}]}
          a.404     | {a:[{"404":1}]}            | {}               | {a:[{}]}
          """)
  void fieldsAreCopiedAndRemoved(String paths, String body, String copied, String rest)
      throws IOException {
    ObjectNode source = (ObjectNode) JSON.readTree(body);
    ObjectNode copy = JSON.createObjectNode();
    ObjectNode reduced = source.deepCopy();
    for (String path : paths.split(" ", -1)) {
      JsonPath.parse(path).copy(source, copy);
      JsonPath.parse(path).remove(reduced);
    }
    assertThat(copy).isEqualTo(JSON.readTree(copied));
    assertThat(reduced).isEqualTo(JSON.readTree(rest));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "$", "a..b", "a.", "a.*", "a[*]", "a[-1]", "$['a']", "/a~2"})
  void otherSyntaxIsRejected(String text) {
    assertThatIllegalArgumentException().isThrownBy(() -> JsonPath.parse(text));
  }
}
