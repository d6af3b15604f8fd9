package io.herald.persistence.journal;

import java.time.Instant;

/**
 * Whether the store can write at the moment.
 *
 * @param isHealthy false from a failed write until the next successful one
 * @param reason what failed; "OK" if healthy
 * @param since when it became so
 */
public record StoreHealth(boolean isHealthy, String reason, Instant since) {}
