package io.herald.broker.request;

/** The request has been applied, and its effect has been persisted if it must be durable. */
public enum Applied implements PartitionResult {
  INSTANCE
}
