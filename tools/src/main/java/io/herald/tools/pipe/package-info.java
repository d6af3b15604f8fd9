/**
 * The engine of all tools. A {@link io.herald.tools.pipe.Input} offers items, {@link
 * io.herald.tools.pipe.Step}s change or drop them, an {@link io.herald.tools.pipe.Output} stores
 * them, and only then does the input get their receipts.
 *
 * <pre>
 *   Input ──offer──► Feed ──► steps ──► the pending batch ──► Output
 *     ▲                                                         │
 *     └──────────── Receipt: stored, retry, rejected ◄──────────┘
 * </pre>
 */
package io.herald.tools.pipe;
