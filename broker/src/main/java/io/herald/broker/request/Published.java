package io.herald.broker.request;

/**
 * The result of a successful publish.
 *
 * @param firstId the ID of its first message; see {@link io.herald.protocol.message.MessageId}
 * @param isDuplicate whether it was already stored under the same deduplication key
 */
public record Published(long firstId, boolean isDuplicate) {}
