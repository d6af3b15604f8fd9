/**
 * Stores the state of non-persistent actors. A child actor writes the events, so the parent can
 * keep handling messages meanwhile.
 */
package io.herald.broker.keeper;
