/**
 * A node's certificates and keys, from PEM files that are reloaded when they change. NSQ
 * connections, HTTPS and the cluster all use them.
 */
package io.herald.broker.tls;
