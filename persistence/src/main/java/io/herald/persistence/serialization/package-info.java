/**
 * Serializes events and states: compact encodings for numbers and strings, and the codecs built on
 * them. {@link io.herald.persistence.RecordSerializer} derives the codecs for records.
 */
package io.herald.persistence.serialization;
