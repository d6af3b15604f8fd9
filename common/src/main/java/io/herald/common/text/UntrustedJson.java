package io.herald.common.text;

import com.fasterxml.jackson.core.JsonFactory;

/** The parser settings for JSON whose field names are chosen by clients or other servers. */
public final class UntrustedJson {
  private UntrustedJson() {}

  /**
   * Returns a new factory whose parsers retain nothing. By default a factory caches thousands of
   * field names of up to 50,000 characters each, which is more than fits in a small heap.
   */
  public static JsonFactory factory() {
    return JsonFactory.builder().disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES).build();
  }
}
