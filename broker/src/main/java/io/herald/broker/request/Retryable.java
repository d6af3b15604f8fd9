package io.herald.broker.request;

/** A request that is retried if no reply arrives. */
public interface Retryable extends TopicRequest {
  @Override
  default boolean isRetryable() {
    return true;
  }
}
