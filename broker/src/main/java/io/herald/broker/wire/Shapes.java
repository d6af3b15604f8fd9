package io.herald.broker.wire;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.MapperBuilder;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.time.Instant;
import java.util.function.Function;

/** Defines how Jackson serializes records, for inter-node messages and HTTP responses. */
public final class Shapes {
  private final SimpleModule module = new SimpleModule("herald");

  public Shapes() {
    addText(Instant.class, Instant::toString, Instant::parse);
    addText(TopicName.class, TopicName::value, TopicName::new);
    addText(ChannelName.class, ChannelName::value, ChannelName::new);
  }

  public <M extends ObjectMapper, B extends MapperBuilder<M, B>> B addTo(B builder) {
    return builder
        .addModules(new Jdk8Module(), module)
        .visibility(PropertyAccessor.GETTER, Visibility.NONE) // not all getters are components
        .visibility(PropertyAccessor.IS_GETTER, Visibility.NONE)
        .visibility(PropertyAccessor.FIELD, Visibility.ANY)
        .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES); // added by newer nodes
  }

  /** Adds a type that is serialized as a string, including as a map key. */
  public <T> Shapes addText(Class<T> type, Function<T, String> write, Function<String, T> read) {
    module.addKeyDeserializer(
        type,
        new KeyDeserializer() {
          @Override
          public Object deserializeKey(String key, DeserializationContext context) {
            return read.apply(key);
          }
        });
    return add(type, String.class, write, read);
  }

  /** Serializes {@code type} as {@code shape}. {@code read} may throw IllegalArgumentException. */
  public <T, S> Shapes add(
      Class<T> type, Class<S> shape, Function<T, S> write, Function<S, T> read) {
    module.addSerializer(
        type,
        new JsonSerializer<T>() {
          @Override
          public void serialize(T value, JsonGenerator out, SerializerProvider all)
              throws IOException {
            all.defaultSerializeValue(write.apply(value), out);
          }
        });
    module.addDeserializer(
        type,
        new JsonDeserializer<T>() {
          @Override
          public T deserialize(JsonParser in, DeserializationContext context) throws IOException {
            return read.apply(context.readValue(in, shape));
          }
        });
    return this;
  }
}
