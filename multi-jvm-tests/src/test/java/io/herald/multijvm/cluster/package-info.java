/** Tests of membership, leadership, lookup and failover across nodes. */
package io.herald.multijvm.cluster;
