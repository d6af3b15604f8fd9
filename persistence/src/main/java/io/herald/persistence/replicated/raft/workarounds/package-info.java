/**
 * Workarounds for defects and gaps in Ratis. Each is described in
 * docs/reference/library-workarounds.md.
 */
package io.herald.persistence.replicated.raft.workarounds;
