package io.herald.persistence.serialization;

/**
 * Marks an event that is safe to lose in a power failure. The embedded store acknowledges it once
 * it is in the page cache, regardless of the durability setting.
 */
public interface LazilyStored {}
