/**
 * Decides which node runs which topics and partitions. Every store implements {@link
 * io.herald.cluster.leadership.Leadership}, and nothing else has a say in ownership.
 */
package io.herald.cluster.leadership;
