package io.herald.broker.history;

import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.partition.Segment;

/**
 * A segment that is not archived, and whose files are partly or entirely missing from the store.
 *
 * @param isEndUnknown whether it is the open segment and may have had messages after its end offset
 */
public record MissingSegment(Segment segment, Damage damage, boolean isEndUnknown) {}
