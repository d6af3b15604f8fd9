package io.herald.persistence.cursor;

/**
 * A delivery to an HTTP consumer that continues after its channel has stopped. Times are in epoch
 * milliseconds. Needs data format 10.
 *
 * @param consumer the secret in the delivery's receipt
 * @param timeoutMillis by how much a touch extends it
 */
public record Lease(
    long offset, long consumer, long sinceMillis, long untilMillis, long timeoutMillis) {}
