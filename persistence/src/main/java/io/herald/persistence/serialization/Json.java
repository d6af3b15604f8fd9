package io.herald.persistence.serialization;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.herald.common.file.DurableFile;
import io.herald.common.format.FileFormat;
import io.herald.config.Endpoint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.apache.commons.io.function.Uncheck;

/** The encoding of small records that nodes exchange, or keep in separate files. */
public final class Json {
  private static final ObjectMapper MAPPER =
      JsonMapper.builder()
          .addModule(new Jdk8Module())
          .addModule(
              new SimpleModule()
                  .addSerializer(Endpoint.class, ToStringSerializer.instance)
                  .addDeserializer(Endpoint.class, new EndpointParser()))
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .build();

  private Json() {}

  /** Endpoints are encoded as strings, because serializing their getters would query DNS. */
  private static final class EndpointParser extends JsonDeserializer<Endpoint> {
    @Override
    public Endpoint deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      return Endpoint.parse(parser.getText());
    }
  }

  public static byte[] write(Object record) {
    return Uncheck.get(() -> MAPPER.writeValueAsBytes(record));
  }

  /** Atomically and durably replaces a file with a record and its {@link FileFormat}. */
  public static void writeFile(Path file, Object record) throws IOException {
    DurableFile.replace(file, fileContent(record));
  }

  /** What {@link #writeFile} stores. */
  public static byte[] fileContent(Object record) {
    return write(FileFormat.withVersion(MAPPER.valueToTree(record)));
  }

  /** Reads what {@link #writeFile} has stored. Rejects the file of a later release. */
  public static <T> T readFile(Path file, Class<T> type) throws IOException {
    return MAPPER.readValue(FileFormat.readJson(file), type);
  }

  public static <T> T read(ByteBuffer bytes, Class<T> type) throws IOException {
    var rest = new byte[bytes.remaining()];
    bytes.get(rest);
    return MAPPER.readValue(rest, type);
  }
}
