/**
 * Starts and monitors the actors that run for a node's entire lifetime. Shared by all higher-level
 * modules.
 */
package io.herald.lookup.actor;
