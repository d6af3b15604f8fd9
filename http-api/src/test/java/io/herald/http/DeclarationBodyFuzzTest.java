package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.http.response.HttpError;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.util.List;

/** A declaration is rejected, or its normalized settings are valid and stay as they are. */
class DeclarationBodyFuzzTest extends FuzzTarget {
  private static final ObjectMapper JSON = new ObjectMapper();

  @Override
  protected List<byte[]> samples() {
    return utf8(
        """
        {"partitions":4,"ordered":true,"retention_age":"1h30m","channels":{"b":null,\
        "a":{"max-attempts":3,"order-by":"json:a[0]","dead-letter-topic":"d"}}}""",
        "{\"archive\":false,\"ttl\":null,\"channels\":[\"a#ephemeral\",1.10]}",
        "{\"channels\":{\"a\":{\"rate-limit\":\"100/M\",\"retry-delay\":\"1.5s\"}}}",
        "{\"channels\":\"a, b\"}");
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    DeclarationBody declared;
    try {
      declared = DeclarationBody.read(input);
    } catch (HttpError invalid) {
      return false;
    }
    ObjectNode normalized = JSON.valueToTree(declared.settings());
    ObjectNode channels = normalized.putObject("channels");
    declared.channels().forEach((name, settings) -> channels.putPOJO(name.value(), settings));
    DeclarationBody again = DeclarationBody.read(JSON.writeValueAsBytes(normalized));
    assertThat(again.settings()).isEqualTo(declared.settings());
    assertThat(again.channels()).isEqualTo(declared.channels());
    return true;
  }
}
