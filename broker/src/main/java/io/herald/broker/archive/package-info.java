/**
 * The node's side of tiered storage: object keys, reads, checks, deletions and failure reporting,
 * on top of a {@link io.herald.persistence.archive.SegmentArchive}. Each partition decides what to
 * upload and evict in {@code partition.Tiering}.
 */
package io.herald.broker.archive;
