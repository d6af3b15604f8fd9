package io.herald.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.client.Producer;
import io.herald.client.Producer.PublishResult;
import io.herald.client.Publication;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/**
 * Publishes objects: a {@code String} as UTF-8, a {@code byte[]} unchanged, and anything else as
 * JSON.
 *
 * <pre>{@code
 * nsq.send("orders", order);
 * nsq.send("orders", order, message -> message.after(Duration.ofMinutes(5)));
 * }</pre>
 */
public class NsqTemplate {
  private final Producer producer;
  private final NsqConverter converter;

  /** Creates a template. The caller is responsible for closing the producer. */
  public NsqTemplate(Producer producer, NsqConverter converter) {
    this.producer = producer;
    this.converter = converter;
  }

  /**
   * Publishes a message and waits until it is stored.
   *
   * @throws IOException see{@link Producer#publish(Publication)}
   */
  public PublishResult publish(String topic, Object payload)
      throws IOException, InterruptedException {
    return producer.publish(Publication.of(topic, body(payload)));
  }

  /** Publishes a message asynchronously; see {@link Producer#send(Publication)}. */
  public CompletableFuture<PublishResult> send(String topic, Object payload) {
    return send(topic, payload, UnaryOperator.identity());
  }

  /**
   * Publishes a message with a delay, keys or headers.
   *
   * @throws IllegalArgumentException if the payload cannot be serialized
   */
  public CompletableFuture<PublishResult> send(
      String topic, Object payload, UnaryOperator<Publication> options) {
    return producer.send(options.apply(Publication.of(topic, body(payload))));
  }

  private byte[] body(Object payload) {
    if (payload instanceof byte[] bytes) {
      return bytes;
    }
    if (payload instanceof CharSequence text) {
      return text.toString().getBytes(UTF_8);
    }
    try {
      return converter.write(payload);
    } catch (Exception e) {
      throw new IllegalArgumentException("cannot serialize " + payload.getClass() + ": " + e, e);
    }
  }
}
