package io.herald.persistence.journal;

import java.time.Instant;

/**
 * Whether the store can currently write.
 *
 * @param isHealthy false from a failed write until the next successful one
 * @param reason what failed; "OK" if healthy
 * @param since when this state started
 */
public record StoreHealth(boolean isHealthy, String reason, Instant since) {}
