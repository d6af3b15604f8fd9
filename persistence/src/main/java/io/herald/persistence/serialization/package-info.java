/**
 * Serializes events and states: compact encodings for numbers and strings, and the codecs built on
 * them. {@link io.herald.persistence.serialization.RecordCodecs} derives the codecs for records.
 * {@link io.herald.persistence.serialization.Lz4} compresses what nodes send to each other.
 */
package io.herald.persistence.serialization;
