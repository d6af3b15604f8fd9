/**
 * Queries for the state of a message, a channel's waiting messages, searches, channel lag, and
 * consistency checks. Each query is a record with a nested response type. Only {@code
 * CancelMessage}, {@code UnblockKeys} and {@code SkipLost} modify state.
 */
package io.herald.broker.inspect;
