/**
 * Queries for the state of a message, a channel's waiting messages, searches, channel lag, and
 * consistency checks. Each query is a record with a nested response type. They have no overhead
 * until they are run. Only {@link io.herald.broker.inspect.CancelMessage}, {@link
 * io.herald.broker.inspect.UnblockKeys} and {@code SkipLost} modify state.
 */
package io.herald.broker.inspect;
