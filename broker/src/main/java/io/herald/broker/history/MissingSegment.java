package io.herald.broker.history;

import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.partition.Segment;

/**
 * A segment that is not archived, and whose files are partly or entirely missing from the store.
 *
 * @param isEndUnknown whether it was still being written, so that it may have had more messages
 */
public record MissingSegment(Segment segment, Damage damage, boolean isEndUnknown) {}
