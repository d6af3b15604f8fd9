package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.util.List;

/** A file is rejected with its name, or means the same with CRLF and when it is written as JSON. */
class DeclarationFileFuzzTest extends FuzzTarget {
  /** YAML limits a key to 1,024 characters, and reads some others as line breaks. */
  private static final String PLAIN_JSON = "[ -~]{1,1000}";

  @Override
  protected List<byte[]> samples() {
    return utf8(
        """
        ---
        no: &defaults # shared
          partitions: 010
          ordered: yes
          ttl: ~
          channels: [1.10, "a\\x41", !!str on]
        b:
          <<: [*defaults]
          channels:
            c:
              order-by: 'json:/a'
              filter: >-
                x
        """,
        "{\n\t\"a\": {\"archive\": false, \"channels\": {\"c\": null}}\n}");
  }

  @Override
  protected int rounds() {
    return 300;
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    String text = new String(input, UTF_8);
    JsonNode topics;
    try {
      topics = DeclarationFile.parse("topics.yaml", text);
    } catch (IOException invalid) {
      assertThat(invalid).hasMessageStartingWith("topics.yaml");
      return false;
    }
    if (!text.contains("\r")) {
      assertThat(DeclarationFile.parse("crlf", text.replace("\n", "\r\n"))).isEqualTo(topics);
    }
    if (topics.toString().matches(PLAIN_JSON)) {
      assertThat(DeclarationFile.parse("json", topics.toString())).isEqualTo(topics);
    }
    return true;
  }
}
