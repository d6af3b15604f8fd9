/**
 * The receiving side of an import: the few requests with which the backlogs of another broker
 * become topics, channels and messages of a running one.
 */
package io.herald.broker.imports;
