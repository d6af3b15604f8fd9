/**
 * Checks this node's disk at startup and while it runs, and converts its replicas into a standalone
 * store.
 */
package io.herald.persistence.replicated.disk;
