package io.herald.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a method as the message handler for a channel.
 *
 * <pre>{@code
 * @NsqListener(topic = "orders", channel = "billing")
 * void bill(Order order, @Header("tenant") String tenant, Message message) { … }
 * }</pre>
 *
 * <p>The method may declare parameters for the {@link io.herald.client.Message}, the body, the
 * {@link PartitionKey}, a single {@code @Header} or all {@code @Headers}. The body can be a {@code
 * String}, a {@code byte[]} or any type that can be deserialized from JSON. The message is finished
 * when the method returns, and requeued if it throws anything but a {@link
 * io.herald.client.NotRetryableException}. If the method returns a {@code CompletionStage}, the
 * message is finished or requeued when the stage completes.
 */
@Documented
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
public @interface NsqListener {
  /**
   * One or more topics, each with a separate consumer. Supports placeholders such as <code>
   * ${shop.topic}</code>.
   */
  String[] topic();

  /** The channel, which is created if it does not exist. Supports placeholders. */
  String channel();

  /**
   * Settings for this channel that override {@code nsq.settings}, such as {@code
   * "max-in-flight=200"}. Supports placeholders.
   */
  String[] settings() default {};

  /**
   * Whether the method receives all buffered messages, up to {@code max-in-flight}, as a {@code
   * List} of bodies, a {@code List} of messages, or both.
   */
  boolean batch() default false;
}
