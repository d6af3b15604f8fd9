package io.herald.tools.step;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step.ImpossibleException;
import java.io.IOException;

/** Reads and writes bodies as JSON objects. Numbers keep all their digits. */
public final class JsonBody {
  private static final ObjectMapper JSON =
      JsonMapper.builder()
          .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
          .build();

  private JsonBody() {}

  /** The object, or null if the body is something else. */
  public static ObjectNode find(Item item) {
    byte[] body = item.body();
    int at = 0;
    while (at < body.length && body[at] <= ' ' && body[at] >= 0) {
      at++;
    }
    if (at == body.length || body[at] != '{') {
      return null; // lines of text cost no exception
    }
    try {
      JsonNode node = JSON.readTree(body);
      return node instanceof ObjectNode object ? object : null;
    } catch (IOException e) {
      return null;
    }
  }

  static ObjectNode require(Item item) throws ImpossibleException {
    ObjectNode object = find(item);
    if (object == null) {
      throw new ImpossibleException("the message is not a JSON object");
    }
    return object;
  }

  static ObjectNode empty() {
    return JSON.createObjectNode();
  }

  public static byte[] bytes(Object object) {
    try {
      return JSON.writeValueAsBytes(object);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException("cannot write JSON", e);
    }
  }
}
