/** TLS between nodes, from a cluster secret or from certificates. */
package io.herald.node.tls;
