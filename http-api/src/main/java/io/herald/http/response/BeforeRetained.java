package io.herald.http.response;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * The field by which an error says that a position precedes the retained messages.
 *
 * @param beforeRetained {@code time} or {@code offset}
 */
public record BeforeRetained(String beforeRetained) {
  /** Reads the field of an error; null if it has none. */
  public static BeforeRetained of(JsonNode error) {
    String kind = error.path("before_retained").asText();
    String message = error.path("message").asText();
    if (message.contains("is before the retained range") && kind.isEmpty()) { // from a node of 1.1
      kind = message.startsWith("timestamp") ? "time" : "offset";
    }
    return kind.equals("time") || kind.equals("offset") ? new BeforeRetained(kind) : null;
  }
}
