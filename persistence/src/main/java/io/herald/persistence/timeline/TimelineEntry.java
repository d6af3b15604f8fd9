package io.herald.persistence.timeline;

/**
 * One trace event of the message at {@code offset}.
 *
 * @param atMillis the time, in epoch milliseconds
 * @param attempts the number of delivery attempts at that time
 * @param clientId the ID of the client that had the message in flight, as in /stats; empty if there
 *     was none
 * @param remoteAddress the address of that client, {@code host:port}
 */
public record TimelineEntry(
    long offset,
    long atMillis,
    MessageEvent event,
    int attempts,
    String clientId,
    String remoteAddress) {}
