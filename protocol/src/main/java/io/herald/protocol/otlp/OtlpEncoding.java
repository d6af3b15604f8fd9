package io.herald.protocol.otlp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.ByteString;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsPartialSuccess;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceResponse;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The two encodings of OTLP/HTTP, and the response bodies in each. */
public enum OtlpEncoding {
  PROTOBUF("application/x-protobuf"),
  JSON("application/json");

  /** The field {@code message} of google.rpc.Status. OTLP does not require the others. */
  private static final int STATUS_MESSAGE = 2;

  private final String mediaType;

  OtlpEncoding(String mediaType) {
    this.mediaType = mediaType;
  }

  /** The encoding for a {@code Content-Type}, which may have parameters. */
  public static Optional<OtlpEncoding> of(String contentType) {
    String type = contentType.split(";", 2)[0].strip();
    return Stream.of(values()).filter(each -> each.mediaType.equalsIgnoreCase(type)).findFirst();
  }

  public String mediaType() {
    return mediaType;
  }

  /** The body of an error response, which is a google.rpc.Status. */
  public byte[] status(String message) {
    return this == JSON
        ? JsonNodeFactory.instance.objectNode().put("message", message).toString().getBytes(UTF_8)
        : Protobuf.field(STATUS_MESSAGE, List.of(ByteString.copyFromUtf8(message))).toByteArray();
  }

  /** The body of a successful response; a partial success unless the warning is empty. */
  public byte[] response(long rejected, String warning) {
    if (this == JSON) {
      ObjectNode response = JsonNodeFactory.instance.objectNode();
      if (!warning.isEmpty()) {
        response
            .putObject("partialSuccess")
            .put("rejectedLogRecords", Long.toString(rejected))
            .put("errorMessage", warning);
      }
      return response.toString().getBytes(UTF_8);
    }
    ExportLogsServiceResponse.Builder response = ExportLogsServiceResponse.newBuilder();
    if (!warning.isEmpty()) {
      response.getPartialSuccessBuilder().setRejectedLogRecords(rejected).setErrorMessage(warning);
    }
    return response.build().toByteArray();
  }

  /**
   * Reads the body of a successful response, in either encoding.
   *
   * @throws IOException if it is not an OTLP response
   */
  public static ExportLogsPartialSuccess readResponse(byte[] body) throws IOException {
    boolean isJson = body.length > 0 && body[0] == '{';
    return ExportLogsServiceResponse.parseFrom(isJson ? ofJson(body) : ByteString.copyFrom(body))
        .getPartialSuccess();
  }

  /** The message in an error response, or else its whole text, which may come from a proxy. */
  public static String readStatus(byte[] body) {
    ByteString all = ByteString.copyFrom(body);
    try {
      ByteString message = Protobuf.last(all, STATUS_MESSAGE);
      return (message.isEmpty() ? all : message).toStringUtf8();
    } catch (IOException notProtobuf) {
      return all.toStringUtf8();
    }
  }

  private static ByteString ofJson(byte[] response) throws IOException {
    JsonToProtobuf json =
        new JsonToProtobuf(response, ExportLogsServiceResponse.getDescriptor(), Integer.MAX_VALUE);
    ByteString converted = null;
    while (converted == null) {
      converted = json.step();
    }
    return converted;
  }
}
