/** Starts nodes, tools and Cassandra as processes, and provides the clients that tests share. */
package io.herald.multijvm.harness;
