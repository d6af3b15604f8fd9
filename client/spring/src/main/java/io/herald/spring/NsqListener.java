package io.herald.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * The method handles the messages of a channel.
 *
 * <pre>{@code
 * @NsqListener(topic = "orders", channel = "billing")
 * void bill(Order order, @Header("tenant") String tenant, Message message) { … }
 * }</pre>
 *
 * <p>Its parameters are any of these: the {@link io.herald.client.Message}; the body as {@code
 * String} or {@code byte[]}, or as any other type, which is read from JSON; a {@code @Header}; all
 * {@code @Headers}. The message is finished when the method returns, and comes again if it throws,
 * unless that is a {@link io.herald.client.NotRetryableException}. If it returns a {@code
 * CompletionStage}, the message is answered when that completes.
 */
@Documented
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
public @interface NsqListener {
  /** One or several, each with a consumer. May have placeholders: <code>${shop.topic}</code>. */
  String[] topic();

  /** Is created if it does not exist. May have placeholders. */
  String channel();

  /**
   * Settings for this channel, which take precedence over {@code nsq.settings}: {@code
   * "max-in-flight=200"}. May have placeholders.
   */
  String[] settings() default {};

  /**
   * Whether the method takes all messages that have piled up, up to {@code max-in-flight}: as a
   * {@code List} of bodies, of messages, or both.
   */
  boolean batch() default false;
}
