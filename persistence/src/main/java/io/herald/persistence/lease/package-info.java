/**
 * Decides which node may write to a partition. A shared store does not fence writers, so ownership
 * is a lease: it is acquired once per partition, renewed once per node, and checked between each
 * write and its OK.
 */
package io.herald.persistence.lease;
