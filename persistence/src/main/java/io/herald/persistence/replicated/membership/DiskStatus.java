package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace.Level;

/**
 * The status of a node's disk.
 *
 * @param reserveBytes the space that the node keeps free
 * @param compresses whether compression may soon free space
 */
public record DiskStatus(long totalBytes, long freeBytes, long reserveBytes, boolean compresses) {
  public Level level(Endpoint node) {
    return new Level(node.toString(), freeBytes, reserveBytes, compresses);
  }
}
