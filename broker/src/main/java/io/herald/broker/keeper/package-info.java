/**
 * Durable state for plain actors. An {@link io.herald.broker.keeper.EventKeeper} stores the events
 * of a persistence ID while its owner makes the decisions and keeps working.
 */
package io.herald.broker.keeper;
