package io.herald.persistence.replicated.raft;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * An entry in the files of a replica that is not running.
 *
 * @param proposal what was proposed; empty if Raft itself has written the entry
 * @param disks the members' disk IDs; empty unless the entry is a configuration
 */
public record StoredEntry(
    long term, long index, Optional<ByteBuffer> proposal, List<String> disks) {}
