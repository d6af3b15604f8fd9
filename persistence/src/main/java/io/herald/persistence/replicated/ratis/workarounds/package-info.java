/** Workarounds for defects and gaps in Ratis; see docs/reference/library-workarounds.md. */
package io.herald.persistence.replicated.ratis.workarounds;
