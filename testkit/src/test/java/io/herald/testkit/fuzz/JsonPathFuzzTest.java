package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.FieldCondition;
import io.herald.common.text.JsonPath;
import io.herald.common.text.UntrustedJson;
import java.io.IOException;
import java.util.List;

/**
 * A path finds the same value in a stream, in a tree and in a copy of the field, and none after its
 * removal. An input is a path or a condition in one line, followed by a message.
 */
class JsonPathFuzzTest extends FuzzTarget {
  private static final ObjectMapper JSON =
      new ObjectMapper(UntrustedJson.factory())
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION);

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "a.b=v\n{\"x\":1,\"a\":{\"b\":\"v\"}}",
        "a.b.c\n{\"a.b\":{\"c\":1},\"a\":{\"b.c\":2,\"b.c.d\":3}}",
        "$.items[1].id\n{\"items\":[{\"id\":1},{\"id\":[2]}]}",
        "/a~1b/0/~0\n{\"a/b\":[{\"~\":true}]}",
        "/a,/*=x,b=y\n{\"a,\":{\"*\":1}}",
        "a.0\n{\"a\":{\"0\":null}}");
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    String[] parts = new String(input, UTF_8).split("\n", 2);
    JsonPath path;
    JsonNode message;
    try {
      path = FieldCondition.parse(parts[0]).path();
      message = JSON.readTree(parts[parts.length - 1]);
    } catch (IllegalArgumentException | JsonProcessingException malformed) {
      return false;
    }
    JsonNode found = path.find(message);
    try (JsonParser parser = JSON.createParser(parts[parts.length - 1])) {
      JsonNode streamed = path.seek(parser) == null ? null : JSON.readTree(parser);
      assertThat(streamed).isEqualTo(found);
    }
    if (message instanceof ObjectNode object) {
      ObjectNode copy = JSON.createObjectNode();
      path.copy(object, copy);
      assertThat(path.find(copy)).isEqualTo(found);
      path.remove(object);
      assertThat(path.text(object)).isNull();
    }
    return found != null;
  }
}
