/**
 * The messages between the broker's actors, and the directory in which they find each other. Actors
 * depend on this package instead of on each other, except for the children that they start:
 *
 * <pre>
 *   topic ─► partition ─► channel ─► api ◄─ connection
 * </pre>
 *
 * <p>A message that no other package sends stays nested in its actor.
 */
package io.herald.broker.api;
