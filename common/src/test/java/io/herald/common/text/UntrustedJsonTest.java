package io.herald.common.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class UntrustedJsonTest {
  private static final String JSON = "{\"name\":1}";

  private final ObjectMapper mapper = new ObjectMapper(UntrustedJson.factory());

  @Test
  void fieldNamesAreNotCached() throws IOException {
    byte[] bytes = JSON.getBytes(UTF_8);
    assertThat(mapper.readTree(bytes).fieldNames().next())
        .isNotSameAs(mapper.readTree(bytes).fieldNames().next());
    assertThat(mapper.readTree(JSON).fieldNames().next())
        .isNotSameAs(mapper.readTree(JSON).fieldNames().next());
  }
}
